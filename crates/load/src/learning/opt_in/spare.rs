//! How far spare CPU raises the threshold of a Service that has neither a CPU target nor a threshold
//! of its own.
//!
//! The *peak* is the highest share of its [sure CPU](crate::judge::size::PodSize::sure_share) that
//! the weakest pod has lately needed for the average traffic. The threshold may take that pod to
//! the [`MARK`], less a reserve. Example: with a peak of 30 %, a pod may get 1.51 times the average.
//!
//! The peak is a share, and no number of pods, because an autoscaler's pods are as full at night as
//! by day.

use zonewise_hints::cluster::metadata::need::RESERVE;
use zonewise_hints::decide::policy::headroom::{MAX_SPARE, spends_spare_cpu};

use super::start::gets_hints_from_kubernetes;
use crate::learning::Reading;
use crate::learning::spread::HOUR;

/// Under the peak, the busiest pod may use this share of its sure CPU. So the traffic can double
/// before any sample shows that.
const MARK: f64 = 0.5;

/// A lower threshold is within the pods' own differences of the default one.
const LEAST_PERCENT: f64 = 25.0;

/// A peak counts for one to two periods. Connections that stay can't be moved back, so the peak
/// must be that of a whole day, unless the load has followed a test at once.
const DAY: usize = 24 * HOUR;
const PERIOD_IF_PROMPT: usize = 3 * HOUR;

/// Follows the peak of one Service.
#[derive(Debug)]
pub(super) struct SpareWatch {
    /// The peak of the present period, and that of the one before.
    peaks: [f64; 2],
    period: usize,
    period_began_in: usize,
    first_window: usize,
    /// The last window with samples.
    sampled_in: usize,
    /// The threshold rises no earlier than in this window.
    rises_in: usize,
    /// What was stored at the last reading.
    stored: u8,
}

/// The threshold in percent that spare CPU allows under this `peak`, or 0 for the default one.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates"
)]
pub fn spare_percent(peak: f64) -> u8 {
    let percent = 100.0 * (MARK / (RESERVE * peak) - 1.0);
    if percent < LEAST_PERCENT {
        return 0;
    }
    (percent as u8).min(MAX_SPARE)
}

impl SpareWatch {
    /// A new leader has seen no peak. Its wait also outlasts a rolling upgrade.
    pub(super) fn new(window: usize) -> Self {
        Self {
            peaks: [0.0; 2],
            period: DAY,
            period_began_in: window,
            first_window: window,
            sampled_in: window,
            rises_in: window + DAY,
            stored: 0,
        }
    }

    /// Adds a reading. The load `follows_late` if connections stay.
    pub(super) fn observe(&mut self, reading: Reading<'_>, follows_late: bool) {
        let Reading {
            service, window, ..
        } = reading;
        let tuning = service.tuning();
        if let Some(measured) = &reading.busy.measured_need {
            self.skip_gap(window);
            if window - self.period_began_in >= self.period {
                self.peaks = [0.0, self.peaks[0]];
                self.period_began_in = window;
            }
            let factor = reading.weakest.map_or(1.0, |it| it.factor);
            self.peaks[0] = self.peaks[0].max(factor * measured.sure_share);
        }

        if service.is_in_test && follows_late {
            self.period = DAY;
            self.rises_in = self.first_window + DAY;
        } else if service.is_in_test {
            self.period = PERIOD_IF_PROMPT;
            self.rises_in = window;
        } else if service.stored.is_none() && gets_hints_from_kubernetes(service) {
            // Kubernetes' hints have carried the traffic so far, and a wait would even them.
            self.rises_in = window;
        } else if tuning.spare < self.stored {
            // Neither gaps in the samples nor a replica of 0.2.0 may make the hints flap.
            self.rises_in = self.rises_in.max(window + HOUR);
        }
        self.stored = tuning.spare;
    }

    /// Windows without samples show no peak, so they count toward no period and no wait.
    fn skip_gap(&mut self, window: usize) {
        let gap = (window - self.sampled_in).saturating_sub(1);
        self.period_began_in += gap;
        self.first_window += gap;
        if self.rises_in > self.sampled_in {
            self.rises_in += gap;
        }
        self.sampled_in = window;
    }

    /// The percentage to store if there is a write anyway.
    pub(super) fn wanted(&self, reading: Reading<'_>) -> u8 {
        let is_known = reading
            .busy
            .measured_need
            .as_ref()
            .is_some_and(|it| !it.may_be_higher);
        if is_known && reading.window >= self.rises_in {
            return self.allowed(reading).max(self.bearable(reading));
        }
        self.bearable(reading)
    }

    /// The stored percentage, or a lower one once the peak has used up its reserve.
    pub(super) fn bearable(&self, reading: Reading<'_>) -> u8 {
        let service = reading.service;
        let stored = service.tuning().spare;
        if stored <= spare_percent(self.peak() / RESERVE) && spends_spare_cpu(&service.snapshot) {
            return stored;
        }
        self.allowed(reading)
    }

    fn allowed(&self, reading: Reading<'_>) -> u8 {
        if !spends_spare_cpu(&reading.service.snapshot) {
            return 0;
        }
        spare_percent(self.peak())
    }

    fn peak(&self) -> f64 {
        self.peaks[0].max(self.peaks[1])
    }
}
