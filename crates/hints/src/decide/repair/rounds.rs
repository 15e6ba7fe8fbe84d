//! How long hints take to stop changing. In a *round*, each slice of a Service is decided and written once.
//!
//! Hints stop changing after at most six writes of each slice, in any order. A property checks this for all heuristics,
//! with regions, different ports and conflicting duplicates (`tests/core/properties/convergence.rs`). None of its Services
//! needs more than three.

/// The hints of a Service stop changing after at most this many rounds.
pub const MAX_ROUNDS: u32 = 6;

/// The hints still changed after [`MAX_ROUNDS`] rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the hints still change after {MAX_ROUNDS} writes of each slice")]
pub struct Unsettled;

/// Repeats rounds until one changes nothing. The caller does the writes, so they may be asynchronous.
///
/// ```
/// # use zonewise_hints::decide::repair::rounds::{Rounds, Unsettled};
/// let mut outdated = 2;
/// let mut count = 0;
/// let mut rounds = Rounds::default();
/// while rounds.needs_another()? {
///     count += 1;
///     if outdated > 0 {
///         outdated -= 1;
///         rounds.note_change();
///     }
/// }
/// // The third round shows that the second one was enough.
/// assert_eq!(count, 3);
/// # Ok::<(), Unsettled>(())
/// ```
#[derive(Debug, Default)]
pub struct Rounds {
    started: u32,
    has_changed: bool,
}

impl Rounds {
    /// Starts a round, unless the previous one changed nothing.
    ///
    /// # Errors
    /// If the round that follows the first [`MAX_ROUNDS`] changed something.
    pub fn needs_another(&mut self) -> Result<bool, Unsettled> {
        if self.started > 0 && !self.has_changed {
            return Ok(false);
        }
        if self.started > MAX_ROUNDS {
            return Err(Unsettled);
        }
        self.started += 1;
        self.has_changed = false;
        Ok(true)
    }

    /// Records that the current round changed a slice.
    pub fn note_change(&mut self) {
        self.has_changed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of rounds that run if the first `changing` rounds change something.
    fn run(changing: u32) -> Result<u32, Unsettled> {
        let mut rounds = Rounds::default();
        let mut count = 0;
        while rounds.needs_another()? {
            count += 1;
            if count <= changing {
                rounds.note_change();
            }
        }
        Ok(count)
    }

    #[test]
    fn only_a_round_without_changes_settles_the_hints() {
        assert_eq!(run(0), Ok(1));
        assert_eq!(run(MAX_ROUNDS), Ok(MAX_ROUNDS + 1));
        assert_eq!(run(MAX_ROUNDS + 1), Err(Unsettled));
    }
}
