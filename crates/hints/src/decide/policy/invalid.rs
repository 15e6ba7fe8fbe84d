//! An opted-in Service with an invalid annotation keeps its hints, but only while they do no harm.
//! Otherwise its load is evened, which is safe whatever the annotation was meant to say. Even hints
//! do no harm, so they are then kept in turn.
//!
//! Example: three equal zones have the hints `a a b b c c`, and the threshold has a typo. The write
//! that removes a pod of zone c would leave the other 67 % above the average. So it hints all five
//! pods for all zones.

use super::opt_in::OptInSource;
use super::params::PlanParams;
use super::precedence::{AnnotationError, Owner, configured_threshold, first_set, value_of};
use crate::cluster::records::slice::{AddressType, SliceRecord};
use crate::decide::input::callers::excluded_caller;
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::siblings::{has_partial_hints, is_ignored};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::traffic::meets_threshold;
use crate::decide::input::zones::Zones;
use crate::planner::heuristic::Heuristic;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::{Settings, WeightsFrom};

/// Checks the spread, and the annotations that only the load loop reads.
pub(super) fn check_cpu_annotations(
    params: &PlanParams,
    snapshot: &Snapshot<'_>,
) -> Result<(), AnnotationError> {
    let (own, inherited) = (snapshot.annotations(), snapshot.inherited());

    // The larger spread applies, so neither overrides the other. Each may be a mistyped 100%, which all heuristics follow.
    value_of(Owner::Service, own.spread.as_ref())?;
    value_of(Owner::Namespace, inherited.spread.as_ref())?;
    if params.learns() {
        value_of(Owner::Service, own.cpu_capacity.as_ref())?;
        first_set(own.cpu_target.as_ref(), inherited.cpu_target.as_ref())?;
    }
    Ok(())
}

/// Whether the hints of the snapshot's slices may defeat an isolation, lend a dead pod or exceed
/// the ceiling. Partial hints count too, because evening several slices can pass through them.
pub(super) fn forbids_keeping(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    let Some(state) = snapshot.service() else {
        return false;
    };
    if !snapshot.capacity().isolation.is_empty() || has_partial_hints(state, settings) {
        return true;
    }
    // The hints would outlast every move of the callers.
    if excluded_caller(snapshot, name, settings).is_some() {
        return true;
    }

    let mut zones = Zones::of(snapshot.capacity(), known_weights(snapshot).as_ref());
    if zones.with_weight().next().is_none() {
        zones = Zones::of(snapshot.capacity(), None);
    }
    let threshold = configured_threshold(snapshot, settings);
    for address_type in [AddressType::Ipv4, AddressType::Ipv6] {
        let mut slices: Vec<&SliceRecord> = state.slices.iter().map(|it| &**it).collect();
        slices.retain(|it| it.address_type == address_type && !is_ignored(it, settings));
        if DeadPods::are_in_use(snapshot, &slices)
            || !meets_threshold(snapshot, &slices, &zones.weights, threshold)
        {
            return true;
        }
    }
    false
}

/// The weights that the hints were planned with, as far as they can be read. `None` means capacity.
fn known_weights(snapshot: &Snapshot<'_>) -> Option<ZoneWeights> {
    if let Some(stored) = &snapshot.weights
        && stored.has_zones()
    {
        return Some(stored.zones().collect());
    }
    let own = &snapshot.record()?.annotations;
    let inherited = snapshot.namespace().map(|it| &it.annotations);
    let mut all = std::iter::once(own).chain(inherited);
    let weights = all.find_map(|it| it.zone_weights.as_ref()?.as_ref().ok())?;
    Some(ZoneWeights::clone(weights))
}

/// The parameters that stand in for the annotations while the load is evened.
pub(super) fn default_params(
    source: OptInSource,
    snapshot: &Snapshot<'_>,
    settings: &Settings,
) -> PlanParams {
    // The slices must keep what the load loop has learned, for the time after the correction.
    // The counts of callers must not pass for that.
    let has_callers = snapshot.annotations().callers.is_some();
    let weights_from = match &snapshot.weights {
        Some(stored) if stored.is_learned() || !has_callers => WeightsFrom::Load,
        _ => WeightsFrom::Capacity,
    };
    PlanParams {
        source,
        heuristic: Heuristic::Overlap,
        threshold: configured_threshold(snapshot, settings),
        zone_weights: None,
        callers: None,
        ignores_callers: false,
        names_every_zone: snapshot.annotations().says_auto(),
        weights_from,
        stands_in: false,
    }
}
