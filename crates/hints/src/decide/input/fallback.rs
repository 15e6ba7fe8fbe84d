//! The *fallback*: the hints that Kubernetes' EndpointSlice controller writes for a Service without zonewise
//! (k8s.io/endpointslice `reconciler.go`). They follow the nodes' CPU or the endpoints' zones, and never the demand.

use std::collections::BTreeMap;

use super::same_zone::with_kubernetes_hints;
use super::snapshot::Snapshot;
use super::traffic::{PortTraffic, by_port, quality};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::service::{ServiceRecord, TrafficDistribution};
use crate::cluster::records::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::planner::allocation::{Needs, Threshold};
use crate::planner::auto;

/// The setting of a Service for which Kubernetes writes hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fallback {
    Auto,
    SameZone,
    SameNode,
}

impl Fallback {
    /// `None` if Kubernetes wants no hints. It does not act on zonewise's own values of `topology-mode`.
    pub fn of(service: &ServiceRecord) -> Option<Self> {
        // In Kubernetes, the annotation overrides `trafficDistribution`.
        if service.annotations.says_auto() {
            return Some(Self::Auto);
        }
        Some(match service.traffic_distribution? {
            TrafficDistribution::SameZone => Self::SameZone,
            TrafficDistribution::SameNode => Self::SameNode,
        })
    }

    /// The traffic of each port once the controller has written all its slices, if the zones send by `weights`. `None` if
    /// it sets no hints. `slices` have one address type. Node hints count as hints for the node's zone.
    pub fn traffic(
        self,
        snapshot: &Snapshot<'_>,
        slices: &[&SliceRecord],
        weights: &[u64],
    ) -> Option<Vec<PortTraffic>> {
        let (foreign, own): (Vec<&SliceRecord>, Vec<_>) =
            slices.iter().partition(|slice| slice.manager.is_foreign());
        let in_own_zones: Vec<SliceRecord> = own.into_iter().map(with_kubernetes_hints).collect();
        let traffic = |hinted: &[SliceRecord]| {
            let all: Vec<&SliceRecord> = hinted.iter().chain(foreign.iter().copied()).collect();
            by_port(snapshot, &all, weights)
        };
        if self != Self::Auto {
            return Some(traffic(&in_own_zones));
        }

        // One endpoint without a zone keeps the controller from setting any hints.
        if ready(&in_own_zones).any(|endpoint| endpoint.zone.is_none()) {
            return None;
        }
        let capacity = snapshot.cluster.kubernetes_capacity();
        let mut zones = capacity.zones_for(ready(&in_own_zones).count())?;

        // The controller breaks ties between zones at random. With 5/5/0 endpoints, three equal zones end with 4/3/3 or
        // 3/4/3. The worst case is that the zone with the most traffic gives first, or that it receives last.
        let weight = |zone| weights.get(usize::from(snapshot.capacity().zone_number(zone)?));
        zones.sort_by_key(|(zone, _)| weight(*zone));
        let receives_last = traffic(&redistributed(&in_own_zones, &zones)?);
        zones.reverse();
        let gives_first = traffic(&redistributed(&in_own_zones, &zones)?);

        let overload = |ports: &[PortTraffic]| quality(ports).map(|it| it.worst_overload);
        if overload(&gives_first) > overload(&receives_last) {
            Some(gives_first)
        } else {
            Some(receives_last)
        }
    }
}

/// Whether Kubernetes' Auto would write the stored hints of these `slices`, which have one address
/// type. It picks the endpoints that it lends at random, so only the counts are compared.
pub fn are_hints_of_auto(snapshot: &Snapshot<'_>, slices: &[&SliceRecord]) -> bool {
    let own = slices.iter().filter(|slice| !slice.manager.is_foreign());
    let stored: Vec<SliceRecord> = own.map(|slice| (*slice).clone()).collect();
    let in_own_zones: Vec<SliceRecord> = stored.iter().map(with_kubernetes_hints).collect();
    let capacity = snapshot.cluster.kubernetes_capacity();
    let (Some(counts), Some(mut zones)) = (
        hints_by_zone(&stored),
        capacity.zones_for(ready(&stored).count()),
    ) else {
        return false;
    };

    // Any zone can win a tie.
    for _ in 0..zones.len() {
        let planned = redistributed(&in_own_zones, &zones);
        if planned.and_then(|it| hints_by_zone(&it)).as_ref() == Some(&counts) {
            return true;
        }
        zones.rotate_left(1);
    }
    false
}

/// How many ready endpoints serve each zone, from inside and from outside. `None` unless each has
/// a zone, and a hint for one zone.
fn hints_by_zone(slices: &[SliceRecord]) -> Option<BTreeMap<(NameHash, bool), u32>> {
    let mut counts = BTreeMap::new();
    for endpoint in ready(slices) {
        let HintSet::One(zone) = endpoint.hints else {
            return None;
        };
        *counts.entry((zone, zone == endpoint.zone?)).or_default() += 1;
    }
    Some(counts)
}

/// Lends endpoints to other zones, as Kubernetes' Auto does. `zones` has the CPU of each, and the earlier zone wins a tie.
fn redistributed(slices: &[SliceRecord], zones: &[(NameHash, u64)]) -> Option<Vec<SliceRecord>> {
    let mut located: BTreeMap<Option<NameHash>, u32> = BTreeMap::new();
    for endpoint in ready(slices) {
        *located.entry(endpoint.zone).or_default() += 1;
    }
    let located_in = |zone: NameHash| located.get(&Some(zone)).copied().unwrap_or(0);
    let cpu: Vec<u64> = zones.iter().map(|(_, cpu)| *cpu).collect();
    let needs = Needs::new(&cpu, located.values().sum(), Threshold::KUBERNETES).ok()?;
    let own = zones.iter().map(|(zone, _)| located_in(*zone));
    let hinted = auto::as_kubernetes(&needs, own.collect());

    // `receivers` has one entry for each endpoint that a zone borrows.
    let mut surplus = BTreeMap::new();
    let mut receivers = Vec::new();
    for (&(zone, _), hinted) in zones.iter().zip(hinted) {
        let own = located_in(zone);
        surplus.insert(Some(zone), own.saturating_sub(hinted));
        for _ in own..hinted {
            receivers.push(zone);
        }
    }

    let mut slices = slices.to_vec();
    for endpoint in slices.iter_mut().flat_map(|slice| &mut slice.endpoints) {
        if endpoint.is_ready()
            && let Some(left @ 1..) = surplus.get_mut(&endpoint.zone)
        {
            *left -= 1;
            endpoint.hints = HintSet::One(receivers.pop()?);
        }
    }
    Some(slices)
}

fn ready(slices: &[SliceRecord]) -> impl Iterator<Item = &EndpointRecord> {
    slices.iter().flat_map(SliceRecord::ready)
}
