//! Gives the sample Service `cart` a past: a burst of one zone's clients, and the return from the spread.
//!
//! Only the demand is made up. The loop's own rules see the CPU that follows from it, and the planner sets the hints.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use zonewise_core::cluster::pod_metrics::IDLE_CORES;
use zonewise_core::cluster::pod_resources::PodResources;
use zonewise_core::cluster::samples::{Revision, Sample, Samples};
use zonewise_core::cluster::store::StoreRules;
use zonewise_core::cluster::weights::StoredWeights;
use zonewise_core::files::Objects;
use zonewise_core::report::{Filter, Report};
use zonewise_core::settings::Settings;
use zonewise_server::status::{Replay, StatusState};

const NAME: &str = "cart";
pub(super) const SERVICE: &str = "shop/cart";

const WINDOWS: u32 = 60;
const BURST: std::ops::Range<u32> = 20..22;
const SAMPLE_LENGTH: SignedDuration = SignedDuration::from_secs(15);

/// The cores that the clients of each zone need. They match the samples in `examples/demo.yaml`.
const USUAL_DEMAND: [(&str, f64); 3] = [("zone-a", 0.77), ("zone-b", 0.215), ("zone-c", 0.215)];
const BURST_DEMAND: [(&str, f64); 3] = [("zone-a", 0.77), ("zone-b", 0.215), ("zone-c", 0.8)];

/// The CPU limit of each pod, in cores.
const LIMIT: f64 = 0.5;

/// Plays the last hour into the timeline of `status`.
pub(super) fn play(sample: &Objects, status: &StatusState) {
    let mut objects = sample.clone();
    let is_own = |slice: &Value| slice["metadata"]["labels"]["kubernetes.io/service-name"] == NAME;
    objects.slices.retain(is_own);

    let mut replay = status.replay(SERVICE);
    let start = Timestamp::now() - Replay::WINDOW * WINDOWS;
    let mut writer = objects.load(StoreRules::default(), start);
    for window in 0..=WINDOWS {
        let now = start + Replay::WINDOW * window;
        let demand = if BURST.contains(&window) {
            BURST_DEMAND
        } else {
            USUAL_DEMAND
        };
        let samples = samples(&objects.slices[0], demand, now);
        if let Some(weights) = replay.observe(&writer.cluster(), &samples, now) {
            store(&mut objects, &weights, now);
            writer = objects.load(StoreRules::default(), now);
        }
    }
}

/// The CPU of each pod, if each zone's clients use the pods that are hinted for it.
fn samples(slice: &Value, demand: [(&str, f64); 3], now: Timestamp) -> Samples {
    let endpoints = || slice["endpoints"].as_array().into_iter().flatten();
    let serves = |endpoint: &Value, zone: &str| {
        let mut hints = endpoint["hints"]["forZones"]
            .as_array()
            .into_iter()
            .flatten();
        hints.any(|hint| hint["name"] == zone)
    };

    let mut all = Vec::new();
    for endpoint in endpoints() {
        let mut load = 0.0;
        for (zone, cores) in demand {
            if serves(endpoint, zone) {
                let pods = endpoints().filter(|it| serves(it, zone));
                load += cores / pods.map(|_| 1.0).sum::<f64>();
            }
        }
        let pod = endpoint["targetRef"]["name"].as_str().unwrap_or_default();
        all.push(Sample {
            pod: pod.into(),
            load: f64::min(load, LIMIT),
            from: now - SAMPLE_LENGTH,
            to: now,
            revision: Some(Revision::new(NAME, "sample")),
        });
    }

    let template = all[0].template();
    let pod = json!({"spec": {"resources": {"limits": {"cpu": LIMIT.to_string()}}}});
    let mut samples = Samples::new(all, IDLE_CORES);
    samples.set_resources(template, Arc::new(PodResources::read(&pod)));
    samples
}

/// Writes the weights on the slice, and the hints that the webhook would give it then.
fn store(objects: &mut Objects, weights: &StoredWeights, now: Timestamp) {
    for (key, value) in StoredWeights::annotations(Some(weights)) {
        let patch = json!({"metadata": {"annotations": {key: value}}});
        json_patch::merge(&mut objects.slices[0], &patch);
    }
    let cluster = objects.load(StoreRules::default(), now).cluster();
    let plan = Report::new(&cluster, &Settings::default(), objects, &Filter::default());
    objects.slices = plan.services.into_iter().flat_map(|it| it.stored).collect();
}
