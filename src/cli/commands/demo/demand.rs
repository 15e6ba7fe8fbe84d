//! The CPU that the sample's pods use for a made-up demand, under the hints of their slice.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use zonewise_hints::cluster::usage::pod_metrics::IDLE_CORES;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Revision, Sample, Samples};

/// The CPU limit of each pod, in cores.
pub(super) const LIMIT: f64 = 0.5;

const SAMPLE_LENGTH: SignedDuration = SignedDuration::from_secs(15);

/// The cores that the clients of each zone need.
#[derive(Clone, Copy)]
pub(super) struct DemoDemand(pub [(&'static str, f64); 3]);

impl DemoDemand {
    /// Each pod's name, and the cores that it needs if clients follow the hints.
    pub(super) fn by_pod(self, slice: &Value) -> Vec<(&str, f64)> {
        let endpoints = || slice["endpoints"].as_array().into_iter().flatten();
        let mut all = Vec::new();
        for endpoint in endpoints() {
            let mut load = 0.0;
            for (zone, cores) in self.0 {
                if serves(endpoint, zone) {
                    let pods = endpoints().filter(|it| serves(it, zone));
                    load += cores / pods.map(|_| 1.0).sum::<f64>();
                }
            }
            let pod = endpoint["targetRef"]["name"].as_str().unwrap_or_default();
            all.push((pod, load));
        }
        all
    }

    /// What metrics-server would report. No pod exceeds its limit.
    pub(super) fn samples(self, slice: &Value, now: Timestamp) -> Samples {
        let template = Revision::new("sample", "1");
        let all = self.by_pod(slice).into_iter().map(|(pod, load)| Sample {
            pod: pod.into(),
            load: load.min(LIMIT),
            from: now - SAMPLE_LENGTH,
            to: now,
            revision: Some(template),
        });
        let pod = json!({"spec": {"resources": {"limits": {"cpu": LIMIT.to_string()}}}});
        let mut samples = Samples::new(all, IDLE_CORES);
        samples.set_resources(template, Arc::new(PodResources::read(&pod)));
        samples
    }
}

/// Without hints, a pod serves every zone.
fn serves(endpoint: &Value, zone: &str) -> bool {
    let hints = endpoint["hints"]["forZones"].as_array();
    hints.is_none_or(|hints| hints.iter().any(|hint| hint["name"] == zone))
}
