//! An inherited Overlap ends if a pod stays full under equal hints, beside pods with room.
//!
//! Such a Service only seemed to speak HTTP/1.1, as with WebSockets or gRPC beside HTTP on one
//! port. Its connections end with its pods, so the skip lasts until half of those have been
//! replaced.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::store::pod_set::PodSet;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::reason::Skip;
use zonewise_load::{LASTING_WINDOWS, ServiceCpu, float, is_far_above_mean};

/// A pool of HTTP/1.1 connections leaves a full pod far sooner than in so many windows.
const FULL_WINDOWS: usize = 10;

#[derive(Default)]
pub(super) struct FullPodSkips {
    /// Since when each Service with a place has had such a pod.
    since: HashMap<Arc<str>, Instant>,
    /// The pods of each Service with the stored skip, as this leader first saw them.
    skipped: HashMap<Arc<str>, PodSet>,
}

impl FullPodSkips {
    /// Returns the Services whose stored skip has ended.
    pub(super) fn released(&mut self, cluster: &Cluster) -> Vec<Arc<str>> {
        let mut earlier = std::mem::take(&mut self.skipped);
        let mut released = Vec::new();
        for name in cluster.service_names() {
            let state = cluster.service(&name).unwrap_or_default();
            if state.stored_weights().and_then(|it| it.skip()) != Some(Skip::FullPod) {
                continue;
            }
            let pods = earlier.remove(&name).unwrap_or_else(|| PodSet::of(&state));
            if pods.is_half_replaced(&state) {
                released.push(name.clone());
            }
            self.skipped.insert(name, pods);
        }
        released
    }

    /// Takes the Services that have a full pod `now`, each with its spread. Returns those that lose
    /// their places.
    pub(super) fn lasting(
        &mut self,
        services: impl Iterator<Item = (Arc<str>, u8)>,
        window: Duration,
        now: Instant,
    ) -> Vec<Arc<str>> {
        let earlier = std::mem::take(&mut self.since);
        let mut lasting = Vec::new();
        for (name, spread) in services {
            // After ten windows, the load loop takes a lone full pod for one with work of its own,
            // and narrows the hints. That must not stop a clock that is about to run out.
            let since = match earlier.get(&name) {
                Some(since) => *since,
                None if spread == EVEN => now,
                None => continue,
            };
            // The load loop names a full pod only once that has lasted.
            if (now - since).div_duration_f64(window) >= float(FULL_WINDOWS - LASTING_WINDOWS) {
                lasting.push(name.clone());
            }
            self.since.insert(name, since);
        }
        lasting
    }
}

/// Whether a pod stays full beside pods with room.
pub(super) fn has_full_pod(cpu: &ServiceCpu) -> bool {
    let (Some(full), Some(pods)) = (&cpu.full_pod, cpu.pods) else {
        return false;
    };
    is_far_above_mean(full.share, pods.mean)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The window in which the Service loses its place, given its spread while it has a full pod.
    fn loss(spread_in: impl Fn(u32) -> Option<u8>) -> Option<u32> {
        let (start, window) = (Instant::now(), Duration::from_mins(1));
        let mut full_pods = FullPodSkips::default();
        (0..30).find(|number| {
            let services = spread_in(*number).map(|it| (Arc::from("shop/web"), it));
            let now = start + window * *number;
            !full_pods
                .lasting(services.into_iter(), window, now)
                .is_empty()
        })
    }

    #[test]
    fn a_window_without_a_full_pod_restarts_the_clock() {
        assert_eq!(loss(|_| Some(EVEN)), Some(7));
        assert_eq!(loss(|window| (window != 5).then_some(EVEN)), Some(13));
    }

    #[test]
    fn only_equal_hints_start_the_clock() {
        assert_eq!(loss(|_| Some(83)), None);
        let narrows_late = |window| Some(if window < 7 { EVEN } else { 83 });
        assert_eq!(loss(narrows_late), Some(7));
    }
}
