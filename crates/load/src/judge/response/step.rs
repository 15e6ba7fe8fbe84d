//! Compares each pod with itself before a change of the hints, so it does not matter that pods
//! differ in their CPU.

use std::collections::BTreeMap;

use zonewise_hints::cluster::parse::pod_id::PodId;

use crate::sample::measurement::PodLoads;
use crate::sample::routing::{Routing, float, mean};

/// The load before a change of the hints.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub routing: Routing,
    /// That of each pod of the `routing`.
    pub loads: Vec<Option<f64>>,
    /// Each zone's estimated share.
    pub demand: Vec<f64>,
}

/// A pod's load, as multiples of the average.
#[derive(Debug, Clone, Copy)]
struct Load {
    measured: f64,
    planned: f64,
}

impl Step {
    /// The fraction of the planned move that has taken effect, if the zones sent `demand_before`
    /// and now send `demand`. `None` if the plan moves less than `least_plan` of the average load.
    pub fn effect(
        &self,
        demand_before: &[f64],
        demand: &[f64],
        pod_loads: &PodLoads<'_>,
        least_plan: f64,
    ) -> Option<f64> {
        // If a zone has come or gone, the recorded demand belongs to other zones.
        if self.demand.len() != pod_loads.routing.serving.len() {
            return None;
        }
        let before = relative_loads(&self.routing, &self.loads, demand_before);
        let mut moves = Vec::new();
        for (pod, now) in relative_loads(pod_loads.routing, &pod_loads.by_pod, demand) {
            if let Some(before) = before.get(&pod) {
                moves.push(Load {
                    measured: now.measured - before.measured,
                    planned: now.planned - before.planned,
                });
            }
        }

        // Linear regression of the measured moves on the planned ones. The slope, `covariance / variance`, is the
        // fraction of the plan that took effect.
        let mean_planned = mean(moves.iter().map(|pod| pod.planned));
        let mut covariance = 0.0;
        let mut variance = 0.0;
        for pod in &moves {
            covariance += (pod.planned - mean_planned) * pod.measured;
            variance += (pod.planned - mean_planned).powi(2);
        }
        if variance < least_plan.powi(2) {
            return None;
        }
        Some(covariance / variance)
    }
}

/// The sampled pods. Their planned load follows from `demand`.
fn relative_loads(
    routing: &Routing,
    samples: &[Option<f64>],
    demand: &[f64],
) -> BTreeMap<PodId, Load> {
    let average = mean(samples.iter().flatten().copied());
    let shares = routing.loads(demand);

    let mut loads = BTreeMap::new();
    for ((pod, sample), share) in routing.pods.iter().zip(samples).zip(shares) {
        if let (Some(id), Some(sample)) = (pod.id, sample) {
            let load = Load {
                measured: sample / average,
                planned: share * float(routing.pods.len()),
            };
            loads.insert(id, load);
        }
    }
    loads
}
