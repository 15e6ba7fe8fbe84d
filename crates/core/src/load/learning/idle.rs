//! An idle Service keeps its hints and its weights, because its traffic will probably return from
//! the same zones, and may do so at once. Pods use some CPU without traffic, and that would pass
//! for an even demand.

use super::ServiceReading;
use super::spread::SpreadWait;
use crate::load::sample::routing::mean;
use crate::load::sample::silence::Silence;

/// Pods have fallen idle under so many cores, if they once used [`PEAK_FACTOR`] times as much.
const QUIET: f64 = 0.06;
const PEAK_FACTOR: f64 = 4.0;

/// If the load has fallen by this factor, the samples of some pods may be from before the fall.
const FALL_FACTOR: f64 = 1.5;

/// Follows the mean load of a Service's pods.
#[derive(Debug, Default)]
pub(super) struct IdleWatch {
    last: f64,
    peak: f64,
    is_idle: bool,
    /// Whether the last samples may mix the times with and without traffic.
    is_mixed: bool,
}

impl IdleWatch {
    /// Ends a window.
    pub(super) fn observe(&mut self, reading: ServiceReading<'_>) {
        self.is_mixed = false;
        if reading.silence == Some(&Silence::Idle) {
            self.is_idle = true;
        } else if let Some(pod_loads) = reading.pod_loads {
            let load = mean(pod_loads.by_pod.iter().flatten().copied());
            self.peak = self.peak.max(load);
            self.is_mixed = self.is_idle || FALL_FACTOR * load < self.last;
            self.is_idle = pod_loads.is_cpu && load < QUIET.min(self.peak / PEAK_FACTOR);
            self.last = load;
        }
    }

    /// Why the last samples show no demand.
    pub(super) fn wait(&self) -> Option<SpreadWait> {
        if self.is_idle {
            return Some(SpreadWait::Traffic);
        }
        if self.is_mixed {
            return Some(SpreadWait::Samples(1));
        }
        None
    }
}
