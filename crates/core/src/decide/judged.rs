//! Validates hints that zonewise did not write.

use std::collections::HashSet;

use strum::IntoStaticStr;

use super::endpoint_set::EndpointSet;
use super::policy::Asked;
use super::{Overloaded, Snapshot, hints, plan_rules, slices_of_set};
use crate::cluster::key::Key;
use crate::cluster::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::settings::Settings;

/// A problem with the hints of a slice.
#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr)]
pub enum HintFault {
    /// Only some ready endpoints have hints, so kube-proxy ignores all hints.
    #[strum(serialize = "PartialHints")]
    Partial {
        /// Ready endpoints without.
        bare: usize,
        /// Ready endpoints.
        ready: usize,
    },
    /// A hint names a zone without counted nodes.
    ZoneWithoutCapacity {
        /// The index in `endpoints`.
        endpoint: usize,
        /// The index in `hints.forZones`.
        hint: usize,
    },
    /// An unready endpoint is hinted for a zone that no ready endpoint of the Service serves.
    NotReadyAlone {
        /// The index in `endpoints`.
        endpoint: usize,
        /// The index in `hints.forZones`.
        hint: usize,
    },
    /// An endpoint's load exceeds the ceiling.
    #[strum(serialize = "EndpointOverloaded")]
    Overloaded(Overloaded),
}

/// Judges the hints of `slice`, which is as it will be stored, beside those that the other slices of its Service have, by
/// what is asked for. A slice without hints has none that could be wrong.
pub fn judge(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    asked: &Asked,
    settings: &Settings,
) -> Vec<HintFault> {
    let ready = slice.endpoints.iter().filter(|endpoint| endpoint.ready);
    let bare = ready.clone().filter(|e| e.hints == HintSet::Empty).count();
    let ready = ready.count();
    if slice.odd_field.is_some() {
        return Vec::new();
    }
    let not_ready = not_ready_alone(snapshot, slice, settings);
    if bare == ready {
        return not_ready.into_iter().collect();
    }
    let partial = (bare > 0).then_some(HintFault::Partial { bare, ready });
    if snapshot.capacity().capacity.obstacle().is_some() {
        return partial.or(not_ready).into_iter().collect();
    }
    let faults = [
        zone_without_capacity(snapshot, slice).or(not_ready),
        partial.or_else(|| overloaded(snapshot, slice, asked, settings).map(HintFault::Overloaded)),
    ];
    faults.into_iter().flatten().collect()
}

fn not_ready_alone(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    settings: &Settings,
) -> Option<HintFault> {
    let slices = slices_of_set(snapshot.service()?, slice, settings).into_iter();
    let ready = slices.flat_map(|slice| slice.endpoints.iter().filter(|e| e.ready));
    let named = ready.flat_map(|endpoint| endpoint.hints.zones());
    let named: HashSet<&Key> = named.collect();
    let is_alone = |endpoint: &EndpointRecord, zone: &Key| !endpoint.ready && !named.contains(zone);
    let (endpoint, hint) = find_hint(slice, is_alone)?;
    Some(HintFault::NotReadyAlone { endpoint, hint })
}

fn zone_without_capacity(snapshot: &Snapshot<'_>, slice: &SliceRecord) -> Option<HintFault> {
    let has_none =
        |_: &EndpointRecord, zone: &Key| snapshot.capacity().zone_number(*zone).is_none();
    let (endpoint, hint) = find_hint(slice, has_none)?;
    Some(HintFault::ZoneWithoutCapacity { endpoint, hint })
}

/// Finds the first hinted zone that passes `matches`. Returns its indexes in `endpoints` and `hints.forZones`.
fn find_hint(
    slice: &SliceRecord,
    is_it: impl Fn(&EndpointRecord, &Key) -> bool,
) -> Option<(usize, usize)> {
    let mut endpoints = slice.endpoints.iter().enumerate();
    endpoints.find_map(|(place, endpoint)| {
        let mut zones = endpoint.hints.zones().iter();
        Some((place, zones.position(|zone| is_it(endpoint, zone))?))
    })
}

fn overloaded(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    asked: &Asked,
    settings: &Settings,
) -> Option<Overloaded> {
    let slices = slices_of_set(snapshot.service()?, slice, settings);
    let zones = asked.zones(snapshot.capacity());
    let has_weight = zones.weights.iter().any(|weight| *weight > 0);
    if !has_weight || slices.iter().any(|slice| slice.odd_field.is_some()) {
        return None;
    }
    let set = EndpointSet::gather(&slices, snapshot);
    hints::overloaded(&zones, &slices, &set, plan_rules(asked, settings)).ok()?
}
