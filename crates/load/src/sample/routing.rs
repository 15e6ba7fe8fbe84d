//! Finds the zones that each pod serves under the stored hints.

use std::hash::BuildHasher as _;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::{AddressType, SliceRecord};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::traffic;
use zonewise_hints::decide::input::traffic::PortTraffic;
use zonewise_hints::planner::evaluation::loads_under;
use zonewise_hints::planner::kube_proxy::{RoutedEndpoint, TrafficMode};
use zonewise_hints::planner::zone_set::ZoneSet;

use super::silence::Silence;

pub(crate) const ADDRESS_TYPES: [AddressType; 2] = [AddressType::Ipv4, AddressType::Ipv6];

/// The ready pods of one address type, with the zones that they serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Routing {
    /// Sorted, so that pods with the same hints follow each other.
    pub pods: Vec<Pod>,
    /// How many pods serve each zone; 0 for a zone that uses all pods.
    pub serving: Vec<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
// The order of the fields is the sort order, and `Routing::peers` needs `serves` first.
pub struct Pod {
    /// The zones that use this pod, without those that use all pods.
    pub serves: ZoneSet,
    pub region: Option<u16>,
    pub id: Option<PodId>,
    /// The zone in which the pod runs.
    pub zone: Option<usize>,
}

impl Routing {
    /// The routings of the address types that have hints. The result is never empty.
    pub fn all(snapshot: &Snapshot<'_>) -> Result<Vec<Self>, Silence> {
        // kube-proxy does not follow the hints of such a Service, even if its slices have some.
        if let Some(state) = snapshot.service()
            && let Some(service) = &state.service
            && service.hints_unused.is_some()
        {
            return Err(Silence::NoHints);
        }

        let mut routings = Vec::new();
        let mut reason = Silence::NoEndpoints;
        for address_type in ADDRESS_TYPES {
            match Self::of(&ports(snapshot, address_type, &snapshot.capacity().weights)) {
                Ok(routing) => routings.push(routing),
                // A Service with one address type has no endpoints of the other. That must not hide the real reason.
                Err(Silence::NoEndpoints) => {}
                Err(other) => reason = other,
            }
        }
        if routings.is_empty() {
            return Err(reason);
        }
        Ok(routings)
    }

    fn of(ports: &[PortTraffic]) -> Result<Self, Silence> {
        match ports {
            [] => Err(Silence::NoEndpoints),
            [port] => Self::of_port(port),
            _ => Err(Silence::UnevenPorts),
        }
    }

    /// The routing of one port, if its zone hints explain the traffic of every pod.
    fn of_port(port: &PortTraffic) -> Result<Self, Silence> {
        let modes = &port.traffic.modes;
        if modes.contains(&TrafficMode::PreferSameNode) {
            return Err(Silence::NodeHints);
        }
        if !modes.contains(&TrafficMode::PreferSameZone) {
            return Err(Silence::NoHints);
        }
        if port
            .endpoints
            .iter()
            .any(|endpoint| endpoint.hints.is_empty())
        {
            return Err(Silence::UncountedZone);
        }

        let mut serving = vec![0; modes.len()];
        for endpoint in &port.endpoints {
            for zone in RoutedEndpoint::distinct_hints(endpoint) {
                serving[zone] += 1;
            }
        }
        // A zone that every hint names uses all pods, as does a zone that no hint names.
        for count in &mut serving {
            if *count as usize == port.endpoints.len() {
                *count = 0;
            }
        }

        let mut pods = Vec::with_capacity(port.endpoints.len());
        for (endpoint, id) in port.endpoints.iter().zip(&port.pods) {
            let zones = endpoint.hints.iter().filter(|zone| serving[**zone] > 0);
            pods.push(Pod {
                serves: zones.filter_map(|zone| u16::try_from(*zone).ok()).collect(),
                region: endpoint.region,
                id: *id,
                zone: endpoint.zone,
            });
        }
        pods.sort_unstable();
        Ok(Self { pods, serving })
    }

    /// The groups of *peers*, which are pods with the same hints.
    pub(crate) fn peers(&self) -> impl Iterator<Item = &[Pod]> {
        self.pods.chunk_by(|one, other| one.serves == other.serves)
    }

    /// Splits `items`, one for each pod, as [`Self::peers`] splits the pods.
    pub fn by_peers<'a, T>(&self, mut items: &'a [T]) -> impl Iterator<Item = &'a [T]> {
        let sizes = self.peers().map(<[_]>::len);
        sizes.filter_map(move |size| items.split_off(..size))
    }

    /// The load of each pod if the zones send `demand`.
    pub fn loads(&self, demand: &[f64]) -> Vec<f64> {
        let hints = self
            .pods
            .iter()
            .map(|pod| pod.serves.zones().iter().copied().map(usize::from));
        loads_under(demand, &self.serving, hints)
    }

    /// Equal for Services with the same pods, whatever their hints are.
    pub(crate) fn pod_set(&self, namespace: &str) -> u64 {
        let hash =
            |pod: &Pod| foldhash::quality::FixedState::default().hash_one((namespace, pod.id));
        // The hints decide the order of the pods, and a sum does not depend on it.
        self.pods.iter().map(hash).fold(0, u64::wrapping_add)
    }
}

/// Whether two zones use the same pods while others use different ones. The load then shows only the sum of their demand.
pub fn has_twin_zones(snapshot: &Snapshot<'_>) -> bool {
    let has_twins = |routing: &Routing| {
        let mut uses: Vec<Vec<bool>> = Vec::new();
        for zone in (0..).take(routing.serving.len()) {
            let groups = routing.peers().map(|pods| pods[0].serves.contains(zone));
            uses.push(groups.collect());
        }
        uses.sort_unstable();
        uses.dedup();
        (2..routing.serving.len()).contains(&uses.len())
    };
    Routing::all(snapshot).is_ok_and(|routings| routings.iter().any(has_twins))
}

/// The ports of one address type that have ready endpoints, with their traffic if the zones send `weights`.
pub(crate) fn ports(
    snapshot: &Snapshot<'_>,
    address_type: AddressType,
    weights: &[u64],
) -> Vec<PortTraffic> {
    let all_slices = snapshot.slices().map(|slice| &**slice);
    let slices: Vec<&SliceRecord> = all_slices
        .filter(|slice| slice.address_type == address_type)
        .collect();
    if slices.is_empty() {
        return Vec::new();
    }

    let mut ports = traffic::by_port(snapshot, &slices, weights);
    ports.retain(|port| !port.endpoints.is_empty());
    ports
}

pub fn float(count: usize) -> f64 {
    zonewise_hints::planner::counts::ratio(count as u64, 1)
}

pub fn mean(values: impl Iterator<Item = f64> + Clone) -> f64 {
    values.clone().sum::<f64>() / float(values.count())
}
