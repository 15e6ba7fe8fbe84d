//! Remembers the slices that keep zonewise's hints after an opt-in has ended, or a Namespace has been
//! switched off. Every replica does so, and a new leader can therefore finish the removal.
//!
//! Leftover hints are removed only once, so that hints which someone adds later stay.

use std::sync::Arc;

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::repair::removal::OptInState;
use zonewise_hints::decide::repair::withdrawal;
use zonewise_hints::settings::Mode;

use super::DriftController;
use crate::controller::evaluation::ServiceEvaluation;
use crate::controller::work_queue::{SliceName, WriteOutcome};

/// How often a webhook may undo a removal. The backoff spreads these tries over about a minute, in
/// which a replica's cache can catch up. Hints that still return are those of another webhook.
pub(super) const MAX_UNDONE_REMOVALS: u32 = 7;

impl DriftController {
    /// Marks the hints that the Service has left behind since its last evaluation for removal.
    /// Returns true if there may be any.
    pub(super) fn find_leftovers(
        &mut self,
        name: &Arc<str>,
        evaluation: &ServiceEvaluation,
    ) -> bool {
        if evaluation.mode == Mode::Off {
            return self.track_switch_off(name);
        }
        if self.switched_off.remove(name) {
            self.leftovers.remove(name);
        }
        self.track_opt_in(name, evaluation)
    }

    fn track_switch_off(&mut self, name: &Arc<str>) -> bool {
        let is_new = self.switched_off.insert(name.clone());
        if !is_new {
            return false;
        }
        let was_hinted = self.opted_in.remove(name) == Some(true);
        let snapshot = Snapshot::take(&self.deps.cluster, Some(name));
        let claimed = withdrawal::claim(&snapshot, name, &self.deps.decisions, was_hinted);
        if claimed.is_empty() {
            return false;
        }

        // Repairs that have failed before must not use up the tries of the removal.
        self.term.failed_repairs.forget(name);
        let leftovers = self.leftovers.entry(name.clone()).or_default();
        leftovers.extend(claimed);
        true
    }

    /// An opt-in can come from a Namespace or a zonewise flag. The EndpointSlice controller watches
    /// neither, so it would leave the hints in place.
    fn track_opt_in(&mut self, name: &Arc<str>, evaluation: &ServiceEvaluation) -> bool {
        let state = evaluation.opt_in();
        if state == OptInState::Active {
            *self.opted_in.entry(name.clone()).or_default() |= evaluation.is_active();
            return false;
        }
        // No decision was possible, so the Service may still be opted in.
        if state == OptInState::Unknown {
            return false;
        }
        // A flag changes only with a restart. Stored weights then prove the earlier opt-in.
        let has_weights = evaluation.slices().any(|it| it.weights.is_some());
        let was_opted_in = self.opted_in.remove(name).is_some() || has_weights;
        // If another setting of the Service has replaced the opt-in, such as another
        // implementation's heuristic, the hints may be its own.
        let own = evaluation.service.as_ref().and_then(|it| it.annotations());
        let is_replaced = own.is_some_and(|it| it.topology_mode.is_some());
        if !was_opted_in || (state == OptInState::Replaced && is_replaced) {
            return false;
        }

        let names = evaluation.slices().map(|slice| slice.name.clone());
        self.leftovers.insert(name.clone(), names.collect());
        true
    }

    /// Forgets each leftover slice that needs no write.
    pub(super) fn forget_clean_leftovers(&mut self, name: &str, evaluation: &ServiceEvaluation) {
        let Some(slices) = self.leftovers.get_mut(name) else {
            return;
        };
        slices.retain(|slice| evaluation.drifted.iter().any(|it| it.name == *slice));
        if slices.is_empty() {
            self.leftovers.remove(name);
        }
    }

    /// Forgets a leftover slice, unless the removal of its hints needs another try.
    pub(super) fn on_removal(&mut self, slice: &SliceName, outcome: WriteOutcome) {
        let is_over = match outcome {
            WriteOutcome::Stored(_) | WriteOutcome::Gone => true,
            WriteOutcome::Unchanged => {
                self.term.failed_repairs.unchanged(slice) >= MAX_UNDONE_REMOVALS
            }
            WriteOutcome::Conflict | WriteOutcome::Failed => false,
        };
        if is_over && let Some(slices) = self.leftovers.get_mut(&slice.service) {
            slices.remove(&slice.slice);
        }
    }
}
