//! A timer can fill a pod for a moment. In a zone's only pod, that *burst* looks like traffic, but
//! a spread relieves nobody: the load ends without reaching any other pod.
//!
//! After such a spread, one busy pod waits a window for its help, and twice as long after each
//! further one. Nothing waits if anything else shows traffic: the other pods' load changes, several
//! pods are busy, or a pod is lost. A spread that brings relief ends the waits.
//!
//! Example: three pods use 12 %, and a timer takes one to 100 % for 45 s. The first time, the
//! Service gets a spread, and the others stay at 12 %. The next timers end before their wait does.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::parse::pod_id::PodId;

use super::fullness::{ContainerId, PodUsage};
use crate::sample::namespace::CachedService;
use crate::sample::pods::pods;
use crate::sample::routing::mean;

/// The windows that a busy pod waits, by the number of futile spreads in a row.
const WAITS: [i32; 4] = [0, 1, 2, 4];

/// After so many windows without a burst, the pods may have lost their timers.
const MEMORY: usize = 180;

/// A change of load counts from this fraction of the load that it is compared with.
const CLEAR: f64 = 0.25;

/// The cores of each ready pod.
type Loads = BTreeMap<PodId, f64>;

/// Follows the pods of one Service. It is empty until a pod has needed help.
#[derive(Debug, Default)]
pub(super) struct BurstWatch {
    /// The spreads in a row that brought no relief.
    futile: usize,
    /// The last window with a burst.
    seen_in: usize,
    /// A reading without a busy pod. It is from an earlier window than `next_calm`, because a
    /// sample can already have a part of a surge.
    calm: Loads,
    /// The first such reading of the window `next_calm_in`.
    next_calm: Loads,
    next_calm_in: usize,
    /// The only busy pod, and the end of its first busy sample.
    lone: Option<(PodId, Timestamp)>,
    /// The pod whose spread has yet to show its effect, and the reading that called for it.
    helped: Option<(PodId, Loads)>,
}

impl BurstWatch {
    /// Takes note that the `pod` alone calls for a spread.
    pub(super) fn note_help(&mut self, service: &CachedService<'_>, pod: PodId, window: usize) {
        let loads = loads(service);
        let Some(own) = loads.get(&pod) else {
            return;
        };
        // Noise would hide where a smaller excess goes.
        let stands_out = mean(others(&loads, pod)) < (1.0 - CLEAR) * own;
        if stands_out && self.helped.is_none() {
            self.helped = Some((pod, loads));
            self.seen_in = window;
        }
    }

    /// Adds a reading with these `busy` pods. Returns the container that must wait for its help.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        busy: &[PodUsage<'_>],
        window: usize,
        window_length: SignedDuration,
    ) -> Option<ContainerId> {
        let loads = loads(service);
        self.judge_help(&loads);

        let earlier = self.lone.take();
        let [only] = busy else {
            if busy.is_empty() && self.next_calm_in != window {
                self.calm = std::mem::replace(&mut self.next_calm, loads);
                self.next_calm_in = window;
            }
            return None;
        };
        let since = match earlier {
            Some((pod, since)) if pod == only.pod => since,
            _ => only.sample.to,
        };
        self.lone = Some((only.pod, since));

        let wait = window_length * WAITS[self.futile.min(WAITS.len() - 1)];
        let has_waited = only.sample.to.duration_since(since) >= wait;
        if has_waited || only.is_lost || !self.are_others_as_before(&loads, only) {
            return None;
        }
        self.seen_in = window;
        Some(only.id())
    }

    /// Whether there is nothing left to remember.
    pub(super) fn is_over(&self, window: usize) -> bool {
        (self.futile == 0 && self.helped.is_none()) || window - self.seen_in > MEMORY
    }

    /// A spread has brought relief once the other pods have taken a part of the pod's excess. It
    /// was futile if that excess is gone before.
    fn judge_help(&mut self, loads: &Loads) {
        let Some((pod, before)) = self.helped.take() else {
            return;
        };
        if !before.keys().eq(loads.keys()) {
            return;
        }
        let excess = before[&pod] - mean(others(&before, pod));
        let taken = others(loads, pod).sum::<f64>() - others(&before, pod).sum::<f64>();
        if taken > CLEAR * excess {
            self.futile = 0;
        } else if before[&pod] - loads[&pod] > (1.0 - CLEAR) * excess {
            self.futile += 1;
        } else {
            self.helped = Some((pod, before));
        }
    }

    /// Whether the other pods are the same as in the calm reading, and have the same load.
    fn are_others_as_before(&self, loads: &Loads, busy: &PodUsage<'_>) -> bool {
        let [now, before] = [loads, &self.calm].map(|it| others(it, busy.pod).sum::<f64>());
        self.calm.keys().eq(loads.keys()) && (now - before).abs() < CLEAR * busy.sample.load
    }
}

fn loads(service: &CachedService<'_>) -> Loads {
    let mut loads = Loads::new();
    for (pod, endpoint) in pods(&service.snapshot) {
        if endpoint.is_ready()
            && let Some(sample) = service.current_sample(pod)
        {
            loads.insert(pod, sample.load);
        }
    }
    loads
}

fn others(loads: &Loads, pod: PodId) -> impl Iterator<Item = f64> + Clone {
    let others = loads.iter().filter(move |(other, _)| **other != pod);
    others.map(|(_, cores)| *cores)
}
