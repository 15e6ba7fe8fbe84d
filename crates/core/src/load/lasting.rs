//! Tells a lasting overload from noise. Among many pods, some sample is always high. So it must be the same pod each
//! time, unless the overload is far beyond noise.

use super::measurement::{Evidence, MARGIN};
use crate::cluster::pod_id::PodId;

/// How many windows make an overload last. With fewer, noise adds up to changes over a day.
pub const WINDOWS: usize = 5;

/// Noise does not put a pod this far above the threshold in window after window. A busy connection that moves does.
const FAR: f64 = 0.5;

/// The overloads in the last windows, the newest first. Those before the streak began are 0.
type Streak = [f64; WINDOWS];

/// The pods that the last measured window showed overloaded.
#[derive(Debug, Default)]
pub(super) struct OverloadedPods {
    /// Sorted.
    pods: Box<[(PodId, Streak)]>,
    /// Of the busiest pod in each window, while that is far above the threshold.
    busiest: Streak,
    /// The windows since the last measured one.
    unmeasured: usize,
}

impl OverloadedPods {
    /// A short gap, as after a pod starts, does not end a streak.
    pub(super) fn skip(&mut self) {
        self.unmeasured += 1;
        if self.unmeasured > WINDOWS {
            self.pods = Box::default();
            self.busiest = Streak::default();
        }
    }

    /// Samples that are not news can end a streak, but do not extend it.
    pub(super) fn observe(&mut self, evidence: &Evidence<'_>, threshold: f64, is_news: bool) {
        let mut pods = Vec::new();
        for (pod, overload) in evidence.layout.pods.iter().zip(&evidence.overloads) {
            if let Some((id, overload)) = pod.id.zip(*overload)
                && overload > threshold + MARGIN
            {
                let known = self.pods.binary_search_by_key(&id, |(id, _)| *id);
                let mut streak = known.map_or(Streak::default(), |index| self.pods[index].1);
                if is_news {
                    extend(&mut streak, overload);
                }
                pods.push((id, streak));
            }
        }
        pods.sort_unstable_by_key(|(id, _)| *id);
        self.pods = pods.into();
        if evidence.fit.worst_overload <= threshold + FAR {
            self.busiest = Streak::default();
        } else if is_news {
            extend(&mut self.busiest, evidence.fit.worst_overload);
        }
        self.unmeasured = 0;
    }

    /// The highest overload that a streak has reached in each of the last [`WINDOWS`].
    pub(super) fn lasting(&self) -> Option<f64> {
        if self.unmeasured > 0 {
            return None;
        }
        let lowest = |streak: &Streak| streak.iter().copied().fold(f64::INFINITY, f64::min);
        let streaks = self.pods.iter().map(|(_, streak)| streak);
        let lasting = streaks.chain([&self.busiest]).map(lowest);
        lasting.filter(|it| *it > 0.0).reduce(f64::max)
    }
}

fn extend(streak: &mut Streak, overload: f64) {
    streak.rotate_right(1);
    streak[0] = overload;
}
