//! The rules for a Service whose pods have no samples. Only a sample shows that narrower hints
//! are safe, so a spread stays for as long as there is none, under any leader.
//!
//! Weights stay too, because the nodes are a worse guess than the last samples. But nothing corrects
//! them if the clients move. So after three hours, a Service whose weights come from its load is
//! spread fully, which suits any demand.

use zonewise_hints::cluster::metadata::tuning::Tuning;

use crate::judge::lasting::WINDOWS;
use crate::learning::Reading;
use crate::learning::change::{Comparison, WeightsUpdate};
use crate::learning::demand::is_near;
use crate::learning::spread::{LONGEST_OUTAGE, WIDEST};
use crate::state::cause::ChangeCause;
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

    /// The widest spread, once it is due.
    pub(super) fn spread(&self, reading: Reading<'_>) -> Option<WeightsUpdate> {
        let service = reading.service;
        if reading.window - self.since? < LONGEST_OUTAGE || service.tuning().spread == WIDEST {
            return None;
        }
        // Beside a fixed spread, even the starting weights are stored as learned ones.
        let is_only_fixed =
            service.fixed_spread() > 0 && is_near(&service.present, &service.starting);
        if is_only_fixed || !(service.is_learned() || service.is_confirmed()) {
            return None;
        }
        let tuning = Tuning {
            spread: WIDEST,
            is_first_step: false,
            ..service.tuning()
        };
        Comparison::new(service, &service.present).lend(tuning, ChangeCause::Unmeasured)
    }
}
