//! Logs a problem when it starts, changes or ends, not on every retry.

use std::collections::BTreeMap;

/// The current problem of each failing subject, such as a Secret.
#[derive(Debug, Default)]
pub(crate) struct ChangeLog(BTreeMap<String, String>);

impl ChangeLog {
    /// Logs `{subject} {problem}` as a warning, or `{subject} recovered`, if the problem has changed.
    pub(crate) fn report(&mut self, subject: &str, problem: Option<String>) {
        let has_changed = self.is_new(subject, problem.as_deref());
        if !has_changed {
            return;
        }
        if let Some(problem) = problem {
            tracing::warn!("{subject} {problem}");
        } else {
            tracing::info!("{subject} recovered");
        }
    }

    /// Records the problem and returns whether it changed. For callers that log their own message.
    pub(crate) fn is_new(&mut self, subject: &str, problem: Option<&str>) -> bool {
        let before = match problem {
            Some(problem) => self.0.insert(subject.to_owned(), problem.to_owned()),
            None => self.0.remove(subject),
        };
        before.as_deref() != problem
    }
}
