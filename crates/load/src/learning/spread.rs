//! The spread: a zone gets pods at once, but gives them up only in steps.
//!
//! Weights are only as good as the estimate. A full pod understates its demand, one reading can mix the time before and after
//! a move, and old connections follow earlier hints. A spread does not depend on the estimate: if each zone is served by
//! 65 % of the pods, no demand loads a pod above 1 / 0.65 times the average.
//!
//! Example: six pods, of which those of one zone are busy. Each zone gets all six at once. After three calm samples it has
//! five, in a *first step* whose load shows the demand. Three samples later, the usual plan
//! returns. Pods that lack the headroom for that (`safe_step.rs`) take a smaller step, or none.
//!
//! If the same zone's pods are busy again after a step, that is a *relapse*. The first step then waits ten windows, and twice
//! as long after each further relapse. If only other pods are busy, the clients have moved. That is no relapse the first time,
//! but clients that keep moving would fill pods after each return.
//! `opt_in/tuning.rs` applies these rules.

use crate::judge::busy::BusyWatch;
use crate::state::cause::ChangeCause;

/// The spread for busy pods, as a percentage of the pods that serves each zone.
pub(crate) const WIDEST: u8 = 100;

/// Like any spread, this one shares all pods if nothing else has a plan. Otherwise, it costs little.
pub(crate) const NARROWEST: u8 = 50;

/// The steps from the widest spread to none.
pub const STEPS: [u8; 3] = [65, NARROWEST, 0];

/// The spreads of the first step, in the order in which they are tried. The first keeps the default
/// threshold. Hot pods need a wider one, and fewer than six a narrower one.
pub const FIRST_STEPS: [u8; 7] = [83, 90, 95, 80, 75, 65, NARROWEST];

/// The distance between the smaller steps.
const SMALL_STEP: u8 = 5;

/// A smaller spread gives three equal zones no more pods than the usual plan does.
const LEAST_SMALL_STEP: u8 = 35;

/// The calm windows before the first step, by the number of relapses. Later steps take the first of these.
const WAITS: [usize; 7] = [2, 10, 20, 40, 80, 160, 320];

/// After so many windows, the past says nothing about a step: the net narrows a spread whose
/// pods show only their headroom, and a step that has stood for so long has not failed.
pub(crate) const HOUR: usize = 60;

/// After so many windows without samples, hints that rest on earlier ones give way to the widest
/// spread.
pub(crate) const LONGEST_OUTAGE: usize = 3 * HOUR;

/// Remembers how often more traffic in zone has ended in an overload, and so how long the next attempt must wait.
#[derive(Debug, Default)]
pub(crate) struct Patience {
    relapses: usize,
    /// The window of the last attempt, until it fails.
    tried_in: Option<usize>,
    /// The last window in which pods needed help or the hints changed.
    calm_since: usize,
    /// The zone whose pods needed the spread that the attempts return from.
    helped_zone: Option<u16>,
    /// Whether a move of the clients has ended an attempt.
    has_moved: bool,
}

impl Patience {
    /// A new leader begins to wait in its first `window`.
    pub(crate) fn new(window: usize) -> Self {
        Self {
            calm_since: window,
            ..Self::default()
        }
    }

    /// The calm windows count from this one.
    pub(crate) fn restart(&mut self, window: usize) {
        self.calm_since = window;
    }

    /// Counts a window without a spread of the loop's own. A calm hour of them ends all relapses. If the last attempt has
    /// failed, that hour begins only once the next is due. Otherwise no wait could exceed an hour.
    pub(crate) fn forgive(&mut self, window: usize) {
        let since = self
            .tried_in
            .unwrap_or(self.calm_since + self.gain_windows());
        if window >= since + HOUR {
            *self = Self::new(self.calm_since);
        }
    }

    /// Takes note of a change. A `setback` is one that ends a clear overload.
    pub(crate) fn note(
        &mut self,
        cause: ChangeCause,
        is_setback: bool,
        busy: &BusyWatch,
        window: usize,
    ) {
        // An overload without busy pods may be the first half of a move, so after a help, only busy pods make a relapse.
        let is_relapse = self.has_moved
            || self
                .helped_zone
                .is_none_or(|zone| busy.calls_for_help_in(zone));
        if is_setback && is_relapse && self.tried_in.is_some() {
            self.relapses += 1;
            self.tried_in = None;
        }
        match cause {
            _ if cause.is_help() => {
                self.helped_zone = busy.zone_to_help;
                self.has_moved |= self.tried_in.is_some();
                self.tried_in = None;
            }
            ChangeCause::TooFewPods => self.helped_zone = None,
            ChangeCause::Calm => self.tried_in = Some(window),
            // No spread precedes these attempts, so every setback is a relapse.
            ChangeCause::Locality | ChangeCause::NearStart => {
                self.helped_zone = None;
                self.tried_in = Some(window);
            }
            _ => {}
        }
        // Small corrections of the weights must not keep a spread for ever.
        if is_setback || cause != ChangeCause::Overload {
            self.restart(window);
        }
    }

    /// Whether the present weights come from the return after a help, and no calm hour has passed since.
    pub(crate) fn follows_help(&self) -> bool {
        self.helped_zone.is_some()
    }

    /// The calm windows that the next step still needs.
    pub(crate) fn windows_left(&self, window: usize) -> usize {
        let is_first_step = self.tried_in.is_none();
        let windows = if is_first_step {
            wait(self.relapses)
        } else {
            WAITS[0]
        };
        (self.calm_since + windows).saturating_sub(window)
    }

    /// The calm windows that are left of the longest wait.
    pub(crate) fn longest_left(&self, window: usize) -> usize {
        (self.calm_since + wait(usize::MAX)).saturating_sub(window)
    }

    /// The windows in a row in which other weights must promise more traffic in zone. No spread protects such a change, so it
    /// waits as if there had been one more relapse.
    pub(crate) fn gain_windows(&self) -> usize {
        wait(self.relapses + 1)
    }
}

/// The steps below the `present` spread, the widest first.
pub(crate) fn steps_below(present: u8) -> impl Iterator<Item = u8> {
    STEPS.into_iter().filter(move |step| *step < present)
}

/// The spreads between the `present` one and the next step, the narrowest first.
pub(crate) fn smaller_steps(present: u8) -> impl Iterator<Item = u8> {
    let next = steps_below(present).next().unwrap_or(0);
    let narrowest = LEAST_SMALL_STEP.max(next + SMALL_STEP);
    (narrowest..present).step_by(SMALL_STEP.into())
}

fn wait(relapses: usize) -> usize {
    WAITS[relapses.min(WAITS.len() - 1)]
}
