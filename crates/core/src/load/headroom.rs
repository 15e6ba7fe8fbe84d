//! Raises the threshold of a Service with a CPU target while its pods have CPU to spare.
//!
//! Example: the target is 80 % of the request, and the pods use 35 % on average. The busiest may then be 80 / 35 - 1 = 129 %
//! above the average, which rounds down to 100 %.
//!
//! Thresholds here are in percent, and 0 stands for the configured one.

use super::busy::BUSY;
use super::namespace::CachedService;
use crate::cluster::utilization::Utilization;
use crate::planner::counts::ROUNDING;

/// With few steps, a mean that drifts changes the hints rarely.
const STEPS: [u8; 6] = [200, 150, 100, 75, 50, 35];

/// The threshold rises after so many windows in a row that allow it.
pub(crate) const RISE_WINDOWS: usize = 30;

/// The highest threshold that the pods' CPU allows. `None` if there is a target, but no samples.
pub(super) fn allowed(service: &CachedService<'_>, pods: Option<Utilization>) -> Option<u8> {
    let Some(target) = service.cpu_target() else {
        return Some(0);
    };
    let pods = pods?;
    let Some(of_request) = pods.mean_of_request else {
        return Some(0);
    };
    // Whatever the target is, no plan may make pods busy.
    let ceiling = f64::min(target / of_request, BUSY / pods.mean);
    Some(highest_step(service, 100.0 * (ceiling - 1.0) + ROUNDING))
}

/// The threshold for a window without samples.
pub(super) fn step_below(service: &CachedService<'_>, present: u8) -> u8 {
    highest_step(service, f64::from(present) - 1.0)
}

fn highest_step(service: &CachedService<'_>, limit: f64) -> u8 {
    let configured = 100.0 * service.configured_threshold().as_fraction() + ROUNDING;
    let fits = |step: &u8| f64::from(*step) > configured && f64::from(*step) <= limit;
    STEPS.into_iter().find(fits).unwrap_or(0)
}

/// The windows in a row that allow a higher threshold.
#[derive(Debug, Default)]
pub(super) struct Rise {
    windows: usize,
    /// The highest threshold that all of them allow.
    lowest: u8,
}

impl Rise {
    /// Counts a window. Returns the next threshold once it is due.
    pub(super) fn count(&mut self, present: u8, allowed: u8) -> Option<u8> {
        if allowed <= present {
            self.windows = 0;
            return None;
        }
        if self.windows == 0 || allowed < self.lowest {
            self.lowest = allowed;
        }
        self.windows += 1;
        if self.windows < RISE_WINDOWS {
            return None;
        }
        self.windows = 0;
        Some(self.lowest)
    }
}
