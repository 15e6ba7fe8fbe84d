//! Validates hints that zonewise did not write.

use std::borrow::Cow;
use std::collections::HashSet;

use strum::IntoStaticStr;

use super::usable_zones::usable_zones;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::decide::checks::overloaded::{self, Overloaded};
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::siblings::with_siblings;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::merge::merged::Merged;
use crate::decide::policy::PlanParams;
use crate::decide::policy::{Policy, Terms};
use crate::settings::Settings;

/// A problem with the hints of a slice.
#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr)]
pub enum HintFault {
    /// Only some ready endpoints have hints, so kube-proxy ignores all hints.
    #[strum(serialize = "PartialHints")]
    Partial {
        /// The number of ready endpoints without a hint.
        unhinted: usize,
        /// The number of ready endpoints.
        ready: usize,
    },
    /// A hint names a zone in which no node counts toward capacity.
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

/// Validates the hints of `slice`, as it will be stored, together with the hints of the Service's other slices. A slice
/// without hints is valid.
pub fn validate_hints(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    policy: &Policy,
    settings: &Settings,
) -> Vec<HintFault> {
    // The endpoints of a malformed slice are unknown, so its hints can't be judged.
    if slice.malformed_field.is_some() {
        return Vec::new();
    }
    let unhinted = slice
        .ready()
        .filter(|endpoint| endpoint.hints == HintSet::Empty)
        .count();
    let ready = slice.ready().count();
    let partial = HintFault::Partial { unhinted, ready };

    let not_ready = not_ready_alone(snapshot, slice, settings);
    // No ready endpoint has a hint, so only the hints of unready endpoints can be wrong.
    if unhinted == ready {
        return not_ready.into_iter().collect();
    }
    // Without usable capacity, neither the zones nor the load can be judged. Dead pods would distort both.
    let follows_load = policy.params.as_ref().is_ok_and(PlanParams::learns);
    if snapshot
        .capacity()
        .capacity
        .obstacle_for(follows_load)
        .is_some()
        || has_dead_pods(snapshot, slice, settings)
    {
        if unhinted > 0 {
            return vec![partial];
        }
        return not_ready.into_iter().collect();
    }

    let mut faults = Vec::new();
    if let Some(fault) = zone_without_capacity(snapshot, slice) {
        faults.push(fault);
    } else if let Some(fault) = not_ready {
        faults.push(fault);
    }
    // kube-proxy ignores partial hints, so they can't overload an endpoint.
    if unhinted > 0 {
        faults.push(partial);
    } else if let Some(overloaded) = overloaded(snapshot, slice, policy, settings) {
        faults.push(HintFault::Overloaded(overloaded));
    }
    faults
}

fn has_dead_pods(snapshot: &Snapshot<'_>, slice: &SliceRecord, settings: &Settings) -> bool {
    let Some(state) = snapshot.service() else {
        return false;
    };
    DeadPods::among(snapshot, &with_siblings(state, slice, settings)).is_some()
}

/// Finds an unready endpoint that is hinted for a zone that no ready endpoint of the Service serves.
fn not_ready_alone(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    settings: &Settings,
) -> Option<HintFault> {
    // Only a hinted unready endpoint can have this fault. Without one, the pass over all siblings is not needed.
    find_hint(slice, |endpoint, _| !endpoint.is_ready())?;

    let slices = with_siblings(snapshot.service()?, slice, settings).into_iter();
    let ready = slices.flat_map(SliceRecord::ready);
    let served = ready.flat_map(|endpoint| endpoint.hints.zones());
    let served: HashSet<&NameHash> = served.collect();
    let is_alone =
        |endpoint: &EndpointRecord, zone: &NameHash| !endpoint.is_ready() && !served.contains(zone);
    let (endpoint, hint) = find_hint(slice, is_alone)?;
    Some(HintFault::NotReadyAlone { endpoint, hint })
}

fn zone_without_capacity(snapshot: &Snapshot<'_>, slice: &SliceRecord) -> Option<HintFault> {
    let lacks_capacity =
        |_: &EndpointRecord, zone: &NameHash| snapshot.capacity().zone_number(*zone).is_none();
    let (endpoint, hint) = find_hint(slice, lacks_capacity)?;
    Some(HintFault::ZoneWithoutCapacity { endpoint, hint })
}

/// Finds the first hinted zone that passes `matches`. Returns its indexes in `endpoints` and `hints.forZones`.
fn find_hint(
    slice: &SliceRecord,
    matches: impl Fn(&EndpointRecord, &NameHash) -> bool,
) -> Option<(usize, usize)> {
    let mut endpoints = slice.endpoints.iter().enumerate();
    endpoints.find_map(|(index, endpoint)| {
        let mut zones = endpoint.hints.zones().iter();
        Some((index, zones.position(|zone| matches(endpoint, zone))?))
    })
}

/// Finds a port of `slice` on which its hints, next to those of its siblings, exceed the ceiling.
fn overloaded(
    snapshot: &Snapshot<'_>,
    slice: &SliceRecord,
    policy: &Policy,
    settings: &Settings,
) -> Option<Overloaded> {
    let params = policy.params.as_ref().ok()?;
    let slices = with_siblings(snapshot.service()?, slice, settings);
    let mut rules = params.rules(settings);
    // The safety net keeps traffic in its region, so each region has its own ceiling.
    if policy.net.is_some() {
        rules.region_limit = rules.region_limit.or_twice_the_average();
    }
    // A spread does not change the ceiling.
    let terms = Terms {
        params: Cow::Borrowed(params),
        rules,
        spread: 0,
    };
    let zones = usable_zones(snapshot, &slices, &terms, settings).ok()?;
    let merged = Merged::new(snapshot, &zones, terms.rules, &slices).ok()?;
    // `with_siblings` puts `slice` first, so its index is 0.
    let mut ports = merged.ports_of(0);
    ports.find_map(|port| overloaded::find(&merged, port, Some(0)))
}
