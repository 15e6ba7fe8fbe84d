//! Updates the zone weights of Services with `zonewise.dev/callers`. The leader counts each caller's ready endpoints by
//! zone, and stores new weights after the counts settle (stay unchanged for `--callers-settle`).

use std::sync::Arc;

use tokio::time::Instant;

use super::DriftController;
use crate::controller::evaluation::ServiceEvaluation;

impl DriftController {
    /// Adds writes of new weights to `evaluation` once the counts have settled. Returns when to check again.
    pub(super) fn settle(
        &mut self,
        name: &Arc<str>,
        evaluation: &mut ServiceEvaluation,
        now: Instant,
    ) -> Option<Instant> {
        let may_store = self.term.number.is_some() && evaluation.is_active();
        let Some(counts) = evaluation.callers.take().filter(|_| may_store) else {
            self.term.settling.remove(name);
            return None;
        };
        let (began, began_at) = self.term.began;
        let time = began_at + (now - began);
        let settling = self.term.settling.entry(name.clone()).or_default();
        if let Some(weights) = settling.observe(&counts, self.deps.settings.callers_settle, time) {
            evaluation.store_weights(&weights);
        }
        Some(now + settling.wakes_at()?.duration_since(time).unsigned_abs())
    }
}
