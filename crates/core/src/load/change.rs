//! Turns an estimate of the demand into new weights, without sending more traffic to a zone that is cordoned or may fail.

use super::effect::Effect;
use super::hold::Hold;
use super::namespace::CachedService;
use super::shares::{in_percent, unit};
use crate::cluster::weights::StoredWeights;
use crate::planner::counts::ROUNDING;
use crate::planner::keep::Quality;
use crate::planner::zone_weights::ZoneWeights;

/// Weights that spare a zone are not the best. They must still lower the busiest pod's overload by this much.
const LEAST_RELIEF: f64 = 0.1;

/// To spare a zone, its share grows by this much, at most so many times.
const RESERVE: f64 = 0.05;
const RESERVE_STEPS: usize = 12;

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
pub(super) struct Step {
    pub change: Change,
    pub stored: StoredWeights,
    /// False for a return to the starting weights.
    pub is_learned: bool,
}

/// A step, or what forbids it.
pub(super) type Outcome = Result<Option<Step>, Hold>;

/// Compares weights by what their hints would do under one demand.
pub(super) struct Comparison<'a> {
    service: &'a CachedService<'a>,
    demand: &'a [f64],
    present: Effect<'a>,
}

impl<'a> Comparison<'a> {
    /// `demand` has each zone's share.
    pub(super) fn new(service: &'a CachedService<'a>, demand: &'a [f64]) -> Self {
        Self {
            service,
            demand,
            present: Effect::of(&service.snapshot, demand),
        }
    }

    /// What the stored hints do.
    pub(super) fn now(&self) -> Option<Quality> {
        self.present.quality()
    }

    /// What the hints would do with these shares as weights, or with the starting weights.
    pub(super) fn with(&self, shares: Option<&[f64]>) -> Option<Effect<'a>> {
        let planned = self.service.planned_with(self.service.to_store(shares)?);
        Some(Effect::of(&planned, self.demand))
    }

    /// Changes the weights to `target`, or to the starting weights. If that would send more traffic to a protected zone,
    /// that zone gets a higher share, so that its own clients keep its pods.
    pub(super) fn change_to(&self, target: Option<&[f64]>) -> Outcome {
        let Some(effect) = self.with(target) else {
            return Ok(None);
        };
        let Some((mut zone, hold)) = self.burdened_zone(&effect, target.is_some()) else {
            return Ok(self.step(target));
        };
        let Some(mut shares) = target.map(<[f64]>::to_vec) else {
            return Err(hold);
        };
        for _ in 0..RESERVE_STEPS {
            shares[zone] += RESERVE / (1.0 - shares[zone]).max(RESERVE);
            shares = unit(shares.iter().copied());
            let Some(effect) = self.with(Some(&shares)) else {
                break;
            };
            match self.burdened_zone(&effect, true) {
                Some((burdened, _)) => zone = burdened,
                None if self.relieves(&effect) => return Ok(self.step(Some(&shares))),
                None => {}
            }
        }
        Err(hold)
    }

    /// The protected zone whose pods would get more traffic. Only learned weights spare a cordoned zone: without the loop, it
    /// gets what the starting weights give it.
    fn burdened_zone(&self, effect: &Effect<'_>, is_learned: bool) -> Option<(usize, Hold)> {
        let cordoned = &self.service.snapshot.capacity().facts.cordoned_zones;
        for (number, zone) in self.service.zones().iter().enumerate() {
            let hold = if let Some(failing) = self.service.failing(&zone.name) {
                failing.hold()
            } else if is_learned && cordoned.iter().any(|it| usize::from(*it) == number) {
                Hold::ZoneCordoned(zone.name.clone())
            } else {
                continue;
            };
            if effect.received(number) > self.present.received(number) + ROUNDING {
                return Some((number, hold));
            }
        }
        None
    }

    fn relieves(&self, effect: &Effect<'_>) -> bool {
        let both = self.now().zip(effect.quality());
        both.is_some_and(|(now, then)| now.worst_overload - then.worst_overload > LEAST_RELIEF)
    }

    /// The step to these shares, or to the starting weights, whatever it does to protected zones.
    pub(super) fn step(&self, shares: Option<&[f64]>) -> Option<Step> {
        let service = self.service;
        let capacity = service.snapshot.capacity();
        if shares.is_none() && !service.is_learned() {
            return None;
        }
        let stored = service.to_store(shares)?;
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
            overload: self.now().map_or(0.0, |it| it.worst_overload),
        };
        Some(Step {
            change,
            stored,
            is_learned: shares.is_some(),
        })
    }
}
