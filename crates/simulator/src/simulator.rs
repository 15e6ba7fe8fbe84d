//! Replays events. Each write of the EndpointSlice controller passes through [`decide`], as in the webhook, and is
//! stored. The simulator then acts as zonewise's controller: it stores new zone weights and resubmits drifted slices,
//! whose hints are out of date.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use zonewise_hints::cluster::metadata::annotations::{CALLERS, HEURISTIC};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::wire::Node;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, Resource, Writer};
use zonewise_hints::decide::input::callers::CallerCounts;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::pipeline::kept::EndpointHints;
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::decide::repair::caller_settling::Settling;
use zonewise_hints::decide::repair::drift::sort_writes;
use zonewise_hints::decide::repair::rounds::{Rounds, Unsettled};
use zonewise_hints::decide::{Decision, Snapshot, decide, decide_all};
use zonewise_hints::planner::capacity::ZONE_LABEL;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::regions::{REGION_LABEL, RegionLimit};

use super::ReplayConfig;
use super::event::{Event, SimulatedNode};
use super::measurements::{Guarantee, MeasuredState, WriteCounts};
use super::slices::{self, CALLER, NAMESPACE, SERVICE, SliceEndpoint, SliceMap};
use super::topology::{FieldError, Topology};
use super::trace::Trace;

/// Simulated time between events.
const EVENT_INTERVAL: SignedDuration = SignedDuration::from_secs(15);

/// A simulated cluster with one hinted Service, its caller and one heuristic.
#[derive(Debug)]
pub(crate) struct Simulator {
    topology: Topology,
    writer: Writer,
    cluster: Arc<Cluster>,
    config: ReplayConfig,
    slices: SliceMap,
    slices_created: usize,
    /// The hinted Service, as `namespace/name`.
    service: String,
    settling: Settling,
    /// The `zonewise.dev/weights` annotation that each written slice carries.
    weights: Option<StoredWeights>,
    now: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteKind {
    /// A create or update, which calls the webhook.
    Admitted,
    /// A deletion, which does not call the webhook.
    Deleted,
}

impl Simulator {
    /// A simulator whose cluster has both Services, but no nodes or pods until the start event is applied.
    pub(crate) fn new(trace: &Trace, heuristic: Heuristic, config: ReplayConfig) -> Self {
        let now = Timestamp::UNIX_EPOCH;
        let mut writer = Writer::with_options(config.options.clone());
        // Empty lists mark the cache as synced.
        for resource in Resource::ALL {
            writer.begin(resource);
            writer.finish(resource, now);
        }
        let mut annotations = json!({HEURISTIC: heuristic.as_str()});
        if !config.ignore_callers && trace.events.iter().any(Event::adds_caller) {
            annotations[CALLERS] = CALLER.into();
        }
        writer.apply_service(&from_json(json!({
            "metadata": {"namespace": NAMESPACE, "name": SERVICE, "annotations": annotations},
            "spec": {"type": "ClusterIP", "clusterIP": "10.96.0.10"},
        })));
        writer.apply_service(&from_json(json!({
            "metadata": {"namespace": NAMESPACE, "name": CALLER},
            "spec": {"type": "ClusterIP", "clusterIP": "None"},
        })));
        Self {
            topology: Topology::new(&trace.header.zones, &trace.header.regions),
            cluster: writer.cluster(),
            writer,
            config,
            slices: SliceMap::new(),
            slices_created: 0,
            service: format!("{NAMESPACE}/{SERVICE}"),
            settling: Settling::default(),
            weights: None,
            now,
        }
    }

    pub(crate) fn measure(&self) -> MeasuredState {
        let params = self.params();
        let guarantee = Guarantee {
            heuristic: params.heuristic,
            threshold: params.threshold,
            has_one_ceiling: self.config.settings.region_overload == RegionLimit::default(),
            weights: params.zone_weights.as_ref().map(|(_, weights)| &**weights),
        };
        MeasuredState::of(&self.topology, self.endpoints(), guarantee)
    }

    fn snapshot(&self) -> Snapshot<'_> {
        Snapshot::take(&self.cluster, Some(&self.service))
    }

    fn params(&self) -> PlanParams {
        let params = params_for(&self.snapshot(), &self.service, &self.config.settings);
        params.expect("the Service is opted in")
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
        self.now = self
            .now
            .checked_add(EVENT_INTERVAL)
            .expect("no trace is that long");
        // Store the weights that settled since the previous event, as the real leader would.
        let mut drift = self.settle(&mut on_write);
        // Kubernetes reacts to the event.
        self.topology.apply(event)?;
        self.sync_nodes(event);
        let callers = slices::to_wire(CALLER, CALLER, &self.endpoints_of(CALLER), None);
        self.writer.apply_slice(&callers);
        let controller = self.reconcile(&mut on_write);
        // zonewise's controller reacts to Kubernetes.
        drift += self.settle(&mut on_write);
        let is_unsettled = self.repair_drift(&mut drift, &mut on_write).is_err();
        Ok(WriteCounts {
            controller,
            drift,
            is_unsettled,
        })
    }

    /// Brings the cache's nodes and capacity up to date with the topology after `event`.
    fn sync_nodes(&mut self, event: &Event) {
        if event.changes_nodes() {
            for node in self.topology.nodes().values() {
                let node = node_object(node, &self.topology);
                self.writer.apply_node(&node, self.now);
            }
        }
        if let Event::NodeRemoved { node } = event {
            self.writer.remove_node(node);
        }
        // A grace period can end as time passes, so this follows every event.
        self.writer.update_capacity(self.now);
    }

    /// Performs the EndpointSlice controller's writes and returns their number.
    fn reconcile(&mut self, on_write: &mut impl FnMut(&Self, WriteKind)) -> u64 {
        let desired = self.endpoints_of(SERVICE);
        let changes = slices::reconcile(&self.slices, desired, self.config.slice_size);
        let writes = changes.create.len() + changes.update.len() + changes.delete.len();

        for endpoints in changes.create {
            self.slices_created += 1;
            let name = format!("{SERVICE}-{:04}", self.slices_created);
            self.write_slice(name, endpoints, on_write);
        }
        for (name, endpoints) in changes.update {
            self.write_slice(name, endpoints, on_write);
        }
        for name in changes.delete {
            self.slices.remove(&name);
            self.writer.remove_slice(&format!("{NAMESPACE}/{name}"));
            on_write(self, WriteKind::Deleted);
        }
        writes as u64
    }

    /// The endpoints that the EndpointSlice controller wants for `SERVICE` or `CALLER`. Every simulated pod is ready. The
    /// controller writes no hints; the webhook adds them.
    fn endpoints_of(&self, service: &str) -> Vec<SliceEndpoint> {
        let pods = self.topology.pods().iter();
        let pods = pods.filter(|(_, pod)| pod.caller == (service == CALLER));
        pods.map(|(name, pod)| SliceEndpoint {
            pod: name.clone(),
            ip: pod.ip,
            node: pod.node.clone(),
            zone: self.topology.zone_of(pod).to_owned(),
            hints: Vec::new(),
        })
        .collect()
    }

    /// Stores new weights on every slice once the caller's endpoint counts are stable. Returns the number of writes.
    fn settle(&mut self, on_write: &mut impl FnMut(&Self, WriteKind)) -> u64 {
        if self.slices.is_empty() {
            // Weights are stored on the slices, so deleting the last slice deletes them too.
            self.settling = Settling::default();
            self.weights = None;
            return 0;
        }
        let Some(callers) = self.params().callers else {
            return 0;
        };
        let settings = &self.config.settings;
        let period = self.config.callers_settle;
        let counts = CallerCounts::take(&self.snapshot(), &self.service, &callers, settings);
        let Some(weights) = self.settling.observe(&counts, period, self.now) else {
            return 0;
        };
        self.store_weights(weights, on_write)
    }

    /// The cache, and the name of the hinted Service in it.
    pub(crate) fn cache(&self) -> (Arc<Cluster>, Arc<str>) {
        (self.cluster.clone(), self.service.as_str().into())
    }

    /// Stores the weights of the load loop, and repairs the drift that follows.
    pub(crate) fn store_learned(&mut self, weights: StoredWeights) {
        self.store_weights(weights, &mut |_, _| ());
        let repaired = self.repair_drift(&mut 0, &mut |_, _| ());
        repaired.expect("hints come to rest");
    }

    pub(crate) fn endpoints(&self) -> impl Iterator<Item = &SliceEndpoint> {
        self.slices.values().flatten()
    }

    fn store_weights(
        &mut self,
        weights: StoredWeights,
        on_write: &mut impl FnMut(&Self, WriteKind),
    ) -> u64 {
        self.weights = Some(weights);
        for (name, endpoints) in self.slices.clone() {
            self.write_slice(name, endpoints, on_write);
        }
        self.slices.len() as u64
    }

    /// Resubmits drifted slices until none is left, and adds their number to `writes`.
    fn repair_drift(
        &mut self,
        writes: &mut u64,
        on_write: &mut impl FnMut(&Self, WriteKind),
    ) -> Result<(), Unsettled> {
        let mut rounds = Rounds::default();
        while rounds.needs_another()? {
            // A round has at most as many writes as there are slices. Each write can change which slice is next.
            for _ in 0..self.slices.len() {
                let Some(name) = self.next_drifted() else {
                    return Ok(());
                };
                let endpoints = self.slices[&name].clone();
                self.write_slice(name, endpoints, on_write);
                *writes += 1;
                rounds.note_change();
            }
        }
        Ok(())
    }

    /// The slice that the leader would resubmit next.
    fn next_drifted(&self) -> Option<String> {
        let snapshot = self.snapshot();
        let settings = &self.config.settings;
        let slices = snapshot.service()?.slices.iter().map(|slice| &**slice);
        let decided = slices.zip(decide_all(&snapshot, Some(&self.service), settings));
        let mut drifted: Vec<_> = decided
            .filter(|(slice, decision)| decision.differs(slice))
            .collect();
        sort_writes(&snapshot, &self.service, &mut drifted, settings);
        drifted.first().map(|(slice, _)| slice.name.to_string())
    }

    /// Sends a slice through the webhook, and stores the result.
    fn write_slice(
        &mut self,
        name: String,
        sent: Vec<SliceEndpoint>,
        on_write: &mut impl FnMut(&Self, WriteKind),
    ) {
        let decision = self.decide(&name, &sent);
        let admitted = self.with_hints(&name, sent, &decision);

        let slice = slices::to_wire(SERVICE, &name, &admitted, self.weights.as_ref());
        self.writer.apply_slice(&slice);
        self.slices.insert(name, admitted);
        on_write(self, WriteKind::Admitted);
    }

    /// The webhook's decision for a write of the slice `name`.
    fn decide(&self, name: &str, sent: &[SliceEndpoint]) -> Decision {
        let object = slices::to_wire(SERVICE, name, sent, self.weights.as_ref());
        let stored = self.slices.get(name);
        let old = stored.map(|endpoints| slices::to_wire(SERVICE, name, endpoints, None));
        let record = SliceRecord::read(&object);
        decide(
            &self.snapshot().with_weights(StoredWeights::read(&object)),
            Some(&self.service),
            &record,
            &StoredHints::of(&object, old.as_ref()),
            &self.config.settings,
        )
    }

    /// The `sent` endpoints with their hints after admission.
    fn with_hints(
        &self,
        name: &str,
        mut sent: Vec<SliceEndpoint>,
        decision: &Decision,
    ) -> Vec<SliceEndpoint> {
        let stored = self.slices.get(name);
        let zones = &decision.capacity.capacity.zones;
        let name = |zone: &u16| zones[usize::from(*zone)].name.clone();
        let hints = |index| match decision.endpoint(index) {
            EndpointHints::Empty => Vec::new(),
            EndpointHints::Zones(hint) => hint.zones().iter().map(name).collect(),
            EndpointHints::Sent(index) => sent[index].hints.clone(),
            EndpointHints::Stored(index) => match stored {
                Some(stored) => stored[index].hints.clone(),
                None => Vec::new(),
            },
        };
        // An endpoint may get the hints of another sent endpoint, so all are read before any is replaced.
        let hints: Vec<_> = (0..sent.len()).map(hints).collect();
        for (endpoint, hints) in sent.iter_mut().zip(hints) {
            endpoint.hints = hints;
        }
        sent
    }
}

fn node_object(node: &SimulatedNode, topology: &Topology) -> Node<Box<str>> {
    let mut labels = json!({ZONE_LABEL: node.zone});
    if let Some(region) = topology.region_of(&node.zone) {
        labels[REGION_LABEL] = region.into();
    }
    let is_ready = topology.is_ready(node);
    let ready = if is_ready { "True" } else { "Unknown" };
    from_json(json!({
        "metadata": {"name": node.node, "labels": labels},
        "status": {
            "allocatable": {"cpu": format!("{}m", node.milli_cpu)},
            "conditions": [{"type": "Ready", "status": ready}],
        },
    }))
}

fn from_json<T: serde::de::DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).expect("fields of wire types can't fail")
}
