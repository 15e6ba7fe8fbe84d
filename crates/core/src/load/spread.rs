//! The spread: a zone gets pods at once, but gives them up only after several windows agree.
//!
//! Weights are only as good as the estimate. A full pod understates its demand, one reading can mix the time before and after
//! a move, and old connections follow earlier hints. A spread does not depend on the estimate: if each zone is served by
//! 65 % of the pods, no demand loads a pod above 1 / 0.65 times the average.
//!
//! Example: six pods, of which those of one zone are busy. Each zone gets all six at once. After two calm windows it has
//! at least four, and after two more at least three. Then the usual plan returns. The load under each step shows the
//! demand for the next.
//!
//! The spread stays while the load is still on its way to new hints, and before a step that would make pods busy. A step
//! after which they became busy waits ten windows the next time. `learning/tuning.rs` applies these rules, and
//! `learning/weights.rs` starts a spread of 65 % when the clients move.

use super::cause::ChangeCause;

/// The percentages of its region's pods that serve each zone, from the widest spread to none.
pub(super) const STEPS: [u8; 4] = [WIDEST, AFTER_MOVE, 50, 0];

/// The spread for busy pods.
pub(super) const WIDEST: u8 = 100;

/// The spread for learned weights that take more than [`MOVE`] of all traffic from one zone.
pub(super) const AFTER_MOVE: u8 = 65;
const MOVE: f64 = 0.1;

/// The calm windows before each step.
const CALM_WINDOWS: usize = 2;

/// Without samples, nothing shows whether a step would make pods busy. After so many windows, the spread narrows anyway.
const BLIND_WINDOWS: u8 = 60;

/// A step has failed if pods become busy within so many windows after it.
const TRIAL_WINDOWS: u8 = 30;

/// The calm windows before a step that has failed is tried again.
const CALM_WINDOWS_TO_RETRY: usize = 10;

/// Whether new shares differ so much from the `present` ones that the clients must be moving.
pub(super) fn is_move(present: &[f64], shares: &[f64]) -> bool {
    let mut zones = present.iter().zip(shares);
    zones.any(|(present, share)| present - share > MOVE)
}

/// Decides when the spread of a Service narrows.
#[derive(Debug, Default)]
pub(super) struct Narrowing {
    calm_windows: usize,
    /// The windows since the last new samples.
    blind_windows: u8,
    /// The windows that remain of the last step's trial.
    trial_left: u8,
    /// The spread of the last step that failed, until the Service is back there.
    failed: Option<u8>,
}

impl Narrowing {
    pub(super) fn count_window(&mut self, has_new_samples: bool) {
        self.trial_left = self.trial_left.saturating_sub(1);
        if has_new_samples {
            self.blind_windows = 0;
        } else {
            self.blind_windows = self.blind_windows.saturating_add(1);
        }
    }

    /// The cause of a step in this window. `None` if the window does not count toward one.
    pub(super) fn cause(&self) -> Option<ChangeCause> {
        match self.blind_windows {
            0 => Some(ChangeCause::Calm),
            1..BLIND_WINDOWS => None,
            _ => Some(ChangeCause::Unmeasured),
        }
    }

    /// Takes note of a change of the hints that the loop makes under the `present` spread.
    pub(super) fn note_change(&mut self, cause: ChangeCause, present: u8) {
        match cause {
            // Small corrections of the weights must not keep a spread for ever.
            ChangeCause::Overload => return,
            ChangeCause::Calm => self.trial_left = TRIAL_WINDOWS,
            ChangeCause::Busy if self.trial_left > 0 => self.failed = Some(present),
            _ => {}
        }
        self.restart();
    }

    /// The calm windows count from zero again.
    pub(super) fn restart(&mut self) {
        self.calm_windows = 0;
    }

    /// Counts a calm window under the `present` spread. Returns the next spread once it is due.
    pub(super) fn count_calm(&mut self, present: u8) -> Option<u8> {
        if self.failed.is_some_and(|spread| spread >= present) {
            self.failed = None;
        }
        let next = STEPS.into_iter().find(|step| *step < present)?;
        let needed = if self.failed == Some(next) {
            CALM_WINDOWS_TO_RETRY
        } else {
            CALM_WINDOWS
        };
        self.calm_windows += 1;
        if self.calm_windows < needed {
            return None;
        }
        Some(next)
    }
}
