//! Computes how kube-proxy distributes the traffic of each port under the slices' hints.

use std::collections::BTreeMap;

use super::dead_pods::DeadPods;
use super::endpoint_set::{Backend, EndpointSet};
use super::ports;
use super::snapshot::Snapshot;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::records::slice::{EndpointRecord, PortKey, SliceRecord};
use crate::planner::allocation::Threshold;
use crate::planner::counts::{ROUNDING, ratio};
use crate::planner::evaluation::loads_under;
use crate::planner::keep::Quality;
use crate::planner::kube_proxy::{RoutedEndpoint, Traffic, TrafficMode};

/// Ports with the same endpoints, and where their traffic goes.
#[derive(Debug)]
pub struct PortTraffic {
    /// Port names, as [`label`] formats them.
    pub ports: Vec<String>,
    /// The ready endpoints behind each port.
    pub endpoints: Vec<RoutedEndpoint>,
    /// The pod of each endpoint.
    pub pods: Vec<Option<PodId>>,
    /// The resulting load and in-zone share.
    pub traffic: Traffic,
}

impl PortTraffic {
    /// The share of all traffic that the pods of `zone` get. `demand` has each zone's share.
    pub fn received(&self, demand: &[f64], zone: usize) -> f64 {
        let follows_hints = |from: usize| self.traffic.modes[from] == TrafficMode::PreferSameZone;
        let loads = self
            .endpoints
            .iter()
            .zip(self.loads(demand, &follows_hints));
        let inside = loads.filter(|(endpoint, _)| endpoint.zone == Some(zone));
        inside.map(|(_, load)| load).sum()
    }

    /// Each endpoint's part of the `demand`, if only the zones that pass the test follow hints.
    pub fn loads(&self, demand: &[f64], follows_hints: &dyn Fn(usize) -> bool) -> Vec<f64> {
        let is_followed = |zone: &usize| *zone < demand.len() && follows_hints(*zone);
        let hints = self
            .endpoints
            .iter()
            .map(|it| it.hints.iter().copied().filter(is_followed));
        let mut serving = vec![0; demand.len()];
        for zone in hints.clone().flatten() {
            serving[zone] += 1;
        }
        loads_under(demand, &serving, hints)
    }

    /// The number of endpoints in each of so many `zones`.
    pub fn located(&self, zones: usize) -> Vec<usize> {
        let mut located = vec![0; zones];
        for zone in self.endpoints.iter().filter_map(|endpoint| endpoint.zone) {
            located[zone] += 1;
        }
        located
    }

    /// A pod's load as a multiple of the average, if all clients are in the zone that uses the
    /// fewest pods.
    pub fn crowding(&self) -> f64 {
        let used = (0..self.traffic.modes.len()).map(|zone| self.used_by(zone).count());
        ratio(self.endpoints.len() as u64, used.min().unwrap_or(0) as u64)
    }

    /// The part of each zone's traffic that an endpoint gets, once for each set of hints.
    pub fn parts_of_endpoints(&self) -> Vec<Vec<f64>> {
        let zones = 0..self.traffic.modes.len();
        let used: Vec<usize> = zones.map(|zone| self.used_by(zone).count()).collect();
        let by_hints: BTreeMap<_, _> = self.endpoints.iter().map(|it| (&it.hints, it)).collect();

        let mut all = Vec::new();
        for endpoint in by_hints.values() {
            let parts = used.iter().enumerate().map(|(zone, used)| {
                let is_used = self.is_used(endpoint, zone);
                ratio(is_used.into(), *used as u64)
            });
            all.push(parts.collect());
        }
        all
    }

    /// The endpoints that the clients in a zone use.
    pub fn used_by(&self, zone: usize) -> impl Iterator<Item = &RoutedEndpoint> + Clone {
        let endpoints = self.endpoints.iter();
        endpoints.filter(move |endpoint| self.is_used(endpoint, zone))
    }

    pub fn is_used(&self, endpoint: &RoutedEndpoint, zone: usize) -> bool {
        let uses_all = self.traffic.modes[zone] != TrafficMode::PreferSameZone;
        uses_all || endpoint.hints.contains(&zone)
    }
}

/// Computes the traffic of each port group (ports with the same endpoints). All `slices` belong to one Service and have
/// the same address type.
///
/// Like a plan, it omits the dead pods that only their own zone uses. kube-proxy still uses them,
/// so its modes can differ. A report has those of kube-proxy.
pub fn by_port(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    weights: &[u64],
) -> Vec<PortTraffic> {
    let Some(dead) = DeadPods::among(snapshot, slices).filter(|it| !it.strands_a_zone()) else {
        return by_port_of(snapshot, slices, weights, None);
    };
    // These endpoints do no work, so they would make all others look overloaded.
    by_port_of(snapshot, slices, weights, Some(&|it| !dead.is_confined(it)))
}

/// Like [`by_port`], for the ready endpoints that `keeps` accepts, or else for all of them.
pub fn by_port_of(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    weights: &[u64],
    keeps: Option<&dyn Fn(&EndpointRecord) -> bool>,
) -> Vec<PortTraffic> {
    let capacity = snapshot.capacity();
    let mut regions = capacity.regions();
    if snapshot.compares_across_regions {
        regions = None;
    }
    let number = |zone: &NameHash| capacity.zone_number(*zone).map(usize::from);
    let set = EndpointSet::gather_stored(slices, snapshot);
    let endpoint = |backend: Backend<'_>| {
        let entry = set.used_entry(backend);
        let hints = entry.record.hints.zones();
        let nodes = slices[entry.slice].hinted_nodes(entry.index);
        let nodes: Vec<_> = nodes
            .map(|node| snapshot.cluster.zone_of_node(node))
            .collect();
        let member = &set.members()[backend.member];
        RoutedEndpoint {
            zone: member.zone.counted().map(usize::from),
            region: regions.and(member.region),
            hinted: !hints.is_empty(),
            hints: hints.iter().filter_map(number).collect(),
            node_hinted: !nodes.is_empty(),
            node_hints: nodes.iter().flatten().filter_map(number).collect(),
        }
    };
    let traffic = |ports: Vec<&PortKey>, mut backends: Vec<Backend<'_>>| {
        if let Some(keeps) = keeps {
            backends.retain(|backend| keeps(set.used_entry(*backend).record));
        }
        let pods = backends
            .iter()
            .map(|backend| set.used_entry(*backend).record.pod);
        let pods = pods.collect();
        let endpoints: Vec<RoutedEndpoint> = backends.into_iter().map(endpoint).collect();
        PortTraffic {
            ports: ports.into_iter().map(label).collect(),
            traffic: Traffic::follow(weights, regions, &endpoints),
            endpoints,
            pods,
        }
    };

    // A Service with too many port groups has no hints, so one entry is enough.
    let groups = ports::uneven(slices).unwrap_or_default();
    if groups.is_empty() {
        let mut included = slices.iter().filter(|slice| !slice.ports.is_empty());
        let ports = included.next().map(|slice| slice.ports.iter().collect());
        let all = (0..set.members().len()).map(Backend::behind_all);
        return vec![traffic(ports.unwrap_or_default(), all.collect())];
    }
    let groups = groups.iter();
    groups
        .map(|group| traffic(group.ports.clone(), set.behind(group)))
        .collect()
}

/// A port's name, with its protocol unless that is TCP.
pub fn label(port: &PortKey) -> String {
    match &*port.protocol {
        "TCP" => port.name.to_string(),
        protocol => format!("{}/{protocol}", port.name),
    }
}

/// The highest overload and the lowest in-zone share among the ports with ready endpoints.
///
/// Returns `None` if no endpoint is ready, or if node hints apply: the traffic of single nodes is unknown.
pub fn quality(ports: &[PortTraffic]) -> Option<Quality> {
    let used = ports.iter().filter(|port| !port.endpoints.is_empty());
    let qualities = used.map(|port| {
        Some(Quality {
            worst_overload: port.traffic.worst_overload?,
            in_zone: port.traffic.in_zone_share?,
        })
    });
    let all: Vec<Quality> = qualities.collect::<Option<_>>()?;
    all.into_iter().reduce(|one, other| Quality {
        worst_overload: one.worst_overload.max(other.worst_overload),
        in_zone: one.in_zone.min(other.in_zone),
    })
}

/// Whether the hints of `slices` load no pod by more than `threshold` above the average.
pub(in crate::decide) fn meets_threshold(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    weights: &[u64],
    threshold: Threshold,
) -> bool {
    let limit = threshold.as_fraction() + ROUNDING;
    quality(&by_port(snapshot, slices, weights)).is_none_or(|it| it.worst_overload <= limit)
}
