//! The zones' shares and the nodes that do not count.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity};
use zonewise_hints::planner::capacity::{Exclusion, InsufficientNode, Measure, Zone};
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::reason::{Reason, ReasonName};
use zonewise_hints::words::Keyword;

use super::isolation::IsolatedZoneReport;
use super::{isolation, node_notes, notes, unfit_nodes};

/// The zones' shares, and any node problems that affect them.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CapacityReport {
    /// Whether Services can be hinted.
    pub usable: bool,
    /// The reason if the capacity is unusable.
    pub reason: Option<Keyword>,
    /// The reason as a sentence.
    pub message: Option<String>,
    /// Whether capacity is frozen because many nodes are NotReady.
    pub frozen: bool,
    /// The isolations that are in force; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub isolated_zones: Vec<IsolatedZoneReport>,
    /// Why the annotation that isolates zones is ignored; absent unless it is invalid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invalid_isolation: Option<String>,
    /// Whether shares follow CPU or node count.
    pub measure: Measure,
    /// Sorted by name.
    pub zones: Vec<ZoneCapacityReport>,
    /// The zones in which every counted node is cordoned. They keep their share.
    pub cordoned_zones: Vec<Arc<str>>,
    /// The zones in which every node is NotReady. They have no share, unless capacity is frozen.
    pub not_ready_zones: Vec<Arc<str>>,
    /// Counted nodes without a zone or CPU.
    pub insufficient_nodes: Vec<InsufficientNodeReport>,
    /// Nodes that are excluded from capacity. All other nodes are counted.
    pub ignored_nodes: Vec<IgnoredNodeReport>,
    /// Possible node problems, as sentences.
    pub notes: Vec<String>,
}

/// A zone's share.
#[derive(Debug, Serialize, Deserialize)]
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
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InsufficientNodeReport {
    /// The Node's `metadata.name`.
    pub name: Box<str>,
    /// `zone`, `cpu` or both.
    pub missing: Vec<Keyword>,
}

/// A node that does not count toward capacity.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct IgnoredNodeReport {
    /// The Node's `metadata.name`.
    pub name: Box<str>,
    /// The reason, such as `ControlPlane`.
    pub because: Keyword,
}

impl CapacityReport {
    /// The reason, unless there is none or this version does not know it.
    pub fn reason_name(&self) -> Option<ReasonName> {
        self.reason.as_ref()?.parse().ok()
    }

    /// Whether the zones are only those that the slices name, because the user may not list Nodes.
    pub fn is_guessed(&self) -> bool {
        self.usable && self.zones.is_empty()
    }

    /// Like [`Self::new`], with the notes on Windows, tainted and cordoned nodes.
    pub fn of(cluster: &Cluster) -> Self {
        let measured = cluster.capacity();
        let mut report = Self::new(&measured);
        report.invalid_isolation = isolation::invalid(cluster);
        if let Some(cause) = node_notes::too_few_zones(cluster, &measured) {
            report.message = Some(cause);
        }
        report
            .notes
            .extend(node_notes::about_nodes(cluster, &measured));
        report
    }

    /// Builds the report with only the notes on zones.
    pub fn new(measured: &MeasuredCapacity) -> Self {
        let capacity = &measured.capacity;
        let obstacle = capacity.obstacle();
        let mut message = obstacle.as_ref().map(Reason::message);
        if matches!(obstacle, Some(Reason::InsufficientNodeInfo { .. })) {
            message = unfit_nodes::message(measured).or(message);
        }
        let total = measured.weights.iter().sum();
        let zone = |(i, zone): (usize, &Zone)| ZoneCapacityReport {
            name: zone.name.clone(),
            region: measured
                .regions()
                .map(|regions| regions.name_of_zone(i).clone()),
            milli_cpu: zone.cpu.0,
            share: ratio(measured.weights[i], total),
            nodes: zone.nodes,
        };
        let insufficient = |node: &InsufficientNode| InsufficientNodeReport {
            name: node.name.clone(),
            missing: node
                .missing
                .iter()
                .map(|what| what.as_str().into())
                .collect(),
        };
        let ignored = |(name, because): &(Box<str>, Exclusion)| IgnoredNodeReport {
            name: name.clone(),
            because: because.as_str().into(),
        };
        let cordoned = measured.facts.cordoned_zones.iter();
        let cordoned = cordoned.map(|zone| capacity.zones[usize::from(*zone)].name.clone());
        Self {
            cordoned_zones: cordoned.collect(),
            not_ready_zones: measured.facts.not_ready_zones.clone(),
            usable: obstacle.is_none(),
            reason: obstacle.as_ref().map(|reason| reason.as_str().into()),
            message,
            frozen: measured.frozen,
            isolated_zones: IsolatedZoneReport::all(&measured.isolation),
            invalid_isolation: None,
            measure: capacity.rules.measure,
            zones: capacity.zones.iter().enumerate().map(zone).collect(),
            insufficient_nodes: capacity.insufficient.iter().map(insufficient).collect(),
            ignored_nodes: capacity.ignored.iter().map(ignored).collect(),
            notes: notes::for_zones(measured),
        }
    }
}
