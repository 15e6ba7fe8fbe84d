//! Follows the isolation on zonewise's own Namespace.

use std::sync::Arc;

use jiff::Timestamp;

use super::Writer;
use crate::cluster::metadata::annotations::InvalidValue;
use crate::cluster::metadata::isolation::Isolation;

impl Writer {
    /// Answers "what if": the store behaves as if the annotation were `isolation`, until the Namespace is applied again.
    pub fn assume_isolation(&mut self, isolation: Isolation, now: Timestamp) {
        self.request_isolation(isolation, None);
        self.update_capacity(now);
    }

    pub(super) fn is_own_namespace(&self, name: &str) -> bool {
        self.cluster.options.store.own_namespace.as_deref() == Some(name)
    }

    /// Takes effect in [`Self::update_capacity`], which knows the time.
    pub(super) fn request_isolation(&mut self, requested: Isolation, error: Option<InvalidValue>) {
        let error = error.map(Arc::new);
        let previous_error = self.cluster.tables.invalid_isolation.swap(error.clone());
        // The Namespace is applied again at each relist, so only a change of the error is reported.
        if previous_error != error {
            self.cluster.tables.changes.note_capacity();
            if let Some(error) = error {
                tracing::warn!(
                    annotation = error.key,
                    problem = &*error.problem,
                    "invalid value; only its valid entries apply"
                );
            }
        }

        if requested != self.isolation {
            self.capacity_is_stale = true;
        }
        self.isolation = requested;
    }
}
