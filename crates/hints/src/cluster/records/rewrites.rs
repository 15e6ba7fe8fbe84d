//! Which slices Kubernetes' EndpointSlice controller rewrites when it syncs a Service whose pods have not changed.
//!
//! The controller updates every slice whose hints it does not accept. The webhook restores the hints, so nothing is
//! stored, and the next sync repeats the request. After a restart, the controller syncs every Service.
//!
//! | the Service has | the controller accepts | source in k8s.io/endpointslice |
//! |---|---|---|
//! | `topology-mode: Auto` | hints within its own allocation; no hints if it has no allocation | `topologycache.AddHints` |
//! | else a `trafficDistribution` | each ready endpoint's own zone, and for `PreferSameNode` its node | `trafficdist.ReconcileHints` |
//! | neither | no hints | `topologycache.RemoveHintsFromSlices` |
//!
//! For example, three equal zones need at least 3 of 10 endpoints each. One endpoint is left, so the allocation lets
//! hints name each zone 4 times. An endpoint that serves two zones counts for both. With 4 endpoints, each zone needs
//! 2, so there is no allocation.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::node::NodeRecord;
use super::service::{ServiceRecord, TrafficDistribution};
use super::slice::{AddressType, Manager, SliceRecord};
use super::slices::Slices;
use crate::cluster::parse::name_hash::NameHash;
use crate::planner::capacity::Cpu;
use crate::planner::counts::ratio;

/// `overloadThreshold` of the topology cache, which has no setting.
const OVERLOAD_THRESHOLD: f64 = 0.2;

/// A number of hints for each zone.
type HintCounts = BTreeMap<NameHash, usize>;

/// The millicores of each zone, as the controller counts them: without zonewise's settings, grace periods and freeze.
/// Empty if the controller has too little information for `Auto`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct KubernetesCapacity(BTreeMap<NameHash, u64>);

impl KubernetesCapacity {
    /// Sums the CPU of the Ready nodes outside the control plane, by zone.
    pub(in crate::cluster) fn measure<'a>(nodes: impl Iterator<Item = &'a NodeRecord>) -> Self {
        let mut zones: BTreeMap<NameHash, u64> = BTreeMap::new();
        for record in nodes {
            if !record.node.ready || record.is_control_plane {
                continue;
            }
            match record.actual_zone_and_cpu() {
                (Some(zone), Cpu::Millicores(cpu)) if cpu.0 > 0 => {
                    let sum = zones.entry(NameHash::of(zone)).or_default();
                    *sum = sum.saturating_add(cpu.0);
                }
                // One node without a zone or CPU makes the controller give up on all zones.
                _ => return Self::default(),
            }
        }
        // The controller sets no hints in a cluster with one zone.
        if zones.len() < 2 {
            return Self::default();
        }
        Self(zones)
    }

    /// Each zone with its millicores. `None` if the controller sets no hints for this many ready endpoints.
    pub(crate) fn zones_for(&self, ready: usize) -> Option<Vec<(NameHash, u64)>> {
        self.allocation(ready)?;
        Some(self.0.iter().map(|(zone, cpu)| (*zone, *cpu)).collect())
    }

    /// How often hints may name each zone; `None` if the controller sets no hints for this many ready endpoints.
    #[expect(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the controller's rounding errors are part of the rule"
    )]
    fn allocation(&self, ready: usize) -> Option<HintCounts> {
        if self.0.is_empty() || self.0.len() > ready {
            return None;
        }
        let total = self.0.values().copied().fold(0, u64::saturating_add);
        let minimum = |cpu: &u64| {
            let desired = ratio(*cpu, total) * ready as f64;
            (desired * (1.0 / (1.0 + OVERLOAD_THRESHOLD))).ceil() as usize
        };
        // Any one zone may get all the endpoints that no minimum needs.
        let spare = ready.checked_sub(self.0.values().map(minimum).sum())?;
        let maximum = |(zone, cpu): (&NameHash, &u64)| (*zone, minimum(cpu) + spare);
        Some(self.0.iter().map(maximum).collect())
    }
}

/// The slices of a Service that the controller rewrites at a sync.
///
/// With `Auto`, slices use up the allocation in the controller's random order. This function takes them by name. It
/// assumes that the Service still has a selector if it has slices of the controller.
pub fn rewritten<'a>(
    service: &ServiceRecord,
    slices: &'a Slices,
    capacity: &KubernetesCapacity,
) -> Vec<&'a SliceRecord> {
    if service.annotations.says_auto() {
        return rewritten_with_auto(slices, capacity);
    }
    let is_rewritten = |slice: &&SliceRecord| match service.traffic_distribution {
        Some(distribution) => !has_own_hints(slice, distribution),
        None => has_hints(slice),
    };
    managed(slices).filter(is_rewritten).collect()
}

/// The slices that the controller rewrites if their Service says `Auto`. Each address type has its own allocation.
fn rewritten_with_auto<'a>(
    slices: &'a Slices,
    capacity: &KubernetesCapacity,
) -> Vec<&'a SliceRecord> {
    let mut rewritten = Vec::new();
    for address_type in [AddressType::Ipv4, AddressType::Ipv6] {
        let family = || managed(slices).filter(|slice| slice.address_type == address_type);
        // Without an allocation, the controller removes all hints.
        let Some(mut left) = capacity.allocation(family().flat_map(SliceRecord::ready).count())
        else {
            rewritten.extend(family().filter(|slice| has_hints(slice)));
            continue;
        };

        let mut kept = Vec::new();
        let mut refused = Vec::new();
        for slice in family() {
            match remainder_after(slice, &left) {
                Some(remainder) => {
                    left = remainder;
                    kept.push(slice);
                }
                None => refused.push(slice),
            }
        }

        // The controller can't hint an endpoint without a zone, and then removes the hints of all slices.
        let mut to_hint = refused.iter().copied().flat_map(SliceRecord::ready);
        if to_hint.any(|endpoint| endpoint.zone.is_none()) {
            rewritten.extend(kept.into_iter().filter(|slice| has_hints(slice)));
        }
        rewritten.extend(refused);
    }
    rewritten
}

/// What is `left` of the allocation after the slice's hints. `None` if they do not fit, or a ready endpoint has none.
fn remainder_after(slice: &SliceRecord, left: &HintCounts) -> Option<HintCounts> {
    let mut remainder = left.clone();
    for endpoint in slice.ready() {
        let zones = endpoint.hints.zones();
        if zones.is_empty() {
            return None;
        }
        for zone in zones {
            let count = remainder.get_mut(zone)?;
            *count = count.checked_sub(1)?;
        }
    }
    Some(remainder)
}

/// Whether each ready endpoint has exactly the hints that the controller sets for `distribution`.
fn has_own_hints(slice: &SliceRecord, distribution: TrafficDistribution) -> bool {
    for (index, endpoint) in slice.endpoints.iter().enumerate() {
        if !endpoint.is_ready() {
            continue;
        }
        let expected_node = match distribution {
            TrafficDistribution::SameNode => endpoint.node,
            TrafficDistribution::SameZone => None,
        };
        let has_own_zone = endpoint.hints.zones() == endpoint.zone.as_slice();
        if !has_own_zone || !slice.hinted_nodes(index).eq(expected_node) {
            return false;
        }
    }
    true
}

fn has_hints(slice: &SliceRecord) -> bool {
    slice.has_zone_hints() || slice.node_hints.is_some()
}

/// The slices of Kubernetes' controller.
pub fn managed(slices: &Slices) -> impl Iterator<Item = &SliceRecord> {
    let slices = slices.iter().map(|slice| &**slice);
    slices.filter(|slice| slice.manager == Manager::EndpointSliceController)
}

/// The rewrites of one Service, small enough to keep for each.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ServiceRewrites {
    slices: u16,
    is_avoidable: bool,
}

impl ServiceRewrites {
    /// How many slices the controller rewrites.
    pub fn slices(self) -> u32 {
        self.slices.into()
    }

    /// How many of the rewrites `topology-mode: Auto` would avoid.
    pub fn avoidable(self) -> u32 {
        if self.is_avoidable {
            self.slices.into()
        } else {
            0
        }
    }

    /// Counts the rewritten slices, and checks whether `Auto` would avoid all rewrites without changing a hint.
    pub(in crate::cluster) fn of(
        service: &ServiceRecord,
        slices: &Slices,
        capacity: &KubernetesCapacity,
    ) -> Self {
        let count = rewritten(service, slices, capacity).len();
        // `Auto` would add hints for a zone that none names yet.
        let is_named = |zone: &NameHash| {
            let mut endpoints = managed(slices).flat_map(SliceRecord::ready);
            endpoints.any(|endpoint| endpoint.hints.zones().contains(zone))
        };
        Self {
            slices: count.try_into().unwrap_or(u16::MAX),
            is_avoidable: count > 0
                && service.traffic_distribution.is_none()
                && rewritten_with_auto(slices, capacity).is_empty()
                && capacity.0.keys().all(is_named),
        }
    }
}

/// The rewrites of all Services after a restart of the controller.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rewrites {
    /// The number of slices that the controller would rewrite.
    pub slices: u32,
    /// How many of them it would accept if their Services, which have no `trafficDistribution`, said `Auto`.
    pub avoidable: u32,
}

impl FromIterator<ServiceRewrites> for Rewrites {
    fn from_iter<I: IntoIterator<Item = ServiceRewrites>>(services: I) -> Self {
        let mut total = Self::default();
        for service in services {
            total.slices += u32::from(service.slices);
            total.avoidable += service.avoidable();
        }
        total
    }
}
