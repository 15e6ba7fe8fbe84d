//! Which zone weights a plan uses: the stored ones, those of the callers, or `zone-weights`.

use std::cell::LazyCell;
use std::sync::Arc;

use super::params::PlanParams;
use super::precedence::{Owner, invalid_annotation};
use crate::cluster::metadata::annotations::{self, CALLERS, InvalidValue, ZONE_WEIGHTS};
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::parse::name_hash::NameHash;
use crate::decide::input::callers::{CallerCounts, CallerProblem, excluded_caller};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::verdict::NoPlan;
use crate::planner::capacity::Zone;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::Settings;
use crate::words;

/// Gives `params` the stored weights, or else those of the callers.
///
/// # Errors
/// Neither applies, and `zone-weights` names an unknown zone. Or a caller is excluded, and no
/// safe start can take the place of the callers.
pub(super) fn with_current_weights(
    mut params: PlanParams,
    snapshot: &Snapshot<'_>,
    name: &str,
    settings: &Settings,
) -> Result<PlanParams, NoPlan> {
    if params.callers.is_some()
        && let Some(caller) = excluded_caller(snapshot, name, settings)
    {
        if !params.learns() || !snapshot.cluster.options().safe_start {
            let problem = format!("it {}", CallerProblem::OtherNamespace.message());
            let invalid = annotations::invalid(CALLERS, &caller, problem);
            return Err(invalid_annotation(name, Owner::Service, &invalid));
        }
        params.callers = None;
        params.ignores_callers = true;
    }

    let weights: ZoneWeights = if let Some(stored) = &snapshot.weights
        && stored.skip().is_none()
        && uses_stored(&params, stored, snapshot)
    {
        stored.zones().collect()
    } else if let Some(callers) = &params.callers {
        // The leader has not stored any weights yet.
        CallerCounts::take(snapshot, name, callers, settings).weights()
    } else {
        if let Some((owner, weights)) = &params.zone_weights
            && let Some(invalid) = unknown_zone(snapshot, weights)
        {
            return Err(invalid_annotation(name, *owner, &invalid));
        }
        return Ok(params);
    };

    // Capacity applies if no zone with capacity has weight.
    let zones = Zones::of(&snapshot.capacity, Some(&weights));
    let is_usable = zones.with_weight().next().is_some();
    params.zone_weights = if is_usable {
        Some((Owner::Service, Arc::new(weights)))
    } else {
        None
    };
    Ok(params)
}

/// Whether `stored` replaces the weights of `params`. A confirmed capacity replaces only capacity, and only until a zone is
/// added.
fn uses_stored(params: &PlanParams, stored: &StoredWeights, snapshot: &Snapshot<'_>) -> bool {
    // Learned weights that a relief has left give way to the callers' counts.
    if (params.callers.is_some() && !stored.is_learned()) || params.has_learned(stored) {
        return true;
    }
    let is_by_capacity = params.zone_weights.is_none();
    let is_named = |zone: &Zone| stored.zones().any(|(name, _)| *name == *zone.name);
    stored.is_confirmed()
        && params.learns()
        && is_by_capacity
        && snapshot.capacity.capacity.zones.iter().all(is_named)
}

/// Whether the weights in `params`, as `Policy::of` gives them, are a capacity that the load has confirmed.
pub fn uses_confirmed(params: &PlanParams, snapshot: &Snapshot<'_>) -> bool {
    // A Service that learns has no `zone-weights` of its own, so these come from the slices.
    params.learns()
        && params.callers.is_none()
        && matches!(params.zone_weights, Some((Owner::Service, _)))
        && snapshot
            .weights
            .as_ref()
            .is_some_and(StoredWeights::is_confirmed)
}

/// Returns an error if `zone_weights` names a zone without Nodes. Any Node is enough, even one that adds no capacity.
fn unknown_zone(snapshot: &Snapshot<'_>, zone_weights: &ZoneWeights) -> Option<InvalidValue> {
    let zones = &snapshot.capacity.capacity.zones;
    // Most zones have capacity, so the list of all zones is rarely needed.
    let all = LazyCell::new(|| snapshot.cluster.node_zones());
    let exists = |zone: &str| {
        let zone = NameHash::of(zone);
        snapshot.capacity.zone_number(zone).is_some() || all.contains(&zone)
    };
    let unknown = zone_weights.names().find(|zone| !exists(zone))?;
    let known: Vec<&str> = zones.iter().map(|zone| &*zone.name).collect();
    let known = words::short_list(&known);
    let problem = format!("no node is in zone {unknown}; known zones: {known}");
    Some(annotations::invalid(
        ZONE_WEIGHTS,
        &zone_weights.to_string(),
        problem,
    ))
}
