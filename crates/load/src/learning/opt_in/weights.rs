//! The rules that change the weights of an opted-in Service. Nothing here needs a human.
//!
//! In each window:
//!
//! 1. With new samples, the estimate of the demand fades toward the starting weights. Without any,
//!    the weights stay (`outage.rs`), unless callers or `zone-weights` change.
//! 2. If the load does not follow the hints, the window teaches nothing. `lag.rs` says what happens if that lasts.
//!    Nor does the estimate move in a lull, or while a new pod has had no traffic yet.
//! 3. Any other window moves the estimate by one step, unless a zone has collapsed.
//! 4. The estimate becomes the weights if the hints overload a pod under it, or keep much less traffic in its zone.

use zonewise_hints::cluster::metadata::need::Need;
use zonewise_hints::planner::counts::ROUNDING;

use super::{OptInMemory, confirm};
use crate::judge::lasting::WINDOWS;
use crate::judge::response::first_weights::LoadBefore;
use crate::judge::response::lag::{COUNT_AFTER_CHANGE, Response};
use crate::judge::response::zones;
use crate::learning::Reading;
use crate::learning::change::{
    Comparison, Review, TOLERANCE, WeightsUpdate, is_slight, return_to_starting_weights, tolerance,
};
use crate::learning::demand::{Learning, is_near};
use crate::learning::safe_step::is_safe;
use crate::learning::shared::{Evidence, Shared};
use crate::learning::spread::NARROWEST;
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;
use crate::state::hold::Hold;
use crate::state::stance::Stance;

/// Learned weights are not worth keeping if the estimate would keep this much more traffic in its zone.
const GAIN: f64 = 0.1;

/// During a hold, learned weights end if the callers move more than this share of their pods.
const MAX_CALLER_SHIFT: f64 = 0.1;

/// What the estimate says about the present weights.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum WeightsVerdict {
    #[default]
    Fine,
    Overloaded,
    /// Other weights would keep more traffic in its zone, or the starting weights would do.
    Suboptimal,
}

/// The reviews in a row with the same verdict. It counts evidence and not time, so a window without a review adds nothing.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Streak {
    verdict: WeightsVerdict,
    reviews: usize,
    /// Whether the last review found no safe weights against an overload.
    is_unsafe: bool,
}

impl Streak {
    fn add(&mut self, verdict: WeightsVerdict) {
        if verdict != self.verdict {
            self.verdict = verdict;
            self.reviews = 0;
        }
        self.reviews += 1;
        self.is_unsafe = false;
    }

    pub(super) fn forget_overload(&mut self) {
        if self.verdict == WeightsVerdict::Overloaded {
            *self = Self::default();
        }
    }

    pub(crate) fn stance(self) -> Stance {
        match self.verdict {
            WeightsVerdict::Fine => Stance::Content,
            _ if self.is_unsafe => Stance::NoSafeWeights,
            _ => Stance::Correcting,
        }
    }
}

impl OptInMemory {
    /// A window in which the cluster holds all weights. Callers would act without the loop, so if they have moved far, the
    /// Service returns to their weights.
    pub(super) fn observe_hold(
        &mut self,
        shared: &mut Shared,
        service: &CachedService<'_>,
        hold: Hold,
    ) -> Review {
        let has_moved = shared.demand.starting_weights_moved(service) > MAX_CALLER_SHIFT;
        if service.has_callers() && has_moved {
            self.drop_weights(shared);
        }
        if self.is_dropping && service.is_learned() {
            return Ok(force_starting_weights(service));
        }
        Err(hold)
    }

    /// A window without a hold on the whole cluster. The numbers are those of the rules at the top of this file.
    pub(super) fn observe_load(
        &mut self,
        shared: &mut Shared,
        evidence: Evidence<'_>,
        reading: Reading<'_>,
    ) -> Review {
        let service = reading.service;
        let callers_moved = shared.demand.rebase(service);

        // The write of a return may fail, so it is proposed until it is stored.
        if self.is_dropping && service.is_learned() {
            return Ok(force_starting_weights(service));
        }
        self.is_dropping = false;

        if reading.lacks_samples() && !service.has_given_weights() {
            return Ok(None);
        }

        // 1. Fade. A spread can hide the demand, and needs the last estimate for its next step.
        let has_spread = service.tuning().spread > 0;
        let has_unused_pods = self.unused.distort(reading);
        let lacks_evidence = self.lull.wait().is_some() || has_unused_pods;
        if !has_spread && !lacks_evidence && reading.is_new {
            shared.demand.fade();
        }

        // 2. Check that the load follows the hints. The first hints of a start route as no hints
        // do, so a pod that has never had traffic is no reason to change them.
        if let Evidence::Measured(pod_loads) = evidence
            && !(has_unused_pods && self.was_never_narrowed)
        {
            shared.check_response(pod_loads, reading, self.before_weights.as_deref());
        }
        match shared.response {
            // A failing zone can hold back the return to the starting weights, so each window of the pause tries it again.
            Response::Paused { .. } => {
                self.forget(shared);
                return return_to_starting_weights(service, ChangeCause::Pause);
            }
            Response::Unlent { .. } => return Ok(None),
            // The first step shows the demand only faintly, so the next needs each sample.
            Response::Lags { .. } if service.is_at_first_step => {}
            Response::Lags { .. } if matches!(evidence, Evidence::Measured(_)) => return Ok(None),
            Response::Lags { .. } | Response::Follows { .. } => {}
        }

        if !matches!(evidence, Evidence::ZoneFails(_))
            && let Some(hold) = shared.collapse_hold(reading)
        {
            return Err(hold);
        }

        // 3 and 4. Learn, and review the weights. If there is nothing to learn, only stored weights can need a change.
        let has_stored_weights = service.is_learned() || service.is_confirmed();
        match evidence {
            Evidence::Measured(_) | Evidence::Unmeasured if lacks_evidence && !callers_moved => {
                Ok(None)
            }
            Evidence::Measured(pod_loads) if pod_loads.fit.reveals_demand && !lacks_evidence => {
                shared.demand.learn(service, pod_loads, Learning::default());
                // The load under the first step is uneven on purpose, and the next step brings new
                // weights.
                if service.is_at_first_step {
                    return Ok(None);
                }
                // The estimate guesses the background CPU, so it can see an overload in a load that is exactly as planned.
                let threshold = service.threshold().as_fraction();
                let is_uneven = pod_loads.fit.worst_overload > threshold + ROUNDING;
                let review = self.review_weights(shared, is_uneven, callers_moved, reading);
                self.watch_weights(shared, reading, &review);
                review
            }
            Evidence::Measured(_) | Evidence::Unmeasured if has_stored_weights => {
                self.review_weights(shared, false, callers_moved, reading)
            }
            Evidence::Repeated if service.is_learned() && callers_moved => {
                self.review_weights(shared, false, true, reading)
            }
            // Pods of the failing zone serve other zones and do no work, so the loop does not wait for the lag to end. Under a
            // spread, the other pods need each other, and `help.rs` takes back only those of that zone.
            Evidence::ZoneFails(pod_loads)
                if !has_spread && zones::find_lag(service, pod_loads).is_some() =>
            {
                self.forget(shared);
                return_to_starting_weights(service, ChangeCause::FailingZone)
            }
            _ => Ok(None),
        }
    }

    /// The first weights must move the load. That check ends when the lag count under them is back
    /// at zero.
    fn watch_weights(&mut self, shared: &mut Shared, reading: Reading<'_>, review: &Review) {
        let service = reading.service;
        let ends_overload =
            self.streak.verdict == WeightsVerdict::Overloaded && matches!(review, Ok(Some(_)));
        if let Some(pod_loads) = reading.pod_loads
            && !service.is_learned()
            && ends_overload
        {
            self.before_weights = Some(Box::new(LoadBefore {
                routing: pod_loads.routing.clone(),
                loads: self.means.means(pod_loads),
                demand: shared.demand.shares(),
            }));
            let count = COUNT_AFTER_CHANGE;
            shared.response = Response::Follows { count };
        } else if !service.is_learned() || shared.response.count() == 0 {
            self.before_weights = None;
        }
    }

    /// Rule 4. The estimate shows an overload only if the load `is_uneven`, or if `callers_moved`.
    fn review_weights(
        &mut self,
        shared: &mut Shared,
        is_uneven: bool,
        callers_moved: bool,
        reading: Reading<'_>,
    ) -> Review {
        let service = reading.service;
        let demand = shared.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let Some(now) = comparison.now() else {
            return Ok(None);
        };

        // The guess of the background CPU errs differently under other hints. So weights that were chosen
        // for more traffic in zone can show a slight overload, and the earlier ones a gain again.
        let is_for_locality = shared.last_cause == Some(ChangeCause::Locality);
        let tolerance = if is_for_locality {
            TOLERANCE
        } else {
            tolerance(service)
        };
        let limit = service.threshold().as_fraction() + tolerance.max(self.means.allowance());
        let local = more_local_weights(&demand, reading);
        let verdict = if (is_uneven || callers_moved) && now.worst_overload > limit {
            WeightsVerdict::Overloaded
        } else if local.is_some() || starting_weights_would_do(&demand, reading) {
            WeightsVerdict::Suboptimal
        } else {
            WeightsVerdict::Fine
        };
        self.streak.add(verdict);
        let reviews = match verdict {
            // Learned weights have proved that the load follows the hints, so they change sooner.
            WeightsVerdict::Overloaded if service.is_learned() => 1,
            WeightsVerdict::Overloaded | WeightsVerdict::Fine => WINDOWS,
            WeightsVerdict::Suboptimal => shared.patience.gain_windows(),
        };
        if self.streak.reviews < reviews {
            return Ok(None);
        }
        if verdict == WeightsVerdict::Fine {
            return Ok(confirm::confirm(service));
        }

        if let Response::Follows { count } = &mut shared.response {
            *count = COUNT_AFTER_CHANGE.min(*count);
        }
        // An overload never leads back to the starting weights. While clients move, the estimate can pass near them, and
        // leaving them again would take another five windows.
        if verdict == WeightsVerdict::Overloaded {
            let mut update = comparison.change_to(Some(&demand), ChangeCause::Overload)?;
            if update.is_none() && needs_spread(&demand, reading) {
                let comparison = comparison.with_spread(NARROWEST);
                update = comparison.change_to(Some(&demand), ChangeCause::TooFewPods)?;
            }
            // Callers are no guess, and the samples still show the time before they moved. Pods
            // that are busy get a spread in place of unsafe weights (`help.rs`).
            let is_unsafe = |it: &mut _| !callers_moved && !is_safe(&demand, it, reading);
            self.streak.is_unsafe = update.take_if(is_unsafe).is_some();
            return Ok(update);
        }
        self.streak.reviews = 0;
        let update = match &local {
            Some(weights) => comparison.change_to(Some(weights), ChangeCause::Locality)?,
            None if service.is_confirmed() => confirm::end(service, ChangeCause::Confirmed),
            None => comparison.change_to(None, ChangeCause::NearStart)?,
        };
        Ok(update.filter(|update| is_safe(&demand, update, reading)))
    }
}

/// Whether the samples themselves show an overload that no weights end, and a spread would.
fn needs_spread(demand: &[f64], reading: Reading<'_>) -> bool {
    let service = reading.service;
    let Some(pod_loads) = reading.pod_loads else {
        return false;
    };
    if service.tuning().spread > 0 || is_slight(service, pod_loads.fit.worst_overload) {
        return false;
    }
    let spread = Comparison::new(service, demand)
        .with_spread(NARROWEST)
        .with(Some(demand));
    spread.is_some_and(|it| it.has_plan) && has_too_few_pods(demand, reading)
}

/// Whether even the best weights with a plan would overload a pod under this `demand`, and take it beyond any CPU target.
///
/// Example: two zones have one pod each, and send 72 % and 28 %. No hints keep the ceiling, and own-zone hints give +44 %.
pub(super) fn has_too_few_pods(demand: &[f64], reading: Reading<'_>) -> bool {
    let service = reading.service;
    let comparison = Comparison::new(service, demand).with_spread(0);
    let Some(nearest) = comparison.nearest_with_plan(demand) else {
        return false;
    };
    let Some(planned) = comparison.with(Some(&nearest)).and_then(|it| it.quality()) else {
        return false;
    };
    if let Some(measured) = &reading.busy.measured_need
        && planned.worst_overload <= service.threshold_for(Need::of(measured.pods)).as_fraction()
    {
        return false;
    }
    !is_slight(service, planned.worst_overload)
}

/// Whether the starting weights would do in place of the stored ones. A spread gives traffic back in steps of its own.
fn starting_weights_would_do(demand: &[f64], reading: Reading<'_>) -> bool {
    let service = reading.service;
    if service.tuning().spread > 0 || !is_near(demand, &service.starting) {
        return false;
    }
    if !service.is_learned() {
        return service.is_confirmed() && !is_near(&service.present, &service.starting);
    }
    if reading.pod_loads.is_none() {
        return true;
    }
    // The samples would soon displace starting weights that keep much less traffic in its zone.
    let comparison = Comparison::new(service, demand);
    let starting = comparison.with(None);
    starting.is_none_or(|it| comparison.gain(&it) >= -GAIN)
}

/// Weights other than the starting ones that would keep much more traffic in its zone.
fn more_local_weights(estimate: &[f64], reading: Reading<'_>) -> Option<Vec<f64>> {
    let service = reading.service;
    if service.tuning().spread > 0 {
        return None;
    }
    if keeps_more_in_zone(service, estimate) {
        return Some(estimate.to_vec());
    }

    // Where zones share pods, the estimate's guess of the background CPU can hide an even demand. Starting weights are only a guess
    // too, so they also give way to the samples as they are, unless the estimate clearly objects.
    let fit = &reading.pod_loads?.fit;
    let sampled = fit.shares();
    if service.is_learned() || !fit.reveals_demand || !keeps_more_in_zone(service, &sampled) {
        return None;
    }
    let by_estimate = Comparison::new(service, estimate)
        .with(Some(&sampled))?
        .quality()?;
    if !is_slight(service, by_estimate.worst_overload) {
        return None;
    }
    Some(sampled)
}

/// Returns to the starting weights, even if that sends more traffic to a protected zone.
fn force_starting_weights(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    Comparison::new(service, &service.present).update_to(None, ChangeCause::NewStart)
}

/// Whether `demand`, used as weights, would keep much more traffic in its zone than the stored hints do. A demand near the
/// starting weights is no reason to leave them.
fn keeps_more_in_zone(service: &CachedService<'_>, demand: &[f64]) -> bool {
    if is_near(demand, &service.starting) {
        return false;
    }
    let comparison = Comparison::new(service, demand);
    let Some(now) = comparison.now() else {
        return false;
    };
    // Planning is the costly part of a window, so skip it if no plan could gain enough.
    if now.in_zone > 1.0 - GAIN {
        return false;
    }
    let Some(prediction) = comparison.with(Some(demand)) else {
        return false;
    };
    comparison.gain(&prediction) > GAIN
}
