//! Reads the fields of a Node that determine capacity.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use super::provider::Provider;
use super::slice::Address;
use crate::cluster::parse::loose::{Loose, Pairs, RawQuantity};
use crate::cluster::parse::selector::{HashedLabels, Selector};
use crate::cluster::parse::wire::{Condition, Node, Taint, Wire};
use crate::planner::capacity::{self, CapacityRules, Cpu, Exclusion, ZONE_LABEL};
use crate::planner::quantity::parse_cpu;
use crate::planner::regions::REGION_LABEL;

/// A node has this taint until the cloud provider initializes it and sets its zone (k8s.io/cloud-provider/api
/// `TaintExternalCloudProvider`).
const UNINITIALIZED_TAINT: &str = "node.cloudprovider.kubernetes.io/uninitialized";

/// Prefixes of taints that do not reserve a node for a workload. They mark its role, or that it starts, fails or drains.
const STATE_TAINTS: [&str; 7] = [
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "node.cilium.io/",
    "karpenter.sh/",
    "ToBeDeletedByClusterAutoscaler",
    CONTROL_PLANE_LABELS[0],
    CONTROL_PLANE_LABELS[1],
];

/// The label that the kubelet sets to its operating system (k8s.io/api/core/v1 `LabelOSStable`).
const OS_LABEL: &str = "kubernetes.io/os";

/// EKS sets this label to `fargate` on a node that it makes for a single pod.
const COMPUTE_TYPE_LABEL: &str = "eks.amazonaws.com/compute-type";

/// The labels that exclude a node from capacity by default, as in Kubernetes.
pub const CONTROL_PLANE_LABELS: [&str; 2] = [
    "node-role.kubernetes.io/control-plane",
    "node-role.kubernetes.io/master",
];

/// Settings that determine which nodes count toward capacity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeRules {
    /// Labels that exclude a node, regardless of their value.
    pub excluded_labels: Vec<String>,
    /// If set, only matching nodes count.
    pub selector: Option<Selector>,
    /// The label that holds a node's region. If empty, the cluster is one region.
    pub region_label: String,
    /// How capacity is measured.
    pub capacity: CapacityRules,
    /// How long a new node may lack a zone or CPU before it blocks hints.
    pub grace: Duration,
    /// How long a node's missing zone, region or CPU keeps its old value. Tools often remove a label and restore it.
    pub loss_grace: Duration,
}

impl Default for NodeRules {
    fn default() -> Self {
        Self {
            excluded_labels: CONTROL_PLANE_LABELS.map(str::to_owned).to_vec(),
            selector: None,
            region_label: REGION_LABEL.to_owned(),
            capacity: CapacityRules::default(),
            grace: Duration::from_mins(1),
            loss_grace: Duration::from_mins(1),
        }
    }
}

impl NodeRules {
    /// Why a node with these labels does not count, if it does not.
    fn excludes(&self, labels: Option<&Pairs<Box<str>>>) -> Option<Exclusion> {
        let has_label = |key: &String| labels.is_some_and(|labels| labels.has(key));
        if self.excluded_labels.iter().any(has_label) {
            return Some(Exclusion::ControlPlane);
        }
        if let Some(selector) = &self.selector
            && !selector.matches(&HashedLabels::read(labels))
        {
            return Some(Exclusion::NotSelected);
        }
        if runs_windows(labels) {
            return Some(Exclusion::Windows);
        }
        None
    }
}

fn runs_windows(labels: Option<&Pairs<Box<str>>>) -> bool {
    labels.and_then(|labels| labels.get(OS_LABEL)) == Some("windows")
}

/// The IP addresses that a Node shares with its pods on the host network. Its list also has host
/// names.
fn addresses(wire: &Node<Box<str>>) -> Box<[Address]> {
    // Fargate has no host network. Each of its nodes takes the address of its only pod.
    if wire.metadata().and_then(|it| it.label(COMPUTE_TYPE_LABEL)) == Some("fargate") {
        return Box::default();
    }
    let Some(status) = wire.status.get() else {
        return Box::default();
    };
    let entries = status.addresses.items().iter().filter_map(Loose::get);
    let texts = entries.filter_map(|entry| entry.address.text());
    let ips = texts.filter(|text| text.parse::<IpAddr>().is_ok());
    ips.map(Address::of).collect()
}

/// What a Node reveals about the clients that it can run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cluster) struct NodeTraits {
    pub windows: bool,
    /// A taint keeps ordinary pods off the node.
    pub tainted: bool,
    pub cordoned: bool,
}

impl NodeTraits {
    fn read(wire: &Node<Box<str>>) -> Self {
        let reserves = |taint: &Taint<Box<str>>| {
            let key = taint.key.text().unwrap_or_default();
            matches!(taint.effect.text(), Some("NoSchedule" | "NoExecute"))
                && !STATE_TAINTS.iter().any(|prefix| key.starts_with(prefix))
        };
        Self {
            windows: runs_windows(wire.metadata().and_then(|m| m.labels.get())),
            tainted: taints(wire).any(reserves),
            cordoned: wire.spec.get().and_then(|spec| spec.unschedulable.get()) == Some(&true),
        }
    }
}

/// A cached Node, with its grace periods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeRecord {
    /// The input for measuring capacity. Call [`Self::expire_grace`] to update it when a grace period ends.
    pub node: capacity::CapacityNode,
    pub(in crate::cluster) traits: NodeTraits,
    /// Whether its Ready condition is `Unknown` or missing: the kubelet does not report.
    pub(in crate::cluster) is_unreachable: bool,
    /// Whether it has one of [`CONTROL_PLANE_LABELS`], regardless of the rules.
    pub(in crate::cluster) is_control_plane: bool,
    /// Its IP addresses, which its pods on the host network share.
    pub(in crate::cluster) addresses: Box<[Address]>,
    pub(in crate::cluster) provider: Option<Provider>,
    /// Whether it has [`UNINITIALIZED_TAINT`].
    uninitialized: bool,
    /// The end of its grace period as a new node.
    new_until: Option<Timestamp>,
    /// When the node stopped being Ready. `None` if it is Ready or there is no evidence that it ever was.
    pub ready_until: Option<Timestamp>,
    loss: Option<Box<PendingLoss>>,
}

/// The actual values of a node that lost its zone, region or CPU. They replace the old values after a grace period.
#[derive(Debug, Clone, PartialEq, Eq)]
struct PendingLoss {
    until: Timestamp,
    zone: Option<Arc<str>>,
    region: Option<Box<str>>,
    cpu: Cpu,
}

impl NodeRecord {
    /// Reads a Node. A Node without a creationTimestamp gets no grace period.
    pub fn read(wire: &Node<Box<str>>, rules: &NodeRules, now: Timestamp) -> Self {
        let metadata = wire.metadata();
        let name = metadata.and_then(|m| m.name.text());
        let zone = metadata.and_then(|m| m.label(ZONE_LABEL));
        let region = metadata.and_then(|m| m.label(&rules.region_label));
        let labels = metadata.and_then(|m| m.labels.get());
        let created = metadata.and_then(|m| timestamp(&m.creation_timestamp));
        let new_until = created.and_then(|created| created.checked_add(rules.grace).ok());
        let ready = ready_condition(wire);
        let provider_id = wire.spec.get().and_then(|it| it.provider_id.text());

        // A node that became NotReady within its initial grace period is treated as never Ready.
        let mut ready_until = None;
        if let Some(condition) = ready
            && !is_true(condition)
            && let Some(since) = timestamp(&condition.last_transition_time)
            && new_until.is_none_or(|until| since >= until)
        {
            // The time comes from another machine's clock.
            ready_until = Some(since.min(now));
        }

        let mut record = Self {
            node: capacity::CapacityNode {
                name: name.unwrap_or_default().into(),
                zone: zone.filter(|zone| !zone.is_empty()).map(Arc::from),
                region: region.filter(|region| !region.is_empty()).map(Box::from),
                cpu: read_cpu(wire),
                ready: ready.is_some_and(is_true),
                excluded: rules.excludes(labels),
                // `expire_grace` sets this below.
                settling: false,
            },
            traits: NodeTraits::read(wire),
            is_unreachable: ready.is_none_or(|it| it.status.text() == Some("Unknown")),
            addresses: addresses(wire),
            provider: provider_id.and_then(Provider::of),
            uninitialized: taints(wire).any(|taint| taint.key.text() == Some(UNINITIALIZED_TAINT)),
            is_control_plane: labels
                .is_some_and(|labels| CONTROL_PLANE_LABELS.iter().any(|key| labels.has(key))),
            new_until,
            ready_until,
            loss: None,
        };
        record.expire_grace(now);
        record
    }

    /// Ends the grace periods that are over: the node stops being new, or its pending loss takes effect.
    pub fn expire_grace(&mut self, now: Timestamp) {
        self.node.settling = self.uninitialized || self.new_until.is_some_and(|until| now < until);
        if let Some(loss) = self.loss.take_if(|loss| loss.until <= now) {
            self.node.zone = loss.zone;
            self.node.region = loss.region;
            self.node.cpu = loss.cpu;
        }
    }

    /// Carries over the history that the Node object lacks: when it was last Ready, and its previous labels and CPU.
    pub fn carry_over(&mut self, before: Option<&Self>, rules: &NodeRules, now: Timestamp) {
        let Some(before) = before else { return };
        self.ready_until = if self.node.ready {
            None
        } else if before.node.ready {
            Some(now)
        } else {
            before.ready_until
        };

        let measure = rules.capacity.measure;
        let lost_capacity = before.node.has_capacity(measure) && !self.node.has_capacity(measure);
        let lost_region = before.node.region.is_some() && self.node.region.is_none();
        // An excluded node adds no capacity, so there is none to protect with a grace period.
        if (lost_capacity || lost_region) && self.node.excluded.is_none() {
            self.defer_loss(before, rules, now);
        }
    }

    /// Puts the old values in place of the missing ones, and keeps the actual values for the end of the grace period.
    fn defer_loss(&mut self, before: &Self, rules: &NodeRules, now: Timestamp) {
        // The grace period runs from the first loss, so that later updates of the Node do not extend it.
        let until = match &before.loss {
            Some(loss) => Some(loss.until),
            None => now.checked_add(rules.loss_grace).ok(),
        };
        let Some(until) = until else {
            return;
        };
        // The grace period is over or has no length, so the actual values apply at once.
        if until <= now {
            return;
        }

        self.loss = Some(Box::new(PendingLoss {
            until,
            zone: self.node.zone.clone(),
            region: self.node.region.clone(),
            cpu: self.node.cpu.clone(),
        }));
        if self.node.zone.is_none() {
            self.node.zone.clone_from(&before.node.zone);
        }
        if self.node.region.is_none() {
            self.node.region.clone_from(&before.node.region);
        }
        if !self.node.cpu.counts() {
            self.node.cpu.clone_from(&before.node.cpu);
        }
    }

    /// The values in the Node object, even during the grace period of a loss.
    pub(in crate::cluster) fn actual_zone_and_cpu(&self) -> (Option<&str>, &Cpu) {
        match &self.loss {
            Some(loss) => (loss.zone.as_deref(), &loss.cpu),
            None => (self.node.zone.as_deref(), &self.node.cpu),
        }
    }

    /// When the node's next grace period ends.
    pub fn settles_at(&self) -> Option<Timestamp> {
        // An uninitialized node settles when its taint is removed, and not at a known time.
        let is_new = self.node.settling && !self.uninitialized;
        let new_until = if is_new { self.new_until } else { None };
        let loss_until = self.loss.as_ref().map(|loss| loss.until);
        new_until.into_iter().chain(loss_until).min()
    }
}

/// Drops the large fields that [`NodeRecord::read`] ignores. A malformed Node stays complete, so that it is reported.
pub fn trimmed(mut wire: Node<Box<str>>) -> Node<Box<str>> {
    let ready = ready_condition(&wire).cloned().map(Loose::Value);
    if wire.malformed_field().is_none()
        && let Loose::Value(metadata) = &mut wire.metadata
        && let Loose::Value(status) = &mut wire.status
    {
        metadata.annotations = Loose::Absent;
        status.conditions = Loose::Value(ready.into_iter().collect());
    }
    wire
}

fn ready_condition(wire: &Node<Box<str>>) -> Option<&Condition<Box<str>>> {
    let conditions = wire.status.get()?.conditions.items();
    let mut conditions = conditions.iter().filter_map(Loose::get);
    conditions.find(|condition| condition.kind.text() == Some("Ready"))
}

fn timestamp(field: &Loose<Box<str>>) -> Option<Timestamp> {
    field.text()?.parse().ok()
}

fn is_true(condition: &Condition<Box<str>>) -> bool {
    condition.status.text() == Some("True")
}

fn taints(wire: &Node<Box<str>>) -> impl Iterator<Item = &Taint<Box<str>>> {
    let taints = wire
        .spec
        .get()
        .into_iter()
        .flat_map(|spec| spec.taints.items());
    taints.filter_map(Loose::get)
}

fn read_cpu(wire: &Node<Box<str>>) -> Cpu {
    let Some(status) = wire.status.get() else {
        return Cpu::Missing;
    };
    // The API server defaults allocatable to capacity. Objects from files need the same default.
    let resources = match &status.allocatable {
        Loose::Absent => &status.capacity,
        allocatable => allocatable,
    };
    match resources.get().map(|resources| &resources.cpu) {
        Some(Loose::Value(RawQuantity(text))) => match parse_cpu(text) {
            Ok(millicores) => Cpu::Millicores(millicores),
            Err(_) => Cpu::Unreadable(text.clone()),
        },
        Some(Loose::Malformed) => Cpu::Unreadable("(not a string or number)".into()),
        Some(Loose::Absent) | None => Cpu::Missing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::planner::quantity::Millicores;

    fn read(json: &str) -> NodeRecord {
        let wire: Node<Box<str>> = serde_json::from_str(json).unwrap();
        NodeRecord::read(
            &wire,
            &NodeRules::default(),
            "2026-01-01T00:00:30Z".parse().unwrap(),
        )
    }

    #[test]
    fn zone_cpu_and_readiness_are_read() {
        let record = read(
            r#"{"metadata":{"name":"n1","labels":{"topology.kubernetes.io/zone":"a"}},
                "status":{"allocatable":{"cpu":"3920m"},"conditions":[{"type":"Ready","status":"True"}]}}"#,
        );
        assert_eq!(record.node.zone.as_deref(), Some("a"));
        assert_eq!(record.node.cpu, Cpu::Millicores(Millicores(3920)));
        assert!(record.node.ready && record.node.excluded.is_none() && !record.node.settling);
    }

    #[test]
    fn a_node_is_settling_during_the_grace_period_or_while_tainted() {
        let mut young =
            read(r#"{"metadata":{"name":"n1","creationTimestamp":"2026-01-01T00:00:00Z"}}"#);
        assert!(young.node.settling);
        assert_eq!(
            young.settles_at(),
            Some("2026-01-01T00:01:00Z".parse().unwrap())
        );
        young.expire_grace("2026-01-01T00:01:00Z".parse().unwrap());
        assert!(!young.node.settling);
        let tainted = read(
            r#"{"metadata":{"name":"n2","creationTimestamp":"2020-01-01T00:00:00Z"},
                "spec":{"taints":[{"key":"node.cloudprovider.kubernetes.io/uninitialized"}]}}"#,
        );
        assert!(tainted.node.settling);
    }

    #[test]
    fn cpu_may_be_a_number_missing_or_malformed() {
        let cpu = |json: &str| {
            read(&format!(r#"{{"status":{{"allocatable":{json}}}}}"#))
                .node
                .cpu
        };
        assert_eq!(cpu(r#"{"cpu":4}"#), Cpu::Millicores(Millicores(4000)));
        assert_eq!(cpu("{}"), Cpu::Missing);
        let capacity = read(r#"{"status":{"capacity":{"cpu":"2"}}}"#).node.cpu;
        assert_eq!(capacity, Cpu::Millicores(Millicores(2000)));
        assert_eq!(cpu(r#"{"cpu":"1e3m"}"#), Cpu::Unreadable("1e3m".into()));
        assert!(matches!(cpu(r#"{"cpu":["4"]}"#), Cpu::Unreadable(_)));
    }
}
