//! The rules that change the weights of a Service. Nothing here needs a human: every state ends by itself.
//!
//! In each window:
//!
//! 1. The estimate of the demand fades toward the starting weights.
//! 2. If the load does not follow the hints, the window teaches nothing. If that lasts, the Service returns to its starting
//!    weights and pauses. Nor does a window teach anything while the load is still on its way to new hints.
//! 3. Any other window moves the estimate by one step.
//! 4. The estimate becomes the weights if the hints overload a pod under it, or keep much less traffic in its zone.
//!
//! | the weights change | when | by default |
//! |---|---|---|
//! | from starting to learned | by the estimate, a pod is 15 percentage points above the threshold for five windows | above +35 % |
//! | to other learned weights | a pod is above the threshold, and by the estimate 5 points above it | above +25 % |
//! | to other learned weights | for ten windows, the new weights would keep 10 points more traffic in its zone | |
//! | back to the starting weights | the estimate is near them for ten windows | |
//!
//! Under a spread, only the first row's 15 points change the weights here, and one window is enough. The steps of the spread
//! bring the other changes (`tuning.rs`).
//!
//! If the clients move while a Service has learned weights, the new weights come with a spread of 65 %. The clients count
//! as moving if a pod is 15 points above the threshold, and a zone's share falls by over a tenth of all traffic.
//!
//! No pause begins while pods are busy. Under a spread, none begins that would make them busy, unless the lent pods have
//! under half of the others' load. Busy pods end a pause, except one that began because pods did so little under the widest
//! spread.
//!
//! While the cluster holds the weights, learned ones still end if `callers` or `zone-weights` change, or if over a tenth of
//! the callers move.

use super::Learner;
use crate::load::cause::ChangeCause;
use crate::load::change::{Comparison, Review, WeightsUpdate};
use crate::load::hold::Hold;
use crate::load::lasting::WINDOWS;
use crate::load::measurement::{MARGIN, PodLoads};
use crate::load::namespace::CachedService;
use crate::load::response::{self, Lag};
use crate::load::spread;
use crate::load::stance::Stance;
use crate::planner::counts::ROUNDING;
use crate::planner::keep::Quality;

/// The loop leaves the starting weights once an overload lasts more than this above the threshold.
pub const TOLERANCE: f64 = 0.15;

/// Learned weights are replaced after so many windows in which the estimate would keep this much more traffic in its zone.
/// They end after as many windows in which the estimate is near the starting weights.
const GAIN: f64 = 0.1;
const GAIN_WINDOWS: usize = 10;

/// The loop pauses when [`Learner::lag_count`] reaches this.
const MAX_LAG_COUNT: usize = 7;

/// A window does not add to that count if the pods that lag have gained this fraction of the others' load since the last.
const MIN_PROGRESS: f64 = 0.05;

/// The first learned weights begin with this count, so that one lucky window does not pass their step test.
const INITIAL_LAG_COUNT: usize = 2;

/// Pods with less than this fraction of the others' load may do no work at all. A faster CPU does not explain so much.
pub(super) const NO_WORK: f64 = 0.5;

/// The length of a pause.
const PAUSE_WINDOWS: usize = 120;

/// During a hold, learned weights end if the callers move more than this share of their pods.
const MAX_CALLER_SHIFT: f64 = 0.1;

/// What one window brings.
#[derive(Clone, Copy)]
pub(super) enum Evidence<'a> {
    /// No usable samples.
    Unmeasured,
    /// The samples mostly cover time that was already counted.
    Repeated,
    /// The load fell in a zone that fails in the whole cluster, so the samples show only a passing demand.
    ZoneFails(&'a PodLoads<'a>),
    Measured(&'a PodLoads<'a>),
}

impl Learner {
    /// Returns to the starting weights, whatever holds them.
    pub(super) fn drop_weights(&mut self) {
        self.forget();
        self.is_dropping = true;
    }

    fn forget(&mut self) {
        self.demand.forget();
        self.lag_count = 0;
        self.step_test = None;
        self.overloaded_windows = 0;
        self.suboptimal_windows = 0;
    }

    /// A window in which the cluster holds all weights. Callers would act without the loop, so if they have moved far, the
    /// Service returns to their weights.
    pub(super) fn observe_hold(&mut self, service: &CachedService<'_>, hold: Hold) -> Review {
        let has_moved =
            self.demand.start_moved(service.zones(), &service.starting) > MAX_CALLER_SHIFT;
        if service.has_callers() && has_moved {
            self.drop_weights();
        }
        if self.is_dropping && service.is_learned() {
            return Ok(start_anew(service));
        }
        self.count_gap();
        self.end_lag_after_gap();
        Err(hold)
    }

    /// A window without a hold on the whole cluster. The numbers are those of the rules at the top of this file.
    pub(super) fn observe_load(
        &mut self,
        service: &CachedService<'_>,
        evidence: Evidence<'_>,
    ) -> Review {
        let callers_moved =
            self.demand
                .rebase(service.zones(), &service.starting, service.has_callers());

        // The write of a return may fail, so it is proposed until it is stored.
        if self.is_dropping && service.is_learned() {
            return Ok(start_anew(service));
        }
        self.is_dropping = false;

        // A failing zone can hold back the return to the starting weights, so each window of the pause tries it again.
        if self.pause_left > 0 {
            self.pause_left -= 1;
            return return_to_start(service, ChangeCause::Pause);
        }
        if matches!(self.stance, Stance::Paused { .. }) {
            self.stance = Stance::Content;
        }

        // 1. Fade. A spread can hide the demand, and needs the last estimate for its next step.
        let has_spread = service.tuning().spread > 0;
        if !matches!(evidence, Evidence::Repeated) {
            if !has_spread {
                self.demand.fade();
            }
            self.count_gap();
        }
        if matches!(evidence, Evidence::Unmeasured) {
            self.end_lag_after_gap();
        }

        // 2. Check that the load follows the hints.
        if let Evidence::Measured(pod_loads) = evidence {
            self.arrival
                .take_if(|arrival| !arrival.is_under_way(pod_loads, &service.present));
            if let Some(lag) = self.find_lag(service, pod_loads) {
                return self.count_lag(service, lag);
            }
            self.lag_count = self.lag_count.saturating_sub(1);
            if self.arrival.is_some() {
                self.stance = Stance::Correcting;
                return Ok(None);
            }
            self.stance = Stance::Content;
        }

        // 3 and 4. Learn, and review the weights. If there is nothing to learn, only learned weights can need a change.
        match evidence {
            Evidence::Measured(pod_loads) if pod_loads.fit.reveals_demand => {
                self.demand.learn(pod_loads, has_spread);
                self.gap = 0;
                // The estimate guesses the idle CPU, so it can see an overload in a load that is exactly as planned.
                let threshold = service.threshold().as_fraction();
                let is_uneven = pod_loads.fit.worst_overload > threshold + ROUNDING;
                let review = self.review_weights(service, is_uneven || callers_moved);
                self.update_step_test(service, pod_loads, &review);
                review
            }
            Evidence::Measured(_) | Evidence::Unmeasured if service.is_learned() => {
                self.review_weights(service, callers_moved)
            }
            Evidence::Repeated if service.is_learned() && callers_moved => {
                self.review_weights(service, true)
            }
            // Pods of the failing zone serve other zones and do no work, so the loop does not wait for the lag to end.
            Evidence::ZoneFails(pod_loads) if response::find_lag(pod_loads).is_some() => {
                self.forget();
                return_to_start(service, ChangeCause::FailingZone)
            }
            _ => Ok(None),
        }
    }

    /// Counts a window that has taught nothing so far. As for a lasting overload, a short gap does not end a streak.
    fn count_gap(&mut self) {
        if self.has_long_gap() {
            self.overloaded_windows = 0;
        }
        self.gap += 1;
    }

    /// Whether the estimate has had no sample for more windows than a rollout or a restart explains.
    fn has_long_gap(&self) -> bool {
        self.gap > WINDOWS
    }

    /// After a long time without a usable window, earlier lag says nothing about the present.
    fn end_lag_after_gap(&mut self) {
        if self.has_long_gap() {
            self.lag_count = 0;
            if matches!(self.stance, Stance::Doubting { .. }) {
                self.stance = Stance::Content;
            }
        }
    }

    /// Busy pods keep what was lent, even if their connections stay open. The next reconnect then ends the overload.
    pub(super) fn keep_lending(&mut self, needs_help: bool) {
        self.lag_count = 0;
        if needs_help && !self.has_lent_in_vain() {
            self.pause_left = 0;
        }
    }

    /// Whether the loop pauses because lent pods got requests and did no work.
    pub(super) fn has_lent_in_vain(&self) -> bool {
        let Stance::Paused { remaining, .. } = self.stance else {
            return false;
        };
        self.pause_left > 0 && self.paused_under == spread::WIDEST && remaining < NO_WORK
    }

    /// Looks for load that does not follow the hints: by the step test while that runs, and then by comparing zones.
    fn find_lag(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> Option<Lag> {
        if let Some(test) = &self.step_test
            && service.is_learned()
            && let Some(lag) = test.find_lag(pod_loads, &service.present)
        {
            return Some(lag);
        }
        response::find_lag(pod_loads)
    }

    /// Rule 2, for a window in which the load does not follow the hints.
    fn count_lag(&mut self, service: &CachedService<'_>, lag: Lag) -> Review {
        let zone = service.zones()[lag.zone].name.clone();
        let remaining = lag.remaining;

        // While pools recycle their connections, the gap closes from window to window. Waiting is then all that it takes.
        let is_closing = match self.stance {
            Stance::Doubting {
                remaining: before, ..
            } => remaining > before + MIN_PROGRESS,
            _ => false,
        };
        if !is_closing {
            self.lag_count += 1;
        }
        if self.lag_count < MAX_LAG_COUNT {
            self.stance = Stance::Doubting { zone, remaining };
            return Ok(None);
        }

        self.pause_left = PAUSE_WINDOWS;
        self.paused_under = service.tuning().spread;
        self.forget();
        self.stance = Stance::Paused {
            zone,
            remaining,
            windows: PAUSE_WINDOWS,
        };
        return_to_start(service, ChangeCause::Pause)
    }

    /// The step test records the overloaded windows under the starting weights. It ends when the overload does, or when the
    /// lag count under the learned weights is back at zero.
    fn update_step_test(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        review: &Review,
    ) {
        if !service.is_learned() && self.overloaded_windows > 0 {
            let test = self.step_test.get_or_insert_default();
            test.record(
                pod_loads,
                &self.demand.shares(),
                // The cap keeps the mean recent if a hold delays the change.
                self.overloaded_windows.min(WINDOWS),
            );
            let weights_change = matches!(review, Ok(Some(_)));
            if weights_change {
                self.lag_count = INITIAL_LAG_COUNT;
            }
        } else if !service.is_learned() || self.lag_count == 0 {
            self.step_test = None;
        }
    }

    /// Rule 4. `has_evidence` says that the samples exceed the threshold, or that callers moved. Without that, the estimate
    /// shows no overload.
    fn review_weights(&mut self, service: &CachedService<'_>, has_evidence: bool) -> Review {
        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let Some(now) = comparison.now() else {
            return Ok(None);
        };

        // Learned weights have proved that the load follows the hints, so they change sooner.
        let is_learned = service.is_learned();
        let needed_windows = if is_learned { 1 } else { WINDOWS };

        let limit = service.threshold().as_fraction() + tolerance(service);
        let is_overloaded = has_evidence && now.worst_overload > limit;
        let is_near_start = self.demand.is_near_start();
        // A spread gives traffic back to its zone in steps of its own.
        let is_suboptimal = is_learned
            && service.tuning().spread == 0
            && !is_overloaded
            && (is_near_start || keeps_more_in_zone(&comparison, now, &demand));
        if is_overloaded {
            self.overloaded_windows += 1;
            self.suboptimal_windows = 0;
            self.stance = Stance::Correcting;
        } else if is_suboptimal {
            self.overloaded_windows = 0;
            self.suboptimal_windows += 1;
            self.stance = Stance::Correcting;
        } else {
            self.overloaded_windows = 0;
            self.suboptimal_windows = 0;
            self.stance = Stance::Content;
        }
        if self.overloaded_windows < needed_windows && self.suboptimal_windows < GAIN_WINDOWS {
            return Ok(None);
        }

        self.suboptimal_windows = 0;
        // Slow pools lag after each change. That must not add up to a pause.
        self.lag_count = self.lag_count.min(INITIAL_LAG_COUNT);
        // An overload never leads back to the starting weights. While clients move, the estimate can pass near them, and
        // leaving them again would take another five windows.
        if is_suboptimal && is_near_start {
            return comparison.change_to(None, ChangeCause::NearStart);
        }
        if is_suboptimal {
            return comparison.change_to(Some(&demand), ChangeCause::Locality);
        }
        // The first learned weights rest on five windows. Later ones rest on one, which may show only half of a move. If no
        // sample moved the estimate, the callers did, and their counts are exact. A slight overload shows no move: the guess
        // of the idle CPU alone can shift the estimate that far.
        let is_slight = now.worst_overload <= service.threshold().as_fraction() + TOLERANCE;
        if is_learned && self.gap == 0 && !is_slight && spread::is_move(&service.present, &demand) {
            let wider = service.tuning().spread.max(spread::AFTER_MOVE);
            let spread = Comparison::new(service, &demand).with_spread(wider);
            // Beside a protected zone, only the weights can change.
            if let Ok(Some(update)) = spread.change_to(Some(&demand), ChangeCause::Move) {
                return Ok(Some(update));
            }
        }
        comparison.change_to(Some(&demand), ChangeCause::Overload)
    }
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

/// Returns to the starting weights, even if that sends more traffic to a protected zone.
fn start_anew(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    Comparison::new(service, &service.present).update_to(None, ChangeCause::NewStart)
}

fn return_to_start(service: &CachedService<'_>, cause: ChangeCause) -> Review {
    if !service.is_learned() {
        return Ok(None);
    }
    Comparison::new(service, &service.present).change_to(None, cause)
}

/// Whether `demand`, used as weights, would keep much more traffic in its zone than the stored hints do.
fn keeps_more_in_zone(comparison: &Comparison<'_>, now: Quality, demand: &[f64]) -> bool {
    // Planning is the costly part of a window, so skip it if no plan could gain enough.
    if now.in_zone > 1.0 - GAIN {
        return false;
    }
    let Some(prediction) = comparison.with(Some(demand)) else {
        return false;
    };
    prediction
        .quality()
        .is_some_and(|then| then.in_zone - now.in_zone > GAIN)
}
