//! No spread narrows while some pods work and others with the same hints are idle.
//!
//! Example: two pods are Ready, but only the elected one listens, and clients retry until they reach
//! it. A step would leave one zone with only the other pod, and no sample would ever show that.
//! Pods that are known to listen are no spare replicas.

use zonewise_hints::cluster::parse::pod_id::PodId;

use crate::judge::lasting::WINDOWS;
use crate::learning::Reading;
use crate::sample::routing::{Pod, mean};
use crate::state::spread::SpreadWait;

#[derive(Debug, Default)]
pub(super) struct StandbyWatch {
    /// The last window that showed such pods.
    seen_in: Option<usize>,
}

impl StandbyWatch {
    /// Ends a window.
    pub(super) fn observe(&mut self, reading: Reading<'_>) {
        let Some(pod_loads) = reading.pod_loads else {
            return;
        };
        let service = reading.service;
        if !service.may_have_spares() {
            self.seen_in = None;
            return;
        }
        // `pod_loads` can leave out the very pod that works, so the samples themselves count.
        let load_of = |pod: PodId| Some(service.current_sample(pod)?.load);
        let settled = |pods: &[Pod]| -> Vec<PodId> {
            let ids = pods.iter().filter_map(|it| it.id);
            ids.filter(|id| !reading.pods.is_young(*id) && load_of(*id).is_some())
                .collect()
        };
        let routing = pod_loads.routing;
        let average = mean(settled(&routing.pods).into_iter().filter_map(load_of));
        for peers in routing.peers().map(settled) {
            // The pods of a zone without clients differ only by chance.
            let has_traffic = peers.iter().any(|pod| load_of(*pod) >= Some(average));
            if has_traffic && service.samples().has_standby_among(&peers) {
                self.seen_in = Some(reading.window);
            }
        }
    }

    /// One sample can make an idle pod look like work, so the wait outlasts the last sign.
    pub(super) fn wait(&self, window: usize) -> Option<SpreadWait> {
        if window - self.seen_in? < WINDOWS {
            return Some(SpreadWait::Standby);
        }
        None
    }
}
