//! Replays events. Each write of the EndpointSlice controller passes through [`decide`], as in the webhook, and is
//! stored. Then drifted slices are resubmitted, as zonewise's controller does.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::ReplayConfig;
use super::event::{Event, SimulatedNode};
use super::slices::{self, NAMESPACE, SERVICE, SliceEndpoint, SliceMap};
use super::topology::{FieldError, Topology};
use zonewise_core::cluster::slice::SliceRecord;
use zonewise_core::cluster::store::{Cluster, Resource, Writer};
use zonewise_core::cluster::wire::Node;
use zonewise_core::decide::stored::StoredHints;
use zonewise_core::decide::{EndpointHints, Snapshot, decide};
use zonewise_core::planner::capacity::ZONE_LABEL;
use zonewise_core::planner::heuristic::Heuristic;

/// Limits the drift passes over all slices after an event.
const MAX_ROUNDS: usize = 3;

/// Simulated time between events.
const EVENT_INTERVAL: SignedDuration = SignedDuration::from_secs(15);

/// A simulated cluster with one Service and one heuristic.
#[derive(Debug)]
pub(crate) struct Simulator {
    topology: Topology,
    writer: Writer,
    cluster: Arc<Cluster>,
    config: ReplayConfig,
    slices: SliceMap,
    slices_created: usize,
    now: Timestamp,
}

/// Slice writes caused by one event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct WriteCounts {
    /// By the EndpointSlice controller.
    pub controller: u64,
    /// By zonewise's controller.
    pub drift: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteKind {
    /// A create or update, which calls the webhook.
    Admitted,
    /// A deletion, which does not call the webhook.
    Deleted,
}

impl Simulator {
    #[must_use]
    pub(crate) fn new(zones: &[String], heuristic: Heuristic, config: ReplayConfig) -> Self {
        let now = Timestamp::UNIX_EPOCH;
        let mut writer = Writer::new(config.store.clone());
        for resource in Resource::ALL {
            writer.begin(resource);
            writer.finish(resource, now);
        }
        writer.apply_service(&from_json(json!({
            "metadata": {
                "namespace": NAMESPACE,
                "name": SERVICE,
                "annotations": {"service.kubernetes.io/topology-mode": heuristic.annotation()},
            },
            "spec": {"type": "ClusterIP", "clusterIP": "10.96.0.10"},
        })));
        Self {
            topology: Topology::new(zones),
            cluster: writer.cluster(),
            writer,
            config,
            slices: SliceMap::new(),
            slices_created: 0,
            now,
        }
    }

    #[must_use]
    pub(crate) fn topology(&self) -> &Topology {
        &self.topology
    }

    /// The endpoints of all stored slices.
    pub(crate) fn endpoints(&self) -> impl Iterator<Item = &SliceEndpoint> {
        self.slices.values().flatten()
    }

    /// Applies an event and runs both controllers. Fails if the event is invalid in the current state.
    pub(crate) fn apply(&mut self, event: &Event) -> Result<WriteCounts, FieldError> {
        self.apply_with(event, |_, _| ())
    }

    /// Like [`Self::apply`], but calls `on_write` after each write.
    pub(crate) fn apply_with(
        &mut self,
        event: &Event,
        mut on_write: impl FnMut(&Self, WriteKind),
    ) -> Result<WriteCounts, FieldError> {
        self.topology.apply(event)?;
        self.now = self
            .now
            .checked_add(EVENT_INTERVAL)
            .expect("no trace is that long");
        self.sync_nodes(event);
        let controller = self.reconcile(&mut on_write);
        let drift = self.drift(&mut on_write);
        Ok(WriteCounts { controller, drift })
    }

    fn sync_nodes(&mut self, event: &Event) {
        if event.changes_nodes() {
            for node in self.topology.nodes().values() {
                let node = node_object(node, self.topology.is_ready(node));
                self.writer.apply_node(&node, self.now);
            }
        }
        if let Event::NodeRemoved { node } = event {
            self.writer.remove_node(node);
        }
        self.writer.settle(self.now);
    }

    /// Performs the EndpointSlice controller's writes and returns their number.
    fn reconcile(&mut self, on_write: &mut impl FnMut(&Self, WriteKind)) -> u64 {
        let changes = slices::reconcile(&self.slices, self.desired(), self.config.slice_size);
        let mut writes = 0;
        let created = changes.create.into_iter().map(|e| (None, e));
        let updated = changes.update.into_iter().map(|(name, e)| (Some(name), e));
        for (name, mut endpoints) in created.chain(updated) {
            let name = name.unwrap_or_else(|| {
                self.slices_created += 1;
                format!("{SERVICE}-{:04}", self.slices_created)
            });
            for (hints, endpoint) in self
                .decide(&name, &endpoints)
                .into_iter()
                .zip(&mut endpoints)
            {
                endpoint.hints = hints;
            }
            self.store(name, endpoints);
            on_write(self, WriteKind::Admitted);
            writes += 1;
        }
        for name in changes.delete {
            self.slices.remove(&name);
            self.writer.remove_slice(&format!("{NAMESPACE}/{name}"));
            on_write(self, WriteKind::Deleted);
            writes += 1;
        }
        writes
    }

    fn desired(&self) -> Vec<SliceEndpoint> {
        let pods = self.topology.pods().iter();
        pods.map(|(name, pod)| SliceEndpoint {
            pod: name.clone(),
            ip: pod.ip,
            node: pod.node.clone(),
            zone: self.topology.zone_of(pod).to_owned(),
            hints: Vec::new(),
        })
        .collect()
    }

    /// Resubmits drifted slices until none is left. Returns the number of writes.
    fn drift(&mut self, on_write: &mut impl FnMut(&Self, WriteKind)) -> u64 {
        let rounds = (0..MAX_ROUNDS).map(|_| self.drift_round(on_write));
        rounds.take_while(|writes| *writes > 0).sum()
    }

    fn drift_round(&mut self, on_write: &mut impl FnMut(&Self, WriteKind)) -> u64 {
        let mut writes = 0;
        let names: Vec<String> = self.slices.keys().cloned().collect();
        for name in names {
            if let Some(endpoints) = self.reevaluate(&name) {
                self.store(name, endpoints);
                on_write(self, WriteKind::Admitted);
                writes += 1;
            }
        }
        writes
    }

    /// The slice's endpoints after a fresh decision, or `None` if no hint changes.
    fn reevaluate(&self, name: &str) -> Option<Vec<SliceEndpoint>> {
        let stored = &self.slices[name];
        let hints = self.decide(name, stored);
        let mut endpoints = stored.clone();
        for (endpoint, hints) in endpoints.iter_mut().zip(hints) {
            endpoint.hints = hints;
        }
        (endpoints != *stored).then_some(endpoints)
    }

    #[cfg(test)]
    pub(crate) fn drifted_slices(&self) -> Vec<&str> {
        let names = self.slices.keys().map(String::as_str);
        names
            .filter(|name| self.reevaluate(name).is_some())
            .collect()
    }

    /// The hints of the `sent` endpoints after admission.
    fn decide(&self, name: &str, sent: &[SliceEndpoint]) -> Vec<Vec<Arc<str>>> {
        let object = slices::to_wire(name, sent);
        let stored = self.slices.get(name);
        let old = stored.map(|endpoints| slices::to_wire(name, endpoints));
        let service = format!("{NAMESPACE}/{SERVICE}");
        let snapshot = Snapshot::take(&self.cluster, Some(&service));
        let decision = decide(
            &snapshot,
            Some(&service),
            &SliceRecord::read(&object),
            &StoredHints::of(&object, old.as_ref()),
            &self.config.settings,
        );
        let zones = &decision.capacity.capacity.zones;
        let name = |zone: &u16| zones[usize::from(*zone)].name.clone();
        let hints = |index| match decision.endpoint(index) {
            EndpointHints::Empty => Vec::new(),
            EndpointHints::Zones(hint) => hint.zones().iter().map(name).collect(),
            EndpointHints::Sent(index) => sent[index].hints.clone(),
            EndpointHints::Stored(index) => {
                stored.map_or_else(Vec::new, |stored| stored[index].hints.clone())
            }
        };
        (0..sent.len()).map(hints).collect()
    }

    fn store(&mut self, name: String, endpoints: Vec<SliceEndpoint>) {
        self.writer.apply_slice(&slices::to_wire(&name, &endpoints));
        self.slices.insert(name, endpoints);
    }
}

fn node_object(node: &SimulatedNode, is_ready: bool) -> Node<Box<str>> {
    let ready = if is_ready { "True" } else { "Unknown" };
    from_json(json!({
        "metadata": {"name": node.node, "labels": {ZONE_LABEL: node.zone}},
        "status": {
            "allocatable": {"cpu": format!("{}m", node.milli_cpu)},
            "conditions": [{"type": "Ready", "status": ready}],
        },
    }))
}

fn from_json<T: serde::de::DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).expect("fields of wire types can't fail")
}
