//! Finds the Services whose hints the leader can't change, as when the API server does not reach
//! the webhook. The work queue's counts do not serve for that, because other writes reset them.

use std::collections::HashMap;
use std::sync::Arc;

use zonewise_hints::decide::repair::drift::SliceWrite;

use crate::controller::work_queue::{FAILING_TRIES, SliceName, WriteOutcome};

/// By Service and slice, because only the tries for one slice have a pause between them, in which a
/// cache can catch up. A Service has an entry only while it drifts.
#[derive(Debug, Default)]
pub(super) struct FailedRepairs(HashMap<Arc<str>, HashMap<Box<str>, Tries>>);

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
        let slices = self.0.entry(name.service.clone()).or_default();
        let tries = slices.entry(name.slice.clone()).or_default();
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

    /// The Service needs no repair, or one has worked.
    pub(super) fn forget(&mut self, service: &str) {
        self.0.remove(service);
    }

    pub(super) fn keep_failing(&self, service: &str) -> bool {
        self.tries(service)
            .any(|it| it.failed + it.unchanged >= FAILING_TRIES)
    }

    /// Whether the repairs keep succeeding without any effect.
    pub(super) fn change_nothing(&self, service: &str) -> bool {
        self.tries(service).any(|it| it.unchanged >= FAILING_TRIES)
    }

    /// How many writes of this slice have succeeded without any effect.
    pub(super) fn unchanged(&self, name: &SliceName) -> u32 {
        let slices = self.0.get(&name.service);
        let tries = slices.and_then(|slices| slices.get(&name.slice));
        tries.map_or(0, |tries| tries.unchanged)
    }

    fn tries(&self, service: &str) -> impl Iterator<Item = &Tries> {
        self.0.get(service).into_iter().flat_map(HashMap::values)
    }
}
