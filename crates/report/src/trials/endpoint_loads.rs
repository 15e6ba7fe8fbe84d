//! The load of each endpoint behind a port.
//!
//! A plan omits the dead pods that only their own zone uses, but kube-proxy does not. So two views
//! meet here: `all` ready endpoints decide where connections go, and those of the plan's `port`
//! have a load. A load of 1 is what each of them would get if they shared all traffic.
//!
//! Example: three equal zones use their own pods, which are 2, 2 and 3. Two pods of the last zone
//! are dead, so its third gets 1/9 of the traffic. Five pods live, so that load is 5/9.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::decide::input::traffic::PortTraffic;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::kube_proxy::{Traffic, TrafficMode, evaluate};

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

/// The load of the endpoints of `port`, with one entry for those that have the same zone and hints.
pub(crate) fn loads(
    capacity: &MeasuredCapacity,
    weights: &[u64],
    port: &PortTraffic,
    all: &PortTraffic,
) -> Vec<EndpointLoad> {
    let by_region = evaluate(weights, capacity.regions(), &port.endpoints).separates_regions();
    let name = |zone: usize| capacity.capacity.zones[zone].name.clone();
    let mut groups = BTreeMap::new();
    for endpoint in &port.endpoints {
        let region = if by_region { endpoint.region } else { None };
        *groups
            .entry((endpoint.zone, &endpoint.hints, region))
            .or_insert(0) += 1;
    }

    let evaluation = evaluate(weights, None, &all.endpoints);
    let scale = ratio(port.endpoints.len() as u64, all.endpoints.len() as u64);
    let loads = groups.into_iter().map(|((zone, hints, region), count)| {
        // A hint adds load only if kube-proxy follows hints in that zone.
        let followed = hints.iter().filter(|zone| follows_hints(all, **zone));
        let followed = followed.filter_map(|zone| u16::try_from(*zone).ok());
        let mut load = evaluation.load(&followed.collect()) * scale;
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

fn follows_hints(port: &PortTraffic, zone: usize) -> bool {
    port.traffic.modes[zone] == TrafficMode::PreferSameZone
}

/// The traffic of `all`, with the loads of the endpoints of `port`.
pub(crate) fn traffic(
    capacity: &MeasuredCapacity,
    weights: &[u64],
    port: &PortTraffic,
    all: &PortTraffic,
) -> Traffic {
    let mut traffic = all.traffic.clone();
    traffic.regions.clone_from(&port.traffic.regions);
    // Node hints leave the loads unknown.
    if traffic.worst_overload.is_none() {
        return traffic;
    }
    let loads = loads(capacity, weights, port, all);
    for (index, zone) in capacity.capacity.zones.iter().enumerate() {
        let uses_all = !follows_hints(all, index);
        let used = loads
            .iter()
            .filter(|it| uses_all || it.hints.contains(&zone.name));
        traffic.overload[index] = used.map(|it| it.load - 1.0).reduce(f64::max);
    }
    // Dead pods can leave all others below 1, but an overload is never negative.
    traffic.worst_overload = loads
        .iter()
        .map(|it| (it.load - 1.0).max(0.0))
        .reduce(f64::max);
    traffic
}
