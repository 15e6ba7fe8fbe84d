//! Hands new weights from the load loop to the drift controller, which writes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_load::Hold;

use super::timeline::LoopChange;

/// How many proposals of one Service are kept. While writes fail, each window and each glance can add one.
const MAX_PENDING: usize = 4;

#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub weights: StoredWeights,
    /// The state of the cluster at the time of the proposal, which the loop has taken into account.
    pub cluster_hold: Option<Hold>,
    /// False for a return to the starting weights.
    pub is_learned: bool,
    /// Whether it gives or takes a place under an inherited Overlap.
    pub is_pick: bool,
    /// What to log once the weights are stored.
    pub message: String,
    /// What the timeline gets then.
    pub change: Option<LoopChange>,
    pub event: Option<ProposalEvent>,
    /// No further write may begin. An earlier one may still store the weights, even after its timeout, and is then reported.
    pub is_withdrawn: bool,
}

/// The Event that a stored proposal gets.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ProposalEvent {
    WeightsChanged,
    StartEnded,
}

impl Proposal {
    /// Whether it only stores the weights that already apply. The end of a confirmation has no `change` either, but can change hints.
    pub(crate) fn is_confirmation(&self) -> bool {
        self.change.is_none() && self.weights.is_confirmed()
    }
}

/// The weights that are not stored yet, by `namespace/name`.
#[derive(Debug, Default)]
pub(crate) struct Proposals {
    state: Mutex<State>,
    /// Signals that [`Self::take_changed`] has something.
    pub changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// The oldest first. All but the last are withdrawn.
    pending: BTreeMap<Arc<str>, Vec<Proposal>>,
    changed: BTreeSet<Arc<str>>,
}

impl Proposals {
    /// Replaces the Service's pending proposal, if it has one.
    pub(crate) fn add(&self, service: Arc<str>, proposal: Proposal) {
        let mut state = self.state();
        let pending = state.pending.entry(service.clone()).or_default();
        // Two proposals of the same second can be equal, and one write must not be reported twice.
        pending.retain(|earlier| earlier.weights != proposal.weights);
        if pending.len() == MAX_PENDING {
            pending.remove(0);
        }
        if let Some(last) = pending.last_mut() {
            last.is_withdrawn = true;
        }
        pending.push(proposal);
        state.changed.insert(service);
        self.changed.notify_one();
    }

    /// Stops the retries of a write that has not succeeded.
    pub(crate) fn withdraw(&self, service: &Arc<str>) {
        let mut state = self.state();
        if let Some(pending) = state.pending.get_mut(service)
            && let Some(last) = pending.last_mut()
            && !last.is_withdrawn
        {
            last.is_withdrawn = true;
            state.changed.insert(service.clone());
            self.changed.notify_one();
        }
    }

    /// How urgent the pending write of the Service is. A proposal builds on the unwritten ones that it replaces, so they count too.
    pub(crate) fn priority(&self, service: &str) -> Priority {
        let state = self.state();
        let Some(pending) = state.pending.get(service) else {
            return Priority::Drift;
        };
        if pending.iter().all(|proposal| proposal.is_withdrawn) {
            return Priority::Drift;
        }
        let changes = pending.iter().flat_map(|proposal| &proposal.change);
        changes.map(LoopChange::priority).min().unwrap_or_default()
    }

    /// The Services that have got a place, which no slice has stored yet.
    pub(crate) fn pending_places(&self) -> Vec<Arc<str>> {
        let is_place =
            |it: &Proposal| it.is_pick && !it.is_withdrawn && it.weights.skip().is_none();
        let state = self.state();
        let pending = state.pending.iter();
        let places = pending.filter(|(_, proposals)| proposals.iter().any(is_place));
        places.map(|(service, _)| service.clone()).collect()
    }

    pub(super) fn clear(&self) {
        *self.state() = State::default();
    }

    /// The Services to evaluate again.
    pub(crate) fn take_changed(&self) -> BTreeSet<Arc<str>> {
        std::mem::take(&mut self.state().changed)
    }

    /// Removes the Service's proposals, except those for which `keep` returns true.
    pub(crate) fn review(&self, service: &str, keep: impl FnMut(&mut Proposal) -> bool) {
        let mut state = self.state();
        if let Some(pending) = state.pending.get_mut(service) {
            pending.retain_mut(keep);
            if pending.is_empty() {
                state.pending.remove(service);
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
