//! Which floor the zones get in a plan: the least share of the endpoints that serves each.

use super::safety_net::zones_without_pods;
use crate::cluster::records::slice::SliceRecord;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::policy::{Terms, configured_threshold, uses_confirmed};
use crate::planner::allocation::Threshold;
use crate::settings::Settings;

const TWICE_THE_AVERAGE: Threshold = Threshold::from_percent(100);

/// The `zones` with the floor that the Service's weights and spreads call for.
pub(super) fn with_floor<'a>(
    zones: Zones<'a>,
    snapshot: &'a Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
    is_isolating: bool,
) -> Zones<'a> {
    let params = &*terms.params;
    let spread = terms.spread;
    // Learned weights describe the past, so a floor limits the overload when clients move. Under
    // Overlap, it follows a raised threshold up to twice the average.
    if let Some(stored) = &snapshot.weights
        && params.has_learned(stored)
    {
        let tuning = stored.tuning();
        let mut threshold = configured_threshold(snapshot, settings);
        if !terms.rules.is_help {
            let raised = params.threshold.min(TWICE_THE_AVERAGE);
            threshold = threshold.max(raised);
        }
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
        return zones;
    }
    // So do confirmed weights, once the capacity has changed.
    if uses_confirmed(params, snapshot) {
        return zones.with_floor(params.threshold, spread);
    }
    zones.with_spread(spread)
}
