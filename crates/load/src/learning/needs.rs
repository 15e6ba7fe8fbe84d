//! The [needs](zonewise_hints::cluster::metadata::need) of the last windows, and when one is worth a write.
//! Each write makes kube-proxy sync on every node, so a small change is stored only if the hints
//! depend on it.

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};

use super::Reading;
use super::change::Comparison;
use crate::sample::measurement::is_overload;
use crate::sample::namespace::CachedService;

/// The need falls to the highest of so many windows in a row.
pub const FALL_WINDOWS: usize = 3;

/// A need that does not affect the hints stays until it is this multiple of what would be stored now.
const SURPLUS: f64 = 2.0;

/// The needs of the last windows.
#[derive(Debug)]
pub(crate) struct RecentNeeds {
    /// In pods, the newest first. A window that gives no upper bound has infinity.
    pods: [f64; FALL_WINDOWS],
    /// The last window with samples.
    pub sampled_in: usize,
    /// Whether the samples of the last window described other pods or hints.
    is_outdated: bool,
}

impl RecentNeeds {
    pub(super) fn new(window: usize) -> Self {
        Self {
            pods: [f64::INFINITY; FALL_WINDOWS],
            sampled_in: window,
            is_outdated: false,
        }
    }

    /// `is_spread` says that a spread keeps the need from following the load.
    pub(super) fn add(&mut self, reading: Reading<'_>, is_spread: bool) {
        let mut pods = f64::INFINITY;
        self.is_outdated = false;
        if let Some(measured) = &reading.busy.measured_need {
            self.sampled_in = reading.window;
            self.is_outdated = measured.is_outdated;
            if !measured.may_be_higher && !reading.busy.is_busy() && !is_spread {
                pods = measured.pods;
            }
        }
        self.pods.rotate_right(1);
        self.pods[0] = pods;
    }

    pub(super) fn highest(&self) -> f64 {
        self.pods.into_iter().fold(0.0, f64::max)
    }

    /// The most pods that the traffic needs, if the last windows show that. Outdated samples lack
    /// the traffic of pods that have gone, so they count only once a later window has all of it.
    pub(super) fn upper_bound(&self) -> Option<f64> {
        let highest = self.highest();
        if highest.is_infinite() || self.is_outdated {
            return None;
        }
        Some(highest)
    }
}

/// Whether a higher need is worth a write although it changes no hint. A small need gets the
/// margin of a whole pod.
pub(super) fn has_outgrown(stored: f64, measured: f64) -> bool {
    measured > stored + (RESERVE - 1.0) * stored.max(1.0)
}

/// Whether the `stored` need describes another time than one of so many `pods` does.
pub(super) fn is_outdated(stored: f64, pods: f64) -> bool {
    SURPLUS * pods < stored
}

/// Whether a lower need of so many `pods` is worth a write although it changes no hint.
pub(super) fn is_far_too_high(service: &CachedService<'_>, demand: &[f64], pods: f64) -> bool {
    let Some(stored) = service.tuning().need.map(Need::pods) else {
        return true;
    };
    if is_outdated(stored, pods) {
        return true;
    }
    // Reports judge the load by the stored need, and must not call a load within the target an overload.
    RESERVE * pods < stored && misses_target(service, &Comparison::new(service, demand), stored)
}

/// Whether the stored hints take a pod beyond the target, under a stored need of so many `pods`.
pub(super) fn misses_target(
    service: &CachedService<'_>,
    comparison: &Comparison<'_>,
    pods: f64,
) -> bool {
    let threshold = service.threshold_for(Need::of(pods));
    comparison
        .now()
        .is_some_and(|now| is_overload(now.worst_overload, threshold))
}
