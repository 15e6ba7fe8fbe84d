//! Gives the busy pods of a Service with Auto or PreferZone their spread. A `Learner` narrows that
//! spread by the rules of the safety net, and is dropped once the Service's own heuristic is back.
//! `decide/policy/relief.rs` has the hints.

use super::change::WeightsUpdate;
use super::spread::Patience;
use super::{Learner, Reading};

/// What the leader remembers about such a Service while it has its own heuristic.
#[derive(Debug, Default)]
pub(crate) struct Relief {
    /// Whether busy pods would get a spread.
    pub is_possible: bool,
    /// The last learner's relapses, so that a load that comes and goes waits longer each time.
    patience: Option<Box<Patience>>,
}

impl Relief {
    /// Looks at a Service whose weights do not follow the load now, and ends its `learner`. If pods
    /// are busy, it returns their spread, and begins a new learner.
    pub(crate) fn observe(
        &mut self,
        learner: &mut Option<Box<Learner>>,
        reading: Reading<'_>,
    ) -> Option<WeightsUpdate> {
        let service = reading.service;
        let ended = learner.take();
        let config_hash = if service.would_reset() {
            None
        } else {
            service.config_hash_for_relief()
        };
        self.is_possible = config_hash.is_some();
        let config_hash = config_hash?;
        if let Some(ended) = ended {
            self.patience = Some(Box::new(ended.shared.patience));
        }
        if let Some(patience) = &mut self.patience {
            patience.forgive(reading.window);
        }

        // Without hints, the traffic is spread already.
        if reading.busy.cause_of_help.is_none() || service.lacks_hints() {
            return None;
        }
        let new = learner.insert(Box::new(Learner::new(service, config_hash, reading.window)));
        if let Some(patience) = self.patience.take() {
            new.shared.patience = *patience;
        }
        new.react(reading)
    }
}
