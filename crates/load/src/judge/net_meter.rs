//! Measures the CPU that each zone's clients need, for the reports of the safety net.
//!
//! The stored need can't serve for that. It has a reserve, it falls late, and a spread replaces it
//! with the number of pods.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::metadata::need::RESERVE;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::planner::counts::ROUNDING;

use super::busy::BusyWatch;
use super::fullness::SATURATED;
use super::need::MeasuredNeed;
use super::overload_limit::fullest;
use super::pod_shares::PodShares;
use super::reading::Reading;
use crate::sample::estimator::{Peers, Prior, estimate};
use crate::sample::namespace::NamespaceLoad;
use crate::sample::pods::PodHistory;
use crate::sample::routing::Routing;
use crate::sample::silence::Silence;
use crate::state::cause::ChangeCause;
use crate::state::net_reading::{CpuDemand, NetReading, Scale};

/// The weights only settle what the hints hide. Elsewhere, the samples decide.
const PRIOR_STRENGTH: f64 = 1e-3;

/// A measurement counts for so many windows. That outlasts the loss of a pod and the warm-up of its
/// replacement, during which no samples can be used.
const MEMORY_WINDOWS: usize = 5;

/// Follows one Service from reading to reading.
#[derive(Debug, Default)]
pub(crate) struct NetMeter {
    /// `None` if there is nothing to report.
    pub reading: Option<Arc<NetReading>>,
    /// The window of the newest measurement.
    measured_in: usize,
}

impl NetMeter {
    pub(crate) fn observe(&mut self, input: Reading<'_>, shares: &BTreeMap<PodId, PodShares>) {
        let service = input.service;
        let earlier = self.reading.take().unwrap_or_default();
        let sidecar = input.busy.utilization.and_then(|it| it.sidecar);
        let mut reading = NetReading {
            sidecar: sidecar.and_then(|it| service.samples().container_name(it)),
            ..NetReading::default()
        };
        if service.net.is_none() {
            if reading.sidecar.is_some() {
                self.reading = Some(Arc::new(reading));
            }
            return;
        }

        // The first samples of young pods look quiet, because they began before the traffic did.
        let need = input.busy.measured_need.as_ref();
        if need.is_some_and(MeasuredNeed::is_quiet) && !input.pods.has_young_pods() {
            reading.quiet_pods = Some(service.ready_pods());
        }

        reading.before_help.clone_from(&earlier.before_help);
        if let Some(demand) = measure(input, shares) {
            self.measured_in = input.window;
            reading.newest = Some(Arc::new(demand));
            if service.keeps_to_own_zones() {
                reading.before_help.clone_from(&reading.newest);
            }
        } else if let Some(demand) = &earlier.newest
            && input.window - self.measured_in <= MEMORY_WINDOWS
            && !is_outgrown(demand, input.busy)
        {
            reading.newest.clone_from(&earlier.newest);
        }
        self.reading = Some(Arc::new(reading));
    }
}

impl NamespaceLoad<'_> {
    /// What one sample shows of the Service `namespace/name`. It must begin at `since` or later.
    pub fn net_reading(
        &self,
        name: &str,
        since: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<Arc<NetReading>> {
        let service = self.service(name, now);
        let pods = PodHistory::default();
        let mut busy = BusyWatch::default();
        let (window, is_new) = (0, true);
        let window_length = SignedDuration::ZERO;
        let shares = busy.observe(&service, &pods, window, window_length);
        let pod_loads = service.pod_loads(since, &pods);
        let input = Reading::new(&service, window, &pod_loads, is_new, &busy, &pods);
        let mut meter = NetMeter::default();
        meter.observe(input, &shares);
        meter.reading
    }
}

/// Samples that can't show the zones' shares can still show that the traffic has grown.
fn is_outgrown(demand: &CpuDemand, busy: &BusyWatch) -> bool {
    let need = busy.measured_need.as_ref();
    busy.cause_of_help == Some(ChangeCause::Busy)
        || need.is_some_and(|it| it.pods > (RESERVE * demand.need()).max(1.0))
}

fn measure(input: Reading<'_>, shares: &BTreeMap<PodId, PodShares>) -> Option<CpuDemand> {
    let service = input.service;
    let need = input.busy.measured_need.as_ref()?;
    if input.silence == Some(&Silence::Idle) {
        return Some(CpuDemand {
            by_zone: Box::default(),
            empty_zones: Box::default(),
            scale: Scale::Capacity,
            target: service.target_share(),
            is_lower_bound: false,
        });
    }
    let loads = input.pod_loads?;
    // The shares would be those of the nodes. That matters unless one pod could carry all traffic.
    if service.hides_demand() && !service.is_learned() && !need.is_quiet() {
        return None;
    }

    // 1. Take the pods whose samples count.
    let mut counted = Vec::new();
    for (pod, load) in loads.routing.pods.iter().zip(&loads.by_pod) {
        counted.push(load.and(pod.id).and_then(|id| shares.get(&id)));
    }
    let highest = |scale| {
        let shares = counted.iter().flatten().map(|it| it.of(scale));
        shares.fold(0.0, f64::max)
    };

    // 2. Find the size whose target they reach first.
    let targets = PodShares::targets(service);
    let (mut scale, mut target) = targets[0];
    for (other, other_target) in targets {
        if highest(other) / other_target > highest(scale) / target + ROUNDING {
            scale = other;
            target = other_target;
        }
    }
    if scale != Scale::Target && input.busy.utilization.and_then(fullest).is_none() {
        return None;
    }

    // 3. Fit the demand to their shares of that size.
    let by_pod = counted.iter().map(|pod| pod.map(|it| it.of(scale)));
    let demand = fit(loads.routing, &by_pod.collect::<Vec<_>>(), &service.present)?;
    let names = service.zones().iter().map(|zone| zone.name.clone());
    let mut empty_zones = Vec::new();
    for (zone, name) in names.clone().enumerate() {
        if loads.routing.pods.iter().all(|pod| pod.zone != Some(zone)) {
            empty_zones.push(name);
        }
    }
    Some(CpuDemand {
        by_zone: names.zip(demand).collect(),
        empty_zones: empty_zones.into(),
        scale,
        target,
        is_lower_bound: highest(Scale::Capacity).max(highest(Scale::OneCore)) > SATURATED,
    })
}

/// Each zone's demand, in the unit of the loads `by_pod`. Outliers count, because a lost pod's
/// connections go to the others. `None` without any load, or if a group of peers has no sample.
pub fn fit(routing: &Routing, by_pod: &[Option<f64>], present: &[f64]) -> Option<Vec<f64>> {
    let peers = Peers::all(routing, by_pod);
    if peers.iter().any(|it| it.sampled == 0) || peers.iter().all(|it| it.load <= 0.0) {
        return None;
    }
    let prior = Prior {
        shares: present,
        strength: PRIOR_STRENGTH,
    };
    Some(estimate(routing, &peers, prior))
}
