//! In a lull, a Service's pods are idle, or use little CPU and far less than at their peak. The
//! Service keeps its hints and its weights, because its traffic will probably return from the same
//! zones, and may do so at once. The pods' background CPU would pass for an even demand.

use crate::judge::lasting::WINDOWS;
use crate::learning::Reading;
use crate::learning::change::is_slight;
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::routing::{float, mean};
use crate::sample::silence::Silence;
use crate::state::spread::SpreadWait;

/// Pods are in a lull under so many cores each, if together they have used [`PEAK_FACTOR`] times
/// as much.
const QUIET: f64 = 0.06;
const PEAK_FACTOR: f64 = 4.0;

/// A lower load that lasts for so many windows, a week, is the Service's usual one.
const PEAK_WINDOWS: usize = 7 * 24 * 60;

/// If the load has fallen by this factor, the samples of some pods may be from before the fall.
const FALL_FACTOR: f64 = 1.5;

/// After a lull, a step waits for so many windows. A warm-up or a job can pass for traffic,
/// and the real traffic may then arrive at once.
const WINDOWS_AFTER_LULL: usize = 10;

/// Follows the load of all pods of a Service, which more pods do not change.
#[derive(Debug, Default)]
pub(super) struct LullWatch {
    last: f64,
    peak: f64,
    peak_in: usize,
    /// How many samples in a row have shown an overload.
    overloads: usize,
    is_lull: bool,
    /// The last window of a lull.
    lull_in: Option<usize>,
    /// Whether the last samples may mix the times with and without traffic.
    is_mixed: bool,
}

impl LullWatch {
    /// A new leader has not seen the traffic for which an earlier one has stored weights. So quiet
    /// pods count as being in a lull until it sees some.
    pub(super) fn new(service: &CachedService<'_>, window: usize) -> Self {
        let has_weights = service.is_learned() || service.is_confirmed();
        Self {
            peak: if has_weights { f64::INFINITY } else { 0.0 },
            peak_in: window,
            ..Self::default()
        }
    }

    /// Ends a window.
    pub(super) fn observe(&mut self, reading: Reading<'_>) {
        self.is_mixed = false;
        if reading.silence == Some(&Silence::Idle) {
            self.is_lull = true;
            self.overloads = 0;
        } else if let Some(pod_loads) = reading.pod_loads {
            let average = mean(pod_loads.by_pod.iter().flatten().copied());
            let total = average * float(pod_loads.by_pod.len());
            if is_slight(reading.service, overload_of_peers(pod_loads, average)) {
                self.overloads = 0;
            } else if reading.is_new {
                self.overloads += 1;
            }
            // Background CPU is even, so a lasting overload shows traffic, even if the pods use little CPU.
            let has_traffic = average >= QUIET || self.overloads >= WINDOWS;
            // A quiet Service would otherwise keep its spread for a week.
            let is_guess_over =
                self.peak.is_infinite() && (has_traffic || reading.service.has_own_spread());
            if total >= self.peak || is_guess_over || reading.window - self.peak_in > PEAK_WINDOWS {
                self.peak = total;
                self.peak_in = reading.window;
            }
            self.is_mixed = self.is_lull || FALL_FACTOR * total < self.last;
            self.is_lull = pod_loads.is_cpu && average < QUIET && PEAK_FACTOR * total < self.peak;
            self.last = total;
        }
        if self.is_lull {
            self.lull_in = Some(reading.window);
        }
    }

    /// The windows with traffic that the next step still needs.
    pub(super) fn windows_left(&self, window: usize) -> usize {
        let due_in = self.lull_in.map_or(0, |it| it + WINDOWS_AFTER_LULL);
        due_in.saturating_sub(window)
    }

    /// Why the last samples show no demand.
    pub(super) fn wait(&self) -> Option<SpreadWait> {
        if self.is_lull {
            return Some(SpreadWait::Traffic);
        }
        if self.is_mixed {
            return Some(SpreadWait::Samples(1));
        }
        None
    }
}

/// How far the busiest pods with equal hints exceed the `average`. Neither an outlier nor a busier
/// region makes such an overload.
fn overload_of_peers(pod_loads: &PodLoads<'_>, average: f64) -> f64 {
    let busiest = pod_loads.peers.iter().map(|it| it.load).fold(0.0, f64::max);
    (busiest / average - 1.0).min(pod_loads.fit.worst_overload)
}
