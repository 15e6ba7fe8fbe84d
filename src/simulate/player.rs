//! Plays a trace: what the EndpointSlice controller writes goes through [`decide`], as at the webhook, and into the store;
//! then every slice whose hints a fresh decision would change is decided on again, as drift does.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::PlayRules;
use super::event::{Event, SimulatedNode};
use super::slices::{self, NAMESPACE, SERVICE, SliceController, SliceEndpoint};
use super::world::{TraceFault, World};
use zonewise_core::cluster::slice::SliceRecord;
use zonewise_core::cluster::store::{Cluster, Resource, Writer};
use zonewise_core::cluster::wire::Node;
use zonewise_core::decide::stored::StoredHints;
use zonewise_core::decide::{EndpointHints, Snapshot, decide};
use zonewise_core::planner::capacity::ZONE_LABEL;
use zonewise_core::planner::heuristic::Heuristic;

/// How often every slice is looked at again behind an event, at most.
const ROUNDS: usize = 3;

/// The time from one event to the next, for what depends on a clock.
const BETWEEN_EVENTS: SignedDuration = SignedDuration::from_secs(15);

/// A simulated cluster with one Service and one heuristic.
#[derive(Debug)]
pub(crate) struct Player {
    world: World,
    writer: Writer,
    cluster: Arc<Cluster>,
    rules: PlayRules,
    slices: SliceController,
    slices_so_far: usize,
    now: Timestamp,
}

/// Slice writes caused by one event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Writes {
    /// By the EndpointSlice controller.
    pub controller: u64,
    /// By zonewise's controller.
    pub drift: u64,
}

/// How a slice was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Write {
    /// The webhook was asked.
    Admitted,
    /// A deletion, which does not call the webhook.
    Deleted,
}

impl Player {
    /// One with these zones, where nothing has happened yet.
    #[must_use]
    pub(crate) fn new(zones: &[String], heuristic: Heuristic, rules: PlayRules) -> Self {
        let now = Timestamp::UNIX_EPOCH;
        let mut writer = Writer::new(rules.store.clone());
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
            world: World::new(zones),
            cluster: writer.cluster(),
            writer,
            rules,
            slices: SliceController::new(),
            slices_so_far: 0,
            now,
        }
    }

    /// Nodes and pods as they are now.
    #[must_use]
    pub(crate) fn world(&self) -> &World {
        &self.world
    }

    /// The endpoints of all stored slices.
    pub(crate) fn endpoints(&self) -> impl Iterator<Item = &SliceEndpoint> {
        self.slices.values().flatten()
    }

    /// Lets an event happen and everybody react to it.
    ///
    /// # Errors
    /// [`TraceFault`] where it can't happen now.
    pub(crate) fn play(&mut self, event: &Event) -> Result<Writes, TraceFault> {
        self.play_watched(event, |_, _| ())
    }

    /// The same; `each_write` sees what is stored after each write.
    ///
    /// # Errors
    /// [`TraceFault`] where it can't happen now.
    pub(crate) fn play_watched(
        &mut self,
        event: &Event,
        mut each_write: impl FnMut(&Self, Write),
    ) -> Result<Writes, TraceFault> {
        self.world.apply(event)?;
        self.now = self
            .now
            .checked_add(BETWEEN_EVENTS)
            .expect("no trace is that long");
        self.take_nodes(event);
        let controller = self.reconcile(&mut each_write);
        let drift = self.drift(&mut each_write);
        Ok(Writes { controller, drift })
    }

    fn take_nodes(&mut self, event: &Event) {
        if event.changes_nodes() {
            for node in self.world.nodes().values() {
                let node = node_object(node, self.world.is_ready(node));
                self.writer.apply_node(&node, self.now);
            }
        }
        if let Event::NodeRemoved { node } = event {
            self.writer.remove_node(node);
        }
        self.writer.settle(self.now);
    }

    /// The controller's writes, each of which asks the webhook; deletions do not.
    fn reconcile(&mut self, each_write: &mut impl FnMut(&Self, Write)) -> u64 {
        let changes = slices::reconcile(&self.slices, self.desired(), self.rules.slice_size);
        let mut writes = 0;
        let created = changes.create.into_iter().map(|e| (None, e));
        let updated = changes.update.into_iter().map(|(name, e)| (Some(name), e));
        for (name, mut endpoints) in created.chain(updated) {
            let name = name.unwrap_or_else(|| {
                self.slices_so_far += 1;
                format!("{SERVICE}-{:04}", self.slices_so_far)
            });
            for (hints, endpoint) in self
                .decide(&name, &endpoints)
                .into_iter()
                .zip(&mut endpoints)
            {
                endpoint.hints = hints;
            }
            self.store(name, endpoints);
            each_write(self, Write::Admitted);
            writes += 1;
        }
        for name in changes.delete {
            self.slices.remove(&name);
            self.writer.remove_slice(&format!("{NAMESPACE}/{name}"));
            each_write(self, Write::Deleted);
            writes += 1;
        }
        writes
    }

    fn desired(&self) -> Vec<SliceEndpoint> {
        let pods = self.world.pods().iter();
        pods.map(|(name, pod)| SliceEndpoint {
            pod: name.clone(),
            ip: pod.ip,
            node: pod.node.clone(),
            zone: self.world.zone_of(pod).to_owned(),
            hints: Vec::new(),
        })
        .collect()
    }

    /// Writes again what a fresh decision would change, until it changes nothing.
    fn drift(&mut self, each_write: &mut impl FnMut(&Self, Write)) -> u64 {
        let rounds = (0..ROUNDS).map(|_| self.drift_round(each_write));
        rounds.take_while(|writes| *writes > 0).sum()
    }

    fn drift_round(&mut self, each_write: &mut impl FnMut(&Self, Write)) -> u64 {
        let mut writes = 0;
        let names: Vec<String> = self.slices.keys().cloned().collect();
        for name in names {
            if let Some(endpoints) = self.redecided(&name) {
                self.store(name, endpoints);
                each_write(self, Write::Admitted);
                writes += 1;
            }
        }
        writes
    }

    /// The endpoints of a slice as a fresh decision has them, if that changes a hint.
    fn redecided(&self, name: &str) -> Option<Vec<SliceEndpoint>> {
        let stored = &self.slices[name];
        let hints = self.decide(name, stored);
        let mut endpoints = stored.clone();
        for (endpoint, hints) in endpoints.iter_mut().zip(hints) {
            endpoint.hints = hints;
        }
        (endpoints != *stored).then_some(endpoints)
    }

    /// The slices of which a fresh decision would change a hint.
    #[cfg(test)]
    pub(crate) fn unsettled(&self) -> Vec<&str> {
        let names = self.slices.keys().map(String::as_str);
        names
            .filter(|name| self.redecided(name).is_some())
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
            &self.rules.settings,
        );
        let zones = &decision.capacity.capacity.zones;
        let name = |zone: &u16| zones[usize::from(*zone)].name.clone();
        let hints = |place| match decision.endpoint(place) {
            EndpointHints::Bare => Vec::new(),
            EndpointHints::Zones(hint) => hint.zones().iter().map(name).collect(),
            EndpointHints::Sent(place) => sent[place].hints.clone(),
            EndpointHints::Stored(place) => {
                stored.map_or_else(Vec::new, |stored| stored[place].hints.clone())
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
