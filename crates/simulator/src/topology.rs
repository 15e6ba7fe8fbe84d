//! The nodes and pods of a trace at one moment.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use zonewise_hints::words::{for_log, printable};

use super::event::{Event, Pod, SimulatedNode};

/// A problem in one line of a trace, such as the removal of an unknown pod.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{}{}{}",
    printable(&for_log(.field)),
    if .field.is_empty() { "" } else { ": " },
    printable(&for_log(.problem))
)]
pub(crate) struct FieldError {
    /// The field, such as `podAdded.node`; empty if the problem affects the entire line.
    pub field: String,
    pub problem: String,
}

pub(crate) fn invalid<T>(
    field: impl Into<String>,
    problem: impl Into<String>,
) -> Result<T, FieldError> {
    Err(FieldError {
        field: field.into(),
        problem: problem.into(),
    })
}

/// Nodes and pods, by name.
#[derive(Debug, Clone, Default)]
pub(crate) struct Topology {
    zones: BTreeSet<String>,
    regions: BTreeMap<String, String>,
    lost_zones: BTreeSet<String>,
    nodes: BTreeMap<String, SimulatedNode>,
    pods: BTreeMap<String, Pod>,
    used_pod_names: HashSet<String>,
}

impl Topology {
    pub(crate) fn new(zones: &[String], regions: &BTreeMap<String, String>) -> Self {
        Self {
            zones: zones.iter().cloned().collect(),
            regions: regions.clone(),
            ..Self::default()
        }
    }

    pub(crate) fn nodes(&self) -> &BTreeMap<String, SimulatedNode> {
        &self.nodes
    }

    pub(crate) fn is_ready(&self, node: &SimulatedNode) -> bool {
        !self.lost_zones.contains(&node.zone)
    }

    pub(crate) fn ready_nodes(&self) -> impl Iterator<Item = &SimulatedNode> {
        self.nodes.values().filter(|node| self.is_ready(node))
    }

    /// The pods by name, all of them ready.
    pub(crate) fn pods(&self) -> &BTreeMap<String, Pod> {
        &self.pods
    }

    pub(crate) fn zone_of(&self, pod: &Pod) -> &str {
        &self.nodes[&pod.node].zone
    }

    /// `None` if the trace has no regions.
    pub(crate) fn region_of(&self, zone: &str) -> Option<&str> {
        self.regions.get(zone).map(String::as_str)
    }

    pub(crate) fn callers_in(&self, zone: &str) -> u64 {
        let callers = self.pods.values().filter(|pod| pod.caller);
        callers.filter(|pod| self.zone_of(pod) == zone).count() as u64
    }

    /// Sums the CPU of ready nodes. Zones without a ready node are omitted.
    pub(crate) fn milli_cpu_by_zone(&self) -> BTreeMap<&str, u64> {
        let mut zones = BTreeMap::new();
        for node in self.ready_nodes() {
            *zones.entry(node.zone.as_str()).or_default() += node.milli_cpu;
        }
        zones
    }

    /// Fails if the event is invalid in the current state. Partial changes are not rolled back.
    pub(crate) fn apply(&mut self, event: &Event) -> Result<(), FieldError> {
        match event {
            Event::Start { nodes, pods } => {
                for node in nodes {
                    self.add_node(node)?;
                }
                for pod in pods {
                    self.add_pod(pod)?;
                }
                Ok(())
            }
            Event::PodAdded(pod) => self.add_pod(pod),
            Event::PodRemoved { pod } => self.remove_pod(pod),
            Event::PodReplaced { pod, by } => {
                self.remove_pod(pod)?;
                self.add_pod(by)
            }
            Event::NodeAdded(node) => self.add_node(node),
            Event::NodeRemoved { node } => self.remove_node(node),
            Event::NodeResized { node, milli_cpu } => self.resize_node(node, *milli_cpu),
            Event::ZoneLost { zone } => self.lose_zone(zone),
            Event::ZoneBack { zone } => self.restore_zone(zone),
            Event::Wait {} => Ok(()),
        }
    }

    fn add_pod(&mut self, pod: &Pod) -> Result<(), FieldError> {
        let Some(node) = self.nodes.get(&pod.node) else {
            return invalid("node", format!("there is no node {} now", pod.node));
        };
        if !self.is_ready(node) {
            let problem = format!("{} is not ready: its zone is lost", pod.node);
            return invalid("node", problem);
        }
        if let Some((other, _)) = self.pods.iter().find(|(_, other)| other.ip == pod.ip) {
            return invalid("ip", format!("{} is already used by {other}", pod.ip));
        }
        // `slices::reconcile` identifies endpoints by pod name, so it would miss a replacement that reuses a name.
        if !self.used_pod_names.insert(pod.pod.clone()) {
            return invalid("pod", format!("the name {} was already used", pod.pod));
        }
        self.pods.insert(pod.pod.clone(), pod.clone());
        Ok(())
    }

    fn remove_pod(&mut self, pod: &str) -> Result<(), FieldError> {
        match self.pods.remove(pod) {
            Some(_) => Ok(()),
            None => invalid("pod", format!("there is no pod {pod} now")),
        }
    }

    fn add_node(&mut self, node: &SimulatedNode) -> Result<(), FieldError> {
        if !self.zones.contains(&node.zone) {
            return invalid("zone", format!("the header has no zone {}", node.zone));
        }
        if self.lost_zones.contains(&node.zone) {
            return invalid("zone", format!("{} is lost", node.zone));
        }
        check_cpu(node.milli_cpu)?;
        if self.nodes.contains_key(&node.node) {
            return invalid("node", format!("node {} already exists", node.node));
        }
        self.nodes.insert(node.node.clone(), node.clone());
        Ok(())
    }

    fn remove_node(&mut self, node: &str) -> Result<(), FieldError> {
        if self.nodes.remove(node).is_none() {
            return invalid("node", format!("there is no node {node} now"));
        }
        self.pods.retain(|_, pod| pod.node != node);
        Ok(())
    }

    fn resize_node(&mut self, node: &str, milli_cpu: u64) -> Result<(), FieldError> {
        check_cpu(milli_cpu)?;
        let Some(state) = self.nodes.get_mut(node) else {
            return invalid("node", format!("there is no node {node} now"));
        };
        state.milli_cpu = milli_cpu;
        Ok(())
    }

    fn lose_zone(&mut self, zone: &str) -> Result<(), FieldError> {
        if !self.zones.contains(zone) || self.lost_zones.contains(zone) {
            return invalid("zone", format!("there is no zone {zone} now"));
        }
        self.lost_zones.insert(zone.to_owned());
        let nodes = &self.nodes;
        self.pods.retain(|_, pod| nodes[&pod.node].zone != zone);
        Ok(())
    }

    fn restore_zone(&mut self, zone: &str) -> Result<(), FieldError> {
        if !self.lost_zones.remove(zone) {
            return invalid("zone", format!("zone {zone} is not lost"));
        }
        Ok(())
    }
}

/// Far above any real node, and below the cluster cache's limit per node.
const MAX_MILLI_CPU: u64 = 1_000_000_000;

fn check_cpu(milli_cpu: u64) -> Result<(), FieldError> {
    if (1..=MAX_MILLI_CPU).contains(&milli_cpu) {
        return Ok(());
    }
    invalid(
        "milliCpu",
        format!("{milli_cpu} is not between 1 and {MAX_MILLI_CPU}"),
    )
}
