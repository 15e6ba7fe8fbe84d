//! Computes the per-port figures of one Service.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::decide::input::dead_pods::DeadPods;
use zonewise_hints::decide::input::endpoint_set::EndpointSet;
use zonewise_hints::decide::input::siblings::is_ignored;
use zonewise_hints::decide::input::snapshot::EndpointZone;
use zonewise_hints::decide::input::traffic;
use zonewise_hints::decide::input::traffic::{PortTraffic, by_port, by_port_of};
use zonewise_hints::decide::policy::Net;
use zonewise_hints::planner::allocation;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::capacity::Zone;
use zonewise_hints::planner::counts::{fractions, ratio};
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::kube_proxy::TrafficMode;
use zonewise_hints::words::{Keyword, looks_even};

use super::dry_run::DryRun;
use super::endpoint_loads;
use super::regions::RegionalReport;

/// The effect of hints on traffic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QualityReport {
    /// The busiest endpoint's load above the average, on the worst port. For hints that zonewise does not plan, `None` if
    /// it would be even only because the weights are the zones' capacity.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone, on the worst port.
    pub in_zone_share: Option<f64>,
}

// No figure is NaN.
impl Eq for QualityReport {}

impl Hash for QualityReport {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // Adding zero turns -0 into 0, which compares equal.
        let bits = |figure: Option<f64>| figure.map(|it| (it + 0.0).to_bits());
        [self.worst_overload, self.in_zone_share]
            .map(bits)
            .hash(state);
    }
}

impl From<Option<Quality>> for QualityReport {
    fn from(quality: Option<Quality>) -> Self {
        Self {
            worst_overload: quality.map(|quality| quality.worst_overload),
            in_zone_share: quality.map(|quality| quality.in_zone),
        }
    }
}

/// The figures of ports that have the same endpoints.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PortsReport {
    /// Port names, with the suffix `/UDP` or `/SCTP` unless the protocol is TCP. An unnamed port is `""`.
    pub ports: Vec<String>,
    /// The number of ready endpoints behind each port.
    pub ready_endpoints: usize,
    /// The busiest endpoint's load above the average after the decision.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone after the decision.
    pub in_zone_share: Option<f64>,
    /// The lowest threshold at which Auto has a plan for these ports.
    pub least_threshold: Option<f64>,
    /// The figures by region; absent if the cluster is one region.
    #[serde(flatten)]
    pub regional: Option<RegionalReport>,
    /// The zones with capacity.
    pub zones: Vec<ZoneReport>,
}

/// The endpoints and load of one Service in one zone.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ZoneReport {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// The zone's share of the traffic, from 0 to 1.
    pub share: f64,
    /// The number of ready endpoints located in the zone.
    pub endpoints: usize,
    /// The zone's fair share of its region's ready endpoints. With 10 endpoints, a quarter of the traffic gives 2.5.
    pub desired: f64,
    /// The fewest endpoints that can serve the zone and stay under the ceiling.
    pub minimum: u32,
    /// The number of endpoints hinted for the zone after the decision.
    pub hinted: usize,
    /// How far the busiest endpoint that serves the zone is above the average load.
    pub overload: Option<f64>,
    /// How kube-proxy routes in the zone: `PreferSameZone`, `Cluster`, or `PreferSameNode` on nodes with node hints.
    pub kube_proxy: Keyword,
    /// The typed form of `kube_proxy`, with the reason if kube-proxy ignores the hints.
    pub mode: TrafficMode,
    /// How kube-proxy routes on the zone's nodes that have no node hint.
    pub mode_elsewhere: TrafficMode,
}

/// The traffic distribution under one set of hints.
pub(crate) struct ServiceFigures {
    pub capacity: Arc<MeasuredCapacity>,
    /// Each zone's capacity, or its weight in `zonewise.dev/zone-weights`.
    pub weights: Vec<u64>,
    /// Ready endpoints behind any port. Duplicates count once.
    pub ready: usize,
    /// The endpoints that have a load, with the modes and shares of all ready ones.
    pub ports: Vec<PortTraffic>,
    /// Like `ports`, with all ready endpoints. Empty if none is dead.
    with_dead: Vec<PortTraffic>,
    /// Like `with_dead`, with only the dead ones.
    pub dead: Vec<PortTraffic>,
    threshold: Threshold,
    /// Whether kube-proxy would use hints for the Service.
    pub proxied: bool,
    /// False if no ready endpoint has a known zone. The in-zone share is then unknown, not 0.
    pub has_zones: bool,
    /// Whether the slices have hints that zonewise does not plan, and nothing but capacity suggests the demand.
    is_guess: bool,
}

impl ServiceFigures {
    /// The figures for the stored hints. They include ignored slices, because kube-proxy reads them.
    pub fn now(run: &DryRun<'_>) -> Self {
        Self::new(run, run.before.iter())
    }

    /// The figures for the decided hints. They exclude ignored slices, unless all slices are ignored.
    pub fn after(run: &DryRun<'_>) -> Self {
        let ignored = |slice: &Arc<SliceRecord>| is_ignored(slice, run.settings);
        let all_ignored = run.after.iter().all(ignored);
        Self::new(
            run,
            run.after
                .iter()
                .filter(|slice| all_ignored || !ignored(slice)),
        )
    }

    fn new<'a>(run: &DryRun<'_>, slices: impl Iterator<Item = &'a Arc<SliceRecord>>) -> Self {
        let records: Vec<&SliceRecord> = slices.map(|slice| &**slice).collect();
        let weights = run.weights();
        let set = EndpointSet::gather_stored(&records, run.snapshot);
        let mut ports = by_port(run.snapshot, &records, &weights);
        let (mut with_dead, mut dead) = (Vec::new(), Vec::new());
        if let Some(pods) = DeadPods::among(run.snapshot, &records) {
            with_dead = by_port_of(run.snapshot, &records, &weights, None);
            dead = by_port_of(
                run.snapshot,
                &records,
                &weights,
                Some(&|it| pods.contains(it)),
            );
        }
        for (port, all) in ports.iter_mut().zip(&with_dead) {
            port.traffic = endpoint_loads::traffic(run.snapshot.capacity(), &weights, port, all);
        }
        let follows_hints =
            |port: &PortTraffic| port.traffic.modes.contains(&TrafficMode::PreferSameZone);
        let is_by_kubernetes = run.overall.params.is_none() || run.net() == Some(Net::Unmeasured);
        let is_unplanned = is_by_kubernetes && ports.iter().any(follows_hints);
        Self {
            capacity: run.snapshot.capacity().clone(),
            ready: set.members().len(),
            ports,
            with_dead,
            dead,
            is_guess: is_unplanned && run.is_by_capacity(),
            weights,
            threshold: run.threshold(),
            proxied: run.is_proxied(),
            has_zones: set
                .members()
                .iter()
                .any(|it| it.zone != EndpointZone::Unknown),
        }
    }

    /// Whether some zone uses only a part of the endpoints, so that its clients can overload those.
    pub fn favours_pods(&self) -> bool {
        self.ports.iter().any(|port| port.crowding() > 1.0)
    }

    /// The most dead endpoints behind one port group.
    pub fn dead_pods(&self) -> usize {
        let counts = self.dead.iter().map(|port| port.endpoints.len());
        counts.max().unwrap_or(0)
    }

    /// The port groups as kube-proxy sees them, in the order of `ports`.
    pub fn all_ready(&self) -> &[PortTraffic] {
        if self.with_dead.is_empty() {
            return &self.ports;
        }
        &self.with_dead
    }

    /// The overload and in-zone share on the worst port.
    pub fn quality(&self) -> Option<Quality> {
        if !self.proxied {
            return None;
        }
        traffic::quality(&self.ports)
    }

    /// Reports `quality`, which is that of these hints.
    pub fn report(&self, quality: Option<Quality>) -> QualityReport {
        let mut report = self.with_known_zones(quality);
        report.worst_overload = self.credible(report.worst_overload);
        report
    }

    /// What the traffic does under these hints. If only some nodes ignore them, that is unknown, so the plan stands in.
    pub fn effect(&self, run: &DryRun<'_>) -> QualityReport {
        if run.has_ignored_hints() {
            return self.report_without_hints();
        }
        self.report(self.quality())
    }

    pub fn report_without_hints(&self) -> QualityReport {
        self.with_known_zones(self.without_hints())
    }

    /// Whether the report leaves out the load, because it is even only by a guess.
    pub fn hides_load(&self) -> bool {
        let quality = self.quality();
        quality.is_some_and(|it| self.credible(Some(it.worst_overload)).is_none())
    }

    fn with_known_zones(&self, quality: Option<Quality>) -> QualityReport {
        let mut report = QualityReport::from(quality);
        if !self.has_zones {
            report.in_zone_share = None;
        }
        report
    }

    /// `overload`, unless it is even only by a guess. With 2/2/2 pods in equal zones, own-zone hints look even. But if the
    /// clients send 60/20/20, the busiest pod is at +80%, and nothing corrects that.
    fn credible(&self, overload: Option<f64>) -> Option<f64> {
        overload.filter(|overload| !self.is_guess || !looks_even(*overload))
    }

    /// The result if every zone used all endpoints.
    pub fn without_hints(&self) -> Option<Quality> {
        if !self.proxied {
            return None;
        }

        // A zone keeps as much of its traffic as it has of the endpoints.
        let shares = fractions(&self.weights);
        let in_zone = |port: &PortTraffic| {
            let all = port.endpoints.len() as u64;
            let zones = shares.iter().zip(port.located(shares.len()));
            zones
                .map(|(share, own)| share * ratio(own as u64, all))
                .sum()
        };
        let used = self
            .all_ready()
            .iter()
            .filter(|port| !port.endpoints.is_empty());
        Some(Quality {
            worst_overload: 0.0,
            in_zone: used.map(in_zone).reduce(f64::min)?,
        })
    }

    fn least_threshold_for(&self, endpoints: usize) -> Option<f64> {
        // The formula assumes a single region.
        if self.capacity.regions().is_some() {
            return None;
        }
        allocation::least_threshold(&self.weights, count(endpoints)).map(Threshold::as_fraction)
    }

    /// The figures of each port group. Loads are omitted if kube-proxy never uses hints for the Service.
    pub fn ports(&self) -> Vec<PortsReport> {
        let ports = self.ports.iter().zip(self.all_ready());
        ports.map(|(port, all)| self.port(port, all)).collect()
    }

    /// The figures of one port group. Loads need a kube-proxy that uses hints, and the in-zone share also needs known zones.
    fn port(&self, port: &PortTraffic, all: &PortTraffic) -> PortsReport {
        let mut report = PortsReport {
            ports: port.ports.clone(),
            ready_endpoints: all.endpoints.len(),
            worst_overload: None,
            in_zone_share: None,
            least_threshold: self.least_threshold_for(port.endpoints.len()),
            regional: None,
            zones: self.zones(port, all),
        };
        if self.proxied {
            report.worst_overload = self.credible(port.traffic.worst_overload);
            report.regional = RegionalReport::of(&port.traffic);
            if self.has_zones {
                report.in_zone_share = port.traffic.in_zone_share;
            }
        }
        report
    }

    /// The figures of each zone with capacity, for one port group.
    fn zones(&self, port: &PortTraffic, all: &PortTraffic) -> Vec<ZoneReport> {
        let total: u64 = self.weights.iter().sum();
        let located = all.located(self.weights.len());
        let mut hinted = vec![0; self.weights.len()];
        for endpoint in &all.endpoints {
            for zone in endpoint.distinct_hints() {
                hinted[zone] += 1;
            }
        }

        let zone = |(i, zone): (usize, &Zone)| {
            // With several regions, a zone shares only the endpoints of its own.
            let (weight, endpoints, threshold) = match self.capacity.regions() {
                Some(regions) => {
                    let region = &port.traffic.regions[usize::from(regions.by_zone[i])];
                    let threshold = region.local_threshold(self.threshold);
                    (region.weight, region.endpoints, threshold)
                }
                None => (total, count(port.endpoints.len()), self.threshold),
            };
            ZoneReport {
                name: zone.name.clone(),
                share: ratio(self.weights[i], total),
                endpoints: located[i],
                desired: ratio(self.weights[i], weight) * f64::from(endpoints),
                minimum: allocation::minimum(self.weights[i], weight, endpoints, threshold),
                hinted: hinted[i],
                overload: port.traffic.overload[i],
                kube_proxy: port.traffic.modes[i].as_str().into(),
                mode: port.traffic.modes[i],
                mode_elsewhere: port.traffic.modes_elsewhere[i],
            }
        };
        let zones = self.capacity.capacity.zones.iter();
        zones.enumerate().map(zone).collect()
    }
}

/// Whether a zone's share of the `other` weights is over a tenth, and over one percentage point, above its `planned` one:
/// from 30%, it must exceed 33%. Only a rise counts, because the load of an endpoint rises at most as much as the share of a
/// zone that it serves.
pub(crate) fn shares_differ(
    (planned_zones, planned): (&MeasuredCapacity, &[u64]),
    (other_zones, other): (&MeasuredCapacity, &[u64]),
) -> bool {
    let planned_total = planned.iter().sum();
    let other_total = other.iter().sum();
    (0..=u16::MAX).zip(other).any(|(zone, weight)| {
        // The two capacities can have different zones, and so number them differently.
        let planned_share = match planned_zones.zone_number(other_zones.zone_hash(zone)) {
            Some(number) => ratio(planned[usize::from(number)], planned_total),
            None => 0.0,
        };
        let rise = ratio(*weight, other_total) - planned_share;
        rise > (planned_share / 10.0).max(0.01)
    })
}

fn count(endpoints: usize) -> u32 {
    u32::try_from(endpoints).unwrap_or(u32::MAX)
}
