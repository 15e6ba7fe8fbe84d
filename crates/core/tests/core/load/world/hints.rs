//! Writes the slice, as the EndpointSlice controller and the webhook do.

use serde::Deserialize;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::wire::EndpointSlice;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{ClusterOptions, Writer};
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::pipeline::kept::EndpointHints;
use zonewise_hints::decide::pipeline::safe_start::decide_write;
use zonewise_hints::decide::pipeline::weights::WeightsAction;
use zonewise_hints::decide::{Decision, Snapshot, decide_all};
use zonewise_hints::settings::WeightsFrom;
use zonewise_load::ChangeCause;

use super::{NAME, Pod, World, annotations, store_rules};
use crate::builders::{Build as _, hints, service};

/// What sets the hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Router {
    Zonewise,
    NoHints,
    PreferSameZone,
}

impl World {
    /// The Service only sets `PreferSameZone`, and has Kubernetes' hints. The safety net is on.
    pub fn use_safety_net(&mut self) {
        self.leave_to_safety_net();
        self.write_kubernetes_hints();
    }

    /// Ends the opt-in, and keeps the stored hints.
    pub fn leave_to_safety_net(&mut self) {
        self.scene.services[0] = service("web").with("/spec/trafficDistribution", "PreferSameZone");
        self.scene.slices[0] = self.scene.slices[0].take().by_controller();
        let mut options = ClusterOptions::new(store_rules());
        options.safety_net = true;
        self.cache = Writer::with_options(options);
    }

    /// The Service only sets `PreferSameZone`, and its Namespace selects Overlap. The chart's net
    /// is off.
    pub fn inherit_overlap_beside_same_zone(&mut self) {
        self.leave_to_safety_net();
        annotations(&mut self.scene.namespace)["zonewise.dev/heuristic"] = "Overlap".into();
        self.settings.weights_from = WeightsFrom::Load;
        let mut options = ClusterOptions::new(store_rules());
        options.leader_picks = true;
        options.safe_start = true;
        self.cache = Writer::with_options(options);
    }

    /// The Service has no setting of its own, and the leader has given it a place.
    pub fn inherit_overlap(&mut self) {
        self.inherit_overlap_beside_same_zone();
        self.scene.services[0] = service("web");
        annotations(&mut self.scene.slices[0])["zonewise.dev/weights"] =
            "1970-01-01T00:00:00Z".into();
    }

    pub fn use_weights_from(&mut self, weights_from: WeightsFrom) {
        self.settings.weights_from = weights_from;
    }

    pub fn use_no_safe_start(&mut self) {
        let mut options = self.cache.cluster().options().clone();
        options.safe_start = false;
        self.cache = Writer::with_options(options);
    }

    /// As with `--overload-threshold=0.2`.
    pub fn set_default_threshold(&mut self) {
        let mut options = self.cache.cluster().options().clone();
        options.is_threshold_set = true;
        self.cache = Writer::with_options(options);
    }

    /// Each region has its own ceiling, as with `--region-overload=1`.
    pub fn use_own_ceilings(&mut self) {
        self.settings.region_overload = crate::regions::TWICE;
    }

    /// A Service's first hints have a spread, as under the chart's defaults.
    pub fn use_safe_start(&mut self) {
        let mut options = self.cache.cluster().options().clone();
        options.safe_start = true;
        self.cache = Writer::with_options(options);
    }

    pub fn prefers_same_zone(&self) -> bool {
        self.scene.services[0]["spec"]["trafficDistribution"] == "PreferSameZone"
    }

    /// Writes the slice as the EndpointSlice controller sends it.
    pub fn write_kubernetes_hints(&mut self) {
        let prefers_same_zone = self.prefers_same_zone();
        for pod in &mut self.pods {
            pod.hints.clear();
            if prefers_same_zone && pod.is_ready {
                pod.hints.push(pod.zone);
            }
        }
        self.write_endpoints();
    }

    /// Call this after a change of the pods or of `scene`.
    pub fn publish(&mut self) {
        match self.router {
            Router::Zonewise => self.write_through_webhook(),
            Router::NoHints => self.pods.iter_mut().for_each(|pod| pod.hints.clear()),
            Router::PreferSameZone => {
                for pod in &mut self.pods {
                    pod.hints = vec![pod.zone];
                }
            }
        }
    }

    /// The webhook decides on the controller's write, while its cache still has the slice from before.
    fn write_through_webhook(&mut self) {
        self.fill_cache();
        let stored = self.slice();
        let hints_before: Vec<_> = self.pods.iter().map(|pod| pod.hints.clone()).collect();
        self.write_kubernetes_hints();
        let sent = self.slice();

        let cluster = self.cache.cluster();
        let mut snapshot = Snapshot::take(&cluster, Some(NAME));
        let decision = decide_write(
            &mut snapshot,
            Some(NAME),
            &SliceRecord::read(&sent),
            &StoredHints::of(&sent, Some(&stored)),
            &self.settings,
        );
        if let WeightsAction::Set(Some(weights)) = WeightsAction::of(&snapshot, &decision) {
            self.annotate(weights);
        }
        for (index, before) in hints_before.into_iter().enumerate() {
            if matches!(decision.endpoint(index), EndpointHints::Stored(_)) {
                self.pods[index].hints = before;
            }
        }
        self.apply(&decision);
    }

    fn slice(&self) -> EndpointSlice<Box<str>> {
        Deserialize::deserialize(&self.scene.slices[0]).unwrap()
    }

    pub fn write_endpoints(&mut self) {
        self.scene.slices[0]["endpoints"] = self.pods.iter().map(Pod::endpoint).collect();
    }

    fn annotate(&mut self, weights: &StoredWeights) {
        for (key, value) in StoredWeights::annotations(Some(weights)) {
            annotations(&mut self.scene.slices[0])[key] = value.into();
        }
    }

    pub fn store(&mut self, weights: &StoredWeights) {
        self.annotate(weights);
        // A confirmation or a gain that begins to count changes no hint, and nor does the need that
        // prepares Overlap for a loss.
        let cause = self.tracker.last_cause();
        let prepares_for_loss = cause == Some(ChangeCause::Measured)
            && weights.tuning().threshold == 0
            && !self.prefers_same_zone();
        let is_record = matches!(cause, Some(ChangeCause::Confirmed | ChangeCause::Counted));
        if !is_record && !prepares_for_loss {
            self.changes += 1;
        }
        self.writes += 1;
        self.plan();
        // The controller answers the leader's write with its own hints.
        if self.prefers_same_zone() {
            self.publish();
        }
    }

    /// The planner starts from the hints in the slice.
    pub(super) fn plan(&mut self) {
        self.fill_cache();
        let cluster = self.cache.cluster();
        let snapshot = Snapshot::take(&cluster, Some(NAME));
        self.apply(&decide_all(&snapshot, Some(NAME), &self.settings)[0]);
    }

    fn apply(&mut self, decision: &Decision) {
        let zones = &decision.capacity.capacity.zones;
        let letter = |zone: &u16| zones[usize::from(*zone)].name.parse::<char>().unwrap();

        let slice = &mut self.scene.slices[0];
        for (index, pod) in self.pods.iter_mut().enumerate() {
            match decision.endpoint(index) {
                EndpointHints::Zones(hint) => pod.hints = hint.zones().iter().map(letter).collect(),
                EndpointHints::Empty => pod.hints.clear(),
                EndpointHints::Sent(_) | EndpointHints::Stored(_) => {}
            }
            slice["endpoints"][index]["hints"] = hints(&pod.hints);
        }
        self.cache.apply_slice(&self.slice());
        self.weights = decision.weights();
    }

    pub(super) fn fill_cache(&mut self) {
        let (scene, now) = (&self.scene, self.now);
        self.cache.replace_all(now, |cache| {
            for node in &scene.nodes {
                cache.apply_node(&Deserialize::deserialize(node).unwrap(), now);
            }
            cache.apply_namespace(&Deserialize::deserialize(&scene.namespace).unwrap());
            for service in &scene.services {
                cache.apply_service(&Deserialize::deserialize(service).unwrap());
            }
            for slice in &scene.slices {
                cache.apply_slice(&Deserialize::deserialize(slice).unwrap());
            }
        });
    }

    pub fn is_frozen(&self) -> bool {
        Snapshot::take(&self.cache.cluster(), None)
            .capacity()
            .frozen
    }

    pub fn has_kubernetes_hints(&self) -> bool {
        let mut ready = self.pods.iter().filter(|pod| pod.is_ready);
        ready.all(|pod| pod.hints == [pod.zone])
    }

    pub fn has_hints(&self) -> bool {
        self.pods.iter().all(|pod| !pod.hints.is_empty())
    }
}
