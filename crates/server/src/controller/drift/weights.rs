//! Stores new zone weights on the slices. They come from the load loop, or from `zonewise.dev/callers`: the leader counts
//! each caller's ready endpoints by zone, and waits until the counts settle (stay unchanged for `--callers-settle`).

use std::sync::Arc;

use tokio::time::Instant;
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_load::Hold;

use super::DriftController;
use crate::controller::evaluation::{ServiceEvaluation, is_breach_under};
use crate::controller::events::EventState;
use crate::controller::load::proposals::{Proposal, ProposalEvent};

/// No confirmation joins a queue of this many writes. Each would hold about 4 KiB while it waits, and the load loop proposes
/// it again in the next window.
pub(super) const LONG_QUEUE: usize = 200;

impl DriftController {
    /// Adds writes of the weights that the load loop proposes, until a slice has them. The other slices then drift.
    pub(super) fn store_learned(&self, name: &str, evaluation: &mut ServiceEvaluation) {
        self.deps.proposals.review(name, |proposal| {
            // A Service that no longer exists needs no proposals.
            let Some(state) = &evaluation.service else {
                return false;
            };
            let Some(uid) = &state.uid else {
                return false;
            };
            let stored = state.stored_weights();
            if stored.as_ref() == Some(&proposal.weights) {
                self.report_stored(name, uid, proposal, evaluation);
            }

            // Stored weights sort by their time, so this also drops a proposal that newer weights have overtaken.
            if stored.as_ref() >= Some(&proposal.weights) {
                return false;
            }
            let is_waiting = self.term.evaluations.contains_key(name);
            if proposal.is_confirmation() && !is_waiting && self.term.queue.queued() >= LONG_QUEUE {
                return false;
            }
            if self.may_store(proposal, evaluation) {
                evaluation.store_weights(&proposal.weights);
            } else {
                proposal.is_withdrawn = true;
            }
            true
        });
    }

    /// Whether this replica may write the proposed weights now. The Service may have stopped learning since the proposal.
    fn may_store(&self, proposal: &Proposal, evaluation: &ServiceEvaluation) -> bool {
        if proposal.is_withdrawn || self.term.number.is_none() || !evaluation.is_active() {
            return false;
        }
        if proposal.is_pick {
            let mut decided = evaluation.address_types.iter();
            return decided.any(|it| it.decision.follows_pick());
        }
        let is_watched = evaluation
            .address_types
            .iter()
            .filter_map(|decided| decided.decision.params.as_ref())
            .any(PlanParams::is_watched);
        if !is_watched {
            return false;
        }
        // A hold may have begun since the proposal. It still allows a return to the starting weights.
        let hold = Hold::of_cluster(&self.deps.cluster.capacity());
        !proposal.is_learned || hold.is_none() || hold == proposal.cluster_hold
    }

    /// Logs, counts and keeps a proposal that a slice has stored, and queues its Event.
    fn report_stored(
        &self,
        name: &str,
        uid: &str,
        proposal: &Proposal,
        evaluation: &ServiceEvaluation,
    ) {
        let mut message = proposal.message.clone();
        if evaluation.has_drifted_hints() && self.term.failed_repairs.keep_failing(name) {
            message =
                format!("The leader can't change the hints, so this is only planned. {message}");
        }
        tracing::info!(service = name, "{message}");
        if let Some(change) = &proposal.change {
            self.deps.state.loads.add_change(name, change.clone());
            self.deps.metrics.learned.inc();
        }
        match proposal.event {
            Some(ProposalEvent::StartEnded) => {
                let state = EventState::StartEnded;
                self.deps.events.announce(name, uid, state, message);
            }
            Some(ProposalEvent::WeightsChanged) => {
                let state = EventState::WeightsChanged(proposal.weights.as_str().into());
                self.deps.events.announce(name, uid, state, message);
            }
            None => {}
        }
    }

    /// Adds writes of new weights to `evaluation` once the counts have settled. Returns when to check again.
    pub(super) fn settle(
        &mut self,
        name: &Arc<str>,
        evaluation: &mut ServiceEvaluation,
        now: Instant,
    ) -> Option<Instant> {
        let may_store = self.term.number.is_some() && evaluation.is_active();
        let counts = match evaluation.callers.take() {
            Some(counts) if may_store => counts,
            _ => {
                self.term.settling.remove(name);
                return None;
            }
        };

        // The time is counted from the start of the term, so that a jump of the wall clock does not affect the settling.
        let (began, began_at) = self.term.began;
        let time = began_at + (now - began);
        let settling = self.term.settling.entry(name.clone()).or_default();
        if let Some(weights) = settling.observe(&counts, self.deps.settings.callers_settle, time) {
            evaluation.store_weights(&weights);
            if is_breach_under(&self.deps.cluster, &self.deps.decisions, name, weights) {
                evaluation.priority = evaluation.priority.min(Priority::Relief);
            }
        }

        let wait = settling.wakes_at()?.duration_since(time);
        Some(now + wait.unsigned_abs())
    }
}
