//! The estimate of the zones' shares that the leader carries from window to window. Evidence moves it, and without
//! evidence it fades back to the starting weights.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::estimator::{Peers, Prior, estimate};
use super::layout::{Layout, float};
use super::measurement::Evidence;
use super::shares::unit;
use crate::planner::capacity::Zone;

/// How far each window moves the estimate toward the starting weights.
const FADE: f64 = 0.01;

/// The last estimate weighs as much as the samples of this many pods in each zone.
const INERTIA: f64 = 2.5;

/// If it misses some pods' work by more than this fraction of the average, the clients have moved. It then weighs almost
/// nothing, because the steps in between would only lead to plans for a demand that never existed.
const SURPRISE: f64 = 0.5;
const INERTIA_AFTER_MOVE: f64 = 0.1;

/// The estimate is near the starting weights if no share exceeds its starting share by more than this fraction.
pub(super) const NEAR: f64 = 0.1;

/// A share up to this is near any starting share, also one of zero.
const SMALL: f64 = 0.02;

/// Idle CPU hides a part of each difference in traffic. How much is unknown, but no pod uses less than its idle CPU. The
/// estimate takes this fraction of the least busy pods' CPU for idle.
const IDLE_OF_LEAST: f64 = 0.4;

/// No share becomes quite zero, so that a zone that uses all pods can get its demand back.
const TRACE: f64 = 1e-6;

/// In zone order.
#[derive(Debug, Default)]
pub(super) struct Demand(Box<[ZoneShare]>);

#[derive(Debug)]
struct ZoneShare {
    name: Arc<str>,
    starting: f64,
    share: f64,
}

impl Demand {
    /// Begins with `shares`. Both slices are in zone order.
    pub(super) fn new(zones: &[Zone], starting: &[f64], shares: &[f64]) -> Self {
        let zones = zones.iter().zip(starting).zip(shares);
        let zones = zones.map(|((zone, starting), share)| ZoneShare {
            name: zone.name.clone(),
            starting: *starting,
            share: *share,
        });
        Self(zones.collect())
    }

    pub(super) fn shares(&self) -> Vec<f64> {
        unit(self.0.iter().map(|zone| zone.share.max(TRACE)))
    }

    /// Adopts the present zones and starting weights. A new zone gets its starting share. If `shifts`, each share moves as
    /// far as its starting share did. Returns whether any moved.
    pub(super) fn follow(&mut self, zones: &[Zone], starting: &[f64], shifts: bool) -> bool {
        let known: BTreeMap<&str, &ZoneShare> = self.0.iter().map(|it| (&*it.name, it)).collect();
        let mut has_moved = false;
        let mut shares = starting.to_vec();
        for (zone, share) in zones.iter().zip(&mut shares) {
            let Some(known) = known.get(&*zone.name) else {
                continue;
            };
            let shift = if shifts { *share - known.starting } else { 0.0 };
            has_moved |= shift.abs() > TRACE;
            *share = known.share + shift;
        }
        *self = Self::new(zones, starting, &shares);
        self.set(self.shares());
        has_moved
    }

    /// The share by which the starting weights have moved since [`Self::follow`].
    pub(super) fn start_moved(&self, zones: &[Zone], starting: &[f64]) -> f64 {
        let before = |zone: &Zone| self.0.iter().find(|it| it.name == zone.name);
        let rises = zones
            .iter()
            .zip(starting)
            .map(|(zone, now)| now - before(zone).map_or(0.0, |it| it.starting));
        rises.map(|rise| rise.max(0.0)).sum()
    }

    pub(super) fn fade(&mut self) {
        for zone in &mut self.0 {
            zone.share += FADE * (zone.starting - zone.share);
        }
    }

    pub(super) fn forget(&mut self) {
        for zone in &mut self.0 {
            zone.share = zone.starting;
        }
    }

    /// Takes one damped least-squares step. With ten pods in each zone, it goes four fifths of the way.
    pub(super) fn learn(&mut self, evidence: &Evidence<'_>) {
        let layout = evidence.layout;
        let served = layout.serving.iter().filter(|pods| **pods > 0).count();
        let zones = float(served.max(self.0.len().min(3)));
        let shares = self.shares();
        let work = work(evidence);
        let inertia = if largest_miss(layout, &work, &shares) > SURPRISE {
            INERTIA_AFTER_MOVE
        } else {
            INERTIA
        };
        let prior = Prior {
            shares: &shares,
            pull: inertia * zones * zones / float(layout.pods.len()),
        };
        let demand = estimate(layout, &work, prior);
        if demand.iter().sum::<f64>() > 0.0 {
            self.set(unit(demand.into_iter()));
        }
    }

    pub(super) fn is_near_start(&self) -> bool {
        let limit = |starting: f64| SMALL.max(starting * (1.0 + NEAR));
        self.0.iter().all(|zone| zone.share <= limit(zone.starting))
    }

    fn set(&mut self, shares: Vec<f64>) {
        for (zone, share) in self.0.iter_mut().zip(shares) {
            zone.share = share;
        }
    }
}

/// The most by which `shares` miss the `work` of a group of peers, as a fraction of the average.
fn largest_miss(layout: &Layout, work: &[Peers], shares: &[f64]) -> f64 {
    let groups = layout.peers().zip(work);
    let total: f64 = groups.map(|(pods, it)| it.load * float(pods.len())).sum();
    let expected = layout.loads(shares);
    let groups = layout.by_peers(&expected).zip(work);
    let misses = groups.map(|(expected, it)| (it.load / total - expected[0]).abs());
    misses.fold(0.0, f64::max) * float(layout.pods.len())
}

/// The loads without their idle part. Regions differ in their load, so each has an idle part of its own.
fn work(evidence: &Evidence<'_>) -> Vec<Peers> {
    if !evidence.is_cpu {
        return evidence.peers.clone();
    }
    let groups = || evidence.layout.peers().zip(&evidence.peers);
    let mut least: BTreeMap<Option<u16>, f64> = BTreeMap::new();
    for (pods, peers) in groups() {
        let known = least.entry(pods[0].region).or_insert(peers.load);
        *known = known.min(peers.load);
    }
    let work = groups().map(|(pods, peers)| Peers {
        load: peers.load - IDLE_OF_LEAST * least[&pods[0].region],
        ..*peers
    });
    work.collect()
}
