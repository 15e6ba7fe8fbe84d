//! A pod that has never carried traffic is no evidence for weights. If clients keep their
//! connections, a new pod stays idle until they reconnect. If it is known to listen, it
//! is no sign of a broken zone either.
//!
//! Example: the only pod of a zone is replaced, and its clients reconnect to the other pods in the
//! meantime. The samples then fit a zone without clients. Weights for that would send all of those
//! clients to too few pods at their next rollout.

use std::collections::BTreeSet;

use zonewise_hints::cluster::parse::pod_id::PodId;

use crate::learning::Reading;
use crate::sample::measurement::{PodLoads, planned_overloads};
use crate::sample::namespace::CachedService;
use crate::sample::pods::pods;

/// A pod has carried traffic once it has had this fraction of the load that is expected of it.
const LEAST_OF_EXPECTED: f64 = 1.0 / 3.0;

/// The pods that this leader has seen arrive, and that have had no traffic since.
#[derive(Debug)]
pub(super) struct UnusedPods(BTreeSet<PodId>);

impl UnusedPods {
    /// At a start, no pod has shown yet that it has traffic.
    pub(super) fn new(service: &CachedService<'_>) -> Self {
        if !service.tuning().is_before_first_step() {
            return Self(BTreeSet::new());
        }
        Self(pods(&service.snapshot).iter().map(|it| it.0).collect())
    }

    /// Ends a window.
    pub(super) fn observe(&mut self, reading: Reading<'_>) {
        if self.0.is_empty() && !reading.pods.has_young_pods() {
            return;
        }
        let listed = pods(&reading.service.snapshot).into_iter().map(|it| it.0);
        let is_unused = |pod: &PodId| reading.pods.is_young(*pod) || self.0.contains(pod);
        self.0 = listed.filter(is_unused).collect();

        let Some(pod_loads) = reading.pod_loads else {
            return;
        };
        let routing = pod_loads.routing;
        let planned = planned_overloads(routing, &reading.service.present);
        let figures = routing.by_peers(&pod_loads.overloads);
        for ((peers, measured), planned) in
            routing.peers().zip(figures).zip(routing.by_peers(&planned))
        {
            let sampled = peers.iter().zip(measured);
            let loads: Vec<(PodId, f64)> = sampled
                .filter_map(|(pod, overload)| Some((pod.id?, 1.0 + (*overload)?)))
                .collect();
            // Older pods with the same hints show what the clients really send.
            let older = loads.iter().filter(|(pod, _)| !self.0.contains(pod));
            let of_older = older.map(|(_, load)| *load).reduce(f64::max);
            let of_plan = 1.0 + planned[0].unwrap_or(0.0);
            let expected = of_older.map_or(of_plan, |it| it.min(of_plan));
            for (pod, load) in loads {
                if load >= LEAST_OF_EXPECTED * expected {
                    self.0.remove(&pod);
                }
            }
        }
    }

    /// The loads that can show a broken zone.
    pub(super) fn telling<'a>(&self, reading: Reading<'a>) -> Option<PodLoads<'a>> {
        let mut pod_loads = reading.pod_loads?.clone();
        if !self.0.is_empty() && !reading.service.may_have_spares() {
            for (pod, load) in pod_loads.routing.pods.iter().zip(&mut pod_loads.by_pod) {
                if pod.id.is_some_and(|it| self.0.contains(&it)) {
                    *load = None;
                }
            }
        }
        Some(pod_loads)
    }

    /// Whether the samples of this window include one of those pods.
    pub(super) fn distort(&self, reading: Reading<'_>) -> bool {
        let Some(pod_loads) = reading.pod_loads else {
            return false;
        };
        let mut all = pod_loads.routing.pods.iter().zip(&pod_loads.by_pod);
        all.any(|(pod, load)| load.is_some() && pod.id.is_some_and(|it| self.0.contains(&it)))
    }
}
