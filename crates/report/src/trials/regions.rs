//! The figures by region, for clusters with several regions.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::decide::input::traffic::PortTraffic;
use zonewise_hints::planner::kube_proxy::{Traffic, evaluate};
use zonewise_hints::planner::regions::RegionLoad;

use super::dry_run::DryRun;

/// The regions of a Service, or of one group of its ports.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RegionalReport {
    /// The fraction of traffic that stays in its region after the decision.
    pub in_region_share: f64,
    /// Sorted by name.
    pub regions: Vec<RegionReport>,
}

/// The endpoints and load of one region.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RegionReport {
    /// The value of the region label, or `(unlabelled)`.
    pub name: Arc<str>,
    /// The region's share of the traffic, from 0 to 1.
    pub share: f64,
    /// The number of ready endpoints in the region.
    pub endpoints: u32,
    /// The region's average load divided by the cluster's, assuming that traffic stays in its region.
    pub average_load: Option<f64>,
}

impl RegionalReport {
    pub(crate) fn of(traffic: &Traffic) -> Option<Self> {
        let region = |load: &RegionLoad| RegionReport {
            name: load.name.clone(),
            share: load.share(),
            endpoints: load.endpoints,
            average_load: load.average(),
        };
        Some(Self {
            in_region_share: traffic.in_region_share?,
            regions: traffic.regions.iter().map(region).collect(),
        })
    }
}

/// The first region that the hints of these `ports` load beyond `--region-overload`.
pub(crate) fn overloaded<'a>(
    run: &DryRun<'_>,
    weights: &[u64],
    ports: &'a [PortTraffic],
) -> Option<&'a RegionLoad> {
    let regions = run.snapshot.capacity().regions();
    let limit = run.settings.region_overload.or_twice_the_average();
    for port in ports {
        let mut loads = port.traffic.regions.iter();
        // A region's load assumes that traffic stays in its region, so it counts only if the hints keep it there.
        if let Some(region) = loads.find(|it| it.exceeds(limit))
            && evaluate(weights, regions, &port.endpoints).separates_regions()
        {
            return Some(region);
        }
    }
    None
}
