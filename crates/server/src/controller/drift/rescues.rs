//! Reports when a Service under the safety net begins and ceases to borrow pods.

use std::sync::Arc;

use jiff::Timestamp;
use tokio::time::Instant;
use zonewise_load::Sighting;

use super::DriftController;
use crate::controller::evaluation::ServiceEvaluation;
use crate::controller::events::EventState;

impl DriftController {
    /// Looks at the stored hints of a Service. Returns when to look again even without a change.
    pub(super) fn observe_rescue(
        &self,
        name: &Arc<str>,
        evaluation: &ServiceEvaluation,
    ) -> Option<Instant> {
        let loads = &self.deps.state.loads;
        let now = Timestamp::now();
        let mut seen = Sighting::of(
            &self.deps.cluster,
            &self.deps.decisions,
            &loads.cpu,
            name,
            now,
        );
        // A Service has no decision until its first evaluation has ended.
        seen.is_initial = self.initial.contains(name) && !self.decisions.contains_key(name);
        seen.is_drifted = evaluation.has_drifted_hints();
        let has_help = seen.has_help();

        if let Some(change) = loads.observe_rescue(name, seen)
            && self.term.number.is_some()
        {
            // A timeline outlasts the mode `Active`, and must not show a borrowing without an end.
            if evaluation.is_active() || !change.is_start {
                loads.add_rescue(name, change.clone());
            }
            if evaluation.is_active() {
                tracing::info!(service = &**name, "{}", change.message);
                let state = if change.is_start {
                    EventState::BorrowingStarted
                } else {
                    EventState::BorrowingEnded
                };
                let uid = evaluation.service.as_ref()?.uid.as_ref()?;
                self.deps.events.announce(name, uid, state, change.message);
            }
        }
        let wait = loads
            .next_sighting(name, has_help, now)?
            .duration_since(now);
        Some(Instant::now() + wait.unsigned_abs())
    }
}
