//! Checks that the load follows the hints.
//!
//! It does not if connections outlive the hints, if pods are Ready but do no work, or if their CPU is mostly not traffic.
//! One Service can't tell these causes apart. With each of them, some pods seem to have capacity to spare, and the loop would
//! send them more and more traffic.
//!
//! Either of two signs shows it:
//!
//! - The pods of one zone use under 70 % of the CPU of other pods that serve the same clients.
//! - After the first change to learned weights, the pods' CPU changes by less than 35 % of what the new hints predict.

use std::collections::BTreeMap;

use super::lag::Lag;
use crate::cluster::pod_id::PodId;
use crate::load::sample::measurement::PodLoads;
use crate::load::sample::namespace::CachedService;
use crate::load::sample::routing::{Pod, float, mean};
use crate::load::sample::zone_means::{quietest, zone_means};

/// A zone's pods must have this fraction of the load of other pods with the same clients.
const LEAST_OF_OTHERS: f64 = 0.7;

/// The load must move by this fraction of what new hints should move. Idle CPU does not move, so all of it is too much to ask.
const LEAST_EFFECT: f64 = 0.35;

/// If the hints should move less than this fraction of the average load, noise would decide the test.
const LEAST_PLAN: f64 = 0.1;

/// The zone whose pods have far less load than the pods of other zones that serve the same clients or fewer. No demand
/// explains that.
///
/// Example: a pod in zone a serves a and uses 300 millicores. A pod in zone c serves a and c, so the hints give it at least
/// as much traffic. If it uses 100, the load does not follow them.
pub(in crate::load) fn find_lag(
    service: &CachedService<'_>,
    pod_loads: &PodLoads<'_>,
) -> Option<Lag> {
    // The pods of a group run in the same zone and serve the same zones, so one of them stands for all.
    let mut groups: BTreeMap<_, (&Pod, Vec<f64>)> = BTreeMap::new();
    for (pod, load) in pod_loads.routing.pods.iter().zip(&pod_loads.by_pod) {
        let group = groups.entry((pod.zone, pod.serves));
        let (_, loads) = group.or_insert((pod, Vec::new()));
        loads.extend(load);
    }

    // For each zone: the load of its pods, and the least that they should have.
    let mut sums: BTreeMap<usize, (f64, f64)> = BTreeMap::new();
    for (pod, loads) in groups.values() {
        let Some(zone) = pod.zone else {
            continue;
        };
        let mut reference_loads: Vec<f64> = Vec::new();
        for (other, other_loads) in groups.values() {
            if is_lower_bound_for(other, pod) {
                reference_loads.extend(other_loads);
            }
        }
        if reference_loads.is_empty() {
            continue;
        }

        // The lower median, so that one busy pod does not raise what is expected of all others.
        reference_loads.sort_unstable_by(f64::total_cmp);
        let median = reference_loads[(reference_loads.len() - 1) / 2];
        let (measured, expected) = sums.entry(zone).or_default();
        *measured += loads.iter().sum::<f64>();
        *expected += median * float(loads.len());
    }

    let all_zones = sums.into_iter().map(|(zone, (measured, expected))| Lag {
        zone: service.zones()[zone].name.clone(),
        remaining: measured / expected,
    });
    let lagging = all_zones.filter(|lag| lag.remaining < LEAST_OF_OTHERS);
    lagging.min_by(|one, other| one.remaining.total_cmp(&other.remaining))
}

/// Whether `other` runs in another zone of the region, and the hints give it no clients that `pod` lacks.
fn is_lower_bound_for(other: &Pod, pod: &Pod) -> bool {
    let mut served = other.serves.zones().iter();
    other.zone != pod.zone
        && other.region == pod.region
        && served.all(|zone| pod.serves.contains(*zone))
}

/// Tests the first learned weights: each pod's load must move as they plan. Each pod is compared with itself, so it does
/// not matter that pods differ in their CPU.
///
/// No sample shows the demand of a zone that uses all pods. It may have no clients, and then its new
/// hints move nothing. So the load lags only if it does so with and without the demand of such zones.
#[derive(Debug, Default)]
pub(in crate::load) struct StepTest {
    estimated: Step,
    without_unseen: Step,
}

/// The load before a change of the hints, under one assumed demand.
#[derive(Debug, Default)]
pub(in crate::load) struct Step {
    /// Each zone's share. The same demand applies before and after, so only the hints plan a move.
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

impl StepTest {
    /// Adds a window under the starting weights to the mean of so many `windows`. `demand` has each zone's estimated share.
    pub(in crate::load) fn record(
        &mut self,
        pod_loads: &PodLoads<'_>,
        demand: &[f64],
        windows: usize,
    ) {
        let mut seen = demand.to_vec();
        for (share, serving) in seen.iter_mut().zip(&pod_loads.routing.serving) {
            if *serving == 0 {
                *share = 0.0;
            }
        }
        self.estimated.record(pod_loads, demand.to_vec(), windows);
        self.without_unseen.record(pod_loads, seen, windows);
    }

    /// Like [`find_lag`], for a window under the learned weights. If the pods were replaced meanwhile, or their hints
    /// barely changed, it finds nothing.
    ///
    /// Example: the hints should move two pods from 1.8 and 0.6 to 1.2 each. If they measure 1.7 and 0.7, the load has
    /// moved by a sixth of the plan, which is too little.
    pub(in crate::load) fn find_lag(
        &self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
    ) -> Option<Lag> {
        if !self.estimated.lags(pod_loads) || !self.without_unseen.lags(pod_loads) {
            return None;
        }
        let (quietest, remaining) = quietest(&zone_means(pod_loads))?;
        Some(Lag {
            zone: service.zones()[quietest.zone].name.clone(),
            remaining,
        })
    }
}

impl Step {
    pub(in crate::load) fn record(
        &mut self,
        pod_loads: &PodLoads<'_>,
        demand: Vec<f64>,
        windows: usize,
    ) {
        let mut pods = relative_loads(pod_loads, &demand);
        for (pod, load) in &mut pods {
            if let Some(before) = self.before(*pod) {
                load.measured =
                    before.measured + (load.measured - before.measured) / float(windows);
            }
        }
        self.before = pods;
        self.demand = demand;
    }

    fn lags(&self, pod_loads: &PodLoads<'_>) -> bool {
        let effect = self.effect(pod_loads, LEAST_PLAN);
        effect.is_some_and(|effect| effect < LEAST_EFFECT)
    }

    /// The fraction of the planned move that has taken effect. `None` if the hints plan to move
    /// less than `least_plan` of the average load.
    pub(in crate::load) fn effect(&self, pod_loads: &PodLoads<'_>, least_plan: f64) -> Option<f64> {
        // If a zone has come or gone, the recorded demand belongs to other zones.
        if self.demand.len() != pod_loads.routing.serving.len() {
            return None;
        }
        let mut moves = Vec::new();
        for (pod, now) in relative_loads(pod_loads, &self.demand) {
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
    pub(in crate::load) fn distance(&self, pod_loads: &PodLoads<'_>) -> f64 {
        let pods = relative_loads(pod_loads, &self.demand);
        let moved = |(pod, now): &(PodId, Load)| Some(now.measured - self.load_of(*pod)?);
        mean(pods.iter().filter_map(moved).map(|it| it.powi(2))).sqrt()
    }

    /// The recorded load of a pod, as a multiple of the average.
    pub(in crate::load) fn load_of(&self, pod: PodId) -> Option<f64> {
        Some(self.before(pod)?.measured)
    }

    fn before(&self, pod: PodId) -> Option<Load> {
        let index = self.before.binary_search_by_key(&pod, |(id, _)| *id).ok()?;
        Some(self.before[index].1)
    }
}

/// The sampled pods, sorted. Their planned load follows from `demand`.
fn relative_loads(pod_loads: &PodLoads<'_>, demand: &[f64]) -> Vec<(PodId, Load)> {
    let routing = pod_loads.routing;
    let average = mean(pod_loads.by_pod.iter().flatten().copied());
    let shares = routing.loads(demand);

    let mut loads = Vec::new();
    for ((pod, sample), share) in routing.pods.iter().zip(&pod_loads.by_pod).zip(shares) {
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
