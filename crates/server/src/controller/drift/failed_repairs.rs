//! Finds the Services whose hints the leader can't change, as when the API server does not reach
//! the webhook. The work queue's counts do not serve for that, because other writes reset them.
//!
//! A slice with Kubernetes' hints in place of the decided ones may have bypassed the webhook. But a
//! replica whose cache lags gives the same result. So such a write counts only once the repairs,
//! which come later, have changed nothing either.

use std::collections::HashMap;
use std::sync::Arc;

use crate::controller::work_queue::{FAILING_TRIES, SliceName, WriteOutcome};
use zonewise_core::decide::drift::SliceWrite;

/// Has an entry only while a Service drifts.
#[derive(Debug, Default)]
pub(super) struct FailedRepairs(HashMap<Arc<str>, Writes>);

#[derive(Debug, Default)]
struct Writes {
    /// Only the tries for one slice have a pause between them, in which a cache can catch up.
    by_slice: HashMap<Box<str>, Tries>,
    /// Those of other clients that may have bypassed the webhook, and are not counted yet.
    suspected: u64,
}

#[derive(Debug, Default)]
struct Tries {
    failed: u32,
    unchanged: u32,
}

impl FailedRepairs {
    pub(super) fn record_outcome(
        &mut self,
        name: &SliceName,
        write: &SliceWrite,
        outcome: WriteOutcome,
    ) {
        let writes = self.0.entry(name.service.clone()).or_default();
        let tries = writes.by_slice.entry(name.slice.clone()).or_default();
        match outcome {
            WriteOutcome::Failed => tries.failed += 1,
            WriteOutcome::Unchanged => tries.unchanged += 1,
            // Only the webhook changes a resubmitted slice. New weights are stored without it too.
            WriteOutcome::Stored(_) if matches!(write, SliceWrite::Resubmit) => {
                self.forget(&name.service);
            }
            WriteOutcome::Stored(_) | WriteOutcome::Gone | WriteOutcome::Conflict => {}
        }
    }

    /// Adds `suspected` writes. Returns how many have now turned out to be bypasses.
    pub(super) fn confirm_bypasses(&mut self, service: &Arc<str>, suspected: u64) -> u64 {
        let writes = self.0.entry(service.clone()).or_default();
        writes.suspected += suspected;
        let mut tries = writes.by_slice.values();
        if tries.all(|it| it.unchanged < FAILING_TRIES) {
            return 0;
        }
        std::mem::take(&mut writes.suspected)
    }

    /// The Service needs no repair, or one has worked.
    pub(super) fn forget(&mut self, service: &str) {
        self.0.remove(service);
    }

    pub(super) fn keep_failing(&self, service: &str) -> bool {
        let writes = self.0.get(service).into_iter();
        let mut tries = writes.flat_map(|it| it.by_slice.values());
        tries.any(|it| it.failed + it.unchanged >= FAILING_TRIES)
    }
}
