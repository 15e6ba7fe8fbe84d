//! The pods of a Service, grouped by the zones that they serve under the stored hints.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::decide::input::traffic::label;
use zonewise_hints::planner::kube_proxy::TrafficMode;
use zonewise_load::PodReadings;

use crate::input::survey::Survey;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// Pods with the same address type, zone and readiness that serve the same zones.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PodGroup {
    address_type: &'static str,
    /// `None` if the zone is unknown or has no capacity.
    zone: Option<Arc<str>>,
    ready: bool,
    /// The zones whose clients kube-proxy sends to these pods, on any port.
    serves: Vec<Arc<str>>,
    /// The other zones that do so because a hint names them.
    lent_to: Vec<Arc<str>>,
    /// The fullest come first.
    pods: Vec<PodReport>,
}

#[derive(Debug, Serialize)]
struct PodReport {
    /// `None` if the pod has no sample.
    name: Option<Box<str>>,
    address: String,
    cores: Option<f64>,
    /// The share of its CPU capacity.
    cpu: Option<f64>,
}

/// What the pods of a group have in common, by zone number. The fields are in the order of sorting.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Role {
    is_unready: bool,
    zone: Option<usize>,
    lent_to: BTreeSet<usize>,
    serves: BTreeSet<usize>,
}

impl Survey<'_> {
    /// The endpoints of the Service `namespace/name`, with the names and the CPU in `readings`.
    pub fn pod_groups(&self, service: &str, readings: &PodReadings) -> Vec<PodGroup> {
        let by_type = self.by_address_type(service, |run| groups(run, readings));
        by_type.into_iter().flatten().collect()
    }
}

fn groups(run: &DryRun<'_>, readings: &PodReadings) -> Vec<PodGroup> {
    let readings = readings.readings().map(|it| (PodId::of(&it.name), it));
    let readings: HashMap<_, _> = readings.collect();
    let mut by_role = BTreeMap::<Role, Vec<PodReport>>::new();
    for (address, (pod, role)) in roles(run) {
        let reading = pod.and_then(|pod| readings.get(&pod));
        by_role.entry(role).or_default().push(PodReport {
            name: reading.map(|it| it.name.as_str().into()),
            address,
            cores: reading.and_then(|it| it.cores),
            cpu: reading.and_then(|it| it.fullness),
        });
    }

    let zones = &run.snapshot.capacity().capacity.zones;
    let name = |zone: usize| zones[zone].name.clone();
    let mut groups = Vec::new();
    for (role, mut pods) in by_role {
        pods.sort_by(|one, other| {
            let by_load = (other.cpu, other.cores).partial_cmp(&(one.cpu, one.cores));
            by_load.expect("no NaN").then(one.name.cmp(&other.name))
        });
        groups.push(PodGroup {
            address_type: run.address_type.as_str(),
            zone: role.zone.map(name),
            ready: !role.is_unready,
            serves: role.serves.into_iter().map(name).collect(),
            lent_to: role.lent_to.into_iter().map(name).collect(),
            pods,
        });
    }
    groups
}

/// The pod and the role of each address. One that is in several slices has the roles of all.
fn roles(run: &DryRun<'_>) -> BTreeMap<String, (Option<PodId>, Role)> {
    let figures = ServiceFigures::now(run);
    let number = |zone| figures.capacity.zone_number(zone).map(usize::from);
    let mut roles = BTreeMap::new();
    for slice in &run.before {
        let (following, ignoring) = zones_by_mode(slice, &figures);
        for endpoint in &slice.endpoints {
            let unready = Role {
                is_unready: true,
                zone: endpoint.zone.and_then(number),
                ..Role::default()
            };
            let entry = roles.entry(endpoint.address.to_string());
            let (_, role) = entry.or_insert((endpoint.pod, unready));
            if !endpoint.is_ready() {
                continue;
            }

            role.is_unready = false;
            role.serves.extend(&ignoring);
            let hinted = endpoint.hints.zones().iter().copied().filter_map(number);
            for zone in hinted.filter(|zone| following.contains(zone)) {
                role.serves.insert(zone);
                if role.zone != Some(zone) {
                    role.lent_to.insert(zone);
                }
            }
        }
    }
    roles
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
