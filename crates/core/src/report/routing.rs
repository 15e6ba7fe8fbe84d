//! Where kube-proxy sends each zone's traffic, and the resulting load of each endpoint.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::figures::{QualityReport, ServiceFigures};
use crate::decide::traffic::{PortTraffic, quality};
use crate::planner::counts::ratio;
use crate::planner::kube_proxy::{RoutedEndpoint, TrafficMode, evaluate};

/// The matrix has a cell for each pair of zones, so a larger one would outweigh the rest of the report.
const MAX_MATRIX_ZONES: usize = 100;

/// The traffic of ports that have the same endpoints.
#[derive(Debug, Serialize, Deserialize)]
pub struct PortGroupReport {
    /// Port names, as in [`PortsReport`](super::PortsReport).
    pub ports: Vec<String>,
    /// With the stored hints.
    pub now: RoutingReport,
    /// With the decided hints.
    pub after: RoutingReport,
}

/// The traffic under one set of hints. Empty if no endpoint is ready, node hints apply, or kube-proxy never uses hints
/// for the Service.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RoutingReport {
    /// The busiest endpoint and the in-zone share.
    #[serde(flatten)]
    pub quality: QualityReport,
    /// One row for each zone with capacity, sorted by name. Empty with more than 100 zones.
    pub matrix: Vec<ZoneFlow>,
    /// The ready endpoints, grouped by zone and hints.
    pub loads: Vec<EndpointLoad>,
}

/// Where the traffic of one zone goes. `to` and `elsewhere` add up to 1.
#[derive(Debug, Serialize, Deserialize)]
pub struct ZoneFlow {
    /// The sending zone.
    pub from: Arc<str>,
    /// Its fraction of all traffic.
    pub share: f64,
    /// The fraction of its traffic that each zone receives, in the order of the rows.
    pub to: Vec<f64>,
    /// The fraction for endpoints whose zone is unknown or has no capacity.
    pub elsewhere: f64,
}

/// Ready endpoints with the same zone, hints and load.
#[derive(Debug, Serialize, Deserialize)]
pub struct EndpointLoad {
    /// `None` if the zone is unknown or has no capacity.
    pub zone: Option<Arc<str>>,
    /// The hinted zones that have capacity.
    pub hints: Vec<Arc<str>>,
    /// Each endpoint's load, where 1 is the average and `1 + threshold` is the ceiling. If hints keep regions apart,
    /// each region has its own average.
    pub load: f64,
    /// The number of such endpoints.
    pub count: usize,
}

/// The traffic of each port group under the stored and under the decided hints.
pub(super) fn port_groups(now: &ServiceFigures, after: &ServiceFigures) -> Vec<PortGroupReport> {
    let group = |port: &PortTraffic| {
        // Ignored slices count only in `now`, so its groups can differ.
        let has_port = |other: &&PortTraffic| {
            port.ports
                .first()
                .is_none_or(|name| other.ports.contains(name))
        };
        let stored = now.ports.iter().find(has_port);
        PortGroupReport {
            ports: port.ports.clone(),
            now: stored
                .and_then(|port| routing(now, port))
                .unwrap_or_default(),
            after: routing(after, port).unwrap_or_default(),
        }
    };
    after.ports.iter().map(group).collect()
}

fn routing(figures: &ServiceFigures, port: &PortTraffic) -> Option<RoutingReport> {
    if !figures.proxied {
        return None;
    }
    let quality = quality(std::slice::from_ref(port))?;
    let zones = figures.weights.len();
    let rows = if zones <= MAX_MATRIX_ZONES { zones } else { 0 };
    Some(RoutingReport {
        quality: figures.report(Some(quality)),
        matrix: (0..rows).map(|from| flow(figures, port, from)).collect(),
        loads: loads(figures, port),
    })
}

fn follows_hints(port: &PortTraffic, zone: usize) -> bool {
    port.traffic.modes[zone] == TrafficMode::PreferSameZone
}

/// Where the zone `from` sends its traffic. kube-proxy spreads it evenly over the endpoints that the zone uses.
fn flow(figures: &ServiceFigures, port: &PortTraffic, from: usize) -> ZoneFlow {
    let is_used =
        |endpoint: &&RoutedEndpoint| !follows_hints(port, from) || endpoint.hints.contains(&from);
    let zones = figures.weights.len();
    // The last entry counts the endpoints whose zone is unknown or has no capacity.
    let mut used = vec![0; zones + 1];
    for endpoint in port.endpoints.iter().filter(is_used) {
        used[endpoint.zone.unwrap_or(zones)] += 1;
    }
    let total = used.iter().sum();
    ZoneFlow {
        from: figures.capacity.capacity.zones[from].name.clone(),
        share: ratio(figures.weights[from], figures.weights.iter().sum()),
        to: used[..zones]
            .iter()
            .map(|used| ratio(*used, total))
            .collect(),
        elsewhere: ratio(used[zones], total),
    }
}

/// The load of the ready endpoints, with one entry for those that have the same zone and hints.
fn loads(figures: &ServiceFigures, port: &PortTraffic) -> Vec<EndpointLoad> {
    let evaluation = evaluate(
        &figures.weights,
        figures.capacity.regions(),
        &port.endpoints,
    );
    let name = |zone: usize| figures.capacity.capacity.zones[zone].name.clone();
    let mut groups = BTreeMap::new();
    for endpoint in &port.endpoints {
        let region = if evaluation.separates_regions() {
            endpoint.region
        } else {
            None
        };
        *groups
            .entry((endpoint.zone, &endpoint.hints, region))
            .or_insert(0) += 1;
    }

    let loads = groups.into_iter().map(|((zone, hints, region), count)| {
        // A hint adds load only if kube-proxy follows hints in that zone.
        let followed = hints.iter().filter(|zone| follows_hints(port, **zone));
        let followed = followed.filter_map(|zone| u16::try_from(*zone).ok());
        let mut load = evaluation.load(&followed.collect());
        // If hints keep regions apart, each has its own average.
        if let Some(region) = region
            && let Some(relative) = port.traffic.regions[usize::from(region)].relative(load)
        {
            load = relative;
        }
        EndpointLoad {
            zone: zone.map(name),
            hints: hints.iter().copied().map(name).collect(),
            load,
            count,
        }
    });
    loads.collect()
}
