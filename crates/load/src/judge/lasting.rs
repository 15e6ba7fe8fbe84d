//! Tells a lasting overload from noise. Among many pods, some sample is always high. So it must be the same pod each
//! time, unless the overload is far beyond noise.
//!
//! An overload lasts if it shows in five windows in a row. More than 50 percentage points above the threshold is beyond
//! noise. After more than five skipped windows, an overload needs five new windows in a row.

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::planner::allocation::Threshold;

use crate::sample::measurement::{PodLoads, is_overload};

/// How many windows make an overload last. With fewer, noise adds up to changes over a day.
pub const WINDOWS: usize = 5;

/// Noise does not put a pod this far above the threshold in window after window. A busy connection that moves does.
const BEYOND_NOISE: f64 = 0.5;

/// The overloads in the last windows, the newest first. Those before the streak began are 0.
type Streak = [f64; WINDOWS];

/// The pods that the last measured window showed overloaded.
#[derive(Debug, Default)]
pub(crate) struct OverloadedPods {
    /// Sorted.
    pods: Box<[(PodId, Streak)]>,
    /// The streak of whichever pod is the busiest in each window, while it is far above the threshold.
    busiest: Streak,
    /// The windows since the last measured one.
    unmeasured: usize,
}

impl OverloadedPods {
    /// A short gap, as after a pod starts, does not end a streak.
    pub(crate) fn skip(&mut self) {
        self.unmeasured += 1;
        if self.unmeasured > WINDOWS {
            self.pods = Box::default();
            self.busiest = Streak::default();
        }
    }

    /// Samples that repeat earlier ones can end a streak, but do not extend it.
    pub(crate) fn observe(&mut self, pod_loads: &PodLoads<'_>, threshold: Threshold, is_new: bool) {
        // Only the pods that are overloaded in this window are kept, which ends the streaks of all others.
        let mut pods = Vec::new();
        for (pod, overload) in pod_loads.routing.pods.iter().zip(&pod_loads.overloads) {
            if let Some(id) = pod.id
                && let Some(overload) = *overload
                && is_overload(overload, threshold)
            {
                let mut streak = match self.pods.binary_search_by_key(&id, |(id, _)| *id) {
                    Ok(index) => self.pods[index].1,
                    Err(_) => Streak::default(),
                };
                if is_new {
                    extend(&mut streak, overload);
                }
                pods.push((id, streak));
            }
        }
        pods.sort_unstable_by_key(|(id, _)| *id);
        self.pods = pods.into();

        if pod_loads.fit.worst_overload <= threshold.as_fraction() + BEYOND_NOISE {
            self.busiest = Streak::default();
        } else if is_new {
            extend(&mut self.busiest, pod_loads.fit.worst_overload);
        }
        self.unmeasured = 0;
    }

    /// The highest overload that a streak has reached in each of the last [`WINDOWS`].
    pub(crate) fn lasting(&self) -> Option<f64> {
        if self.unmeasured > 0 {
            return None;
        }
        let lowest = |streak: &Streak| streak.iter().copied().fold(f64::INFINITY, f64::min);
        let streaks = self.pods.iter().map(|(_, streak)| streak);
        let minimums = streaks.chain([&self.busiest]).map(lowest);
        // A streak that is too short still contains a 0.
        minimums.filter(|minimum| *minimum > 0.0).reduce(f64::max)
    }
}

fn extend(streak: &mut Streak, overload: f64) {
    streak.rotate_right(1);
    streak[0] = overload;
}
