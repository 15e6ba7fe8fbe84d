//! Finds the Services whose hints the leader can't change, as when the API server does not reach
//! the webhook. The work queue's counts do not serve for that, because other writes reset them.
//!
//! A slice with Kubernetes' hints in place of the decided ones may have bypassed the webhook. But a
//! replica whose cache lags gives the same result. So such a write counts only once the repairs,
//! which come later, have changed nothing either.

use std::collections::HashMap;
use std::sync::Arc;

use crate::controller::work_queue::{FAILING_TRIES, WriteOutcome};

/// Has an entry only while a Service drifts.
#[derive(Debug, Default)]
pub(super) struct FailedRepairs(HashMap<Arc<str>, Writes>);

#[derive(Debug, Default)]
struct Writes {
    failed: u32,
    unchanged: u32,
    /// Those of other clients that may have bypassed the webhook, and are not counted yet.
    suspected: u64,
}

impl FailedRepairs {
    pub(super) fn record_outcome(&mut self, service: &Arc<str>, outcome: WriteOutcome) {
        let writes = self.0.entry(service.clone()).or_default();
        match outcome {
            WriteOutcome::Failed => writes.failed += 1,
            WriteOutcome::Unchanged => writes.unchanged += 1,
            // New weights are stored even without the webhook.
            WriteOutcome::Stored(_) | WriteOutcome::Gone | WriteOutcome::Conflict => {}
        }
    }

    /// Adds `suspected` writes. Returns how many have now turned out to be bypasses.
    pub(super) fn confirm_bypasses(&mut self, service: &Arc<str>, suspected: u64) -> u64 {
        let writes = self.0.entry(service.clone()).or_default();
        writes.suspected += suspected;
        if writes.unchanged < FAILING_TRIES {
            return 0;
        }
        std::mem::take(&mut writes.suspected)
    }

    /// The Service needs no repair.
    pub(super) fn forget(&mut self, service: &str) {
        self.0.remove(service);
    }

    pub(super) fn keep_failing(&self, service: &str) -> bool {
        let writes = self.0.get(service);
        writes.is_some_and(|it| it.failed + it.unchanged >= FAILING_TRIES)
    }
}
