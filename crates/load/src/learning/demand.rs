//! The estimate of the zones' shares that the leader carries from window to window. Samples move it, and with
//! each it also fades a little toward the starting weights.
//!
//! If the samples are close to what the estimate predicts, it moves only a little, which smooths out noise. A large
//! difference means that the clients have moved, so the estimate follows almost at once.
//!
//! Where the load can't tell zones apart, as when two use the same pods, only the fading moves the estimate between them.
//!
//! A pod uses some CPU without any request. The estimate assumes that this is 40 % of what the least busy pods use. If the
//! true part is larger, the loop corrects only larger overloads. If it is smaller, the loop lends a busy zone a few more
//! pods than it needs. Under a spread, a small difference in load stands for a large one in demand, so a wrong guess would
//! move the estimate far. It then assumes the part up to 40 % that fits best.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::sample::estimator::{Peers, Prior, estimate, total_load};
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::routing::{Routing, float};
use crate::sample::shares::{NEAR, normalize};

/// How far each window moves the estimate toward the starting weights.
const FADE: f64 = 0.01;

/// The last estimate weighs as much as the samples of this many pods in each zone.
const PRIOR_PODS: f64 = 2.5;

/// If the last estimate misses some pods' load by more than this fraction of the average, the clients have moved.
const MAX_RESIDUAL: f64 = 0.5;

/// After such a move, the last estimate weighs almost nothing. Small steps toward the new demand would only lead to plans
/// for a demand that never existed. The same holds under a spread: the pods' loads then differ little whatever the demand
/// is, and the usual weight would drown these differences.
const PRIOR_PODS_IN_DOUBT: f64 = 0.05;

/// Pods that serve several zones show a move of the demand only faintly. With the usual weight, a
/// borrowing would long outlast its cause.
const PRIOR_PODS_IF_SHARED: f64 = 0.5;

/// A share up to this is near any starting share, also one of zero.
const NEGLIGIBLE_SHARE: f64 = 0.02;

/// No pod uses less than its background CPU, so that is a fraction of the least busy pods' CPU. The first of these is the usual
/// guess.
const BACKGROUND_FRACTIONS: [f64; 5] = [0.4, 0.3, 0.2, 0.1, 0.0];

/// No share becomes quite zero. The estimator gives no demand to a zone that has no share and uses all pods, so such a
/// zone could never get its demand back.
const MIN_SHARE: f64 = 1e-6;

/// How a sample moves the estimate.
#[derive(Clone, Copy, Default)]
pub(crate) struct Learning {
    /// Whether all CPU counts as demand.
    pub counts_background_cpu: bool,
    /// Whether the last estimate weighs almost nothing.
    pub replaces_estimate: bool,
    /// Whether it weighs little, because pods serve several zones.
    pub shares_pods: bool,
}

/// Each zone's estimated share of the traffic, in zone order.
#[derive(Debug, Clone, Default)]
pub(crate) struct DemandEstimate(Box<[ZoneShare]>);

#[derive(Debug, Clone)]
struct ZoneShare {
    name: Arc<str>,
    /// The zone's share of the starting weights, as of the last [`DemandEstimate::rebase`].
    starting: f64,
    share: f64,
}

impl DemandEstimate {
    /// Begins with `shares`, which are in zone order.
    pub(crate) fn new(service: &CachedService<'_>, shares: &[f64]) -> Self {
        let zones = service.zones().iter().zip(&service.starting).zip(shares);
        let zones = zones.map(|((zone, starting), share)| ZoneShare {
            name: zone.name.clone(),
            starting: *starting,
            share: *share,
        });
        Self(zones.collect())
    }

    pub(crate) fn shares(&self) -> Vec<f64> {
        normalize(self.0.iter().map(|zone| zone.share.max(MIN_SHARE)))
    }

    /// Adopts the present zones and starting weights. A new zone gets its starting share. With
    /// callers, each share moves as far as its starting share did. Returns whether any did.
    ///
    /// Example: callers move, and a zone's starting share rises from 0.3 to 0.4. Its estimate of 0.5 becomes 0.6.
    pub(crate) fn rebase(&mut self, service: &CachedService<'_>) -> bool {
        let known: BTreeMap<&str, &ZoneShare> =
            self.0.iter().map(|zone| (&*zone.name, zone)).collect();
        let mut has_moved = false;
        let mut shares = service.starting.clone();
        for (zone, share) in service.zones().iter().zip(&mut shares) {
            let Some(known) = known.get(&*zone.name) else {
                continue;
            };
            let shift = if service.has_callers() {
                *share - known.starting
            } else {
                0.0
            };
            has_moved |= shift.abs() > MIN_SHARE;
            *share = known.share + shift;
        }

        *self = Self::new(service, &shares);
        // A shift can make a share negative, and zones that come or go change the sum.
        self.set(self.shares());
        has_moved
    }

    /// The share of the starting weights that has moved to other zones since [`Self::rebase`].
    pub(crate) fn starting_weights_moved(&self, service: &CachedService<'_>) -> f64 {
        // What one zone gains, another loses, so only the gains count.
        let mut moved = 0.0;
        for (zone, now) in service.zones().iter().zip(&service.starting) {
            let before = match self.0.iter().find(|known| known.name == zone.name) {
                Some(known) => known.starting,
                None => 0.0,
            };
            moved += (now - before).max(0.0);
        }
        moved
    }

    pub(crate) fn fade(&mut self) {
        for zone in &mut self.0 {
            zone.share += FADE * (zone.starting - zone.share);
        }
    }

    pub(crate) fn forget(&mut self) {
        for zone in &mut self.0 {
            zone.share = zone.starting;
        }
    }

    /// Like [`Self::forget`], but a zone without a starting share keeps its estimate. Under the
    /// safety net, it has no pods, so no sample would bring its share back.
    pub(crate) fn forget_measurable(&mut self) {
        let zones = self.0.iter().filter(|zone| zone.starting > 0.0);
        let sum: f64 = zones.map(|zone| zone.share).sum();
        for zone in self.0.iter_mut().filter(|zone| zone.starting > 0.0) {
            zone.share = zone.starting * sum;
        }
    }

    /// Takes one damped least-squares step. With ten pods in each zone, it goes four fifths of the way.
    pub(crate) fn learn(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        how: Learning,
    ) {
        let has_spread = service.tuning().spread > 0;
        let routing = pod_loads.routing;
        let shares = self.shares();
        let fractions = if how.counts_background_cpu {
            &[0.0]
        } else if has_spread {
            &BACKGROUND_FRACTIONS[..]
        } else {
            &BACKGROUND_FRACTIONS[..1]
        };
        let (loads, residual) = best_work(pod_loads, &shares, fractions);

        let prior_pods = if has_spread || how.replaces_estimate || residual > MAX_RESIDUAL {
            PRIOR_PODS_IN_DOUBT
        } else if how.shares_pods {
            PRIOR_PODS_IF_SHARED
        } else {
            PRIOR_PODS
        };
        // With `n` pods in each zone, the samples have the strength `zones`, and the prior has `zones * prior_pods / n`.
        let served_zones = routing.serving.iter().filter(|pods| **pods > 0).count();
        let zones = float(served_zones.max(self.0.len().min(3)));
        let prior = Prior {
            shares: &shares,
            strength: prior_pods * zones * zones / float(routing.pods.len()),
        };

        let demand = estimate(routing, &loads, prior);
        if demand.iter().sum::<f64>() > 0.0 {
            self.set(normalize(demand.into_iter()));
        }
    }

    fn set(&mut self, shares: Vec<f64>) {
        for (zone, share) in self.0.iter_mut().zip(shares) {
            zone.share = share;
        }
    }
}

/// Whether `shares` are near the `starting` ones.
pub(crate) fn is_near(shares: &[f64], starting: &[f64]) -> bool {
    let mut zones = shares.iter().zip(starting);
    zones.all(|(share, starting)| *share <= NEGLIGIBLE_SHARE.max(starting * (1.0 + NEAR)))
}

/// The loads without the background part that suits `shares` best, and their [`largest_residual`].
fn best_work(pod_loads: &PodLoads<'_>, shares: &[f64], fractions: &[f64]) -> (Vec<Peers>, f64) {
    let candidates = fractions.iter().map(|fraction| {
        let loads = without_background_cpu(pod_loads, *fraction);
        let residual = largest_residual(pod_loads.routing, &loads, shares);
        (loads, residual)
    });
    let best = candidates.min_by(|(_, one), (_, other)| one.total_cmp(other));
    best.expect("there is a fraction")
}

/// The most by which `shares` miss the load of a group of peers, as a fraction of the average.
fn largest_residual(routing: &Routing, groups: &[Peers], shares: &[f64]) -> f64 {
    let total = total_load(routing, groups);
    let expected = routing.loads(shares);

    let mut largest: f64 = 0.0;
    for (expected, group) in routing.by_peers(&expected).zip(groups) {
        // Peers have the same expected load, so the first stands for all.
        let residual = group.load / total - expected[0];
        largest = largest.max(residual.abs());
    }
    // The residuals are shares of the total, of which the average pod has `1 / pods`.
    largest * float(routing.pods.len())
}

/// The loads without their background part. Regions differ in their load, so each has a background part of its own.
///
/// Example: two groups use 100 and 200 millicores for each pod. With a `fraction` of 0.4, 40 count as background,
/// which leaves 60 and 160.
fn without_background_cpu(pod_loads: &PodLoads<'_>, fraction: f64) -> Vec<Peers> {
    let mut groups = pod_loads.peers.clone();
    if !pod_loads.is_cpu {
        return groups;
    }

    let mut least_by_region: BTreeMap<Option<u16>, f64> = BTreeMap::new();
    for (pods, group) in pod_loads.routing.peers().zip(&groups) {
        let least = least_by_region.entry(pods[0].region).or_insert(group.load);
        *least = least.min(group.load);
    }
    for (pods, group) in pod_loads.routing.peers().zip(&mut groups) {
        group.load -= fraction * least_by_region[&pods[0].region];
    }
    groups
}
