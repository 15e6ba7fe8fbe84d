//! Follows the isolation on zonewise's own Namespace.

use std::sync::Arc;

use jiff::Timestamp;

use super::Writer;
use crate::cluster::annotations::ParseResult;
use crate::cluster::isolation::Isolation;

impl Writer {
    /// Answers "what if": the store behaves as if the annotation were `isolation`, until the Namespace is applied again.
    pub fn assume_isolation(&mut self, isolation: Isolation, now: Timestamp) {
        self.request_isolation(Ok(isolation));
        self.update_capacity(now);
    }

    pub(super) fn is_own_namespace(&self, name: &str) -> bool {
        self.cluster.options.store.own_namespace.as_deref() == Some(name)
    }

    /// Takes effect in [`Self::update_capacity`], which knows the time. An invalid value isolates nothing.
    pub(super) fn request_isolation(&mut self, requested: ParseResult<Isolation>) {
        let error = match &requested {
            Ok(_) => None,
            Err(error) => Some(Arc::from(error.clone())),
        };
        let previous_error = self.cluster.invalid_isolation.swap(error.clone());
        // The Namespace is applied again at each relist, so only a change of the error is reported.
        if previous_error != error {
            self.cluster.changes.note_capacity();
            if let Some(error) = error {
                tracing::warn!(
                    annotation = error.key,
                    problem = &*error.problem,
                    "invalid value; no zone is isolated"
                );
            }
        }

        let requested = requested.unwrap_or_default();
        if requested != self.isolation {
            self.capacity_is_stale = true;
        }
        self.isolation = requested;
    }
}
