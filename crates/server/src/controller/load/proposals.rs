//! Hands new weights from the load loop to the drift controller, which writes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use zonewise_core::cluster::weights::StoredWeights;

#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub weights: StoredWeights,
    /// False for a return to the starting weights.
    pub is_learned: bool,
    /// What to log once the weights are stored.
    pub message: String,
    /// Whether the Service leaves its starting weights, or returns to them.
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
    pending: BTreeMap<Arc<str>, Proposal>,
    changed: BTreeSet<Arc<str>>,
}

impl Proposals {
    pub(crate) fn add(&self, service: Arc<str>, proposal: Proposal) {
        let mut state = self.state();
        state.pending.insert(service.clone(), proposal);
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

    /// Removes the Service's proposal, unless `keep` returns true.
    pub(crate) fn review(&self, service: &str, keep: impl FnOnce(&Proposal) -> bool) {
        let mut state = self.state();
        if let Some(proposal) = state.pending.get(service)
            && !keep(proposal)
        {
            state.pending.remove(service);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
