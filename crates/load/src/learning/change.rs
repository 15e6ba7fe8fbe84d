//! Turns an estimate of the demand into new weights, without sending more traffic to a zone that is cordoned or may fail.
//!
//! Such a zone is called *protected* here. Learned weights always have a plan.

use zonewise_hints::cluster::metadata::need::Need;
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::zone_weights::ZoneWeights;

use super::prediction::Prediction;
use crate::judge::net_meter::fit;
use crate::sample::measurement::{MARGIN, PodLoads};
use crate::sample::namespace::CachedService;
use crate::sample::shares::{in_percent, learnable, normalize};
use crate::state::cause::ChangeCause;
use crate::state::hold::Hold;

/// The loop leaves the starting weights once an overload lasts more than this above the threshold.
pub const TOLERANCE: f64 = 0.15;

/// Weights that were adjusted for a protected zone or for a plan are not the best. They must still lower the busiest pod's
/// overload by this much.
const MIN_IMPROVEMENT: f64 = 0.1;

/// Each attempt raises the share of a protected zone by about this much.
const SHARE_STEP: f64 = 0.05;
const MAX_ATTEMPTS: usize = 12;

/// New weights for a Service, with the figures that led to them.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The shares in percent, with two decimals.
    pub weights: ZoneWeights,
    /// The present shares, in the same form.
    pub before: ZoneWeights,
    /// The overload of the busiest pod with the present hints, by the estimate of the demand.
    pub overload: f64,
}

/// New weights, and the value that stores them.
pub(crate) struct WeightsUpdate {
    pub change: Change,
    pub stored: StoredWeights,
    /// False for a return to the starting weights.
    pub is_learned: bool,
    pub cause: ChangeCause,
}

/// An update, no update, or the hold that forbids one.
pub(crate) type Review = Result<Option<WeightsUpdate>, Hold>;

/// Compares weights by what their hints would do under one demand.
pub(crate) struct Comparison<'a> {
    service: &'a CachedService<'a>,
    demand: &'a [f64],
    present: Prediction<'a>,
    /// What new weights are stored with. It begins as the present one.
    tuning: Tuning,
}

impl<'a> Comparison<'a> {
    /// `demand` has each zone's share.
    pub(crate) fn new(service: &'a CachedService<'a>, demand: &'a [f64]) -> Self {
        Self {
            service,
            demand,
            present: Prediction::of(&service.snapshot, demand, !service.lacks_hints()),
            tuning: service.tuning(),
        }
    }

    pub(crate) fn with_spread(mut self, spread: u8) -> Self {
        self.tuning = self.tuning.without_spread();
        self.tuning.spread = spread;
        self
    }

    /// With a `step` of the spread, but no less than the fixed one. A start ends at the fixed one.
    pub(crate) fn narrowed_to(self, step: u8) -> Self {
        let fixed = self.service.fixed_spread();
        let is_start = self.tuning.is_start && step > fixed;
        let mut narrowed = self.with_spread(step.max(fixed));
        narrowed.tuning.is_start = is_start;
        narrowed
    }

    /// With the uneven hints of the first step.
    pub(crate) fn with_first_step(mut self) -> Self {
        self.tuning.is_first_step = true;
        self
    }

    pub(crate) fn with_need(mut self, need: Option<Need>) -> Self {
        self.tuning = self.service.tuning_with(need);
        self
    }

    /// With the limit up to which the need raises the threshold. It counts only beside one.
    pub(crate) fn with_spare(mut self, percent: u8) -> Self {
        if self.tuning.need.is_some() {
            self.tuning.spare = percent;
        }
        self
    }

    pub(crate) fn has_same_hints(&self, prediction: &Prediction<'_>) -> bool {
        self.present.hints().eq(prediction.hints())
    }

    /// Whether the `update` would change no hint.
    pub(crate) fn keeps_hints(&self, update: &WeightsUpdate) -> bool {
        self.has_same_hints(&self.predict(update.stored.clone()))
    }

    /// How much more of the traffic the `update` would keep in its zone.
    pub(crate) fn gain_of(&self, update: &WeightsUpdate) -> f64 {
        self.gain(&self.predict(update.stored.clone()))
    }

    /// The same for a `prediction`. It is 0 if either figure is unknown.
    pub(crate) fn gain(&self, prediction: &Prediction<'_>) -> f64 {
        match (self.now(), prediction.quality()) {
            (Some(now), Some(then)) => then.in_zone - now.in_zone,
            _ => 0.0,
        }
    }

    /// What the stored hints do.
    pub(crate) fn now(&self) -> Option<Quality> {
        self.present.quality()
    }

    /// What the hints would do with these shares as weights, or with the starting weights.
    pub(crate) fn with(&self, shares: Option<&[f64]>) -> Option<Prediction<'a>> {
        Some(self.predict(self.service.to_store(shares, self.tuning)?))
    }

    /// What the hints would do with this stored value.
    pub(crate) fn predict(&self, stored: StoredWeights) -> Prediction<'a> {
        let (planned, has_plan) = self.service.planned_with(stored);
        Prediction::of(&planned, self.demand, has_plan)
    }

    /// The overload of the busiest pod with this stored value.
    ///
    /// A zone without pods adds the same load to every pod, so `pod_loads` also fit a demand in
    /// which it sends nothing. Under the safety net, the worse of the two demands counts.
    ///
    /// Example: zones a and b have two pods each at 0.7 cores, and zone c has none. The zones may
    /// send 1, 1 and 0.8 cores, or 1.4, 1.4 and none. If zone a loses a pod, its other pod needs
    /// 1.27 cores in the first case, and 1.4 in the second.
    pub(crate) fn worst_overload(
        &self,
        stored: StoredWeights,
        pod_loads: Option<&PodLoads<'_>>,
    ) -> Option<f64> {
        let (planned, has_plan) = self.service.planned_with(stored);
        let under = |demand: &[f64]| {
            let quality = Prediction::of(&planned, demand, has_plan).quality()?;
            Some(quality.worst_overload)
        };
        let estimated = under(self.demand)?;
        if let Some(pod_loads) = pod_loads
            && let Some(other) = self.without_empty_zones(pod_loads)
            && let Some(overload) = under(&other)
        {
            return Some(estimated.max(overload));
        }
        Some(estimated)
    }

    /// The shares that explain `pod_loads` if the zones without pods send nothing.
    fn without_empty_zones(&self, pod_loads: &PodLoads<'_>) -> Option<Vec<f64>> {
        if !self.has_guessed_share() {
            return None;
        }
        let zones = self.demand.iter().zip(&self.service.starting);
        let prior = normalize(zones.map(|(share, pods)| if *pods > 0.0 { *share } else { 0.0 }));
        let demand = fit(pod_loads.routing, &pod_loads.by_pod, &prior)?;
        Some(normalize(demand.into_iter()))
    }

    /// Whether a zone has no pods under the safety net, so that no sample shows its share.
    pub(crate) fn has_guessed_share(&self) -> bool {
        self.service.net.is_some() && self.service.starting.contains(&0.0)
    }

    /// The shares nearest to `target` that give the Service hints.
    pub(crate) fn nearest_with_plan(&self, target: &[f64]) -> Option<Vec<f64>> {
        let capacity = self.service.snapshot.capacity();
        learnable(target, &self.service.starting, capacity)
            .find(|shares| self.with(Some(shares)).is_some_and(|it| it.has_plan))
    }

    /// The update to a wider spread. Its `tuning` names the unlent zone, if any. The pods of a
    /// cordoned zone still work, so they help too.
    pub(crate) fn lend(mut self, tuning: Tuning, cause: ChangeCause) -> Option<WeightsUpdate> {
        self.tuning = tuning;
        let shares = self.nearest_with_plan(self.demand)?;
        let update = self.update_to(Some(&shares), cause)?;
        // Weights that do not name the unlent zone lose it, and must not be stored again and again.
        if update.stored.tuning() == self.service.tuning() {
            return None;
        }
        Some(update)
    }

    /// Whether the pods of this zone would get more traffic.
    pub(crate) fn sends_more_to(&self, zone: usize, prediction: &Prediction<'_>) -> bool {
        prediction.received(zone) > self.present.received(zone) + ROUNDING
    }

    /// Whether they would get less.
    pub(crate) fn sends_less_to(&self, zone: usize, prediction: &Prediction<'_>) -> bool {
        prediction.received(zone) < self.present.received(zone) - ROUNDING
    }

    /// Whether the pods of a failing zone would get more traffic.
    pub(crate) fn burdens_failing_zone(&self, prediction: &Prediction<'_>) -> bool {
        self.protected_zone_with_more_traffic(prediction, false)
            .is_some()
    }

    /// Changes the weights to `target` or the nearest with a plan, or to the starting weights. If that would send more
    /// traffic to a protected zone, that zone gets a higher share, so that its own clients keep its pods.
    pub(crate) fn change_to(&self, target: Option<&[f64]>, cause: ChangeCause) -> Review {
        let Some(prediction) = self.with(target) else {
            // The weights have no valid value to store, so nothing changes.
            return Ok(None);
        };
        if let Some(target) = target
            && !prediction.has_plan
        {
            return self.change_to_nearest(target, cause);
        }
        let is_learned = target.is_some();
        let Some((mut zone, hold)) = self.protected_zone_with_more_traffic(&prediction, is_learned)
        else {
            return Ok(self.update_to(target, cause));
        };
        // The starting weights are given, so they can't be adjusted.
        let Some(target) = target else {
            return Err(hold);
        };

        let mut shares = target.to_vec();
        for _ in 0..MAX_ATTEMPTS {
            // Normalizing takes back a part of what is added, and the division makes up for that. For example, a share
            // of 0.5 becomes 0.6, and then 0.6 / 1.1 = 0.545.
            shares[zone] += SHARE_STEP / (1.0 - shares[zone]).max(SHARE_STEP);
            shares = normalize(shares.iter().copied());

            let Some(prediction) = self.with(Some(&shares)) else {
                break;
            };
            // If no zone is harmed but the gain is too small, the same zone's share rises again. Hints move whole pods, so a
            // later step can give a better plan.
            if let Some((next_zone, _)) = self.protected_zone_with_more_traffic(&prediction, true) {
                zone = next_zone;
            } else if prediction.has_plan && self.improves_enough(&prediction) {
                return Ok(self.update_to(Some(&shares), cause));
            }
        }
        Err(hold)
    }

    /// The nearest weights may not end the overload. Unless they help, they would be stored again in every window.
    fn change_to_nearest(&self, target: &[f64], cause: ChangeCause) -> Review {
        let Some(shares) = self.nearest_with_plan(target) else {
            return Ok(None);
        };
        let helps = self
            .with(Some(&shares))
            .is_some_and(|it| self.improves_enough(&it));
        if !helps && self.tuning == self.service.tuning() {
            return Ok(None);
        }
        self.change_to(Some(&shares), cause)
    }

    /// The first protected zone whose pods would get more traffic. Only learned weights protect a cordoned zone: without
    /// the loop, it gets what the starting weights give it.
    fn protected_zone_with_more_traffic(
        &self,
        prediction: &Prediction<'_>,
        protects_cordoned: bool,
    ) -> Option<(usize, Hold)> {
        let cordoned = &self.service.snapshot.capacity().facts.cordoned_zones;
        for (number, zone) in self.service.zones().iter().enumerate() {
            let hold = if let Some(failing) = self.service.failing(&zone.name) {
                failing.hold()
            } else if protects_cordoned
                && cordoned.iter().any(|other| usize::from(*other) == number)
            {
                Hold::ZoneCordoned(zone.name.clone())
            } else {
                continue;
            };
            if self.sends_more_to(number, prediction) {
                return Some((number, hold));
            }
        }
        None
    }

    fn improves_enough(&self, prediction: &Prediction<'_>) -> bool {
        match (self.now(), prediction.quality()) {
            (Some(now), Some(then)) => now.worst_overload - then.worst_overload > MIN_IMPROVEMENT,
            _ => false,
        }
    }

    /// The update to these shares, or to the starting weights, whatever it does to protected zones. `None` if the
    /// starting weights are wanted and already apply, with this need.
    pub(crate) fn update_to(
        &self,
        shares: Option<&[f64]>,
        cause: ChangeCause,
    ) -> Option<WeightsUpdate> {
        let service = self.service;
        let capacity = service.snapshot.capacity();
        let has_same_need = self.tuning.without_spread() == service.tuning().without_spread();
        if shares.is_none() && service.has_starting_weights() && has_same_need {
            return None;
        }

        let stored = service.to_store(shares, self.tuning)?;
        // Learned weights are shown as they are stored, which can differ from the shares in the last digit.
        let weights = match shares {
            Some(_) => stored.zones().collect(),
            None => in_percent(&service.starting, capacity),
        };
        let before = match &service.stored {
            Some(stored) if service.is_learned() => stored.zones().collect(),
            _ => in_percent(&service.present, capacity),
        };

        let change = Change {
            weights,
            before,
            overload: self.now().map_or(0.0, |quality| quality.worst_overload),
        };
        Some(WeightsUpdate {
            change,
            stored,
            is_learned: shares.is_some(),
            cause,
        })
    }
}

/// What is stored, with a new time, and without a mark or an unanswered gain.
pub(super) fn renewed(service: &CachedService<'_>) -> Option<StoredWeights> {
    let stored = service.stored.as_ref();
    let weights = stored.into_iter().flat_map(StoredWeights::zones).collect();
    Some(StoredWeights::after(stored, service.now, &weights)?.with_tuning(service.tuning()))
}

/// The update to a `stored` value that has the present weights.
pub(super) fn same_weights(
    service: &CachedService<'_>,
    stored: StoredWeights,
    cause: ChangeCause,
) -> WeightsUpdate {
    let present = in_percent(&service.present, service.snapshot.capacity());
    WeightsUpdate {
        change: Change {
            weights: present.clone(),
            before: present,
            overload: 0.0,
        },
        is_learned: stored.has_zones() && !stored.is_confirmed(),
        stored,
        cause,
    }
}

/// Whether an overload by the estimate is so small that the guess of the background CPU alone can cause it.
pub(super) fn is_slight(service: &CachedService<'_>, overload: f64) -> bool {
    overload <= service.threshold().as_fraction() + TOLERANCE
}

/// How far the estimate must put a pod above the threshold before the weights change. Each step of a spread brings new
/// weights anyway.
pub(super) fn tolerance(service: &CachedService<'_>) -> f64 {
    if service.is_learned() && service.tuning().spread == 0 {
        MARGIN
    } else {
        TOLERANCE
    }
}

pub(super) fn return_to_starting_weights(
    service: &CachedService<'_>,
    cause: ChangeCause,
) -> Review {
    if !service.is_learned() {
        return Ok(None);
    }
    Comparison::new(service, &service.present).change_to(None, cause)
}
