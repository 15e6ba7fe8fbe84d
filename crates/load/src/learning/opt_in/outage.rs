//! The rules for a Service whose pods have no samples. Only a sample shows that narrower hints
//! are safe, so a spread stays for as long as there is none, under any leader.

use crate::judge::lasting::WINDOWS;
use crate::learning::Reading;
use crate::state::spread::SpreadWait;

/// Follows the gaps in the samples of a Service.
#[derive(Debug, Default)]
pub(super) struct OutageWatch {
    /// The first window in a row without samples.
    since: Option<usize>,
}

impl OutageWatch {
    /// Ends a window.
    pub(super) fn observe(&mut self, reading: Reading<'_>) {
        if reading.lacks_samples() {
            self.since.get_or_insert(reading.window);
        } else {
            self.since = None;
        }
    }

    /// What a spread waits for, once the gap is longer than new pods explain.
    pub(super) fn wait(&self, reading: Reading<'_>) -> Option<SpreadWait> {
        if reading.service.has_own_spread() && reading.window - self.since? >= WINDOWS {
            let is_start = reading.service.tuning().is_start;
            return Some(SpreadWait::Metrics { is_start });
        }
        None
    }
}
