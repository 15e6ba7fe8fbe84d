//! The report that `explain`, `demo` and the status JSON show: the decision for each Service, and its reason.
//!
//! The JSON keys are stable: keys may be added, but not renamed.

mod dry_run;
mod figures;
mod notes;
mod regions;
pub mod weights;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;

use self::dry_run::DryRun;
use self::figures::ServiceFigures;
pub use self::regions::{RegionReport, RegionalReport};
use self::weights::WeightsReport;
use crate::cluster::files::{Objects, typed_slice};
use crate::cluster::slice::{self, AddressType, SliceRecord};
use crate::cluster::store::{Cluster, MeasuredCapacity};
use crate::cluster::wire::Endpoint;
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::decide::remedy::{self, TradeOff};
pub use crate::decide::summary::{load, port_list};
use crate::decide::trial::Trial;
use crate::planner::capacity::{Exclusion, InsufficientNode, Measure, Missing, Zone};
use crate::planner::keep::Quality;
use crate::planner::kube_proxy::TrafficMode;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// The zone capacity and the decision for each Service.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The version of the JSON schema.
    pub schema_version: u32,
    /// The zones' shares.
    pub capacity: CapacityReport,
    /// The number of opted-in Services, before filtering.
    pub opted_in_services: usize,
    /// One entry for each Service and address type.
    pub services: Vec<ServiceReport>,
}

/// The zones' shares, and any node problems that affect them.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CapacityReport {
    /// Whether Services can be hinted.
    pub usable: bool,
    /// The reason if the capacity is unusable.
    pub reason: Option<&'static str>,
    /// The reason as a sentence.
    pub message: Option<String>,
    /// Whether capacity is frozen because many nodes are NotReady. Programs read this from the metrics.
    #[serde(skip)]
    pub frozen: bool,
    /// Whether shares follow CPU or node count.
    #[serde(skip)]
    pub measure: Measure,
    /// Sorted by name.
    pub zones: Vec<ZoneCapacityReport>,
    /// Counted nodes without a zone or CPU.
    pub insufficient_nodes: Vec<InsufficientNodeReport>,
    /// Nodes that are excluded from capacity. All other nodes are counted.
    pub ignored_nodes: Vec<IgnoredNodeReport>,
    /// Possible node problems, as sentences.
    pub notes: Vec<String>,
}

/// A zone's share.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ZoneCapacityReport {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// Absent if the cluster is one region.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<Arc<str>>,
    /// Allocatable CPU of its counted nodes, in millicores.
    #[serde(rename = "milliCPU")]
    pub milli_cpu: u64,
    /// The fraction of the total capacity, from 0 to 1.
    pub share: f64,
    /// The number of counted nodes.
    pub nodes: u32,
}

/// A counted node without a zone or CPU.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InsufficientNodeReport {
    /// The Node's `metadata.name`.
    pub name: Box<str>,
    /// `zone`, `cpu` or both.
    pub missing: Vec<&'static str>,
}

/// A node that does not count toward capacity.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IgnoredNodeReport {
    /// The Node's `metadata.name`.
    pub name: Box<str>,
    /// The reason, such as `ControlPlane`.
    pub because: &'static str,
}

/// A Service's endpoints of one address type.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceReport {
    /// The Service's namespace; empty for slices without a Service.
    pub namespace: String,
    /// The Service's name; empty for slices without a Service.
    pub name: String,
    /// `IPv4`, `IPv6` or `FQDN`.
    pub address_type: &'static str,
    /// The source of the opt-in, such as `topology-mode`.
    pub opt_in: Option<&'static str>,
    /// `Auto`, `Overlap` or `PreferZone`.
    pub heuristic: Option<&'static str>,
    /// The overload threshold, as a fraction.
    pub threshold: f64,
    /// Where the zones' shares come from.
    pub weights: WeightsReport,
    /// `Hints`, `Strip` (hints are removed), `Kept` (the stored hints stay) or `Untouched` (the slice stays as sent).
    pub decision: &'static str,
    /// The reason for any decision other than `Hints`.
    pub reason: Option<&'static str>,
    /// The reason, or a summary of the hints, as text.
    pub message: String,
    /// The number of ready endpoints. Duplicates count once.
    pub ready_endpoints: usize,
    /// Whether ports have different endpoints. This happens if slices have different ports, or if only some of their
    /// port numbers match. Like kube-proxy, the report then treats each port separately.
    pub ports_differ: bool,
    /// The busiest endpoint's load above the average after the decision, on the worst port.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone after the decision, on the worst port.
    pub in_zone_share: Option<f64>,
    /// Overload and in-zone share under the current hints. Includes ignored slices, because kube-proxy reads them.
    pub now: QualityReport,
    /// The lowest threshold at which Auto has a plan; `None` if ports differ or the cluster has several regions.
    pub least_threshold: Option<f64>,
    /// Changes that would give the Service hints or a much higher in-zone share. Each is verified by planning it.
    pub remedies: Vec<RemedyReport>,
    /// The best in-zone share at each threshold, lowest threshold first. Set only for a Service that gets hints and is
    /// selected by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trade_offs: Vec<TradeOffReport>,
    /// Other findings, as sentences.
    pub notes: Vec<String>,
    /// The figures by region; absent if the cluster is one region, or if ports differ.
    #[serde(flatten)]
    pub regional: Option<RegionalReport>,
    /// The zones with capacity; empty if ports differ.
    pub zones: Vec<ZoneReport>,
    /// One entry for each group of ports with the same endpoints; empty unless ports differ.
    pub ports: Vec<PortsReport>,
    /// False if kube-proxy never uses hints for this Service, for example because it is headless.
    #[serde(skip)]
    pub kube_proxy_chooses: bool,
    /// Sorted by name, which is also the decision order.
    pub slices: Vec<SliceReport>,
    /// The index of each slice in the input.
    #[serde(skip)]
    pub input_indexes: Vec<usize>,
    /// The slices as they would be stored, for YAML and for tests.
    #[serde(skip)]
    pub stored: Vec<Value>,
}

/// The effect of hints on traffic.
#[derive(Debug, Clone, Copy, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QualityReport {
    /// The busiest endpoint's load above the average, on the worst port.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone, on the worst port.
    pub in_zone_share: Option<f64>,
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
#[derive(Debug, Serialize)]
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

/// A change that would give a Service hints, or better hints, and its expected result.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename_all_fields = "camelCase")]
pub enum RemedyReport {
    /// More ready endpoints.
    Endpoints {
        /// The total to add.
        endpoints: u32,
        /// The number to add in each zone.
        zones: BTreeMap<Arc<str>, u32>,
        /// The breakdown by port; empty unless ports differ.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        behind: Vec<EndpointsBehind>,
    },
    /// Another overload threshold.
    Threshold {
        /// The lowest sufficient threshold.
        threshold: f64,
        /// The fraction of traffic that would stay in its zone.
        in_zone_share: f64,
        /// The busiest endpoint's expected load above the average.
        worst_overload: f64,
    },
    /// A switch to the Overlap heuristic.
    Overlap {
        /// The fraction of traffic that would stay in its zone.
        in_zone_share: f64,
        /// The busiest endpoint's expected load above the average.
        worst_overload: f64,
    },
}

/// The ready endpoints to add behind one set of ports.
#[derive(Debug, Serialize)]
pub struct EndpointsBehind {
    /// The ports of the slice that needs the endpoints.
    pub ports: Vec<String>,
    /// The number to add in each zone.
    pub zones: BTreeMap<Arc<str>, u32>,
}

/// The result of planning at one threshold.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TradeOffReport {
    /// The lowest threshold that gives this result, rounded up to a full percent.
    pub threshold: f64,
    /// The fraction of traffic that stays in its zone.
    pub in_zone_share: f64,
    /// The busiest endpoint's load above the average.
    pub worst_overload: f64,
    /// Whether this is the result at the Service's current threshold.
    pub current: bool,
}

/// The endpoints and load of one Service in one zone.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ZoneReport {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// The zone's share of the traffic, from 0 to 1.
    pub share: f64,
    /// The number of ready endpoints located in the zone.
    pub endpoints: usize,
    /// The region's ready endpoints times the zone's share of the region's traffic, such as 10 × 0.25 = 2.5.
    pub desired: f64,
    /// The fewest endpoints that can serve the zone and stay under the ceiling.
    pub minimum: u32,
    /// The number of endpoints hinted for the zone after the decision.
    pub hinted: usize,
    /// The busiest endpoint's load above the average, among the endpoints that serve the zone.
    pub overload: Option<f64>,
    /// How kube-proxy routes in the zone: `PreferSameZone`, `Cluster`, or `PreferSameNode` on nodes with node hints.
    pub kube_proxy: &'static str,
    /// The typed form of `kube_proxy`, with the reason if kube-proxy ignores the hints.
    #[serde(skip)]
    pub mode: TrafficMode,
    /// How kube-proxy routes on the zone's nodes that have no node hint.
    #[serde(skip)]
    pub mode_elsewhere: TrafficMode,
}

/// A slice after the decision.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SliceReport {
    /// The slice's `metadata.name`.
    pub name: String,
    /// In slice order.
    pub endpoints: Vec<EndpointReport>,
    /// The JSON patch that applies the decision.
    pub patch: Value,
}

/// An endpoint after the decision.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EndpointReport {
    /// The first of its `addresses`.
    pub address: String,
    /// The endpoint's `zone` field.
    pub zone: Option<String>,
    /// The `ready` condition.
    pub ready: bool,
    /// The zones in `hints.forZones`.
    pub hints: Vec<String>,
}

/// Which Services to report.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only this name.
    pub name: Option<String>,
}

impl Filter {
    fn matches(&self, service: &str) -> bool {
        let (namespace, name) = split(service);
        let is = |wanted: &Option<String>, value: &str| wanted.as_ref().is_none_or(|w| w == value);
        is(&self.namespace, namespace) && is(&self.name, name)
    }
}

fn split(service: &str) -> (&str, &str) {
    service.split_once('/').unwrap_or(("", service))
}

impl Report {
    /// Builds the report. It also needs the source `objects`, because `cluster` stores only the fields for decisions.
    pub fn new(cluster: &Cluster, settings: &Settings, objects: &Objects, filter: &Filter) -> Self {
        let capacity = cluster.capacity();
        let context = Context {
            cluster,
            settings,
            objects,
            with_trade_offs: filter.name.is_some(),
        };
        let services = group(cluster, &objects.slices).into_iter();
        let services = services.filter(|((service, _), _)| filter.matches(service));
        let reports = services.map(|((service, address_type), slices)| {
            context.service(&service, address_type, slices)
        });
        Self {
            schema_version: 1,
            capacity: CapacityReport {
                notes: notes::for_nodes(&objects.nodes, &capacity),
                ..CapacityReport::new(&capacity)
            },
            opted_in_services: opted_in(cluster, settings),
            services: reports.collect(),
        }
    }
}

/// Counts opted-in Services, including Services with an invalid annotation.
fn opted_in(cluster: &Cluster, settings: &Settings) -> usize {
    let source = |name: &str| {
        let snapshot = Snapshot::take(cluster, Some(name));
        let service = snapshot.service()?.service.as_deref()?;
        Policy::resolve(name, service, snapshot.namespace(), settings).source
    };
    let names = cluster.service_names();
    names.iter().filter_map(|name| source(name)).count()
}

/// A slice and its index in the input.
type IndexedSlice<'a> = (usize, &'a Value);

/// Slices by Service and address type, in order; a Service without slices has an empty entry.
fn group<'a>(
    cluster: &Cluster,
    slices: &'a [Value],
) -> BTreeMap<(String, AddressType), Vec<IndexedSlice<'a>>> {
    let mut groups: BTreeMap<(String, AddressType), Vec<IndexedSlice<'_>>> = BTreeMap::new();
    for (index, value) in slices.iter().enumerate() {
        if let Some(wire) = typed_slice(value) {
            let service = slice::service_of(&wire).unwrap_or_default();
            let key = (service, SliceRecord::read(&wire).address_type);
            groups.entry(key).or_default().push((index, value));
        }
    }
    for service in cluster.service_names() {
        if !groups.keys().any(|(name, _)| **name == *service) {
            groups.insert((service.into(), AddressType::Ipv4), Vec::new());
        }
    }
    groups
}

impl CapacityReport {
    /// Builds the report without `notes`, which need the Node objects.
    pub fn new(measured: &MeasuredCapacity) -> Self {
        let capacity = &measured.capacity;
        let obstacle = capacity.obstacle();
        let zone = |(i, zone): (usize, &Zone)| ZoneCapacityReport {
            name: zone.name.clone(),
            region: measured
                .regions()
                .map(|regions| regions.name_of_zone(i).clone()),
            milli_cpu: zone.cpu.0,
            share: capacity.share(i),
            nodes: zone.nodes,
        };
        let insufficient = |node: &InsufficientNode| InsufficientNodeReport {
            name: node.name.clone(),
            missing: node.missing.iter().map(Missing::as_str).collect(),
        };
        let ignored = |(name, because): &(Box<str>, Exclusion)| IgnoredNodeReport {
            name: name.clone(),
            because: because.as_str(),
        };
        Self {
            usable: obstacle.is_none(),
            reason: obstacle.as_ref().map(Reason::as_str),
            message: obstacle.as_ref().map(Reason::message),
            frozen: measured.frozen,
            measure: capacity.rules.measure,
            zones: capacity.zones.iter().enumerate().map(zone).collect(),
            insufficient_nodes: capacity.insufficient.iter().map(insufficient).collect(),
            ignored_nodes: capacity.ignored.iter().map(ignored).collect(),
            notes: Vec::new(),
        }
    }
}

struct Context<'a> {
    cluster: &'a Cluster,
    settings: &'a Settings,
    objects: &'a Objects,
    with_trade_offs: bool,
}

impl Context<'_> {
    fn service(
        &self,
        service: &str,
        address_type: AddressType,
        mut slices: Vec<IndexedSlice<'_>>,
    ) -> ServiceReport {
        let key = (!service.is_empty()).then_some(service);
        slices.sort_by(|(_, a), (_, b)| slice_name(a).cmp(slice_name(b)));
        let snapshot = Snapshot::take(self.cluster, key);
        let run = DryRun::new(&snapshot, self.settings, key, address_type, &slices);
        let overall = &run.overall;
        let params = overall.params.as_ref();
        let threshold = params.map_or(self.settings.threshold, |params| params.threshold);
        let proxied = kube_proxy_chooses(&snapshot) && !snapshot.capacity().weights.is_empty();
        let (now, figures) =
            ServiceFigures::before_and_after(self.cluster, &snapshot, &run, self.settings);
        let quality = figures.quality().filter(|_| proxied);
        let read: Vec<&SliceRecord> = run.before.iter().map(|record| &**record).collect();
        let trial = Trial::new(&snapshot, service, &read, self.settings);
        let trial = trial.filter(|_| proxied && figures.ready > 0);
        let remedies = trial
            .iter()
            .flat_map(|trial| figures.remedies(trial, overall));
        let reason = overall.reason.as_ref();
        let current = quality.filter(|_| self.with_trade_offs && reason.is_none());
        let current = current.map(|quality| TradeOff::of(quality, threshold));
        let trade_offs = trial.as_ref().zip(current).map(|(trial, current)| {
            figures::trade_offs(remedy::trade_offs(trial, current, threshold), current)
        });
        let (namespace, name) = split(service);
        let (regional, zones, ports) = match <[_; 1]>::try_from(figures.ports(proxied)) {
            Ok([all]) => (all.regional, all.zones, Vec::new()),
            Err(ports) => (None, Vec::new(), ports),
        };
        ServiceReport {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            address_type: address_type.as_str(),
            opt_in: params.map(|params| params.source.as_str()),
            heuristic: params.map(|params| params.heuristic.as_str()),
            threshold: threshold.as_fraction(),
            weights: WeightsReport::new(&snapshot, service, overall, self.settings),
            decision: overall.verdict().as_str(),
            reason: reason.map(Reason::as_str),
            message: reason.map_or_else(|| figures.message(), Reason::message),
            ready_endpoints: figures.ready,
            ports_differ: figures.ports_differ(),
            worst_overload: quality.map(|quality| quality.worst_overload),
            in_zone_share: quality.map(|quality| quality.in_zone),
            now: now.quality().filter(|_| proxied).into(),
            least_threshold: figures.least_threshold(),
            remedies: remedies.collect(),
            trade_offs: trade_offs.unwrap_or_default(),
            notes: notes::for_service(self.cluster, self.objects, service, &run, self.settings),
            regional,
            zones,
            ports,
            kube_proxy_chooses: proxied,
            slices: run.reports,
            input_indexes: slices.into_iter().map(|(index, _)| index).collect(),
            stored: run.stored,
        }
    }
}

/// Whether kube-proxy would use hints for this Service.
fn kube_proxy_chooses(snapshot: &Snapshot<'_>) -> bool {
    let service = snapshot.service().and_then(|state| state.service.as_ref());
    service.is_some_and(|service| service.hints_unused.is_none())
}

/// The slice's `metadata.name`, or `""` if it is missing.
pub fn slice_name(slice: &Value) -> &str {
    let name = slice.pointer("/metadata/name").and_then(Value::as_str);
    name.unwrap_or_default()
}

impl SliceReport {
    fn new(slice: &Value, patch: Value) -> Self {
        let typed = typed_slice(slice).unwrap_or_default();
        Self {
            name: slice_name(slice).to_owned(),
            endpoints: typed.endpoints().map(EndpointReport::new).collect(),
            patch,
        }
    }
}

impl EndpointReport {
    fn new(endpoint: &Endpoint<Box<str>>) -> Self {
        Self {
            address: endpoint.address().unwrap_or_default().to_owned(),
            zone: endpoint.zone.text().map(str::to_owned),
            ready: endpoint.is_ready(),
            hints: endpoint.zone_hints().map(str::to_owned).collect(),
        }
    }
}
