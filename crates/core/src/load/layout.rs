//! Finds the zones that each pod serves under the stored hints.

use std::hash::BuildHasher as _;

use super::silence::Silence;
use crate::cluster::pod_id::PodId;
use crate::cluster::slice::{AddressType, SliceRecord};
use crate::decide::Snapshot;
use crate::decide::traffic::{self, PortTraffic};
use crate::planner::kube_proxy::{RoutedEndpoint, TrafficMode};
use crate::planner::zone_set::ZoneSet;

pub(super) const ADDRESS_TYPES: [AddressType; 2] = [AddressType::Ipv4, AddressType::Ipv6];

/// The ready pods of one address type, sorted.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Layout {
    pub pods: Vec<Pod>,
    /// How many pods serve each zone; 0 for a zone that uses all pods.
    pub serving: Vec<u32>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Pod {
    /// The zones that use this pod but not all pods.
    pub serves: ZoneSet,
    pub region: Option<u16>,
    pub id: Option<PodId>,
    pub home: Option<usize>,
}

impl Layout {
    /// The layouts of the address types that have hints. The result is never empty.
    pub(super) fn all(snapshot: &Snapshot<'_>) -> Result<Vec<Self>, Silence> {
        let service = snapshot.service().and_then(|it| it.service.as_deref());
        if service.is_some_and(|it| it.hints_unused.is_some()) {
            return Err(Silence::NoHints);
        }
        let mut layouts = Vec::new();
        let mut silence = Silence::NoEndpoints;
        for address_type in ADDRESS_TYPES {
            match Self::of(&ports(snapshot, address_type, &snapshot.capacity().weights)) {
                Ok(layout) => layouts.push(layout),
                Err(Silence::NoEndpoints) => {}
                Err(other) => silence = other,
            }
        }
        Some(layouts).filter(|all| !all.is_empty()).ok_or(silence)
    }

    fn of(ports: &[PortTraffic]) -> Result<Self, Silence> {
        match ports {
            [] => Err(Silence::NoEndpoints),
            [port] => Self::of_port(port),
            _ => Err(Silence::UnevenPorts),
        }
    }

    fn of_port(port: &PortTraffic) -> Result<Self, Silence> {
        let modes = &port.traffic.modes;
        if modes.contains(&TrafficMode::PreferSameNode) {
            return Err(Silence::NodeHints);
        }
        if !modes.contains(&TrafficMode::PreferSameZone) {
            return Err(Silence::NoHints);
        }
        if port.endpoints.iter().any(|it| it.hints.is_empty()) {
            return Err(Silence::UncountedZone);
        }
        let mut serving = vec![0; modes.len()];
        for zone in port
            .endpoints
            .iter()
            .flat_map(RoutedEndpoint::distinct_hints)
        {
            serving[zone] += 1;
        }
        for count in &mut serving {
            if *count as usize == port.endpoints.len() {
                *count = 0;
            }
        }
        let pods = port.endpoints.iter().zip(&port.pods).map(|(it, id)| {
            let zones = it.hints.iter().filter(|zone| serving[**zone] > 0);
            Pod {
                serves: zones.filter_map(|it| u16::try_from(*it).ok()).collect(),
                region: it.region,
                id: *id,
                home: it.zone,
            }
        });
        let mut pods: Vec<Pod> = pods.collect();
        pods.sort_unstable();
        Ok(Self { pods, serving })
    }

    /// The runs of pods with the same hints. They follow each other in `pods`.
    pub(super) fn peers(&self) -> impl Iterator<Item = &[Pod]> {
        self.pods.chunk_by(|one, other| one.serves == other.serves)
    }

    /// Splits `items`, one for each pod, as [`Self::peers`] splits the pods.
    pub(super) fn by_peers<'a, T>(&self, mut items: &'a [T]) -> impl Iterator<Item = &'a [T]> {
        let sizes = self.peers().map(<[_]>::len);
        sizes.filter_map(move |size| items.split_off(..size))
    }

    /// The load of each pod if the zones send `demand`.
    pub(super) fn loads(&self, demand: &[f64]) -> Vec<f64> {
        let zones = demand.iter().zip(&self.serving);
        let everywhere = zones.filter(|(_, serving)| **serving == 0);
        let common = everywhere.map(|(demand, _)| demand).sum::<f64>() / float(self.pods.len());
        let part = |zone: &u16| {
            let zone = usize::from(*zone);
            demand[zone] / f64::from(self.serving[zone])
        };
        let load = |pod: &Pod| common + pod.serves.zones().iter().map(part).sum::<f64>();
        self.pods.iter().map(load).collect()
    }

    /// Equal for Services with the same pods, whatever their hints are.
    pub(super) fn pod_set(&self, namespace: &str) -> u64 {
        let hash =
            |pod: &Pod| foldhash::quality::FixedState::default().hash_one((namespace, pod.id));
        self.pods.iter().map(hash).fold(0, u64::wrapping_add)
    }

    /// Differs if a pod or a hint differs.
    pub(super) fn fingerprint(layouts: &[Self]) -> u64 {
        foldhash::quality::FixedState::default().hash_one(layouts)
    }
}

/// The ports of one address type that have ready endpoints, with their traffic if the zones send `weights`.
pub(super) fn ports(
    snapshot: &Snapshot<'_>,
    address_type: AddressType,
    weights: &[u64],
) -> Vec<PortTraffic> {
    let slices = snapshot.service().into_iter();
    let slices = slices.flat_map(|state| state.slices.iter()).map(|it| &**it);
    let slices: Vec<&SliceRecord> = slices
        .filter(|it| it.address_type == address_type)
        .collect();
    if slices.is_empty() {
        return Vec::new();
    }
    let mut ports = traffic::by_port(snapshot, &slices, weights);
    ports.retain(|port| !port.endpoints.is_empty());
    ports
}

pub(super) fn float(count: usize) -> f64 {
    crate::planner::counts::ratio(count as u64, 1)
}

pub(super) fn mean(values: impl Iterator<Item = f64> + Clone) -> f64 {
    values.clone().sum::<f64>() / float(values.count())
}
