//! Estimates each zone's demand from the pods' loads: non-negative least squares, regularized toward a *prior*, which
//! has the shares that are known beforehand.
//!
//! Example: two pods serve zone a and use 300 millicores each. One serves zone b and uses 100, and one serves both and
//! uses 400. Zone a has three pods and zone b has two, so `a/3 = 300`, `b/2 = 100` and `a/3 + b/2 = 400`. The demand is
//! 900 and 200.
//!
//! The loads often leave the demand open. A zone that uses all pods adds the same load to each, and so does background CPU.
//! The regularization then selects the solution that is nearest to the prior.

use super::routing::{Routing, float, mean};

/// The search ends when a round changes no share by more than this.
const PRECISION: f64 = 1e-7;

/// If the loads leave the demand open, the rounds that are needed grow with `1 / strength`.
const MAX_ROUNDS: usize = 5000;

/// Pods with the same hints, and so with the same expected load.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Peers {
    /// How many have a sample.
    pub sampled: usize,
    /// Their mean load.
    pub load: f64,
}

impl Peers {
    /// One for each of [`Routing::peers`]. `by_pod` has the load of each pod.
    pub(crate) fn all(routing: &Routing, by_pod: &[Option<f64>]) -> Vec<Self> {
        let groups = routing.by_peers(by_pod).map(|loads| Self {
            sampled: loads.iter().flatten().count(),
            load: mean(loads.iter().flatten().copied()),
        });
        groups.collect()
    }
}

/// What is known about the demand before the loads are.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Prior<'a> {
    /// Each zone's share.
    pub shares: &'a [f64],
    /// The weight of the regularization. The loads weigh about as much as there are zones.
    pub strength: f64,
}

/// An unknown share of the demand: that of one zone, or of all zones that use every pod.
struct UnknownShare {
    share: f64,
    prior: f64,
    /// The indexes of the groups of peers that get this traffic.
    groups: Vec<usize>,
    /// The load of each of their pods if the share is 1, as a multiple of the average.
    coefficient: f64,
}

impl UnknownShare {
    fn new(prior: f64, coefficient: f64) -> Self {
        Self {
            share: prior,
            prior,
            groups: Vec::new(),
            coefficient,
        }
    }

    /// Subtracts the load that `share` of this traffic explains.
    fn subtract_from(&self, residuals: &mut [f64], share: f64) {
        for &group in &self.groups {
            residuals[group] -= share * self.coefficient;
        }
    }
}

/// The demand of each zone, in the unit of the loads. `groups` has an item for each of [`Routing::peers`], and some load.
pub(crate) fn estimate(routing: &Routing, groups: &[Peers], prior: Prior<'_>) -> Vec<f64> {
    let pods = float(routing.pods.len());
    let total = total_load(routing, groups);

    // As multiples of the average, the loads have no unit, so one strength of the prior suits every Service.
    let relative_loads = groups
        .iter()
        .map(|group| group.load * pods / total)
        .collect();
    // A mean of many samples is more reliable than a mean of few.
    let weights: Vec<f64> = groups
        .iter()
        .map(|group| float(group.sampled) / pods)
        .collect();
    let mut unknowns = unknowns(routing, prior.shares);
    coordinate_descent(&mut unknowns, relative_loads, &weights, prior.strength);

    let (everywhere, by_zone) = unknowns.split_last().expect("one is for everywhere");
    let mut demand = Vec::with_capacity(prior.shares.len());
    for (zone, &prior_share) in prior.shares.iter().enumerate() {
        // The zones that use every pod have one unknown together, and divide it in the proportions of the prior.
        let share = if routing.serving[zone] > 0 {
            by_zone[zone].share
        } else if prior_share > 0.0 {
            everywhere.share * prior_share / everywhere.prior
        } else {
            0.0
        };
        demand.push(share * total);
    }
    demand
}

/// The load of all pods. A pod without a sample counts with the mean of its peers.
pub(crate) fn total_load(routing: &Routing, groups: &[Peers]) -> f64 {
    let groups = routing.peers().zip(groups);
    groups
        .map(|(pods, group)| group.load * float(pods.len()))
        .sum()
}

/// One unknown for each zone, and a last one for the zones that use every pod. Nothing distinguishes those zones from
/// each other, so they keep the proportions of the prior. If they have no share in it, they get no demand.
fn unknowns(routing: &Routing, prior: &[f64]) -> Vec<UnknownShare> {
    let pods = float(routing.pods.len());
    let mut unknowns = Vec::with_capacity(prior.len() + 1);
    let mut everywhere_prior = 0.0;
    for (&share, &serving) in prior.iter().zip(&routing.serving) {
        // For a zone that uses every pod, this divides by zero. Its unknown gets no groups, so it is never used.
        unknowns.push(UnknownShare::new(share, pods / f64::from(serving)));
        if serving == 0 {
            everywhere_prior += share;
        }
    }

    let mut everywhere = UnknownShare::new(everywhere_prior, 1.0);
    for (group, peers) in routing.peers().enumerate() {
        for zone in peers[0].serves.zones() {
            unknowns[usize::from(*zone)].groups.push(group);
        }
        if everywhere.prior > 0.0 {
            everywhere.groups.push(group);
        }
    }
    unknowns.push(everywhere);
    unknowns
}

/// Minimizes `sum(weight * residual²) + strength * sum((share - prior)²)`, by solving for one unknown at a time. `loads`
/// and `weights` have an item for each group of peers.
fn coordinate_descent(
    unknowns: &mut [UnknownShare],
    loads: Vec<f64>,
    weights: &[f64],
    strength: f64,
) {
    let mut residuals = loads;
    for unknown in &*unknowns {
        unknown.subtract_from(&mut residuals, unknown.share);
    }

    for _ in 0..MAX_ROUNDS {
        let mut largest_step: f64 = 0.0;
        for unknown in &mut *unknowns {
            if unknown.groups.is_empty() {
                continue;
            }

            // The sum is a parabola in each unknown, so `slope / curvature` leads straight to its minimum.
            let mut slope = strength * (unknown.prior - unknown.share);
            let mut curvature = strength;
            for &group in &unknown.groups {
                slope += weights[group] * unknown.coefficient * residuals[group];
                curvature += weights[group] * unknown.coefficient * unknown.coefficient;
            }
            // A share can't be negative.
            let step = (slope / curvature).max(-unknown.share);

            unknown.share += step;
            unknown.subtract_from(&mut residuals, step);
            largest_step = largest_step.max(step.abs());
        }
        if largest_step < PRECISION {
            return;
        }
    }
}
