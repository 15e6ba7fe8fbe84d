//! The pods of a Service, grouped by the zones that they serve under the stored hints.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::input::dead_pods::DeadPods;
use zonewise_hints::decide::input::traffic::label;
use zonewise_hints::planner::kube_proxy::TrafficMode;
use zonewise_load::PodReadings;

use super::trouble::{has_lost_all_pods, is_on_lost_node};
use crate::input::survey::Survey;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// Pods with the same address type, zone and readiness that serve the same zones.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PodGroup {
    address_type: &'static str,
    /// `None` if the zone is unknown, or lacks capacity for another reason than NotReady nodes.
    zone: Option<Arc<str>>,
    ready: bool,
    /// Whether the slices call the pods ready, but they have lost their node or fail their probes.
    dead: bool,
    /// The zones whose clients kube-proxy sends to these pods, on any port.
    serves: Vec<Arc<str>>,
    /// The other zones that do so because a hint names them.
    lent_to: Vec<Arc<str>>,
    /// The fullest come first.
    pods: Vec<PodReport>,
}

#[derive(Debug, Serialize)]
struct PodReport {
    /// `None` if the endpoint names no pod.
    name: Option<String>,
    address: String,
    /// `None` unless the endpoint names a Node that exists and has a zone.
    node: Option<Box<str>>,
    cores: Option<f64>,
    /// The share of its CPU capacity.
    cpu: Option<f64>,
}

/// What the pods of a group have in common. Sets have zone numbers. The fields are in the
/// order of sorting.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Role {
    is_unready: bool,
    is_dead: bool,
    zone: Option<Arc<str>>,
    lent_to: BTreeSet<usize>,
    serves: BTreeSet<usize>,
}

impl Survey<'_> {
    /// The endpoints of the Service `namespace/name`, with the CPU in `readings`.
    pub fn pod_groups(&self, service: &str, readings: &PodReadings) -> Vec<PodGroup> {
        let names = self.cluster.pod_names(service).into_iter();
        let names = names.map(|name| (PodId::of(&name), name)).collect();
        let by_type =
            self.by_address_type(service, |run| groups(self.cluster, run, &names, readings));
        by_type.into_iter().flatten().collect()
    }
}

fn groups(
    cluster: &Cluster,
    run: &DryRun<'_>,
    names: &HashMap<PodId, String>,
    readings: &PodReadings,
) -> Vec<PodGroup> {
    let readings: HashMap<_, _> = readings.readings().map(|it| (it.pod, it)).collect();
    let mut by_role = BTreeMap::<Role, Vec<PodReport>>::new();
    let capacity = run.snapshot.capacity();
    for (address, (endpoint, role)) in roles(run) {
        let reading = endpoint.pod.and_then(|pod| readings.get(&pod));
        // metrics-server keeps serving the last sample of a node that has stopped reporting.
        let current = if is_on_lost_node(run, endpoint) {
            None
        } else {
            reading
        };
        by_role.entry(role).or_default().push(PodReport {
            name: endpoint.pod.and_then(|pod| names.get(&pod)).cloned(),
            address,
            node: endpoint.node.and_then(|node| cluster.name_of_node(node)),
            cores: current.and_then(|it| it.cores),
            cpu: current.and_then(|it| it.fullness),
        });
    }

    let zones = &capacity.capacity.zones;
    let name = |zone: usize| zones[zone].name.clone();
    let mut groups = Vec::new();
    for (role, mut pods) in by_role {
        pods.sort_by(|one, other| {
            let by_load = (other.cpu, other.cores).partial_cmp(&(one.cpu, one.cores));
            by_load.expect("no NaN").then(one.name.cmp(&other.name))
        });
        groups.push(PodGroup {
            address_type: run.address_type.as_str(),
            zone: role.zone,
            ready: !role.is_unready,
            dead: role.is_dead,
            serves: role.serves.into_iter().map(name).collect(),
            lent_to: role.lent_to.into_iter().map(name).collect(),
            pods,
        });
    }
    groups
}

/// The endpoint and the role of each address. One that is in several slices has the roles of all.
fn roles<'a>(run: &'a DryRun<'_>) -> BTreeMap<String, (&'a EndpointRecord, Role)> {
    let figures = ServiceFigures::now(run);
    let number = |zone| figures.capacity.zone_number(zone).map(usize::from);
    let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
    let dead_pods = DeadPods::among(run.snapshot, &slices);
    let are_all_dead = has_lost_all_pods(run);
    let mut roles = BTreeMap::new();
    for slice in &run.before {
        let (following, ignoring) = zones_by_mode(slice, &figures);
        for endpoint in &slice.endpoints {
            let unready = Role {
                is_unready: true,
                zone: endpoint.zone.and_then(|zone| zone_name(run, zone)),
                ..Role::default()
            };
            let entry = roles.entry(endpoint.address.to_string());
            let (_, role) = entry.or_insert((endpoint, unready));
            if !endpoint.is_ready() {
                continue;
            }

            role.is_unready = false;
            role.is_dead =
                are_all_dead || dead_pods.as_ref().is_some_and(|it| it.contains(endpoint));
            role.serves.extend(&ignoring);
            let hinted = endpoint.hints.zones().iter().copied().filter_map(number);
            for zone in hinted.filter(|zone| following.contains(zone)) {
                role.serves.insert(zone);
                if endpoint.zone.and_then(number) != Some(zone) {
                    role.lent_to.insert(zone);
                }
            }
        }
    }
    roles
}

/// Slices store only a hash, so a zone has a name only if its nodes give it one.
fn zone_name(run: &DryRun<'_>, zone: NameHash) -> Option<Arc<str>> {
    let measured = run.snapshot.capacity();
    if let Some(number) = measured.zone_number(zone) {
        return Some(measured.capacity.zones[usize::from(number)].name.clone());
    }
    let mut not_ready = measured.facts.not_ready_zones.iter();
    not_ready.find(|name| NameHash::of(name) == zone).cloned()
}

/// The zones that follow the hints on a port of the slice, and those that use all endpoints on one.
fn zones_by_mode(
    slice: &SliceRecord,
    figures: &ServiceFigures,
) -> (BTreeSet<usize>, BTreeSet<usize>) {
    let (mut following, mut ignoring) = (BTreeSet::new(), BTreeSet::new());
    let labels: Vec<String> = slice.ports.iter().map(label).collect();
    for group in figures.all_ready() {
        if !group.ports.iter().any(|port| labels.contains(port)) {
            continue;
        }
        for (zone, mode) in group.traffic.modes.iter().enumerate() {
            if figures.proxied && *mode == TrafficMode::PreferSameZone {
                following.insert(zone);
            } else {
                ignoring.insert(zone);
            }
        }
    }
    (following, ignoring)
}
