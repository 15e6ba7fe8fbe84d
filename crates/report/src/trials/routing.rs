//! Where kube-proxy sends each zone's traffic, and the resulting load of each endpoint.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::decide::input::traffic::{PortTraffic, quality};
use zonewise_hints::planner::counts::ratio;

use super::endpoint_loads::{EndpointLoad, loads};
use super::figures::{QualityReport, ServiceFigures};

/// The matrix has a cell for each pair of zones, so a larger one would outweigh the rest of the report.
const MAX_MATRIX_ZONES: usize = 100;

/// The traffic of ports that have the same endpoints.
#[derive(Debug, Serialize, Deserialize)]
pub struct PortGroupReport {
    /// Port names, as in [`PortsReport`](crate::PortsReport).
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
    /// The ready endpoints, grouped by zone and hints. Dead ones can be missing.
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

/// The traffic of each port group under the stored and under the decided hints.
pub(crate) fn port_groups(now: &ServiceFigures, after: &ServiceFigures) -> Vec<PortGroupReport> {
    let group = |(index, port): (usize, &PortTraffic)| {
        // Ignored slices count only in `now`, so its groups can differ.
        let has_port = |other: &PortTraffic| {
            port.ports
                .first()
                .is_none_or(|name| other.ports.contains(name))
        };
        let stored = now.ports.iter().position(has_port);
        PortGroupReport {
            ports: port.ports.clone(),
            now: stored
                .and_then(|index| routing(now, index))
                .unwrap_or_default(),
            after: routing(after, index).unwrap_or_default(),
        }
    };
    after.ports.iter().enumerate().map(group).collect()
}

fn routing(figures: &ServiceFigures, index: usize) -> Option<RoutingReport> {
    if !figures.proxied {
        return None;
    }
    let (port, all) = (&figures.ports[index], &figures.all_ready()[index]);
    let quality = quality(std::slice::from_ref(port))?;
    let zones = figures.weights.len();
    let rows = if zones <= MAX_MATRIX_ZONES { zones } else { 0 };
    Some(RoutingReport {
        quality: figures.report(Some(quality)),
        matrix: (0..rows).map(|from| flow(figures, all, from)).collect(),
        loads: loads(&figures.capacity, &figures.weights, port, all),
    })
}

/// Where the zone `from` sends its traffic. kube-proxy spreads it evenly over the endpoints that the zone uses.
fn flow(figures: &ServiceFigures, port: &PortTraffic, from: usize) -> ZoneFlow {
    let zones = figures.weights.len();
    // The last entry counts the endpoints whose zone is unknown or has no capacity.
    let mut used = vec![0; zones + 1];
    for endpoint in port.used_by(from) {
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
