//! Compares each pod with itself before a change of the hints, so it does not matter that pods
//! differ in their CPU.

use crate::cluster::pod_id::PodId;
use crate::load::sample::measurement::PodLoads;
use crate::load::sample::routing::{Routing, float, mean};

/// The load before a change of the hints, under one assumed demand.
#[derive(Debug, Default)]
pub(in crate::load) struct Step {
    /// Each zone's share. If it also applies afterwards, only the hints plan a move.
    demand: Vec<f64>,
    /// Sorted.
    before: Vec<(PodId, Load)>,
}

/// A pod's load, as multiples of the average.
#[derive(Debug, Clone, Copy)]
struct Load {
    measured: f64,
    planned: f64,
}

impl Step {
    /// `loads` has an item for each pod of the `routing`.
    pub fn new(routing: &Routing, loads: &[Option<f64>], demand: Vec<f64>) -> Self {
        let before = relative_loads(routing, loads, &demand);
        Self { demand, before }
    }

    /// The fraction of the planned move that has taken effect. `None` if the hints plan to move
    /// less than `least_plan` of the average load.
    pub fn effect(&self, pod_loads: &PodLoads<'_>, least_plan: f64) -> Option<f64> {
        self.effect_under(&self.demand, pod_loads, least_plan)
    }

    /// The same if the clients have moved too, so that the present hints carry this `demand`.
    pub fn effect_under(
        &self,
        demand: &[f64],
        pod_loads: &PodLoads<'_>,
        least_plan: f64,
    ) -> Option<f64> {
        // If a zone has come or gone, the recorded demand belongs to other zones.
        if self.demand.len() != pod_loads.routing.serving.len() {
            return None;
        }
        let mut moves = Vec::new();
        for (pod, now) in relative_loads(pod_loads.routing, &pod_loads.by_pod, demand) {
            if let Some(before) = self.before(pod) {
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

    /// The root mean square of how far the pods' loads have moved, as a fraction of the average.
    pub fn distance(&self, pod_loads: &PodLoads<'_>) -> f64 {
        let pods = relative_loads(pod_loads.routing, &pod_loads.by_pod, &self.demand);
        let moved = |(pod, now): &(PodId, Load)| Some(now.measured - self.before(*pod)?.measured);
        mean(pods.iter().filter_map(moved).map(|it| it.powi(2))).sqrt()
    }

    fn before(&self, pod: PodId) -> Option<Load> {
        let index = self.before.binary_search_by_key(&pod, |(id, _)| *id).ok()?;
        Some(self.before[index].1)
    }
}

/// The sampled pods, sorted. Their planned load follows from `demand`.
fn relative_loads(
    routing: &Routing,
    samples: &[Option<f64>],
    demand: &[f64],
) -> Vec<(PodId, Load)> {
    let average = mean(samples.iter().flatten().copied());
    let shares = routing.loads(demand);

    let mut loads = Vec::new();
    for ((pod, sample), share) in routing.pods.iter().zip(samples).zip(shares) {
        if let Some(id) = pod.id
            && let Some(sample) = sample
        {
            let load = Load {
                measured: sample / average,
                planned: share * float(routing.pods.len()),
            };
            loads.push((id, load));
        }
    }
    loads.sort_unstable_by_key(|(pod, _)| *pod);
    loads
}
