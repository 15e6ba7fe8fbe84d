//! The rules that change the weights of a Service. Nothing here needs a human: every state ends by itself.
//!
//! In each window:
//!
//! 1. The estimate of the demand fades toward the starting weights.
//! 2. If the load does not follow the hints, the window teaches nothing. If that lasts, the Service returns to its starting
//!    weights and pauses.
//! 3. Any other window moves the estimate by one step.
//! 4. The estimate becomes the weights if the hints overload a pod under it, or keep much less traffic in its zone.

use std::sync::Arc;

use super::change::{Comparison, Outcome};
use super::demand::Demand;
use super::hold::Hold;
use super::lasting::WINDOWS;
use super::measurement::{MARGIN, PodLoads};
use super::namespace::CachedService;
use super::response::{self, Lag, StepTest};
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

/// The first learned weights begin with this count, so that one lucky window does not pass their [`StepTest`].
const INITIAL_LAG_COUNT: usize = 2;

/// The length of a pause.
const PAUSE_WINDOWS: usize = 120;

/// During a hold, learned weights end if the callers move more than this share of their pods.
const MAX_CALLER_SHIFT: f64 = 0.1;

/// What the loop does about a Service whose weights follow its load.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub enum Stance {
    /// The estimate of the demand is within the tolerance.
    #[default]
    Content,
    /// The weights change, or will if the next windows agree.
    Correcting,
    /// The last window taught nothing, because the load does not follow the hints.
    #[non_exhaustive]
    Doubting {
        /// The zone whose pods have the least load. It may well be healthy.
        zone: Arc<str>,
        /// The load of its pods, as a fraction of that of the others.
        remaining: f64,
    },
    /// That lasted, so the starting weights apply.
    #[non_exhaustive]
    Paused {
        /// The zone whose pods had the least load.
        zone: Arc<str>,
        /// Their load, as a fraction of that of the others.
        remaining: f64,
        /// The length of the whole pause.
        windows: usize,
    },
}

impl Stance {
    /// Whether the load follows the hints, as far as the loop knows.
    pub(super) fn follows_hints(&self) -> bool {
        !matches!(self, Self::Doubting { .. } | Self::Paused { .. })
    }

    /// The zone with the least load while the load does not follow the hints. Use only the fields of the result: one Service
    /// can't show that a zone fails, so its text is wrong here.
    pub fn suspicion(&self) -> Option<Hold> {
        match self {
            Self::Doubting { zone, remaining }
            | Self::Paused {
                zone, remaining, ..
            } => Some(Hold::ZoneCollapsed {
                zone: zone.clone(),
                remaining: *remaining,
            }),
            Self::Content | Self::Correcting => None,
        }
    }
}

/// What one window brings.
#[derive(Clone, Copy)]
pub(super) enum Window<'a> {
    /// No usable samples.
    Unmeasured,
    /// The samples mostly cover time that was already counted.
    Repeated,
    /// The load fell in a zone that fails in the whole cluster, so the samples show only a passing demand.
    ZoneFails(&'a PodLoads<'a>),
    Measured(&'a PodLoads<'a>),
}

/// What the leader remembers about a Service whose weights follow its load.
#[derive(Debug)]
pub(super) struct Learner {
    pub stance: Stance,
    demand: Demand,
    /// The windows in which the load did not follow the hints, minus those in which it did.
    lag_count: usize,
    step_test: Option<StepTest>,
    /// The windows in a row with an overload.
    overloaded_windows: usize,
    /// The windows in a row in which the learned weights were not worth keeping.
    suboptimal_windows: usize,
    /// The windows that remain of a pause.
    pause_left: usize,
    /// Whether learned weights are still stored although they no longer apply, for example because the callers changed.
    is_dropping: bool,
}

impl Learner {
    /// Continues from the stored weights, as a new leader does.
    pub(super) fn new(service: &CachedService<'_>) -> Self {
        Self {
            stance: Stance::Content,
            demand: Demand::new(service.zones(), &service.starting, &service.present),
            lag_count: 0,
            step_test: None,
            overloaded_windows: 0,
            suboptimal_windows: 0,
            pause_left: 0,
            is_dropping: false,
        }
    }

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
    pub(super) fn observe_hold(&mut self, service: &CachedService<'_>, hold: Hold) -> Outcome {
        let has_moved =
            self.demand.start_moved(service.zones(), &service.starting) > MAX_CALLER_SHIFT;
        if service.has_callers() && has_moved {
            self.drop_weights();
        }
        if self.is_dropping && service.is_learned() {
            return Ok(Comparison::new(service, &service.present).update_to(None));
        }
        Err(hold)
    }

    /// A window without a hold on the whole cluster. The numbers are those of the rules at the top of this file.
    pub(super) fn observe(&mut self, service: &CachedService<'_>, window: Window<'_>) -> Outcome {
        let callers_moved =
            self.demand
                .rebase(service.zones(), &service.starting, service.has_callers());

        // The write of a return may fail, so it is proposed until it is stored.
        if self.is_dropping && service.is_learned() {
            return Ok(Comparison::new(service, &service.present).update_to(None));
        }
        self.is_dropping = false;

        // A failing zone can hold back the return to the starting weights, so each window of the pause tries it again.
        if self.pause_left > 0 {
            self.pause_left -= 1;
            return return_to_start(service);
        }
        if matches!(self.stance, Stance::Paused { .. }) {
            self.stance = Stance::Content;
        }

        // 1. Fade.
        if !matches!(window, Window::Repeated) {
            self.demand.fade();
        }

        // 2. Check that the load follows the hints.
        if let Window::Measured(pod_loads) = window {
            if let Some(lag) = self.find_lag(service, pod_loads) {
                return self.count_lag(service, lag);
            }
            self.lag_count = self.lag_count.saturating_sub(1);
            self.stance = Stance::Content;
        }

        // 3 and 4. Learn, and review the weights. If there is nothing to learn, only learned weights can need a change.
        match window {
            Window::Measured(pod_loads) if pod_loads.fit.reveals_demand => {
                self.demand.learn(pod_loads);
                let outcome = self.review_weights(service, true);
                self.update_step_test(service, pod_loads, &outcome);
                outcome
            }
            Window::Measured(_) | Window::Unmeasured if service.is_learned() => {
                self.review_weights(service, callers_moved)
            }
            Window::Repeated if service.is_learned() && callers_moved => {
                self.review_weights(service, true)
            }
            // Pods of the failing zone serve other zones and do no work, so the loop does not wait for the lag to end.
            Window::ZoneFails(pod_loads) if response::find_lag(pod_loads).is_some() => {
                self.forget();
                return_to_start(service)
            }
            _ => Ok(None),
        }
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
    fn count_lag(&mut self, service: &CachedService<'_>, lag: Lag) -> Outcome {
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
        self.forget();
        self.stance = Stance::Paused {
            zone,
            remaining,
            windows: PAUSE_WINDOWS,
        };
        return_to_start(service)
    }

    /// The step test records the overloaded windows under the starting weights. It ends when the overload does, or when the
    /// lag count under the learned weights is back at zero.
    fn update_step_test(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        outcome: &Outcome,
    ) {
        if !service.is_learned() && self.overloaded_windows > 0 {
            let test = self.step_test.get_or_insert_default();
            test.record(
                pod_loads,
                &self.demand.shares(),
                // The cap keeps the mean recent if a hold delays the change.
                self.overloaded_windows.min(WINDOWS),
            );
            let weights_change = matches!(outcome, Ok(Some(_)));
            if weights_change {
                self.lag_count = INITIAL_LAG_COUNT;
            }
        } else if !service.is_learned() || self.lag_count == 0 {
            self.step_test = None;
        }
    }

    /// Rule 4. `has_new_data` says that samples or callers moved the estimate. If it only faded, it shows no overload.
    fn review_weights(&mut self, service: &CachedService<'_>, has_new_data: bool) -> Outcome {
        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let Some(now) = comparison.now() else {
            return Ok(None);
        };

        // Learned weights have proved that the load follows the hints, so they change sooner.
        let is_learned = service.is_learned();
        let tolerance = if is_learned { MARGIN } else { TOLERANCE };
        let needed_windows = if is_learned { 1 } else { WINDOWS };

        let limit = service.threshold().as_fraction() + tolerance;
        let is_overloaded = has_new_data && now.worst_overload > limit;
        let is_near_start = self.demand.is_near_start();
        let is_suboptimal = is_learned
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
            return comparison.change_to(None);
        }
        comparison.change_to(Some(&demand))
    }
}

fn return_to_start(service: &CachedService<'_>) -> Outcome {
    if !service.is_learned() {
        return Ok(None);
    }
    Comparison::new(service, &service.present).change_to(None)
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
