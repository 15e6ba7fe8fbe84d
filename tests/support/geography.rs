//! Adds random regions and weights to a cluster, and checks traffic against the ceiling of each region.
//!
//! This is an independent reference implementation: it reads only the JSON of the objects.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Value, json};
use zonewise_files::Objects;

use super::builders::{Build as _, ZONE, endpoint, service, slice, zoneless_node};
use super::dice::Dice;
use super::loads::Loads;

const REGION: &str = "topology.kubernetes.io/region";
const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";

/// The empty name is the region of nodes without the label.
const REGIONS: [&str; 3] = ["east", "west", ""];

/// The region of an endpoint without a known zone or node.
const NO_REGION: usize = usize::MAX;

/// Every value of [`Geography::source`].
pub const SOURCES: [&str; 4] = ["CPU", "callers", "stored weights", "zone-weights"];

/// Where the traffic to a Service comes from.
pub struct Geography {
    /// The zones with counted nodes, sorted.
    pub zones: Vec<String>,
    pub weights: Vec<u64>,
    /// What determines the weights.
    pub source: &'static str,
    /// The region of each of `zones`, as an index into [`REGIONS`].
    regions: Vec<usize>,
    nodes: Vec<Value>,
}

/// A ready endpoint behind a port.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// An index into [`Geography::zones`].
    pub zone: Option<usize>,
    pub region: usize,
    /// The zones that it serves, as a bit set. A zone that no endpoint serves uses all endpoints.
    pub serves: u32,
}

impl fmt::Display for Geography {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} in regions {:?}", self.zones, self.regions)?;
        write!(f, " weigh {:?} by {}", self.weights, self.source)
    }
}

impl Geography {
    /// Weighs the zones by CPU.
    pub fn of(nodes: &[Value]) -> Self {
        let mut zones: BTreeMap<&str, [u64; REGIONS.len()]> = BTreeMap::new();
        for node in nodes.iter().filter(|node| is_counted(node)) {
            let cpu = node["status"]["allocatable"]["cpu"].as_str();
            let cpu = cpu.and_then(|cpu| cpu.strip_suffix('m')?.parse::<u64>().ok());
            if let Some(zone) = label(node, ZONE) {
                zones.entry(zone).or_default()[region_of(node)] += cpu.expect("millicores");
            }
        }
        let majority = |cpu: &[u64; REGIONS.len()]| {
            let unlabelled = REGIONS.len() - 1;
            let labelled = (0..unlabelled).filter(|&region| cpu[region] > 0);
            let largest = labelled.min_by_key(|&region| Reverse(cpu[region]));
            largest.unwrap_or(unlabelled)
        };
        Self {
            zones: zones.keys().map(|&zone| zone.to_owned()).collect(),
            weights: zones.values().map(|cpu| cpu.iter().sum()).collect(),
            source: "CPU",
            regions: zones.values().map(majority).collect(),
            nodes: nodes.to_vec(),
        }
    }

    /// Adds regions, callers and weights to the objects of one Service. The callers' objects come last.
    pub fn random(objects: &mut Objects, dice: &mut Dice) -> Self {
        add_regions(objects, dice);
        let mut geography = Self::of(&objects.nodes);
        if geography.zones.is_empty() {
            return geography;
        }
        if dice.one_in(2) {
            let own = objects.slices.len();
            geography.add_callers(objects, dice);
            if dice.one_in(2) {
                geography.store_weights(&mut objects.slices[..own], dice);
            }
        }
        if dice.one_in(4) {
            objects.services[0]["metadata"]["annotations"]["zonewise.dev/zone-weights"] =
                geography.reweigh("zone-weights", dice).into();
        }
        geography
    }

    /// Draws new weights and returns them as in an annotation.
    fn reweigh(&mut self, source: &'static str, dice: &mut Dice) -> String {
        self.source = source;
        self.weights.fill_with(|| dice.below(6) as u64);
        self.weights[dice.below(self.zones.len())] += 1;
        let pairs = self.zones.iter().zip(&self.weights);
        let pairs = pairs.filter(|(_, weight)| **weight > 0);
        let pairs: Vec<_> = pairs.map(|(zone, n)| format!("{zone}={n}")).collect();
        pairs.join(",")
    }

    /// One slice of each address type gets the newest weights. The others get older weights or none.
    fn store_weights(&mut self, slices: &mut [Value], dice: &mut Dice) {
        let [older, newest] = ["2025-12-31T22:00:00Z", "2025-12-31T23:00:00Z"]
            .map(|time| format!("{time} {}", self.reweigh("stored weights", dice)));
        let mut slices: Vec<&mut Value> = slices.iter_mut().collect();
        dice.shuffle(&mut slices);
        let mut types = BTreeSet::new();
        for slice in slices {
            let is_first = types.insert(slice["addressType"].to_string());
            if is_first || dice.one_in(2) {
                let value = if is_first { &newest } else { &older };
                slice["metadata"]["annotations"]["zonewise.dev/weights"] = value.as_str().into();
            }
        }
    }

    /// Adds two headless callers without ports, and names a third that does not exist.
    fn add_callers(&mut self, objects: &mut Objects, dice: &mut Dice) {
        let (factor, halves) = dice.pick(&[("", 2), ("=3", 6), ("=0.5", 1)]);
        objects.services[0]["metadata"]["annotations"]["zonewise.dev/callers"] =
            format!("frontend, batch/worker{factor}, gone").into();
        let mut weights = vec![0; self.zones.len()];
        for (namespace, name, halves) in [("shop", "frontend", 2), ("batch", "worker", halves)] {
            let mut slices = [Vec::new(), Vec::new()];
            for pod in 0..dice.below(8) {
                // The index after the last zone gives an endpoint without a zone.
                let (zone, ready) = (dice.below(weights.len() + 1), !dice.one_in(6));
                if ready && zone < weights.len() {
                    weights[zone] += halves;
                }
                let endpoint = endpoint(format!("10.1.{halves}.{pod}"))
                    .ready(ready)
                    .with("/zone", self.zones.get(zone).cloned());
                if dice.one_in(6) {
                    slices[1 - pod % 2].push(endpoint.clone());
                }
                slices[pod % 2].push(endpoint);
            }
            let service = service(name).in_namespace(namespace);
            objects.services.push(service.headless());
            for (number, endpoints) in slices.into_iter().enumerate() {
                let slice = slice(format!("{name}-{number}"), name, endpoints).without("/ports");
                objects.slices.push(slice.in_namespace(namespace));
            }
        }
        if weights.iter().any(|weight| *weight > 0) {
            (self.source, self.weights) = ("callers", weights);
        }
    }

    pub fn has_regions(&self) -> bool {
        self.regions.windows(2).any(|pair| pair[0] != pair[1])
    }

    /// Locates an endpoint of a slice, which serves the zones that pass `serves`.
    pub fn target(&self, endpoint: &Value, serves: impl Fn(&str) -> bool) -> Target {
        let is_host = |node: &&Value| node["metadata"]["name"] == endpoint["nodeName"];
        let node = || self.nodes.iter().find(is_host);
        let index = |name: &str| self.zones.iter().position(|zone| zone == name);
        let zone_of_node = || index(label(node()?, ZONE)?);
        let zone = endpoint["zone"].as_str().map_or_else(zone_of_node, index);
        let region = match zone.or_else(zone_of_node) {
            Some(zone) => self.regions[zone],
            None if self.has_regions() => node().map_or(NO_REGION, region_of),
            None => self.regions[0],
        };
        let named = (0..).zip(&self.zones).filter(|(_, zone)| serves(zone));
        Target {
            zone,
            region,
            serves: named.map(|(zone, _)| 1 << zone).sum(),
        }
    }

    /// The loads against the average of the cluster.
    pub fn loads_in_cluster(&self, targets: &[Target]) -> Loads {
        let endpoints: Vec<_> = targets.iter().map(|t| (t.zone, t.serves)).collect();
        let average = (self.weight(|_| true), targets.len() as u128);
        Loads::against(&self.weights, &endpoints, |_| average)
    }

    /// The loads, each against the average of its region, unless the regions share their endpoints.
    pub fn loads(&self, targets: &[Target]) -> Loads {
        if !self.keeps_regions_apart(targets) {
            return self.loads_in_cluster(targets);
        }
        let endpoints: Vec<_> = targets.iter().map(|t| (t.zone, t.serves)).collect();
        let average = |index: usize| self.average(targets, targets[index].region);
        Loads::against(&self.weights, &endpoints, average)
    }

    /// The average load in a region, `(s + u·n/N) / n`, as a fraction in units of weight.
    fn average(&self, targets: &[Target], region: usize) -> (u128, u128) {
        let own = self.weight(|other| other == region);
        let all = targets.len() as u128;
        let count = targets.iter().filter(|t| t.region == region).count() as u128;
        (own * all + self.unserved(targets) * count, count * all)
    }

    /// The weight of the regions without a ready endpoint.
    pub fn unserved(&self, targets: &[Target]) -> u128 {
        self.weight(|region| targets.iter().all(|target| target.region != region))
    }

    fn weight(&self, counts: impl Fn(usize) -> bool) -> u128 {
        let zones = self.regions.iter().zip(&self.weights);
        let zones = zones.filter(|(region, _)| counts(**region));
        zones.map(|(_, weight)| u128::from(*weight)).sum()
    }

    /// Whether the average of a region is more than twice the cluster's.
    pub fn overloads_a_region(&self, targets: &[Target]) -> bool {
        targets.iter().any(|target| {
            let (weight, divisor) = self.average(targets, target.region);
            weight * targets.len() as u128 > 2 * self.weight(|_| true) * divisor
        })
    }

    /// Whether each zone with traffic uses only its region's endpoints, or all endpoints if its region has none.
    pub fn keeps_regions_apart(&self, targets: &[Target]) -> bool {
        if targets.iter().any(|target| target.region == NO_REGION) {
            return false;
        }
        let mut sending = (0..self.zones.len()).filter(|&zone| self.weights[zone] > 0);
        sending.all(|zone| {
            let serves = |target: &Target| target.serves & (1 << zone) != 0;
            let is_named = targets.iter().any(serves);
            let is_used = |target: &Target| !is_named || serves(target);
            let is_local = |target: &Target| target.region == self.regions[zone];
            if targets.iter().any(is_local) {
                targets.iter().all(|t| is_local(t) || !is_used(t))
            } else {
                targets.iter().all(is_used)
            }
        })
    }
}

fn label<'a>(node: &'a Value, key: &str) -> Option<&'a str> {
    node["metadata"]["labels"][key].as_str()
}

fn region_of(node: &Value) -> usize {
    let name = label(node, REGION).unwrap_or_default();
    let region = REGIONS.iter().position(|region| *region == name);
    region.expect("there is no other region")
}

fn is_counted(node: &Value) -> bool {
    label(node, CONTROL_PLANE).is_none() && is_ready(node)
}

fn is_ready(node: &Value) -> bool {
    let mut conditions = node["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions.any(|c| c["type"] == "Ready" && c["status"] == "True")
}

/// Sets the label to the name at index `region` of `REGIONS`, or removes it.
pub fn set_region(node: &mut Value, region: usize) {
    let labels = node["metadata"]["labels"].as_object_mut().expect("labels");
    match REGIONS[region] {
        "" => labels.remove(REGION),
        name => labels.insert(REGION.to_owned(), name.into()),
    };
}

/// Spreads the zones over up to three regions; a few nodes differ from their zone. Adds uncounted nodes that have only
/// a region, and usually puts all endpoints on nodes.
pub fn add_regions(objects: &mut Objects, dice: &mut Dice) {
    let count = dice.pick(&[2, 2, 3]);
    let mut regions = BTreeMap::new();
    for node in &mut objects.nodes {
        let next = match regions.len() {
            known @ 0..2 => known,
            _ => dice.below(count),
        };
        let zone = label(node, ZONE).map(str::to_owned);
        let region = *regions.entry(zone).or_insert(next);
        let differs = is_counted(node) && dice.one_in(10);
        set_region(node, if differs { dice.below(3) } else { region });
    }
    for region in &REGIONS[..2] {
        let labels = json!({REGION: region, CONTROL_PLANE: ""});
        let node = zoneless_node(region, "0m").with("/metadata/labels", labels);
        objects.nodes.push(node);
    }
    if dice.one_in(8) {
        return;
    }
    let mut nodes = BTreeMap::new();
    let slices = objects.slices.iter_mut();
    let endpoints = slices.filter_map(|slice| slice["endpoints"].as_array_mut());
    for endpoint in endpoints.flatten() {
        if endpoint["nodeName"].is_null() {
            let node = nodes.entry(endpoint["addresses"].to_string());
            let node = *node.or_insert_with(|| dice.below(objects.nodes.len()));
            // No ceiling counts the pods of a NotReady node, so they have tests of their own.
            let ready = objects.nodes[node..].iter().find(|it| is_ready(it));
            endpoint["nodeName"] =
                ready.expect("the last node is Ready")["metadata"]["name"].clone();
        }
    }
}
