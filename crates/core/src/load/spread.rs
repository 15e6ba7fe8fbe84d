//! The spread: a zone gets pods at once, but gives them up only after several windows agree.
//!
//! Weights are only as good as the estimate. A full pod understates its demand, one reading can mix the time before and after
//! a move, and old connections follow earlier hints. A spread does not depend on the estimate: if each zone is served by
//! 65 % of the pods, no demand loads a pod above 1 / 0.65 times the average.
//!
//! Example: six pods, of which those of one zone are busy. Each zone gets all six at once. After every two calm windows it
//! gives one up, and the load under each step shows the demand for the next.

/// The percentages of its region's pods that serve each zone, from the widest spread to none.
pub(super) const STEPS: [u8; 5] = [WIDEST, 80, AFTER_MOVE, 50, 0];

/// The spread for busy pods.
pub(super) const WIDEST: u8 = 100;

/// The spread for learned weights that take more than [`MOVE`] of all traffic from one zone.
pub(super) const AFTER_MOVE: u8 = 65;
const MOVE: f64 = 0.1;

/// The calm windows before each step.
const CALM_WINDOWS: usize = 2;

/// The calm windows before the step back to the hints under which pods became busy.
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
    /// The spread under which pods last became busy, until the Service is back there.
    busy_under: Option<u8>,
}

impl Narrowing {
    /// The calm windows count from zero again.
    pub(super) fn restart(&mut self) {
        self.calm_windows = 0;
    }

    pub(super) fn note_busy_under(&mut self, spread: u8) {
        self.busy_under = Some(spread);
    }

    /// Counts a calm window under the `present` spread. Returns the next spread once it is due.
    pub(super) fn count_calm(&mut self, present: u8) -> Option<u8> {
        if self.busy_under.is_some_and(|spread| spread >= present) {
            self.busy_under = None;
        }
        let next = STEPS.into_iter().find(|step| *step < present)?;
        let needed = if self.busy_under == Some(next) {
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
