//! Checks that the load follows the hints.
//!
//! It does not if connections outlive the hints, if pods are Ready but do no work, or if their CPU is mostly not traffic.
//! One Service can't tell these causes apart. With each of them, some pods seem to have capacity to spare, and the loop would
//! send them more and more traffic.

use std::collections::BTreeMap;

use super::layout::{Pod, float, mean};
use super::levels::{levels, quietest};
use super::measurement::Evidence;
use crate::cluster::pod_id::PodId;

/// A zone's pods must have this fraction of the load of other pods with the same clients.
const LEAST_OF_OTHERS: f64 = 0.7;

/// The load must move by this fraction of what new hints should move. Idle CPU does not move, so all of it is too much to ask.
const LEAST_EFFECT: f64 = 0.35;

/// If the hints should move less than this fraction of the average load, noise would decide the trial.
const LEAST_PLAN: f64 = 0.1;

/// The zone whose pods have the least load, in a window in which the load does not follow the hints.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lag {
    pub zone: usize,
    /// Their load, as a fraction of that of other pods.
    pub remaining: f64,
}

/// The zone whose pods have far less load than the pods of other zones that serve the same clients or fewer. No demand
/// explains that.
///
/// Example: a pod in zone a serves a and uses 300 millicores. A pod in zone c serves a and c, so the hints give it at least
/// as much traffic. If it uses 100, the load does not follow them.
pub(super) fn find_lag(evidence: &Evidence<'_>) -> Option<Lag> {
    let mut groups: BTreeMap<_, (&Pod, Vec<f64>)> = BTreeMap::new();
    for (pod, load) in evidence.layout.pods.iter().zip(&evidence.loads) {
        let group = groups.entry((pod.home, pod.serves));
        let (_, loads) = group.or_insert((pod, Vec::new()));
        loads.extend(load);
    }
    // For each zone: the load of its pods, and the least that they should have.
    let mut sums: BTreeMap<usize, (f64, f64)> = BTreeMap::new();
    for (pod, loads) in groups.values() {
        let others = groups
            .values()
            .filter(|(other, _)| gets_at_most(other, pod));
        let mut theirs: Vec<f64> = others.flat_map(|(_, loads)| loads).copied().collect();
        if let Some(zone) = pod.home
            && !theirs.is_empty()
        {
            theirs.sort_unstable_by(f64::total_cmp);
            let median = theirs[(theirs.len() - 1) / 2];
            let (measured, expected) = sums.entry(zone).or_default();
            *measured += loads.iter().sum::<f64>();
            *expected += median * float(loads.len());
        }
    }
    let lags = sums.into_iter().map(|(zone, (measured, expected))| Lag {
        zone,
        remaining: measured / expected,
    });
    let lags = lags.filter(|it| it.remaining < LEAST_OF_OTHERS);
    lags.min_by(|one, other| one.remaining.total_cmp(&other.remaining))
}

/// Whether `other` runs in another zone of the region, and the hints give it no clients that `pod` lacks.
fn gets_at_most(other: &Pod, pod: &Pod) -> bool {
    let mut served = other.serves.zones().iter();
    other.home != pod.home
        && other.region == pod.region
        && served.all(|zone| pod.serves.contains(*zone))
}

/// Tests the first learned weights: each pod's load must move as they plan. Each pod is compared with itself, so it does
/// not matter that pods differ in their CPU.
#[derive(Debug, Default)]
pub(super) struct Trial {
    /// The pods under the starting weights, sorted.
    before: Vec<(PodId, Load)>,
}

/// A pod's load, as multiples of the average.
#[derive(Debug, Clone, Copy)]
struct Load {
    measured: f64,
    planned: f64,
}

impl Trial {
    /// Adds a window under the starting weights to the mean of so many `windows`. `demand` has each zone's estimated share.
    pub(super) fn record(&mut self, evidence: &Evidence<'_>, demand: &[f64], windows: usize) {
        let mut pods = loads(evidence, demand);
        for (pod, load) in &mut pods {
            if let Some(before) = self.before(*pod) {
                load.measured =
                    before.measured + (load.measured - before.measured) / float(windows);
            }
        }
        self.before = pods;
    }

    /// Like [`find_lag`], for a window under the learned `weights`. If the pods were replaced meanwhile, or their hints
    /// barely changed, it finds nothing.
    ///
    /// Example: the hints should move two pods from 1.8 and 0.6 to 1.2 each. If they measure 1.7 and 0.7, the load has
    /// moved by a sixth of the plan, which is too little.
    pub(super) fn find_lag(&self, evidence: &Evidence<'_>, weights: &[f64]) -> Option<Lag> {
        let moves = loads(evidence, weights)
            .into_iter()
            .filter_map(|(pod, now)| {
                let before = self.before(pod)?;
                Some(Load {
                    measured: now.measured - before.measured,
                    planned: now.planned - before.planned,
                })
            });
        let moves: Vec<Load> = moves.collect();
        // The effect is the slope of a line through the measured and the planned moves.
        let offset = mean(moves.iter().map(|it| it.planned));
        let mut covariance = 0.0;
        let mut variance = 0.0;
        for pod in &moves {
            covariance += (pod.planned - offset) * pod.measured;
            variance += (pod.planned - offset).powi(2);
        }
        if variance < LEAST_PLAN.powi(2) || covariance >= LEAST_EFFECT * variance {
            return None;
        }
        let (quietest, remaining) = quietest(&levels(evidence))?;
        Some(Lag {
            zone: quietest.zone,
            remaining,
        })
    }

    fn before(&self, pod: PodId) -> Option<Load> {
        let index = self.before.binary_search_by_key(&pod, |(id, _)| *id).ok()?;
        Some(self.before[index].1)
    }
}

/// The sampled pods, sorted. Their planned load follows from `demand`.
fn loads(evidence: &Evidence<'_>, demand: &[f64]) -> Vec<(PodId, Load)> {
    let layout = evidence.layout;
    let average = mean(evidence.loads.iter().flatten().copied());
    let pods = layout.pods.iter().zip(&evidence.loads);
    let pods = pods.zip(layout.loads(demand));
    let loads = pods.filter_map(|((pod, sample), share)| {
        let load = Load {
            measured: (*sample)? / average,
            planned: share * float(layout.pods.len()),
        };
        Some((pod.id?, load))
    });
    let mut loads: Vec<_> = loads.collect();
    loads.sort_unstable_by_key(|(pod, _)| *pod);
    loads
}
