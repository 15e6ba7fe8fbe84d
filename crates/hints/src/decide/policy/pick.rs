//! Whether an inherited Overlap hints a Service or skips it.
//!
//! Only a Service that has no hints without zonewise can be skipped, so a skip exposes no pod. The
//! first of these that applies decides:
//!
//! 1. A rule that needs only the cache (`cluster/facts/suitability.rs`) skips the Service.
//! 2. The leader has stored its pick on the slices: weights, with or without a skip.
//! 3. A Service that has hints keeps them, as after an upgrade.
//! 4. Any other waits for the leader, if there is one.

use jiff::Timestamp;

use super::params::PlanParams;
use crate::cluster::facts::suitability::Suitability;
use crate::cluster::metadata::pick::Pick;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::store::ServiceState;
use crate::decide::input::callers::{CallerCounts, excluded_caller};
use crate::decide::input::snapshot::Snapshot;
use crate::planner::reason::Skip;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::{Mode, Settings};

/// Whether the Service can be skipped under these `params`.
pub(crate) fn can_be_skipped(state: &ServiceState, params: &PlanParams) -> bool {
    // A `topology-mode` of the Service's own is the source of the opt-in, so it needs no check.
    params.is_inherited_overlap() && !state.facts.has_distribution
}

/// `None` if the Service `name` (`namespace/name`) can't be skipped.
pub(super) fn of(
    snapshot: &Snapshot<'_>,
    name: &str,
    params: &PlanParams,
    mode: Mode,
) -> Option<Pick> {
    let state = snapshot.service()?;
    if !can_be_skipped(state, params) {
        return None;
    }
    if let Some(skip) = Suitability::skip_by_cache(snapshot.cluster, name, state) {
        return Some(Pick::Skipped(skip));
    }
    if let Some(assumed) = state.assumed_pick {
        return Some(assumed);
    }
    if let Some(stored) = &snapshot.weights {
        return Some(stored.skip().map_or(Pick::Placed, Pick::Skipped));
    }
    // In mode Observe the leader stores nothing, so the wait would hide the plan for good.
    let has_leader = snapshot.cluster.options().leader_picks && mode == Mode::Active;
    if has_leader && !state.slices.iter().any(|it| it.has_zone_hints()) {
        return Some(Pick::Skipped(Skip::Waiting));
    }
    Some(Pick::Placed)
}

/// The value with which the leader stores its `pick` for the Service `name`.
pub fn stored_pick(
    snapshot: &Snapshot<'_>,
    name: &str,
    pick: Pick,
    settings: &Settings,
    now: Timestamp,
) -> Option<StoredWeights> {
    let previous = snapshot.weights.as_ref();
    if let Pick::Skipped(skip) = pick {
        return StoredWeights::skipping(previous, now, skip);
    }
    // Any stored value replaces the counts of the callers, so it must have those.
    let mut weights = ZoneWeights::default();
    if let Some(Ok(callers)) = &snapshot.annotations().callers
        && snapshot.annotations().zone_weights.is_none()
        && excluded_caller(snapshot, name, settings).is_none()
    {
        weights = CallerCounts::take(snapshot, name, callers, settings).weights();
    }
    StoredWeights::after(previous, now, &weights)
}
