//! Hands new weights from the load loop to the drift controller, which writes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use zonewise_core::cluster::weights::StoredWeights;
use zonewise_core::load::Hold;

#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub weights: StoredWeights,
    /// What the slices stored when the loop made the proposal.
    pub replaces: Option<StoredWeights>,
    /// The state of the cluster then, which the loop has taken into account.
    pub cluster_hold: Option<Hold>,
    /// False for a return to the starting weights.
    pub is_learned: bool,
    /// What to log once the weights are stored.
    pub message: String,
    pub needs_event: bool,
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
    /// The oldest first. All but the last are stored, and only wait to be reported.
    pending: BTreeMap<Arc<str>, Vec<Proposal>>,
    changed: BTreeSet<Arc<str>>,
}

impl Proposals {
    /// Replaces the Service's pending proposal, if it has one.
    pub(crate) fn add(&self, service: Arc<str>, proposal: Proposal) {
        let mut state = self.state();
        let pending = state.pending.entry(service.clone()).or_default();
        // The load loop can see earlier weights on a slice before the drift controller has reported them.
        pending.retain(|earlier| Some(&earlier.weights) == proposal.replaces.as_ref());
        pending.push(proposal);
        state.changed.insert(service);
        self.changed.notify_one();
    }

    /// Stops the retries of a write that has not succeeded.
    pub(super) fn withdraw(&self, service: &Arc<str>) {
        let mut state = self.state();
        if state.pending.remove(service).is_some() {
            state.changed.insert(service.clone());
            self.changed.notify_one();
        }
    }

    pub(super) fn clear(&self) {
        *self.state() = State::default();
    }

    /// The Services to evaluate again.
    pub(crate) fn take_changed(&self) -> BTreeSet<Arc<str>> {
        std::mem::take(&mut self.state().changed)
    }

    /// Removes the Service's proposals, except those for which `keep` returns true.
    pub(crate) fn review(&self, service: &str, keep: impl FnMut(&Proposal) -> bool) {
        let mut state = self.state();
        if let Some(pending) = state.pending.get_mut(service) {
            pending.retain(keep);
            if pending.is_empty() {
                state.pending.remove(service);
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn weights(second: u8) -> StoredWeights {
        StoredWeights::parse(&format!("2026-01-01T00:00:0{second}Z a=2,b=1")).unwrap()
    }

    /// The proposals that the drift controller sees, if the second was made while the slices had `stored`.
    fn reviewed(stored: Option<StoredWeights>) -> Vec<StoredWeights> {
        let proposals = Proposals::default();
        for (weights, replaces) in [(weights(1), None), (weights(2), stored)] {
            let proposal = Proposal {
                weights,
                replaces,
                cluster_hold: None,
                is_learned: true,
                message: String::new(),
                needs_event: true,
            };
            proposals.add("shop/web".into(), proposal);
        }
        let mut seen = Vec::new();
        proposals.review("shop/web", |proposal| {
            seen.push(proposal.weights.clone());
            false
        });
        seen
    }

    #[test]
    fn stored_weights_are_reported_although_the_next_have_been_proposed() {
        assert_eq!(reviewed(Some(weights(1))), [weights(1), weights(2)]);
    }

    #[test]
    fn weights_that_were_never_stored_are_replaced() {
        assert_eq!(reviewed(None), [weights(2)]);
    }
}
