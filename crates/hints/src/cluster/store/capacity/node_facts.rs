//! What the Nodes reveal beyond capacity: which ignore hints, and where else the clients might run.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use super::MeasuredCapacity;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::node::NodeRecord;
use crate::cluster::store::freeze::Freeze;
use crate::planner::capacity::{Capacity, CapacityNode, Cpu, Exclusion, Measure};

/// Only unusual nodes take up memory here.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct NodeFacts {
    /// Every Windows node, even if it is also left out for another reason.
    pub windows: HashSet<NameHash>,
    /// The weight that the Ready Windows nodes would have.
    pub windows_weight: u64,
    /// The nodes that a label excludes, and why.
    pub excluded: HashMap<NameHash, Exclusion>,
    /// The capacity without the nodes that a taint reserves. `None` if no node is reserved, or all are.
    pub without_tainted: Option<Arc<MeasuredCapacity>>,
    /// The capacity if no label marked the control plane. `None` if no such node is Ready.
    pub with_control_plane: Option<Arc<MeasuredCapacity>>,
    /// The counted nodes that are cordoned, sorted by name.
    pub cordoned: Vec<Box<str>>,
    /// The zones in which every counted node is cordoned, ascending. Empty if that is true of all zones.
    pub cordoned_zones: Vec<u16>,
    /// The zones in which every node that would count is NotReady, sorted.
    pub not_ready_zones: Vec<Arc<str>>,
    /// Every node that is NotReady.
    pub not_ready: HashSet<NameHash>,
    /// The NotReady nodes whose pods count as dead.
    pub dead: HashSet<NameHash>,
    /// Every node without a zone, even if it does not count.
    pub unlabelled: HashSet<NameHash>,
    /// The counted nodes without a zone, sorted by name.
    pub zoneless: Vec<ZonelessNode>,
    /// The weight of the largest counted node that has a zone. It is 0 unless some node has none.
    pub largest_with_zone: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ZonelessNode {
    pub name: Box<str>,
    /// The weight that a zone label would add to its zone.
    pub weight: u64,
    pub tainted: bool,
}

impl NodeFacts {
    pub(in crate::cluster::store) fn of<'a>(
        nodes: impl Iterator<Item = &'a NodeRecord>,
        measured: &MeasuredCapacity,
        freeze: Option<Freeze>,
    ) -> Self {
        let rules = measured.capacity.rules;
        let mut facts = Self::default();
        let mut counted = Vec::new();
        let mut control_plane = Vec::new();
        let mut has_ready_node: BTreeMap<&Arc<str>, bool> = BTreeMap::new();
        for record in nodes {
            let node = &record.node;
            if let Some(zone) = &node.zone
                && node.excluded.is_none()
            {
                *has_ready_node.entry(zone).or_default() |= node.ready;
            }
            if !node.ready {
                facts.not_ready.insert(NameHash::of(&node.name));
                if has_dead_pods(record, measured) {
                    facts.dead.insert(NameHash::of(&node.name));
                }
            }
            if node.zone.is_none() {
                facts.unlabelled.insert(NameHash::of(&node.name));
            }
            if record.traits.windows {
                facts.windows.insert(NameHash::of(&node.name));
            }
            if let Some(cause) = node.excluded {
                facts.excluded.insert(NameHash::of(&node.name), cause);
            }

            // Windows and control plane nodes are held only while the capacity holds a counted node, so that both agree.
            let is_held = measured.frozen && freeze.is_some_and(|freeze| freeze.holds(record));
            if !node.ready && !is_held {
                continue;
            }
            match node.excluded {
                None => counted.push(record),
                Some(Exclusion::ControlPlane) => control_plane.push(CapacityNode {
                    excluded: None,
                    ..node.clone()
                }),
                Some(Exclusion::Windows) => {
                    let weight = weight(node, rules.measure);
                    facts.windows_weight = facts.windows_weight.saturating_add(weight);
                }
                Some(_) => {}
            }
        }

        if counted.iter().any(|record| record.traits.tainted) {
            let untainted = counted.iter().filter(|record| !record.traits.tainted);
            facts.without_tainted = measure(untainted.map(|record| &record.node), measured);
        }
        if !control_plane.is_empty() {
            let all = counted
                .iter()
                .map(|record| &record.node)
                .chain(&control_plane);
            facts.with_control_plane = measure(all, measured);
        }
        for (zone, has_any) in has_ready_node {
            if !has_any {
                facts.not_ready_zones.push(zone.clone());
            }
        }
        facts.note_cordons(&counted, measured);
        facts.note_zoneless(&counted, rules.measure);
        facts
    }

    fn note_zoneless(&mut self, counted: &[&NodeRecord], measure: Measure) {
        for record in counted {
            let node = &record.node;
            if node.zone.is_none() && !node.settling {
                self.zoneless.push(ZonelessNode {
                    name: node.name.clone(),
                    weight: weight(node, measure),
                    tainted: record.traits.tainted,
                });
            }
        }
        if self.zoneless.is_empty() {
            return;
        }
        self.zoneless.sort_unstable();
        let with_zone = counted.iter().filter(|record| record.node.zone.is_some());
        let weights = with_zone.map(|record| weight(&record.node, measure));
        self.largest_with_zone = weights.max().unwrap_or(0);
    }

    fn note_cordons(&mut self, counted: &[&NodeRecord], measured: &MeasuredCapacity) {
        let cordoned = counted.iter().filter(|record| record.traits.cordoned);
        self.cordoned = cordoned.map(|record| record.node.name.clone()).collect();
        if self.cordoned.is_empty() {
            return;
        }
        self.cordoned.sort_unstable();

        let schedulable = counted.iter().filter(|record| !record.traits.cordoned);
        let schedulable_zones: HashSet<&str> = schedulable
            .filter_map(|record| record.node.zone.as_deref())
            .collect();
        if schedulable_zones.is_empty() {
            return;
        }
        for (number, zone) in (0..=u16::MAX).zip(&measured.capacity.zones) {
            // During an isolation, the capacity also lists zones without counted nodes.
            if zone.nodes > 0 && !schedulable_zones.contains(&*zone.name) {
                self.cordoned_zones.push(number);
            }
        }
    }

    /// Whether the change from `before` can alter the weights of callers, or the hints or the advice for an unchanged Service.
    pub(in crate::cluster::store) fn affects_services(&self, before: &Self) -> bool {
        // Pods can die without a change of capacity: on an excluded node, or on one that goes from
        // `False` to `Unknown`.
        let stays_not_ready =
            |node: &NameHash| before.not_ready.contains(node) && self.not_ready.contains(node);
        let mut turned = self.dead.symmetric_difference(&before.dead);
        turned.any(|node| before.excluded.contains_key(node) || stays_not_ready(node))
            || self.windows != before.windows
            || self.windows_weight != before.windows_weight
            || self.without_tainted != before.without_tainted
            || self.with_control_plane != before.with_control_plane
            || self.cordoned_zones != before.cordoned_zones
            || self.zoneless != before.zoneless
            || self.largest_with_zone != before.largest_with_zone
    }
}

/// Whether the pods of this NotReady node count as dead.
fn has_dead_pods(record: &NodeRecord, measured: &MeasuredCapacity) -> bool {
    if record.is_unreachable {
        return true;
    }
    // If a live kubelet reports `False`, Kubernetes leaves its pods ready, and they usually serve.
    // But a zone without a counted node has no demand, so a plan would lend all of its pods.
    let Some(zone) = &record.node.zone else {
        return false;
    };
    let number = measured.zone_number(NameHash::of(zone));
    number.is_none_or(|it| measured.capacity.zones[usize::from(it)].nodes == 0)
}

fn weight(node: &CapacityNode, measure: Measure) -> u64 {
    match (measure, &node.cpu) {
        (Measure::Nodes, _) => 1,
        (Measure::Cpu, Cpu::Millicores(cpu)) => cpu.0,
        (Measure::Cpu, _) => 0,
    }
}

/// Measures only the zones of `nodes`, by the rules of `like`. `None` if they have no capacity.
fn measure<'a>(
    nodes: impl Iterator<Item = &'a CapacityNode>,
    like: &MeasuredCapacity,
) -> Option<Arc<MeasuredCapacity>> {
    let rules = like.capacity.rules;
    let nodes = nodes.filter(|node| node.has_capacity(rules.measure));
    let capacity = Capacity::measure_as(nodes.map(|node| (node, true)), rules);
    if capacity.zones.is_empty() || capacity.has_too_many_zones() {
        return None;
    }
    Some(Arc::new(MeasuredCapacity::new(capacity, false)))
}
