//! Notices that the load is still on its way from earlier hints to the present ones.
//!
//! Hints route only new connections. While old ones remain, the estimator would credit their load to the wrong zones, and
//! the next weights would swing back.
//!
//! Example: new hints should take two pods from 1.8 and 0.6 times the average to 1.2 each. With pools of five minutes, the
//! load covers a fifth of that way in each window, so four windows teach nothing. If it stands still at a fifth, the
//! estimate was wrong, and the second window corrects it.

use super::measurement::PodLoads;
use super::response::relative_loads;
use crate::cluster::pod_id::PodId;

/// The load has arrived once it has covered this fraction of the way.
const ARRIVED: f64 = 0.85;

/// It is on its way while it covers this fraction in each window, on average over the last two.
const LEAST_SPEED: f64 = 0.05;

/// A shorter way is lost in noise, and misleads the estimator little. It is the root of the sum of the pods' squared moves.
const LEAST_WAY: f64 = 0.5;

/// Follows the load after one change of the hints.
#[derive(Debug)]
pub(super) struct Arrival {
    /// Each pod's load before the change, as a multiple of the average. Sorted.
    before: Box<[(PodId, f64)]>,
    /// The fraction of the way in the last window, and in the one before.
    last: Option<f64>,
    before_last: Option<f64>,
}

impl Arrival {
    /// `pod_loads` is the last reading under the earlier hints.
    pub(super) fn new(pod_loads: &PodLoads<'_>, demand: &[f64]) -> Self {
        let loads = relative_loads(pod_loads, demand).into_iter();
        Self {
            before: loads.map(|(pod, load)| (pod, load.measured)).collect(),
            last: None,
            before_last: None,
        }
    }

    /// Counts a window under the new hints. `demand` has the estimated shares.
    pub(super) fn is_under_way(&mut self, pod_loads: &PodLoads<'_>, demand: &[f64]) -> bool {
        let Some(covered) = self.covered(pod_loads, demand) else {
            return false;
        };
        let is_moving = match (self.before_last, self.last) {
            (Some(before_last), _) => covered - before_last >= 2.0 * LEAST_SPEED,
            (None, Some(last)) => covered - last >= LEAST_SPEED,
            (None, None) => true,
        };
        self.before_last = self.last;
        self.last = Some(covered);
        covered < ARRIVED && is_moving
    }

    /// The fraction of the planned move that the load has made, by least squares.
    fn covered(&self, pod_loads: &PodLoads<'_>, demand: &[f64]) -> Option<f64> {
        let mut moved = 0.0;
        let mut planned = 0.0;
        for (pod, load) in relative_loads(pod_loads, demand) {
            if let Ok(index) = self.before.binary_search_by_key(&pod, |(id, _)| *id) {
                let (_, before) = self.before[index];
                moved += (load.measured - before) * (load.planned - before);
                planned += (load.planned - before).powi(2);
            }
        }
        if planned < LEAST_WAY.powi(2) {
            return None;
        }
        Some(moved / planned)
    }
}
