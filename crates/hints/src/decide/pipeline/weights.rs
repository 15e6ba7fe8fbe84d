//! Decides which value of `zonewise.dev/weights` a slice carries.

use super::decision::Decision;
use crate::cluster::metadata::weights::StoredWeights;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::policy::relief;
use crate::decide::verdict::Verdict;
use crate::planner::reason::Reason;

/// What happens to the annotation of a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WeightsAction<'a> {
    /// zonewise must not change the slice.
    Leave,
    /// The slice gets this value. `None` removes the annotation.
    Set(Option<&'a StoredWeights>),
}

impl<'a> WeightsAction<'a> {
    /// The slice gets the newest stored weights if the Service is weighted by callers or load, or if no decision is possible
    /// (`Kept`). A value that only stores the leader's pick stays too, unless a rule overrides
    /// that place.
    pub fn of(snapshot: &'a Snapshot<'_>, decision: &Decision) -> Self {
        let stores_weights = decision
            .params
            .as_ref()
            .is_some_and(|it| it.stores_weights() || relief::is_ending(it, snapshot));
        let ignores_callers = decision
            .params
            .as_ref()
            .is_some_and(|it| it.ignores_callers);
        let has_counts = snapshot
            .weights
            .as_ref()
            .is_some_and(StoredWeights::has_counts);
        let is_pick = snapshot.weights.as_ref().is_some_and(|it| {
            if let Some(Reason::Skipped(_)) = decision.reason {
                // Any other value would keep a place for a Service that the rules skip.
                return it.skip().is_some();
            }
            decision.follows_pick() && !it.has_zones()
        });
        match decision.reason {
            // zonewise does not manage these slices, so it leaves their weights alone too.
            Some(
                Reason::ModeOff
                | Reason::UnsupportedAddressType
                | Reason::UnknownService { .. }
                | Reason::IgnoredManager { .. }
                | Reason::ReservedService,
            ) => Self::Leave,
            // The counts reveal pods in another Namespace. The write that removes them begins a
            // safe start.
            _ if ignores_callers && has_counts => Self::Set(None),
            _ if stores_weights || is_pick || decision.verdict() == Verdict::Kept => {
                Self::Set(snapshot.weights.as_ref())
            }
            _ => Self::Set(None),
        }
    }
}
