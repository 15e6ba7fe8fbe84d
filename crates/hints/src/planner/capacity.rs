//! Computes each zone's capacity from the nodes, and lists the nodes that lack a zone or CPU.
//!
//! A node is counted unless an `Exclusion` applies to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::quantity::Millicores;
use super::regions::{CpuByRegion, Regions};

/// The label that kube-proxy reads a node's zone from (k8s.io/api/core/v1 `LabelTopologyZone`).
pub const ZONE_LABEL: &str = "topology.kubernetes.io/zone";

/// The limit for the zones with capacity, and for the entries of `zonewise.dev/zone-weights`. The largest cloud has
/// fewer than half as many zones in all of its regions.
pub const MAX_ZONES: usize = 500;

/// A node's allocatable CPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cpu {
    /// The field is absent.
    Missing,
    /// The value is not a valid quantity.
    Unreadable(Box<str>),
    /// A valid quantity, possibly zero.
    Millicores(Millicores),
}

impl Cpu {
    /// Whether the CPU is a number above zero.
    pub fn counts(&self) -> bool {
        matches!(self, Self::Millicores(cpu) if *cpu > Millicores(0))
    }
}

/// The fields of a Node that affect capacity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CapacityNode {
    /// `metadata.name`.
    pub name: Box<str>,
    /// The value of [`ZONE_LABEL`], unless it is empty.
    pub zone: Option<Arc<str>>,
    /// The value of the region label, unless it is empty.
    pub region: Option<Box<str>>,
    /// Its allocatable CPU.
    pub cpu: Cpu,
    /// Whether its `Ready` condition is `True`.
    pub ready: bool,
    /// Set if its labels exclude it.
    pub excluded: Option<Exclusion>,
    /// Whether the cloud provider may still set its zone: the node is new, or tainted as uninitialized.
    pub settling: bool,
}

impl CapacityNode {
    /// Whether the node has a zone and, if `measure` needs it, CPU.
    pub fn has_capacity(&self, measure: Measure) -> bool {
        self.zone.is_some() && (measure == Measure::Nodes || self.cpu.counts())
    }
}

/// The unit of a zone's capacity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Measure {
    /// Allocatable CPU.
    #[default]
    Cpu,
    /// The number of nodes.
    Nodes,
}

/// How capacity is measured.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CapacityRules {
    /// CPU or nodes.
    pub measure: Measure,
    /// The fraction of counted nodes that may lack a zone or CPU, in millionths. Up to this limit, zonewise ignores
    /// such nodes and still sets hints.
    pub tolerance: u32,
}

/// What a counted node lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Missing {
    /// The label [`ZONE_LABEL`], or a value for it.
    Zone,
    /// Allocatable CPU.
    Cpu,
    /// Allocatable CPU above zero.
    CpuAboveZero,
    /// A valid CPU quantity. Holds the invalid text.
    ReadableCpu(Box<str>),
}

impl Missing {
    /// The name used in JSON: `zone` or `cpu`.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Zone => "zone",
            Self::Cpu | Self::CpuAboveZero | Self::ReadableCpu(_) => "cpu",
        }
    }
}

/// A counted node without zone or CPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InsufficientNode {
    /// `metadata.name`.
    pub name: Box<str>,
    /// What it lacks; never empty.
    pub missing: Vec<Missing>,
}

/// Why a node does not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
pub enum Exclusion {
    /// It has a control plane label.
    ControlPlane,
    /// It does not match `--capacity-node-selector`.
    NotSelected,
    /// Its `Ready` condition is not `True`.
    NotReady,
    /// It lacks zone or CPU and is so new that it may still get them.
    Settling,
    /// It runs Windows, where kube-proxy ignores hints. Its traffic spreads evenly, so it can't break the ceiling.
    Windows,
}

impl Exclusion {
    /// All variants.
    pub const ALL: [Self; 5] = [
        Self::ControlPlane,
        Self::NotSelected,
        Self::NotReady,
        Self::Settling,
        Self::Windows,
    ];

    /// The name used in JSON and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A zone with counted capacity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Zone {
    /// The value of [`ZONE_LABEL`].
    pub name: Arc<str>,
    /// The sum over its counted nodes.
    pub cpu: Millicores,
    /// Number of counted nodes.
    pub nodes: u32,
}

/// The capacity of all zones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capacity {
    /// Zones with capacity, sorted by name. All zone indices refer to this list. During an isolation, it also has zones
    /// without a counted node.
    pub zones: Vec<Zone>,
    /// `None` if all zones are in one region, or if there are more than [`MAX_ZONES`].
    pub regions: Option<Regions>,
    /// Counted nodes without zone or CPU, sorted by name.
    pub insufficient: Vec<InsufficientNode>,
    /// Nodes that do not count, sorted by name.
    pub ignored: Vec<(Box<str>, Exclusion)>,
    /// How it was measured.
    pub rules: CapacityRules,
}

impl Capacity {
    /// Sums `nodes` by zone. Their order does not matter.
    pub fn measure<'a>(
        nodes: impl IntoIterator<Item = &'a CapacityNode>,
        rules: CapacityRules,
    ) -> Self {
        Self::measure_as(nodes.into_iter().map(|node| (node, node.ready)), rules)
    }

    /// Like [`Self::measure`], but the caller supplies each node's readiness.
    pub fn measure_as<'a>(
        nodes: impl IntoIterator<Item = (&'a CapacityNode, bool)>,
        rules: CapacityRules,
    ) -> Self {
        let mut zones: BTreeMap<&Arc<str>, (Millicores, u32, CpuByRegion<'_>)> = BTreeMap::new();
        let mut capacity = Self {
            rules,
            ..Self::default()
        };

        for (node, ready) in nodes {
            match assess(node, ready, rules.measure) {
                Assessment::Counts { zone, cpu } => {
                    let (sum, count, regions) = zones.entry(zone).or_default();
                    sum.0 = sum.0.saturating_add(cpu.0);
                    *count += 1;
                    if let Some(region) = &node.region {
                        *regions.entry(region).or_default() += cpu.0;
                    }
                }
                Assessment::Ignored(cause) => capacity.ignored.push((node.name.clone(), cause)),
                Assessment::Insufficient(missing) => {
                    let name = node.name.clone();
                    capacity
                        .insufficient
                        .push(InsufficientNode { name, missing });
                }
            }
        }

        let labels: Vec<_> = zones.values().map(|(.., regions)| regions).collect();
        // With more zones, no Service gets hints, so the regions are not needed.
        if labels.len() <= MAX_ZONES {
            capacity.regions = Regions::of(&labels);
        }

        let zone = |(name, (cpu, nodes, _)): (&Arc<str>, _)| Zone {
            name: name.clone(),
            cpu,
            nodes,
        };
        capacity.zones = zones.into_iter().map(zone).collect();

        // Sorting makes the result independent of the order of the nodes.
        let insufficient = &mut capacity.insufficient;
        insufficient.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        capacity.ignored.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        capacity
    }

    /// Gives the zones of `nodes` a number even if they have no capacity, so that hints can name them. Does nothing if
    /// no zone has capacity.
    pub(crate) fn add_empty_zones<'a>(&mut self, nodes: impl Iterator<Item = &'a CapacityNode>) {
        let position =
            |zones: &[Zone], name: &Arc<str>| zones.binary_search_by(|zone| zone.name.cmp(name));

        let mut missing: BTreeMap<&Arc<str>, Option<&str>> = BTreeMap::new();
        for node in nodes {
            if let Some(name) = &node.zone
                && position(&self.zones, name).is_err()
            {
                // If a zone's nodes disagree on the region, the greatest label wins, whatever their order.
                let region = missing.entry(name).or_default();
                *region = node.region.as_deref().max(*region);
            }
        }
        // Without capacity, no plan is possible anyway. Going above `MAX_ZONES` would take the hints from every Service.
        if self.zones.is_empty() || self.zones.len() + missing.len() > MAX_ZONES {
            return;
        }

        for (name, region) in missing {
            let (Ok(index) | Err(index)) = position(&self.zones, name);
            let empty = Zone {
                name: name.clone(),
                cpu: Millicores(0),
                nodes: 0,
            };
            self.zones.insert(index, empty);

            if let Some(regions) = &mut self.regions {
                // Every zone needs a region, so a zone whose region has no capacity or no label joins the first one.
                let region = region.and_then(|name| regions.index(name));
                regions.by_zone.insert(index, region.unwrap_or_default());
                // The insertion shifts the indices of all later zones.
                for mixed in &mut regions.mixed_zones {
                    if *mixed >= index {
                        *mixed += 1;
                    }
                }
            }
        }
    }

    /// Each zone's weight: its millicores or its number of nodes.
    pub fn weights(&self) -> Vec<u64> {
        let weight = |zone: &Zone| match self.rules.measure {
            Measure::Cpu => zone.cpu.0,
            Measure::Nodes => zone.nodes.into(),
        };
        self.zones.iter().map(weight).collect()
    }

    /// A zone's share, from 0 to 1, for display, JSON and metrics. Decisions use the exact weights.
    pub fn share(&self, zone: usize) -> f64 {
        let weights = self.weights();
        super::counts::ratio(weights[zone], weights.iter().sum())
    }

    /// Whether there are more than [`MAX_ZONES`] zones. Then no Service gets hints.
    pub fn has_too_many_zones(&self) -> bool {
        self.zones.len() > MAX_ZONES
    }

    /// Number of counted nodes with zone and CPU.
    pub fn sufficient_nodes(&self) -> u64 {
        self.zones.iter().map(|zone| u64::from(zone.nodes)).sum()
    }

    /// The counted nodes without zone or CPU; empty if their number is within the tolerance.
    pub fn culprits(&self) -> &[InsufficientNode] {
        let insufficient = self.insufficient.len() as u64;
        let counted = insufficient + self.sufficient_nodes();
        let is_tolerated = insufficient * 1_000_000 <= counted * u64::from(self.rules.tolerance);
        // If no zone has capacity, these nodes are the cause, whatever the tolerance.
        if is_tolerated && !self.zones.is_empty() {
            return &[];
        }
        &self.insufficient
    }
}

/// How a node contributes to capacity.
pub(crate) enum Assessment<'a> {
    Counts { zone: &'a Arc<str>, cpu: Millicores },
    Ignored(Exclusion),
    Insufficient(Vec<Missing>),
}

/// `ready` overrides the node's own readiness.
pub(crate) fn assess(node: &CapacityNode, ready: bool, measure: Measure) -> Assessment<'_> {
    if let Some(cause) = node.excluded {
        return Assessment::Ignored(cause);
    }
    if !ready {
        return Assessment::Ignored(Exclusion::NotReady);
    }

    // With `--capacity nodes`, the CPU is no part of the weight, so a node counts without it.
    let cpu = match &node.cpu {
        Cpu::Millicores(cpu) if measure == Measure::Nodes => Ok(*cpu),
        _ if measure == Measure::Nodes => Ok(Millicores(0)),
        Cpu::Missing => Err(Missing::Cpu),
        Cpu::Unreadable(text) => Err(Missing::ReadableCpu(text.clone())),
        Cpu::Millicores(Millicores(0)) => Err(Missing::CpuAboveZero),
        Cpu::Millicores(cpu) => Ok(*cpu),
    };
    match (&node.zone, cpu) {
        (Some(zone), Ok(cpu)) => Assessment::Counts { zone, cpu },
        _ if node.settling => Assessment::Ignored(Exclusion::Settling),
        (zone, cpu) => {
            let mut missing = Vec::new();
            if zone.is_none() {
                missing.push(Missing::Zone);
            }
            missing.extend(cpu.err());
            Assessment::Insufficient(missing)
        }
    }
}

/// The number of nodes that are ignored because they are NotReady.
pub fn not_ready(capacity: &Capacity) -> u64 {
    let not_ready = |(_, cause): &&(Box<str>, Exclusion)| *cause == Exclusion::NotReady;
    capacity.ignored.iter().filter(not_ready).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measure(nodes: &[CapacityNode]) -> Capacity {
        Capacity::measure(nodes, CapacityRules::default())
    }

    #[test]
    fn nodes_without_zone_or_cpu_are_allowed_up_to_the_tolerance() {
        let mut nodes: Vec<CapacityNode> = (0..18)
            .map(|i| node(&format!("n{i}"), ["a", "b"][i % 2], 1))
            .collect();
        nodes.push(node("bare", "", 1));
        nodes.push(node("idle", "a", 0));
        let obstacle = |tolerance, nodes: &[CapacityNode]| {
            let rules = CapacityRules {
                tolerance,
                ..CapacityRules::default()
            };
            Capacity::measure(nodes, rules).obstacle()
        };
        assert_eq!(obstacle(100_000, &nodes), None);
        let tolerant = CapacityRules {
            tolerance: 100_000,
            ..CapacityRules::default()
        };
        let culprits = |rules| Capacity::measure(&nodes, rules).culprits().len();
        assert_eq!(
            (culprits(tolerant), culprits(CapacityRules::default())),
            (0, 2)
        );
        assert!(obstacle(99_999, &nodes).is_some() && obstacle(0, &nodes).is_some());
        assert_eq!(obstacle(0, &nodes[..18]), None);
        assert!(
            obstacle(1_000_000, &nodes[18..]).is_some(),
            "no zone at all"
        );
    }

    #[test]
    fn measuring_by_node_count_needs_no_cpu() {
        let nodes = [
            node("n1", "a", 8000),
            node("n2", "b", 1000),
            node("n3", "b", 0),
        ];
        let rules = CapacityRules {
            measure: Measure::Nodes,
            ..CapacityRules::default()
        };
        let capacity = Capacity::measure(&nodes, rules);
        assert_eq!(
            (capacity.weights(), capacity.obstacle()),
            (vec![1, 2], None)
        );
        assert_eq!(measure(&nodes).weights(), [8000, 1000]);
    }

    #[test]
    fn nodes_outside_the_selector_do_not_count() {
        let other = CapacityNode {
            excluded: Some(Exclusion::NotSelected),
            zone: None,
            ..node("gpu", "c", 1)
        };
        let capacity = measure(&[other, node("n1", "a", 1), node("n2", "b", 1)]);
        assert_eq!(capacity.ignored, [("gpu".into(), Exclusion::NotSelected)]);
        assert_eq!(capacity.obstacle(), None);
    }

    fn node(name: &str, zone: &str, millicores: u64) -> CapacityNode {
        CapacityNode {
            name: name.into(),
            zone: (!zone.is_empty()).then(|| zone.into()),
            cpu: Cpu::Millicores(Millicores(millicores)),
            ready: true,
            region: None,
            excluded: None,
            settling: false,
        }
    }

    #[test]
    fn cpu_is_summed_by_zone_and_zones_are_sorted_by_name() {
        let nodes = [
            node("n3", "b", 500),
            node("n1", "a", 1000),
            node("n2", "a", 500),
        ];
        let capacity = measure(&nodes);
        let zones: Vec<_> = capacity
            .zones
            .iter()
            .map(|z| (&*z.name, z.cpu.0, z.nodes))
            .collect();
        assert_eq!(zones, [("a", 1500, 2), ("b", 500, 1)]);
        assert!((capacity.share(0) - 0.75).abs() < f64::EPSILON);
        assert_eq!(capacity.obstacle(), None);
    }

    #[test]
    fn control_plane_and_not_ready_nodes_are_left_out() {
        let control_plane = CapacityNode {
            excluded: Some(Exclusion::ControlPlane),
            zone: None,
            ..node("cp", "a", 1)
        };
        let not_ready = CapacityNode {
            ready: false,
            ..node("nr", "a", 1)
        };
        let capacity = measure(&[
            control_plane,
            not_ready,
            node("n", "a", 1),
            node("m", "b", 1),
        ]);
        assert_eq!(
            capacity.ignored,
            [
                ("cp".into(), Exclusion::ControlPlane),
                ("nr".into(), Exclusion::NotReady)
            ]
        );
        assert_eq!(capacity.obstacle(), None);
    }

    #[test]
    fn a_node_without_zone_or_cpu_is_named_with_what_it_lacks() {
        let capacity = measure(&[node("n1", "", 0), node("n2", "a", 1), node("n3", "b", 1)]);
        assert_eq!(
            capacity.insufficient[0].missing,
            [Missing::Zone, Missing::CpuAboveZero]
        );
        let message = capacity.obstacle().unwrap().message();
        assert!(
            message.contains("n1") && message.contains(ZONE_LABEL),
            "{message}"
        );
    }

    #[test]
    fn a_new_node_may_still_get_its_zone() {
        let new = CapacityNode {
            settling: true,
            ..node("n1", "", 1000)
        };
        let capacity = measure(&[new, node("n2", "a", 1), node("n3", "b", 1)]);
        assert_eq!(capacity.obstacle(), None);
        assert_eq!(capacity.ignored, [("n1".into(), Exclusion::Settling)]);
    }
}
