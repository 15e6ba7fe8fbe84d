//! Writes the slice, as the EndpointSlice controller and the webhook do.

use serde::Deserialize;
use zonewise_core::cluster::weights::StoredWeights;
use zonewise_core::decide::{EndpointHints, Snapshot, decide_all};
use zonewise_core::load::ChangeCause;
use zonewise_core::settings::Settings;

use super::{NAME, Pod, World, annotations};
use crate::builders::hints;

/// What sets the hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Router {
    Zonewise,
    NoHints,
    PreferSameZone,
}

impl World {
    /// Call this after a change of the pods or of `scene`.
    pub fn publish(&mut self) {
        self.write_endpoints();
        self.plan();
    }

    pub fn write_endpoints(&mut self) {
        self.scene.slices[0]["endpoints"] = self.pods.iter().map(Pod::endpoint).collect();
    }

    pub fn store(&mut self, weights: &StoredWeights) {
        for (key, value) in StoredWeights::annotations(Some(weights)) {
            annotations(&mut self.scene.slices[0])[key] = value.into();
        }
        // A confirmation changes no hint.
        if self.tracker.last_cause() != Some(ChangeCause::Confirmed) {
            self.changes += 1;
        }
        self.plan();
    }

    pub(super) fn plan(&mut self) {
        match self.router {
            Router::Zonewise => self.plan_with_zonewise(),
            Router::NoHints => self.pods.iter_mut().for_each(|pod| pod.hints.clear()),
            Router::PreferSameZone => {
                for pod in &mut self.pods {
                    pod.hints = vec![pod.zone];
                }
            }
        }
    }

    /// The planner starts from the hints in the slice.
    fn plan_with_zonewise(&mut self) {
        self.fill_cache();
        let cluster = self.cache.cluster();
        let snapshot = Snapshot::take(&cluster, Some(NAME));
        let decision = decide_all(&snapshot, Some(NAME), &Settings::default()).remove(0);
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
        self.cache
            .apply_slice(&Deserialize::deserialize(&*slice).unwrap());
        self.weights = decision.weights();
    }

    fn fill_cache(&mut self) {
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

    pub fn has_hints(&self) -> bool {
        self.pods.iter().all(|pod| !pod.hints.is_empty())
    }
}
