//! Tells a lasting overload from noise. Among many pods, some sample is always high, so it must be the same pod each time.

use super::learning::WINDOWS;
use super::measurement::{Evidence, MARGIN};
use crate::cluster::pod_id::PodId;

/// The pods that the last measured window showed overloaded.
#[derive(Debug, Default)]
pub(super) struct OverloadedPods {
    /// Sorted. Each pod has its overloads in the last windows, the newest first. Those before its streak are 0.
    pods: Box<[(PodId, [f64; WINDOWS])]>,
    /// The windows since that one.
    unmeasured: usize,
}

impl OverloadedPods {
    /// A short gap, as after a pod starts, does not end a streak.
    pub(super) fn skip(&mut self) {
        self.unmeasured += 1;
        if self.unmeasured > WINDOWS {
            self.pods = Box::default();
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
                let mut overloads = known.map_or([0.0; WINDOWS], |index| self.pods[index].1);
                if is_news {
                    overloads.rotate_right(1);
                    overloads[0] = overload;
                }
                pods.push((id, overloads));
            }
        }
        pods.sort_unstable_by_key(|(id, _)| *id);
        self.pods = pods.into();
        self.unmeasured = 0;
    }

    /// The highest overload that one pod has reached in each of the last [`WINDOWS`].
    pub(super) fn lasting(&self) -> Option<f64> {
        if self.unmeasured > 0 {
            return None;
        }
        let lowest = |overloads: &[f64]| overloads.iter().copied().fold(f64::INFINITY, f64::min);
        let lasting = self.pods.iter().map(|(_, overloads)| lowest(overloads));
        lasting.filter(|it| *it > 0.0).reduce(f64::max)
    }
}
