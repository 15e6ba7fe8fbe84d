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
    /// Replaces the Service's pending proposal, if it has one.
    pub(crate) fn add(&self, service: Arc<str>, mut proposal: Proposal) {
        let mut state = self.state();
        // The load loop can see the earlier weights on a slice before the drift controller has reported them. It then takes
        // its next step for one that needs no Event, so that step inherits the Event.
        if let Some(earlier) = state.pending.remove(&service)
            && earlier.needs_event
            && earlier.is_learned == proposal.is_learned
            && !proposal.needs_event
        {
            proposal.needs_event = true;
            proposal.message = earlier.message;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal(message: &str, is_learned: bool, needs_event: bool) -> Proposal {
        Proposal {
            weights: StoredWeights::parse("2026-01-01T00:00:00Z a=2,b=1").unwrap(),
            is_learned,
            message: message.to_owned(),
            needs_event,
        }
    }

    /// The message of the Event that is due once `next` has replaced the first learned weights.
    fn event_after(next: Proposal) -> Option<String> {
        let proposals = Proposals::default();
        proposals.add("shop/web".into(), proposal("first", true, true));
        proposals.add("shop/web".into(), next);
        let mut event = None;
        proposals.review("shop/web", |pending| {
            if pending.needs_event {
                event = Some(pending.message.clone());
            }
            false
        });
        event
    }

    #[test]
    fn the_next_step_inherits_an_event_that_is_not_reported_yet() {
        let next_step = proposal("next", true, false);
        assert_eq!(event_after(next_step).as_deref(), Some("first"));
    }

    #[test]
    fn weights_that_were_never_stored_get_no_event() {
        let another_start = proposal("next", true, true);
        assert_eq!(event_after(another_start).as_deref(), Some("next"));
        let back_to_the_start = proposal("next", false, false);
        assert_eq!(event_after(back_to_the_start), None);
    }
}
