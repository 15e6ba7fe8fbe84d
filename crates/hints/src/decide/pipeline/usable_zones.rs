//! Whether the zones and the slices allow a plan.

use super::floor::with_floor;
use super::joined_regions::are_joined;
use crate::cluster::records::slice::SliceRecord;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::policy::Terms;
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

    let mut zones = params.zones(&snapshot.capacity);
    if zones.weights.iter().all(|weight| *weight == 0) {
        return Err(NoPlan::strip(Reason::WeighedZonesWithoutCapacity));
    }
    if are_joined(&zones, snapshot, slices, terms) {
        zones = zones.joined();
    }
    Ok(with_floor(
        zones,
        snapshot,
        slices,
        terms,
        settings,
        is_isolating,
    ))
}
