//! The rules that store the [need](crate::cluster::need) of an opted-in Service with a CPU target.
//! The safety net shares the history of needs, and the rules for when one is worth a write.
//!
//! The need rises with one sample. Full pods understate it, so it falls only after several windows without full or starting
//! pods. Each write makes kube-proxy sync on every node, so small changes are stored only if the hints depend on them.
//!
//! The first need is stored once it raises the threshold, and ends after two windows without samples.

use super::change::{Comparison, WeightsUpdate};
use super::safe_step::is_safe;
use super::weights::{TOLERANCE, tolerance};
use super::{Learner, ServiceReading};
use crate::cluster::need::{Need, RESERVE};
use crate::load::sample::measurement::is_overload;
use crate::load::sample::namespace::CachedService;
use crate::load::state::cause::ChangeCause;

/// The need falls to the highest of so many windows in a row.
pub(crate) const FALL_WINDOWS: usize = 3;

/// A need that does not affect the hints stays until it is this multiple of what would be stored now.
const SURPLUS: f64 = 2.0;

/// The needs of the last windows.
#[derive(Debug)]
pub(super) struct RecentNeeds {
    /// In pods, the newest first. A window that gives no upper bound has infinity.
    pods: [f64; FALL_WINDOWS],
    /// The last window with samples.
    pub sampled_in: usize,
    /// Whether the samples of the last window described other pods or hints.
    is_outdated: bool,
}

impl RecentNeeds {
    pub(super) fn new(window: usize) -> Self {
        Self {
            pods: [f64::INFINITY; FALL_WINDOWS],
            sampled_in: window,
            is_outdated: false,
        }
    }

    /// `is_spread` says that a spread keeps the need from following the load.
    pub(super) fn add(&mut self, reading: ServiceReading<'_>, is_spread: bool) {
        let mut pods = f64::INFINITY;
        self.is_outdated = false;
        if let Some(measured) = &reading.busy.measured_need {
            self.sampled_in = reading.window;
            self.is_outdated = measured.is_outdated;
            if !measured.may_be_higher && !reading.busy.is_busy() && !is_spread {
                pods = measured.pods;
            }
        }
        self.pods.rotate_right(1);
        self.pods[0] = pods;
    }

    pub(super) fn highest(&self) -> f64 {
        self.pods.into_iter().fold(0.0, f64::max)
    }

    /// The most pods that the traffic needs, if the last windows show that. Outdated samples lack
    /// the traffic of pods that have gone, so they count only once a later window has all of it.
    pub(super) fn upper_bound(&self) -> Option<f64> {
        let highest = self.highest();
        if highest.is_infinite() || self.is_outdated {
            return None;
        }
        Some(highest)
    }
}

impl Learner {
    /// The update to a higher need, if one raises the threshold. `demand` has each zone's share.
    pub(super) fn raise_need(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        // Busy pods end a raised threshold, even if they can't have more pods.
        if service.target_share().is_none() || reading.busy.cause_of_help.is_some() {
            return lower_threshold(service, demand, None, ChangeCause::NoSpareCpu);
        }
        let Some(measured) = &reading.busy.measured_need else {
            // One failed read must not move the traffic of all Services.
            if reading.window - self.needs.sampled_in < 2 {
                return None;
            }
            return lower_threshold(service, demand, None, ChangeCause::Unmeasured);
        };

        // A threshold of 0.1.4 has no need, so the first sample replaces it.
        if service.tuning().need >= Some(Need::of(measured.pods)) {
            return None;
        }
        let mut need = Some(Need::of(RESERVE * measured.pods));
        need.take_if(|need| service.threshold_for(*need) == service.configured_threshold());
        let update = lower_threshold(service, demand, need, ChangeCause::NoSpareCpu)?;
        if update.cause == ChangeCause::Measured
            && let Some(stored) = service.tuning().need
            && !has_outgrown(stored.pods(), measured.pods)
        {
            return None;
        }
        Some(update)
    }

    /// The update to a lower need, once it is due.
    pub(super) fn lower_need(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        let need = Need::of(RESERVE * self.needs.upper_bound()?);
        let is_due = match service.tuning().need {
            Some(stored) => {
                RESERVE * need.pods() < stored.pods()
                    && service.threshold_for(need) > service.threshold()
            }
            // The loop tolerates this much anyway.
            None => {
                service.threshold_for(need).as_fraction()
                    >= service.threshold().as_fraction() + TOLERANCE
            }
        };
        if !is_due {
            return None;
        }
        let comparison = Comparison::new(service, &service.present).with_need(Some(need));
        let update = comparison
            .change_to(service.learned_shares(), ChangeCause::SpareCpu)
            .ok()??;
        let demand = self.demand.shares();
        let is_worth_a_write = if comparison.keeps_hints(&update) {
            is_far_too_high(service, &demand, need.pods())
        } else {
            is_safe(service, &demand, &update, reading)
        };
        if !is_worth_a_write {
            return None;
        }
        Some(update)
    }
}

/// Whether a higher need is worth a write although it changes no hint. A small need gets the
/// margin of a whole pod.
pub(super) fn has_outgrown(stored: f64, measured: f64) -> bool {
    measured > stored + (RESERVE - 1.0) * stored.max(1.0)
}

/// Whether a lower need of so many `pods` is worth a write although it changes no hint.
pub(super) fn is_far_too_high(service: &CachedService<'_>, demand: &[f64], pods: f64) -> bool {
    let Some(stored) = service.tuning().need.map(Need::pods) else {
        return true;
    };
    if SURPLUS * pods < stored {
        return true;
    }
    // Reports judge the load by the stored need, and must not call a load within the target an overload.
    RESERVE * pods < stored && misses_target(service, &Comparison::new(service, demand), stored)
}

/// Whether the stored hints take a pod beyond the target, under a stored need of so many `pods`.
pub(super) fn misses_target(
    service: &CachedService<'_>,
    comparison: &Comparison<'_>,
    pods: f64,
) -> bool {
    let threshold = service.threshold_for(Need::of(pods));
    comparison
        .now()
        .is_some_and(|now| is_overload(now.worst_overload, threshold))
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
pub(super) fn lower_threshold(
    service: &CachedService<'_>,
    demand: &[f64],
    need: Option<Need>,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let comparison = Comparison::new(service, demand).with_need(need);
    let mut same_weights = comparison.update_to(service.learned_shares(), cause)?;

    let raised = same_weights.stored.tuning().raised_threshold();
    let limit = raised.max(service.configured_threshold()).as_fraction() + tolerance(service);
    let prediction = comparison.predict(same_weights.stored.clone());
    let overloads = prediction
        .quality()
        .is_some_and(|it| it.worst_overload > limit);
    if overloads && let Ok(Some(update)) = comparison.change_to(Some(demand), cause) {
        return Some(update);
    }
    if comparison.burdens_failing_zone(&prediction) {
        return None;
    }
    if need.is_some() && comparison.has_same_hints(&prediction) {
        same_weights.cause = ChangeCause::Measured;
    }
    Some(same_weights)
}
