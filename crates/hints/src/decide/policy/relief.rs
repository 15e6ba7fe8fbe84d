//! Busy pods get the spread under every heuristic. Only Overlap can plan a spread, so it stands in
//! for the others while the load loop has one stored.
//!
//! The loop narrows that spread as under the safety net. The last step brings the Service's own
//! heuristic back, so it is taken only if that plan is safe at the measured load.
//!
//! Example: Auto leaves two pods to a zone that needs four. The spread narrows from 100 to 65 %,
//! and stays there until the load falls or the zone has more pods.

use super::params::PlanParams;
use crate::cluster::metadata::weights::StoredWeights;
use crate::decide::input::snapshot::Snapshot;
use crate::planner::heuristic::Heuristic;

/// Gives `params` Overlap in place of their heuristic, if the slices store a spread.
pub(super) fn apply(params: &mut PlanParams, snapshot: &Snapshot<'_>) {
    if params.allows_relief() && has_spread(snapshot.weights.as_ref()) {
        params.heuristic = Heuristic::Overlap;
        params.stands_in = true;
    }
}

/// Whether a slice still stores the spread. The newer value without it must reach every slice before
/// it is removed. Otherwise, the other slices would copy the spread back.
pub(in crate::decide) fn is_ending(params: &PlanParams, snapshot: &Snapshot<'_>) -> bool {
    params.allows_relief() && snapshot.slices().any(|it| has_spread(it.weights.as_ref()))
}

/// The safe start of an earlier Overlap helps no busy pod, so it does not count.
fn has_spread(stored: Option<&StoredWeights>) -> bool {
    let tuning = stored.map_or_default(StoredWeights::tuning);
    tuning.spread > 0 && !tuning.is_start
}
