//! Whether the zones and the slices allow a plan, and which floor the zones get in it.

use super::safety_net::zones_without_pods;
use crate::cluster::slice::SliceRecord;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::policy::{Terms, configured_threshold, uses_confirmed};
use crate::decide::verdict::NoPlan;
use crate::planner::capacity::MAX_ZONES;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// The weighted zones, if they and `slices` allow a plan.
pub(in crate::decide) fn usable_zones<'a>(
    snapshot: &'a Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
) -> Result<Zones<'a>, NoPlan> {
    let params = &*terms.params;
    let spread = terms.spread;
    // A malformed slice has unknown endpoints, so no plan for its siblings could be trusted either.
    for slice in slices {
        if let Some(field) = slice.malformed_field {
            return Err(NoPlan::kept(Reason::UnreadableObject {
                kind: "EndpointSlice",
                name: slice.name.clone(),
                field,
            }));
        }
    }

    // An isolation needs hints despite an obstacle in the capacity.
    let capacity = &snapshot.capacity.capacity;
    // With one zone, there is no other to keep out. Above `MAX_ZONES`, no Service gets hints.
    let can_isolate = (2..=MAX_ZONES).contains(&capacity.zones.len());
    let is_isolating = can_isolate && !snapshot.capacity.isolation.is_empty();
    if !is_isolating && let Some(reason) = terms.rules.obstacle_in(capacity) {
        return Err(NoPlan::strip(reason));
    }

    let zones = params.zones(&snapshot.capacity);
    if zones.weights.iter().all(|weight| *weight == 0) {
        return Err(NoPlan::strip(Reason::WeighedZonesWithoutCapacity));
    }
    // Learned weights describe the past, so a floor limits the overload when clients move. A raised threshold must not
    // lower it.
    if let Some(stored) = &snapshot.weights
        && params.has_learned(stored)
    {
        let threshold = configured_threshold(snapshot, settings);
        let tuning = stored.tuning();
        let mut zones = zones.with_floor(threshold, spread.max(tuning.spread));
        if terms.rules.is_help {
            for zone in zones_without_pods(snapshot, slices) {
                zones.floor.raise_to_all(zone);
            }
        }
        // A fixed spread promises a bound for every zone, and an isolation needs the endpoints of all other zones.
        if spread == 0 && !is_isolating {
            zones.unlent = tuning
                .unlent
                .and_then(|zone| snapshot.capacity.zone_number(zone));
        }
        return Ok(zones);
    }
    // So do confirmed weights, once the capacity has changed.
    if uses_confirmed(params, snapshot) {
        return Ok(zones.with_floor(params.threshold, spread));
    }
    Ok(zones.with_spread(spread))
}
