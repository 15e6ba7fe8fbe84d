//! The result of handling an AdmissionReview.

use strum::IntoStaticStr;

use super::decision_log::DecisionLogEntry;
use super::review::Operation;

/// A response body, with its metric labels and log entries.
#[derive(Debug)]
pub struct Answer {
    /// The AdmissionReview response, as JSON.
    pub body: Vec<u8>,
    /// The `operation` label.
    pub operation: Operation,
    /// The `decision` label.
    pub decision: &'static str,
    /// The `reason` label; empty if the slice gets hints.
    pub reason: &'static str,
    /// The decision to log when the response is sent. `None` for a dry run.
    pub log_entry: Option<DecisionLogEntry>,
    /// The warning or denial to log when the response is sent.
    pub notice: Option<ValidationNotice>,
}

/// The result of `/validate`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum ValidationVerdict {
    /// The write is allowed.
    Allowed,
    /// The write is allowed with warnings.
    Warned,
    /// The write is rejected.
    Denied,
}

impl ValidationVerdict {
    /// The name used in metrics and logs.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The log entry for a warning or a denial.
#[derive(Debug)]
pub struct ValidationNotice {
    pub(super) verdict: ValidationVerdict,
    pub(super) user: String,
    pub(super) object: String,
    pub(super) reason: &'static str,
    pub(super) sentence: String,
}

impl ValidationNotice {
    /// Logs a denial at info level, or a warning at debug level.
    pub fn log(&self) {
        let Self {
            user,
            object,
            reason,
            sentence,
            ..
        } = self;
        if self.verdict == ValidationVerdict::Denied {
            tracing::info!(user, object, reason, "refused: {sentence}");
        } else {
            tracing::debug!(user, object, reason, "warned: {sentence}");
        }
    }
}
