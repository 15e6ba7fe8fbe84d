//! Generates realistic traces from a seed.
//!
//! A trace is a sequence of scenarios: rolling updates, scaling, node changes (add, drain, fail, resize) and zone
//! outages. Pods are scheduled roughly in proportion to node CPU.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::event::{Event, Pod, SimulatedNode};
use super::random::SplitMix64;
use super::topology::Topology;
use super::trace::{Header, Trace, VERSION};

#[derive(Debug, Clone, Copy)]
pub struct TraceShape {
    /// Number of events after the start event.
    pub events: usize,
    /// Minimum and maximum number of pods.
    pub pods: (usize, usize),
    /// From 1 to [`MAX_REGIONS`].
    pub regions: usize,
    pub node_changes: NodeChanges,
}

/// How many of a trace's scenarios change nodes or zones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum NodeChanges {
    /// One scenario in six; 1% of scenarios are zone outages.
    #[default]
    Few,
    /// Two scenarios in five; 3% of scenarios are zone outages. This is worse than most real clusters.
    Many,
}

impl Default for TraceShape {
    fn default() -> Self {
        Self {
            events: 200,
            pods: (6, 90),
            regions: 1,
            node_changes: NodeChanges::default(),
        }
    }
}

/// Typical allocatable millicores of cloud nodes with 2, 4, 8 and 16 CPUs.
const NODE_SIZES: [u64; 4] = [1930, 3920, 7910, 15_890];

const MAX_NODES_PER_ZONE: usize = 6;

/// Each zone is named after a letter, and a region has up to three zones. So 26 letters are enough for 8 regions.
pub const MAX_REGIONS: u64 = 8;

/// Generates a trace. The same seed and shape always give the same trace.
pub fn generate(seed: u64, shape: TraceShape) -> Trace {
    let mut rng = SplitMix64(seed);
    let header = header(&mut rng, seed, shape.regions);
    let mut generator = Generator {
        topology: Topology::new(&header.zones, &header.regions),
        events: Vec::with_capacity(shape.events + 1),
        addresses: BTreeMap::new(),
        pods_created: 0,
        nodes_created: 0,
        in_outage: false,
        rng,
        shape,
    };
    generator.start(&header.zones);
    while !generator.is_done() {
        generator.scenario();
    }
    let events = generator.events;
    Trace { header, events }
}

/// A single region has 2 to 4 zones and no name. Several regions have 1 to 3 zones each.
fn header(rng: &mut SplitMix64, seed: u64, regions: usize) -> Header {
    let mut names = ('a'..='z').map(|letter| format!("zone-{letter}"));
    let mut by_zone = BTreeMap::new();
    for region in 1..=regions {
        let (min, max) = if regions == 1 { (2, 4) } else { (1, 3) };
        let zones = rng.between(min, max);
        for zone in names.by_ref().take(zones) {
            by_zone.insert(zone, format!("region-{region}"));
        }
    }
    Header {
        version: VERSION,
        seed: Some(seed),
        zones: by_zone.keys().cloned().collect(),
        regions: if regions == 1 {
            BTreeMap::new()
        } else {
            by_zone
        },
    }
}

struct Generator {
    rng: SplitMix64,
    shape: TraceShape,
    topology: Topology,
    events: Vec<Event>,
    /// For each node, its subnet number and how many addresses it has allocated.
    addresses: BTreeMap<String, (u32, u32)>,
    pods_created: usize,
    nodes_created: u32,
    in_outage: bool,
}

impl Generator {
    fn is_done(&self) -> bool {
        self.events.len() > self.shape.events
    }

    /// Drops the event if the trace is full, so that a trace can end in the middle of a scenario.
    fn emit(&mut self, event: Event) {
        if !self.is_done() {
            self.topology
                .apply(&event)
                .expect("generated events are valid");
            self.events.push(event);
        }
    }

    /// Emits the start event: one to four nodes in each zone, and the first pods.
    fn start(&mut self, zones: &[String]) {
        let mut nodes = Vec::new();
        for zone in zones {
            for _ in 0..self.rng.between(1, 4) {
                nodes.push(self.new_node(zone.clone()));
            }
        }
        // Scheduling a pod needs the nodes and the earlier pods. So they are applied to the topology one by one, which is then
        // reset, because `emit` applies them again as one event.
        let with_nodes = Event::Start {
            nodes: nodes.clone(),
            pods: Vec::new(),
        };
        let empty = self.topology.clone();
        self.topology.apply(&with_nodes).expect("all nodes are new");
        let mut pods = Vec::new();
        let (min, max) = self.shape.pods;
        for _ in 0..self.rng.between(min, max) {
            let pod = self.new_pod(None);
            let added = Event::PodAdded(pod.clone());
            self.topology.apply(&added).expect("the pod is new");
            pods.push(pod);
        }
        self.topology = empty;
        self.emit(Event::Start { nodes, pods });
    }

    fn scenario(&mut self) {
        // The length of each range is the scenario's chance in percent.
        let drawn = self.rng.below(100);
        match self.shape.node_changes {
            NodeChanges::Few => match drawn {
                0..40 => self.rolling_update(),
                40..70 => self.scale(),
                70..82 => self.restart_pod(),
                82..88 => self.add_node(),
                88..93 => self.drain_node(),
                93..96 => self.fail_node(),
                96..99 => self.resize_node(),
                _ => self.outage(),
            },
            NodeChanges::Many => match drawn {
                0..30 => self.rolling_update(),
                30..55 => self.scale(),
                55..67 => self.add_node(),
                67..77 => self.drain_node(),
                77..83 => self.fail_node(),
                83..90 => self.resize_node(),
                90..97 => self.restart_pod(),
                _ => self.outage(),
            },
        }
    }

    fn rolling_update(&mut self) {
        let mut old = self.pods();
        self.rng.shuffle(&mut old);
        // Half of all updates replace only some pods, like a canary or an aborted rollout.
        if self.rng.below(2) == 0 {
            let part = self.rng.between(1, old.len().max(1));
            old.truncate(part);
        }
        for pod in old {
            self.replace(pod);
        }
    }

    fn replace(&mut self, pod: String) {
        let old_node = self.topology.pods()[&pod].node.clone();
        // Four times in five, the replacement runs on another node.
        let by = if self.rng.below(5) > 0 {
            self.new_pod(Some(&old_node))
        } else {
            self.new_pod(None)
        };
        self.emit(Event::PodReplaced { pod, by });
    }

    /// Adds or removes up to a quarter of the pods, or two in a small Service, within the limits of the shape.
    fn scale(&mut self) {
        let now = self.topology.pods().len();
        let (min, max) = self.shape.pods;
        let step = self.rng.between(1, (now / 4).max(2));
        if self.rng.below(2) == 0 {
            self.add_pods(step.min(max.saturating_sub(now)));
        } else {
            let mut pods = self.pods();
            self.rng.shuffle(&mut pods);
            pods.truncate(step.min(now.saturating_sub(min)));
            for pod in pods {
                self.emit(Event::PodRemoved { pod });
            }
        }
    }

    fn add_pods(&mut self, number: usize) {
        for _ in 0..number {
            let pod = self.new_pod(None);
            self.emit(Event::PodAdded(pod));
        }
    }

    fn add_node(&mut self) {
        let zones = self.topology.milli_cpu_by_zone();
        let zones: Vec<&str> = zones.into_keys().collect();
        let zone = self.rng.choose(&zones).to_owned();
        if self.nodes_in(&zone) < MAX_NODES_PER_ZONE {
            let node = self.new_node(zone);
            self.emit(Event::NodeAdded(node));
        }
    }

    /// A node that is not the last of its zone.
    fn spare_node(&mut self) -> Option<String> {
        let nodes = self.topology.ready_nodes();
        let spare = nodes.filter(|node| self.nodes_in(&node.zone) > 1);
        let spare: Vec<&str> = spare.map(|node| node.node.as_str()).collect();
        if spare.is_empty() {
            return None;
        }
        Some(self.rng.choose(&spare).to_owned())
    }

    /// Replaces the pods of a node on other nodes, and then removes the node.
    fn drain_node(&mut self) {
        let Some(node) = self.spare_node() else {
            return;
        };
        let pods = self.topology.pods().iter();
        let on_node = pods.filter(|(_, pod)| pod.node == node);
        let on_node: Vec<String> = on_node.map(|(name, _)| name.clone()).collect();
        for pod in on_node {
            let by = self.new_pod(Some(&node));
            self.emit(Event::PodReplaced { pod, by });
        }
        self.emit(Event::NodeRemoved { node });
    }

    fn fail_node(&mut self) {
        let Some(node) = self.spare_node() else {
            return;
        };
        let before = self.topology.pods().len();
        self.emit(Event::NodeRemoved { node });
        self.add_pods(before - self.topology.pods().len());
    }

    fn resize_node(&mut self) {
        let nodes: Vec<&SimulatedNode> = self.topology.ready_nodes().collect();
        let node = self.rng.choose(&nodes);
        let milli_cpu = self.rng.choose(&NODE_SIZES);
        if milli_cpu != node.milli_cpu {
            let node = node.node.clone();
            self.emit(Event::NodeResized { node, milli_cpu });
        }
    }

    fn restart_pod(&mut self) {
        let mut pods = self.pods();
        if !pods.is_empty() {
            let index = self.rng.below(pods.len());
            let pod = pods.swap_remove(index);
            self.emit(Event::PodRemoved { pod });
            self.add_pods(1);
        }
    }

    /// Fails a zone with at most half of the nodes. A larger outage would freeze capacity, and the results would no
    /// longer measure the planner.
    fn outage(&mut self) {
        // The scenarios during an outage can draw another one, but only one zone is lost at a time.
        if self.in_outage {
            return;
        }
        let max = self.topology.nodes().len() / 2;
        let zones = self.topology.milli_cpu_by_zone();
        let zones = zones.into_keys().filter(|zone| self.nodes_in(zone) <= max);
        let zones: Vec<&str> = zones.collect();
        if zones.is_empty() {
            return;
        }
        let zone = self.rng.choose(&zones).to_owned();
        self.in_outage = true;
        let before = self.topology.pods().len();
        self.emit(Event::ZoneLost { zone: zone.clone() });
        self.add_pods(before - self.topology.pods().len());
        // Up to two other scenarios happen while the zone is lost.
        for _ in 0..self.rng.below(3) {
            self.scenario();
        }
        self.emit(Event::ZoneBack { zone });
        self.in_outage = false;
    }

    fn pods(&self) -> Vec<String> {
        self.topology.pods().keys().cloned().collect()
    }

    fn nodes_in(&self, zone: &str) -> usize {
        let nodes = self.topology.nodes().values();
        nodes.filter(|node| node.zone == zone).count()
    }

    fn new_node(&mut self, zone: String) -> SimulatedNode {
        self.nodes_created += 1;
        let node = format!("node-{}", self.nodes_created);
        self.addresses.insert(node.clone(), (self.nodes_created, 0));
        SimulatedNode {
            node,
            zone,
            milli_cpu: self.rng.choose(&NODE_SIZES),
        }
    }

    fn new_pod(&mut self, avoided: Option<&str>) -> Pod {
        let node = self.schedule(avoided);
        self.pods_created += 1;
        let ip = self.address_on(&node);
        Pod {
            pod: format!("web-{}", self.pods_created),
            node,
            ip,
            caller: false,
        }
    }

    /// Picks two random nodes, weighted by CPU, and returns the one with fewer pods per CPU. The spread is uneven on
    /// purpose: a real scheduler must also fit other workloads on the nodes.
    fn schedule(&mut self, avoided: Option<&str>) -> String {
        // The load includes the new pod, so the larger of two empty nodes wins. The factor keeps the integer division precise.
        let load = |name: &str| {
            let pods = self.topology.pods().values();
            let pods = pods.filter(|pod| pod.node == name).count() as u64 + 1;
            pods * 1_000_000 / self.topology.nodes()[name].milli_cpu
        };
        let mut nodes: Vec<&SimulatedNode> = self.topology.ready_nodes().collect();
        // The avoided node is used if it is the only one.
        if nodes.iter().any(|node| Some(&*node.node) != avoided) {
            nodes.retain(|node| Some(&*node.node) != avoided);
        }
        let first = draw_by_cpu(&mut self.rng, &nodes);
        let second = draw_by_cpu(&mut self.rng, &nodes);
        let best = if load(second) < load(first) {
            second
        } else {
            first
        };
        best.to_owned()
    }

    /// The next free address in the node's subnet. As on a real node, allocation is sequential and wraps around.
    fn address_on(&mut self, node: &str) -> Ipv4Addr {
        const PER_NODE: u32 = 250;
        let (number, allocated) = self
            .addresses
            .get_mut(node)
            .expect("every node has a network");
        // Each node has a /24, and its pods' addresses begin at .2.
        let first = Ipv4Addr::new(10, 64, 0, 2).to_bits() + *number * 256;
        loop {
            let ip = Ipv4Addr::from_bits(first + *allocated % PER_NODE);
            *allocated += 1;
            if self.topology.pods().values().all(|pod| pod.ip != ip) {
                return ip;
            }
        }
    }
}

fn draw_by_cpu<'a>(rng: &mut SplitMix64, nodes: &[&'a SimulatedNode]) -> &'a str {
    let total: u64 = nodes.iter().map(|node| node.milli_cpu).sum();
    let mut drawn = rng.next() % total;
    for node in nodes {
        if drawn < node.milli_cpu {
            return &node.node;
        }
        drawn -= node.milli_cpu;
    }
    unreachable!("the random number is below the total")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn the_seed_determines_the_trace() {
        let shape = TraceShape::default();
        assert_eq!(generate(7, shape), generate(7, shape));
        assert_ne!(generate(7, shape), generate(8, shape));
    }

    #[test]
    fn traces_have_their_length_and_every_kind_of_change() {
        let mut kinds = BTreeSet::new();
        for seed in 0..60 {
            let shape = TraceShape {
                node_changes: [NodeChanges::Few, NodeChanges::Many][usize::from(seed >= 30)],
                ..TraceShape::default()
            };
            let trace = generate(seed, shape);
            assert_eq!(trace.events.len(), 201);
            kinds.extend(trace.events.iter().map(Event::kind));
        }
        assert_eq!(kinds.len(), 9, "{kinds:?}");
    }
}
