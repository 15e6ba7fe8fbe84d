//! No spread narrows while some pods work and others with the same hints are idle.
//!
//! Example: two pods are Ready, but only the elected one listens, and clients retry until they reach
//! it. A step would leave one zone with only the other pod, and no sample would ever show that.

use crate::judge::lasting::WINDOWS;
use crate::learning::Reading;
use crate::sample::routing::mean;
use crate::state::spread::SpreadWait;

#[derive(Debug, Default)]
pub(super) struct IdlePeerWatch {
    /// The last window that showed such pods.
    seen_in: Option<usize>,
}

impl IdlePeerWatch {
    /// Ends a window.
    pub(super) fn observe(&mut self, reading: Reading<'_>) {
        let Some(pod_loads) = reading.pod_loads else {
            return;
        };
        let service = reading.service;
        // `pod_loads` can leave out the very pod that works, so the samples themselves count.
        let load_of = |pod| {
            if reading.pods.is_young(pod) {
                return None;
            }
            Some(service.current_sample(pod)?.load)
        };
        let pods = pod_loads.routing.pods.iter();
        let loads: Vec<Option<f64>> = pods.map(|pod| load_of(pod.id?)).collect();
        let average = mean(loads.iter().flatten().copied());
        for peers in pod_loads.routing.by_peers(&loads) {
            let peers: Vec<f64> = peers.iter().flatten().copied().collect();
            // The pods of a zone without clients differ only by chance.
            let has_traffic = peers.iter().any(|load| *load >= average);
            if has_traffic && service.samples().has_idle_beside_workers(&peers) {
                self.seen_in = Some(reading.window);
            }
        }
    }

    /// One sample can make an idle pod look like work, so the wait outlasts the last sign.
    pub(super) fn wait(&self, window: usize) -> Option<SpreadWait> {
        if window - self.seen_in? < WINDOWS {
            return Some(SpreadWait::IdlePeer);
        }
        None
    }
}
