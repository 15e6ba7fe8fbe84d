//! Maps measured bytes to Services.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::BuildHasher as _;
use std::sync::Arc;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::EndpointRecord;
use zonewise_hints::cluster::store::{Bypass, Cluster, ServiceState};
use zonewise_hints::cluster::usage::byte_rates::{
    ByteRates, Flow, MAX_RATE, PodFlows, ServiceRate,
};
use zonewise_hints::cluster::{by_namespace, split};
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::words::MAX_LISTED;

use super::served::Pods;
use super::{PodCoverage, Price, SharedPods, TrafficReport, served, upper};

/// A Service has lost much to the outside if half of its pods' bytes is this multiple of its estimate.
const MUCH_CUT: f64 = 1.5;

/// The bytes of each Service at the time of one measurement.
#[derive(Debug, Clone, Default)]
pub struct TrafficTable {
    /// By `namespace/name`.
    services: HashMap<Arc<str>, ServiceBytes>,
    /// The rates that have client zones.
    clients: HashMap<Arc<str>, ServiceRate>,
}

#[derive(Debug, Clone, Default)]
pub struct ServiceBytes {
    /// It has no costs, because those depend on the row.
    pub report: TrafficReport,
    /// The bytes a second that have a cost. No other Service has them.
    pub served: f64,
    /// The upper estimate of `served`, if that is much higher.
    pub upper: Option<f64>,
    /// Whether the estimate takes much of its traffic for traffic with the outside.
    pub is_cut: bool,
    /// Whether they are taken to ignore hints.
    pub bypasses: bool,
}

/// Whether one estimate of bytes or dollars differs enough from a lower one to tell the user. The
/// estimate of a total can be off by a fifth anyway.
pub fn is_much_more(higher: f64, lower: f64) -> bool {
    higher - lower > 0.2 * lower.abs()
}

/// The bytes a second of `flows` that have a cost.
pub fn served_bytes(cluster: &Cluster, flows: &PodFlows) -> f64 {
    let table = TrafficTable::of_pods(cluster, flows, Price::default());
    table.services.values().map(|it| it.served).sum()
}

/// A Service with the bytes of its pods, and the part of them that is its own.
type PodService = (Arc<str>, ServiceBytes, Pods);

impl TrafficTable {
    /// Maps `rates` to the Services that `cluster` has at this moment. Its time is linear in the number of endpoints.
    pub fn new(cluster: &Cluster, rates: &ByteRates, price: Price) -> Self {
        match rates {
            ByteRates::Pods(namespaces) => {
                // These rates have no direction, so half counts as received and half as sent.
                let halve = |(pod, rate): (&PodId, &f64)| (*pod, Flow::new(*rate, *rate) * 0.5);
                let serving = namespaces
                    .iter()
                    .map(|(name, pods)| (name.clone(), pods.iter().map(halve).collect()));
                let flows = PodFlows {
                    serving: serving.collect(),
                    ..PodFlows::default()
                };
                Self::of_pods(cluster, &flows, price)
            }
            ByteRates::Services(services) => {
                let mut table = Self::default();
                for (name, rate) in services {
                    table.add_service(cluster, name, rate, price);
                }
                table
            }
        }
    }

    /// Like [`Self::new`], for the bytes of pods with their directions.
    pub fn of_pods(cluster: &Cluster, flows: &PodFlows, price: Price) -> Self {
        let names = cluster.service_names();
        let mut measured = Vec::new();
        for (namespace, names) in by_namespace(&names) {
            if let Some(pods) = flows.serving.get(namespace) {
                measured.extend(of_namespace(cluster, names, pods, price));
            }
        }

        let mut all = Pods::default();
        for flow in flows.serving.values().flat_map(BTreeMap::values) {
            if is_plausible(flow.both()) {
                all.add(*flow);
            }
        }
        let own: Vec<Pods> = measured.iter().map(|(.., own)| *own).collect();
        let mut rest = flows.rest;
        if flows.gaps.lacks_a_direction {
            // The other pods get enough to match any Service, which lifts the cap.
            let both = all.all().both();
            rest += Flow::new(both, both);
        }
        let estimates = served::estimate(&own, all, rest);
        let own: Vec<Flow> = own.into_iter().map(Pods::all).collect();
        let upper_estimates = upper::estimate(&own, flows);

        let mut table = Self::default();
        for (index, (key, mut bytes, _)) in measured.into_iter().enumerate() {
            bytes.served = estimates[index];
            bytes.is_cut = own[index].both() / 2.0 > MUCH_CUT * bytes.served;
            if is_much_more(upper_estimates[index], bytes.served) {
                bytes.upper = Some(upper_estimates[index]);
            }
            table.services.insert(key, bytes);
        }
        table
    }

    /// The number of Services with bytes.
    pub fn len(&self) -> usize {
        self.services.len()
    }

    /// Whether no rate belongs to a Service.
    pub fn is_empty(&self) -> bool {
        self.services.is_empty()
    }

    pub fn served(&self, service: &str) -> Option<f64> {
        Some(self.bytes(service)?.served)
    }

    pub(crate) fn bytes(&self, service: &str) -> Option<&ServiceBytes> {
        self.services.get(service)
    }

    pub(crate) fn clients(&self, service: &str) -> Option<&ServiceRate> {
        self.clients.get(service)
    }

    /// Adds bytes that are measured for the Service itself. Skips an unknown Service and an implausible rate.
    fn add_service(&mut self, cluster: &Cluster, name: &str, rate: &ServiceRate, price: Price) {
        if cluster.service(name).is_none() || !is_plausible(rate.total) {
            return;
        }

        let name = cluster.shared_name(name);
        let mut rate = rate.clone();
        rate.by_client_zone
            .retain(|_, bytes| *bytes > 0.0 && is_plausible(*bytes));
        let report = TrafficReport {
            bytes_per_second: rate.total,
            price_per_gb: price.per_gb(),
            has_client_zones: !rate.by_client_zone.is_empty(),
            ..TrafficReport::default()
        };
        if report.has_client_zones {
            self.clients.insert(name.clone(), rate);
        }
        // These bytes did pass through the Service, so all of them count, and none bypasses it.
        let bytes = ServiceBytes {
            served: report.bytes_per_second,
            report,
            ..ServiceBytes::default()
        };
        self.services.insert(name, bytes);
    }
}

/// `names` are the sorted Services of the namespace that `pods` belongs to.
fn of_namespace(
    cluster: &Cluster,
    names: &[Arc<str>],
    pods: &BTreeMap<PodId, Flow>,
    price: Price,
) -> Vec<PodService> {
    let read = |name: &Arc<str>| Some(Backends::new(cluster, name, &*cluster.service(name)?, pods));
    let services: Vec<Backends> = names.iter().filter_map(read).collect();
    let mut owners: HashMap<PodId, Owners> = HashMap::new();
    for service in &services {
        let name: Arc<str> = split(&service.key).1.into();
        for (pod, _) in &service.measured {
            owners.entry(*pod).or_default().add(service, &name);
        }
    }

    let measured = services.iter().filter(|it| !it.measured.is_empty());
    let entry = |service: &Backends| {
        let bytes = ServiceBytes {
            report: service.report(&owners, price),
            bypasses: service.bypass.is_some(),
            // What it serves depends on all namespaces, so the caller estimates that.
            ..ServiceBytes::default()
        };
        (service.key.clone(), bytes, service.own_part(&owners))
    };
    measured.map(entry).collect()
}

/// The pods whose rates a [`TrafficTable`] counts: those that are ready and not terminating in a Service.
#[derive(Debug, Default)]
pub struct ServingPods {
    by_namespace: HashMap<Box<str>, HashSet<PodId>>,
    /// The pods of any endpoint that has the address of a node, by the hash of their namespace.
    on_host: HashSet<(NameHash, PodId)>,
}

impl ServingPods {
    /// Those that `cluster` has at this moment.
    pub fn of(cluster: &Cluster) -> Self {
        let mut all = Self::default();
        for name in cluster.service_names() {
            let Some(state) = cluster.service(&name) else {
                continue;
            };
            let namespace = split(&name).0;
            let serving = all.by_namespace.entry(namespace.into()).or_default();
            for endpoint in state.slices.iter().flat_map(|slice| &slice.endpoints) {
                let Some(pod) = endpoint.pod else { continue };
                if serves(endpoint) {
                    serving.insert(pod);
                }
                if cluster.is_node_address(endpoint.address) {
                    all.on_host.insert((NameHash::of(namespace), pod));
                }
            }
        }
        all
    }

    /// Whether `pod` is one of them.
    pub fn contains(&self, namespace: &str, pod: PodId) -> bool {
        let serving = self.by_namespace.get(namespace);
        serving.is_some_and(|it| it.contains(&pod))
    }

    /// Whether an endpoint shows that `pod` is on the host network. Its counters are then those of its node.
    pub fn is_on_host(&self, namespace: &str, pod: PodId) -> bool {
        self.on_host.contains(&(NameHash::of(namespace), pod))
    }
}

fn serves(endpoint: &EndpointRecord) -> bool {
    endpoint.is_ready() && !endpoint.terminating
}

fn is_plausible(rate: f64) -> bool {
    (0.0..=MAX_RATE).contains(&rate)
}

/// The pods that receive a Service's traffic.
///
/// The rates of these pods include the bytes of those that they replace, so no other pod may count.
struct Backends {
    /// `namespace/name`.
    key: Arc<str>,
    /// Whether kube-proxy would use hints. Other Services, such as headless ones, have no cost to share.
    is_proxied: bool,
    bypass: Option<Bypass>,
    ready: usize,
    /// Each pod once, whatever its address types and slices.
    measured: Vec<(PodId, Flow)>,
}

impl Backends {
    fn new(
        cluster: &Cluster,
        key: &Arc<str>,
        state: &ServiceState,
        rates: &BTreeMap<PodId, Flow>,
    ) -> Self {
        let mut pods = BTreeSet::new();
        let mut on_host = BTreeSet::new();
        let mut unnamed: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for slice in state.slices.iter() {
            let endpoints = slice.endpoints.iter();
            for endpoint in endpoints.filter(|it| serves(it)) {
                if cluster.is_node_address(endpoint.address) {
                    on_host.extend(endpoint.pod);
                }
                if let Some(pod) = endpoint.pod {
                    pods.insert(pod);
                } else {
                    let addresses = unnamed.entry(slice.address_type).or_default();
                    addresses.insert(endpoint.address);
                }
            }
        }

        // Nothing links the IPv4 and the IPv6 address of an endpoint without a pod, so the larger family counts.
        let unnamed_count = unnamed.values().map(BTreeSet::len).max().unwrap_or(0);
        let rate = |pod: &PodId| Some((*pod, *rates.get(pod)?));
        // The counters of a pod on the host network are those of its node.
        let measured = pods.difference(&on_host).filter_map(rate);
        let service = state.service.as_ref();
        Self {
            key: key.clone(),
            is_proxied: service.is_some_and(|it| it.hints_unused.is_none()),
            bypass: cluster.bypass(key),
            ready: pods.len() + unnamed_count,
            measured: measured
                .filter(|(_, rate)| is_plausible(rate.both()))
                .collect(),
        }
    }

    /// The bytes that count for this Service. Nothing tells which Service the bytes of a shared pod came through, so they
    /// share them evenly. Those of a gateway or a worker mostly come from outside the cluster, and count for none.
    fn own_part(&self, owners: &HashMap<PodId, Owners>) -> Pods {
        let mut own = Pods::default();
        // A headless twin is the only sign of a bypass with which the bytes still count.
        if !self.is_proxied || !matches!(self.bypass, None | Some(Bypass::HeadlessTwin(_))) {
            return own;
        }
        for (pod, flow) in &self.measured {
            let owners = &owners[pod];
            if !owners.is_gateway {
                own.add(*flow * ratio(1, owners.sharing));
            }
        }
        own
    }

    /// The Service's measured bytes, and which of them it shares with other Services.
    fn report(&self, owners: &HashMap<PodId, Owners>, price: Price) -> TrafficReport {
        let mut shared: BTreeMap<u64, f64> = BTreeMap::new();
        let mut others: BTreeSet<&Arc<str>> = BTreeSet::new();
        for (pod, rate) in &self.measured {
            let owners = &owners[pod];
            // `first` includes this Service, so a pod is shared if it lists more than one.
            if self.is_proxied && owners.first.len() > 1 {
                *shared.entry(owners.id).or_default() += rate.both();
                others.extend(&owners.first);
            }
        }

        let (_, own_name) = split(&self.key);
        let others = others.into_iter().filter(|name| ***name != *own_name);
        let shared = shared.into_iter().map(|(id, bytes_per_second)| SharedPods {
            id: format!("{id:016x}").into(),
            bytes_per_second,
        });
        TrafficReport {
            bytes_per_second: self.measured.iter().map(|(_, rate)| rate.both()).sum(),
            upper_bound: true,
            price_per_gb: price.per_gb(),
            pods: Some(PodCoverage {
                ready: self.ready,
                measured: self.measured.len(),
            }),
            shared_with: others.take(MAX_LISTED).cloned().collect(),
            shared_pods: shared.collect(),
            ..TrafficReport::default()
        }
    }
}

/// The Services in front of one pod. Its size does not grow with their number.
#[derive(Default)]
struct Owners {
    /// A hash of all their keys. It stays the same from one measurement to the next, which pages of a list rely on.
    id: u64,
    /// The first names: enough for each Service to list others than itself.
    first: Vec<Arc<str>>,
    /// How many share the pod's bytes. A Service for metrics takes no part from the others.
    sharing: u64,
    /// Whether a load balancer sends straight to the pod. Its other Services, such as one for a webhook, serve little of that.
    is_gateway: bool,
}

impl Owners {
    /// Adds a Service that has this pod. `name` has no namespace.
    fn add(&mut self, service: &Backends, name: &Arc<str>) {
        self.is_gateway |= matches!(
            service.bypass,
            Some(Bypass::PodTargets | Bypass::ExternalLocal)
        );
        if !service.is_proxied {
            return;
        }
        if service.bypass != Some(Bypass::MetricsPorts) {
            self.sharing += 1;
        }
        self.id = foldhash::quality::FixedState::default().hash_one((self.id, &*service.key));
        // One name more than `MAX_LISTED` is kept, because each Service leaves out its own.
        if self.first.len() <= MAX_LISTED {
            self.first.push(name.clone());
        }
    }
}
