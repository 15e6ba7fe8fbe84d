//! Checks that the first weights which an overload brings move the load. CPU that is no traffic
//! would otherwise drive the weights ever further. Each pod is compared with itself, so it does not
//! matter that pods differ in their CPU.

use std::collections::BTreeMap;

use zonewise_hints::cluster::parse::pod_id::PodId;

use super::lag::Lag;
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::routing::{Routing, float, mean};
use crate::sample::zone_means::{quietest, zone_means};

/// Background CPU does not move, so this fraction of the planned move is enough.
const LEAST_EFFECT: f64 = 0.35;

/// Noise would decide a check whose plan is less than this fraction of the average load.
const LEAST_PLAN: f64 = 0.1;

/// A demand that is fitted to a sample also explains some of its noise, so it must show more.
const LEAST_EFFECT_AFTER_MOVE: f64 = 0.5;
const LEAST_PLAN_AFTER_MOVE: f64 = 0.3;

/// The load before the first weights.
#[derive(Debug, Clone)]
pub(crate) struct LoadBefore {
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

impl LoadBefore {
    /// Judges a window under the first weights. If the pods were replaced meanwhile, or their hints
    /// barely changed, it finds nothing.
    ///
    /// Example: the hints should move two pods from 1.8 and 0.6 to 1.2 each. If they measure 1.7
    /// and 0.7, the load has moved by a sixth of the plan, which is too little. But if the pods
    /// measure what the hints give to clients in other zones, the clients have moved.
    pub fn find_lag(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> Option<Lag> {
        // Zones that used all pods may have no clients, and then their new hints move nothing.
        let mut seen = self.demand.clone();
        for (share, serving) in seen.iter_mut().zip(&self.routing.serving) {
            if *serving == 0 {
                *share = 0.0;
            }
        }
        for demand in [&self.demand, &seen] {
            if self.effect(demand, demand, pod_loads, LEAST_PLAN)? >= LEAST_EFFECT {
                return None;
            }
        }
        let sampled = pod_loads.fit.shares();
        let after_move = self.effect(&self.demand, &sampled, pod_loads, LEAST_PLAN_AFTER_MOVE);
        if after_move >= Some(LEAST_EFFECT_AFTER_MOVE) {
            return None;
        }
        let (quietest, remaining) = quietest(&zone_means(pod_loads))?;
        let zone = service.zones()[quietest.zone].name.clone();
        Some(Lag { zone, remaining })
    }

    /// The fraction of the planned move that has taken effect, if the zones sent `demand_before`
    /// and now send `demand`. `None` if the plan moves less than `least_plan` of the average load.
    fn effect(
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
