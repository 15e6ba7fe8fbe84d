//! Computes the per-port figures and the remedies (suggested fixes) of one Service.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::dry_run::DryRun;
use super::{
    EndpointsBehind, PortsReport, RegionalReport, RemedyReport, TradeOffReport, ZoneReport,
};
use crate::cluster::files::typed_slice;
use crate::cluster::loose::Loose;
use crate::cluster::name_hash::NameHash;
use crate::cluster::slice::SliceRecord;
use crate::cluster::store::{Cluster, MeasuredCapacity};
use crate::cluster::wire::{Endpoint, EndpointSlice};
use crate::decide::endpoint_set::EndpointSet;
use crate::decide::remedy::{self, Remedy, TradeOff};
use crate::decide::summary;
use crate::decide::traffic::{self, PortTraffic, by_port, label};
use crate::decide::trial::Trial;
use crate::decide::{Decision, Snapshot, is_ignored};
use crate::planner::allocation::{self, Threshold};
use crate::planner::capacity::Zone;
use crate::planner::counts::ratio;
use crate::planner::keep::Quality;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// The traffic distribution under one set of hints.
pub(super) struct ServiceFigures {
    capacity: Arc<MeasuredCapacity>,
    /// Each zone's capacity, or its weight in `zonewise.dev/zone-weights`.
    weights: Vec<u64>,
    /// Ready endpoints behind any port. Duplicates count once.
    pub ready: usize,
    ports: Vec<PortTraffic>,
    threshold: Threshold,
}

impl ServiceFigures {
    /// Returns the figures for the current hints and for the decided hints. The figures for the decided hints exclude
    /// ignored slices, unless all slices are ignored.
    pub fn before_and_after(
        cluster: &Cluster,
        snapshot: &Snapshot<'_>,
        run: &DryRun,
        settings: &Settings,
    ) -> (Self, Self) {
        let params = run.overall.params.as_ref();
        let threshold = params.map_or(settings.threshold, |params| params.threshold);
        let weights = run.overall.weights();
        let compute = |slices: &[(&SliceRecord, &Value)]| {
            let wires: Vec<_> = slices.iter().map(|(_, slice)| typed_slice(slice)).collect();
            let records: Vec<&SliceRecord> = slices.iter().map(|(record, _)| *record).collect();
            let zones = |slice: usize, index| {
                let wire = wires[slice].as_ref();
                wire.map_or_else(Vec::new, |wire| zones_of_node_hints(cluster, wire, index))
            };
            let capacity = snapshot.capacity();
            let set = EndpointSet::gather_stored(&records, snapshot);
            Self {
                capacity: capacity.clone(),
                ready: set.members().len(),
                ports: by_port(snapshot, &records, &weights, zones),
                weights: weights.clone(),
                threshold,
            }
        };
        let before = pairs(&run.before, &run.input);
        let after = pairs(&run.after, &run.stored);
        let included = after.iter().copied();
        let included = included.filter(|(slice, _)| !is_ignored(slice, settings));
        let included: Vec<_> = included.collect();
        let after = if included.is_empty() { after } else { included };
        (compute(&before), compute(&after))
    }

    pub fn ports_differ(&self) -> bool {
        self.ports.len() > 1
    }

    /// The overload and in-zone share on the worst port.
    pub fn quality(&self) -> Option<Quality> {
        traffic::quality(&self.ports)
    }

    pub fn least_threshold(&self) -> Option<f64> {
        let [all] = &self.ports[..] else { return None };
        self.least_threshold_for(all.endpoints.len())
    }

    fn least_threshold_for(&self, endpoints: usize) -> Option<f64> {
        let least = allocation::least_threshold(&self.weights, count(endpoints));
        let least = least.filter(|_| self.capacity.regions().is_none());
        least.map(Threshold::as_fraction)
    }

    /// The figures of each port group. Loads are omitted if kube-proxy never uses hints for the Service.
    pub fn ports(&self, proxied: bool) -> Vec<PortsReport> {
        let report = |port: &PortTraffic| PortsReport {
            ports: port.ports.clone(),
            ready_endpoints: port.endpoints.len(),
            worst_overload: port.traffic.worst_overload.filter(|_| proxied),
            in_zone_share: port.traffic.in_zone_share.filter(|_| proxied),
            least_threshold: self.least_threshold_for(port.endpoints.len()),
            regional: RegionalReport::of(&port.traffic).filter(|_| proxied),
            zones: self.zones(port),
        };
        self.ports.iter().map(report).collect()
    }

    fn zones(&self, port: &PortTraffic) -> Vec<ZoneReport> {
        let total: u64 = self.weights.iter().sum();
        let zone = |(i, zone): (usize, &Zone)| {
            let region = self
                .capacity
                .regions()
                .map(|regions| usize::from(regions.by_zone[i]));
            let (weight, endpoints, threshold) =
                match region.map(|region| &port.traffic.regions[region]) {
                    Some(region) => (
                        region.weight,
                        region.endpoints,
                        region.local_threshold(self.threshold),
                    ),
                    None => (total, count(port.endpoints.len()), self.threshold),
                };
            ZoneReport {
                name: zone.name.clone(),
                share: ratio(self.weights[i], total),
                endpoints: port.endpoints.iter().filter(|e| e.zone == Some(i)).count(),
                desired: ratio(self.weights[i], weight) * f64::from(endpoints),
                minimum: allocation::minimum(self.weights[i], weight, endpoints, threshold),
                hinted: port
                    .endpoints
                    .iter()
                    .filter(|e| e.hints.contains(&i))
                    .count(),
                overload: port.traffic.overload[i],
                kube_proxy: port.traffic.modes[i].as_str(),
                mode: port.traffic.modes[i],
                mode_elsewhere: port.traffic.modes_elsewhere[i],
            }
        };
        let zones = self.capacity.capacity.zones.iter();
        zones.enumerate().map(zone).collect()
    }

    /// The message for a `Hints` decision.
    pub fn message(&self) -> String {
        summary::summarize(&self.ports, &self.weights, &self.capacity)
    }

    /// Suggests more endpoints, a higher threshold or Overlap, if they would help.
    pub fn remedies(&self, trial: &Trial<'_>, overall: &Decision) -> Vec<RemedyReport> {
        let remedies = match &overall.reason {
            None => {
                let in_zone = self.quality().map(|quality| quality.in_zone);
                let higher = in_zone.and_then(|in_zone| remedy::higher_threshold(trial, in_zone));
                higher.into_iter().collect()
            }
            // The Overlap annotation opts the Service in. Overlap also tolerates endpoints without a zone.
            Some(Reason::NotOptedIn | Reason::LeftToKubernetes | Reason::NoZoneSpecified(_)) => {
                remedy::overlap(trial).into_iter().collect()
            }
            Some(reason) if may_have_remedy(reason) => remedy::remedies(trial),
            Some(_) => Vec::new(),
        };
        let reports = remedies.iter().map(|remedy| self.remedy(trial, remedy));
        reports.collect()
    }

    fn remedy(&self, trial: &Trial<'_>, remedy: &Remedy) -> RemedyReport {
        match remedy {
            Remedy::Endpoints(more) => {
                let in_zones = |more: &[u32]| -> BTreeMap<Arc<str>, u32> {
                    let zones = self.capacity.capacity.zones.iter();
                    let more = zones
                        .map(|zone| zone.name.clone())
                        .zip(more.iter().copied());
                    more.filter(|(_, more)| *more > 0).collect()
                };
                let sum = |zone: usize| more.iter().map(|more| more[zone]).sum();
                let sum: Vec<u32> = (0..self.weights.len()).map(sum).collect();
                let behind = trial.port_sets().zip(more).filter(|_| more.len() > 1);
                let behind = behind.filter(|(_, more)| more.iter().any(|more| *more > 0));
                let behind = behind.map(|(slice, more)| EndpointsBehind {
                    ports: slice.ports.iter().map(label).collect(),
                    zones: in_zones(more),
                });
                RemedyReport::Endpoints {
                    endpoints: more.iter().flatten().sum(),
                    zones: in_zones(&sum),
                    behind: behind.collect(),
                }
            }
            Remedy::Threshold(threshold, quality) => RemedyReport::Threshold {
                threshold: threshold.as_fraction(),
                in_zone_share: quality.in_zone,
                worst_overload: quality.worst_overload,
            },
            Remedy::Overlap(quality) => RemedyReport::Overlap {
                in_zone_share: quality.in_zone,
                worst_overload: quality.worst_overload,
            },
        }
    }
}

fn pairs<'a>(
    records: &'a [Arc<SliceRecord>],
    slices: &'a [Value],
) -> Vec<(&'a SliceRecord, &'a Value)> {
    records.iter().map(|record| &**record).zip(slices).collect()
}

fn may_have_remedy(reason: &Reason) -> bool {
    matches!(
        reason,
        Reason::Shortfall(_)
            | Reason::InRegion { .. }
            | Reason::RegionOverloaded { .. }
            | Reason::TooManyZones { .. }
            | Reason::NoBetterThanNone { zoneless: None }
            | Reason::NoOverlap { .. }
            | Reason::OwnZonesOverloaded { .. }
            | Reason::PortBelowMinimum { .. }
            | Reason::PortOverloaded { .. }
    )
}

pub(super) fn trade_offs(points: Vec<TradeOff>, current: TradeOff) -> Vec<TradeOffReport> {
    let report = |point: TradeOff| TradeOffReport {
        threshold: point.threshold.as_fraction(),
        in_zone_share: point.quality.in_zone,
        worst_overload: point.quality.worst_overload,
        current: point == current,
    };
    points.into_iter().map(report).collect()
}

fn count(endpoints: usize) -> u32 {
    u32::try_from(endpoints).unwrap_or(u32::MAX)
}

/// The zones of the Nodes in an endpoint's `hints.forNodes`; `None` for an unknown zone.
fn zones_of_node_hints(
    cluster: &Cluster,
    slice: &EndpointSlice<Box<str>>,
    index: usize,
) -> Vec<Option<NameHash>> {
    let endpoint = slice.endpoints.items().get(index).and_then(Loose::get);
    let nodes = endpoint.into_iter().flat_map(Endpoint::node_hints);
    nodes
        .map(|node| cluster.zone_of_node(NameHash::of(node)))
        .collect()
}
