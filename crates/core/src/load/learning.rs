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
use super::measurement::{Evidence, MARGIN};
use super::namespace::CachedService;
use super::response::{self, Lag, Trial};
use crate::planner::keep::Quality;

/// The loop leaves the starting weights once an overload lasts more than this above the threshold.
pub const TOLERANCE: f64 = 0.15;

/// Learned weights are replaced after so many windows in which the estimate would keep this much more traffic in its zone.
/// They end after as many windows in which the estimate is near the starting weights.
const GAIN: f64 = 0.1;
const GAIN_WINDOWS: usize = 10;

/// The loop pauses at this much doubt.
const MAX_DOUBT: usize = 7;

/// A window adds no doubt if the pods that lag have gained this fraction of the others' load since the last.
const PROGRESS: f64 = 0.05;

/// The first learned weights begin with this much doubt, so that one lucky window does not pass their trial.
const TRIAL_DOUBT: usize = 2;

/// The windows of a pause.
const PAUSE: usize = 120;

/// The share of their pods that callers must move to end learned weights during a hold.
const FAR: f64 = 0.1;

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
        let (Self::Doubting { zone, remaining }
        | Self::Paused {
            zone, remaining, ..
        }) = self
        else {
            return None;
        };
        Some(Hold::ZoneCollapsed {
            zone: zone.clone(),
            remaining: *remaining,
        })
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
    ZoneFails(&'a Evidence<'a>),
    Measured(&'a Evidence<'a>),
}

/// What the leader remembers about a Service whose weights follow its load.
#[derive(Debug)]
pub(super) struct Learner {
    pub stance: Stance,
    demand: Demand,
    /// The windows in which the load did not follow the hints, minus those in which it did.
    doubt: usize,
    trial: Option<Trial>,
    /// The windows in a row with an overload.
    overloaded: usize,
    /// The windows in a row in which the learned weights were not worth keeping.
    wasteful: usize,
    /// The windows that remain of a pause.
    paused: usize,
    /// Whether learned weights are still stored although they no longer apply, for example because the callers changed.
    is_dropping: bool,
}

impl Learner {
    /// Continues from the stored weights, as a new leader does.
    pub(super) fn new(service: &CachedService<'_>) -> Self {
        Self {
            stance: Stance::Content,
            demand: Demand::new(service.zones(), &service.starting, &service.present),
            doubt: 0,
            trial: None,
            overloaded: 0,
            wasteful: 0,
            paused: 0,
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
        self.doubt = 0;
        self.trial = None;
        self.overloaded = 0;
        self.wasteful = 0;
    }

    /// A window in which the cluster holds all weights. Callers would act without the loop, so if they have moved far, the
    /// Service returns to their weights.
    pub(super) fn observe_hold(&mut self, service: &CachedService<'_>, hold: Hold) -> Outcome {
        let has_moved = self.demand.start_moved(service.zones(), &service.starting) > FAR;
        if service.has_callers() && has_moved {
            self.drop_weights();
        }
        if self.is_dropping && service.is_learned() {
            return Ok(Comparison::new(service, &service.present).step(None));
        }
        Err(hold)
    }

    pub(super) fn observe(&mut self, service: &CachedService<'_>, window: Window<'_>) -> Outcome {
        let callers_moved =
            self.demand
                .follow(service.zones(), &service.starting, service.has_callers());
        // The write of a return may fail, so it is proposed until it is stored.
        if self.is_dropping && service.is_learned() {
            return Ok(Comparison::new(service, &service.present).step(None));
        }
        self.is_dropping = false;
        if self.paused > 0 {
            self.paused -= 1;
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
        if let Window::Measured(evidence) = window {
            if let Some(lag) = self.find_lag(service, evidence) {
                return self.raise_doubt(service, lag);
            }
            self.doubt = self.doubt.saturating_sub(1);
            self.stance = Stance::Content;
        }

        // 3 and 4. Learn, and judge the weights. Without news, only learned weights can have to change.
        match window {
            Window::Measured(evidence) if evidence.fit.reveals_demand => {
                self.demand.learn(evidence);
                let outcome = self.judge(service, true);
                self.update_trial(service, evidence, &outcome);
                outcome
            }
            Window::Measured(_) | Window::Unmeasured if service.is_learned() => {
                self.judge(service, callers_moved)
            }
            Window::Repeated if service.is_learned() && callers_moved => self.judge(service, true),
            // Pods of the failing zone are lent and do no work. That is not worth waiting for.
            Window::ZoneFails(evidence) if response::find_lag(evidence).is_some() => {
                self.forget();
                return_to_start(service)
            }
            _ => Ok(None),
        }
    }

    fn find_lag(&self, service: &CachedService<'_>, evidence: &Evidence<'_>) -> Option<Lag> {
        if let Some(trial) = &self.trial
            && service.is_learned()
            && let Some(lag) = trial.find_lag(evidence, &service.present)
        {
            return Some(lag);
        }
        response::find_lag(evidence)
    }

    fn raise_doubt(&mut self, service: &CachedService<'_>, lag: Lag) -> Outcome {
        let zone = service.zones()[lag.zone].name.clone();
        let remaining = lag.remaining;
        // While pools recycle their connections, the gap closes from window to window. Waiting is then all that it takes.
        let is_closing = match self.stance {
            Stance::Doubting { remaining, .. } => lag.remaining > remaining + PROGRESS,
            _ => false,
        };
        if !is_closing {
            self.doubt += 1;
        }
        if self.doubt < MAX_DOUBT {
            self.stance = Stance::Doubting { zone, remaining };
            return Ok(None);
        }
        self.paused = PAUSE;
        self.forget();
        self.stance = Stance::Paused {
            zone,
            remaining,
            windows: PAUSE,
        };
        return_to_start(service)
    }

    /// A trial records the overloaded windows on the starting weights, and ends when the learned ones leave no doubt.
    fn update_trial(
        &mut self,
        service: &CachedService<'_>,
        evidence: &Evidence<'_>,
        outcome: &Outcome,
    ) {
        if !service.is_learned() && self.overloaded > 0 {
            let trial = self.trial.get_or_insert_default();
            trial.record(
                evidence,
                &self.demand.shares(),
                self.overloaded.min(WINDOWS),
            );
            if matches!(outcome, Ok(Some(_))) {
                self.doubt = TRIAL_DOUBT;
            }
        } else if !service.is_learned() || self.doubt == 0 {
            self.trial = None;
        }
    }

    /// Rule 4. Without news, the estimate only fades, which shows no overload.
    fn judge(&mut self, service: &CachedService<'_>, has_news: bool) -> Outcome {
        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let Some(now) = comparison.now() else {
            return Ok(None);
        };
        // Learned weights have proved that the load follows the hints, so they change sooner.
        let (tolerance, windows) = if service.is_learned() {
            (MARGIN, 1)
        } else {
            (TOLERANCE, WINDOWS)
        };
        let is_overloaded = has_news && now.worst_overload > service.threshold() + tolerance;
        let is_near_start = self.demand.is_near_start();
        let is_wasteful = service.is_learned()
            && !is_overloaded
            && (is_near_start || keeps_more_in_zone(&comparison, now, &demand));
        self.overloaded = if is_overloaded {
            self.overloaded + 1
        } else {
            0
        };
        self.wasteful = if is_wasteful { self.wasteful + 1 } else { 0 };
        self.stance = if is_overloaded || is_wasteful {
            Stance::Correcting
        } else {
            Stance::Content
        };
        if self.overloaded < windows && self.wasteful < GAIN_WINDOWS {
            return Ok(None);
        }
        self.wasteful = 0;
        // Slow pools lag after each change. That must not add up to a pause.
        self.doubt = self.doubt.min(TRIAL_DOUBT);
        // While clients move, the estimate can pass the starting weights. A return then would cost another five windows.
        if is_wasteful && is_near_start {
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

fn keeps_more_in_zone(comparison: &Comparison<'_>, now: Quality, demand: &[f64]) -> bool {
    // Planning is the costly part of a window, so skip it if no plan could gain enough.
    if now.in_zone > 1.0 - GAIN {
        return false;
    }
    let then = comparison.with(Some(demand)).and_then(|it| it.quality());
    then.is_some_and(|then| then.in_zone - now.in_zone > GAIN)
}
