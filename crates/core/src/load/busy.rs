//! Compares the pods' CPU with what they can take, and decides when some are *busy*.
//!
//! Pods are judged in groups with the same hints and zone, by the lower median. So one heavy connection does not make
//! a pod's group busy, unless the pod is alone in it. A pod that has just started does not count at all.
//!
//! If the capacity is only a request, pods are busy only while their average is below [`BUSY`].

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::Timestamp;

use super::measurement::MARGIN;
use super::namespace::{CachedService, NamespaceLoad};
use super::outliers;
use super::routing::mean;
use super::sampling::{is_current, is_new};
use crate::cluster::name_hash::NameHash;
use crate::cluster::pod_id::PodId;
use crate::cluster::pod_resources::PodResources;
use crate::cluster::samples::Sample;
use crate::cluster::utilization::{Basis, Pressure, Utilization};
use crate::planner::counts::ROUNDING;

/// Pods are busy above this share of their capacity, if they are also [`ABOVE_AVERAGE`].
pub(crate) const BUSY: f64 = 0.8;
const ABOVE_AVERAGE: f64 = 0.15;

/// Busy pods get help once their samples in a row exceed [`BUSY`] by this much in all: after one sample at 90 %, or two at
/// 85 %. A plan may put pods just below the mark, and chance then lifts single samples above it.
const EXCESS: f64 = 0.1;

/// A plan that is predicted to come this near to [`BUSY`] would soon be found busy.
const NOISE: f64 = 0.02;

/// Above this mean share, a move of the clients can fill pods, so the Service needs each new sample.
const WATCHED: f64 = 0.4;

/// For this long after it is first ready, a pod may use CPU to fill caches and compile code.
const WARM_UP_SECONDS: u32 = 180;

/// A pressure lasts if this many windows in a row show it. By then, new hints have had two windows to work.
const LASTING_WINDOWS: usize = 3;

/// Whether pods at this `share` are busy, if the mean of their region is `mean`.
fn is_busy(share: f64, mean: f64, basis: Basis) -> bool {
    share > BUSY && share > (1.0 + ABOVE_AVERAGE) * mean && is_telling(mean, basis)
}

/// Pods that run above a small request all the time are not short of CPU, so their share says nothing.
fn is_telling(mean: f64, basis: Basis) -> bool {
    basis != Basis::Request || mean < BUSY
}

/// Whether hints that plan this `overload` would make pods busy.
pub(crate) fn would_be_busy(utilization: &Utilization, overload: f64) -> bool {
    let Utilization { mean, basis, .. } = *utilization;
    let share = mean * (1.0 + overload);
    // With a very high mean, even a small overload fills pods. They could then not rise far enough above it to be noticed.
    let is_near = overload > ABOVE_AVERAGE && share > BUSY - NOISE;
    let is_filled = overload > MARGIN && share > BUSY + EXCESS;
    (is_near || is_filled) && is_telling(mean, basis)
}

/// A ready pod whose CPU and capacity are known.
struct PodShare<'a> {
    region: Option<u16>,
    hints: &'a [NameHash],
    zone: Option<u16>,
    share: f64,
    basis: Basis,
    of_request: Option<f64>,
    sample: &'a Sample,
}

/// What one reading shows.
struct Assessment {
    utilization: Utilization,
    /// The share of the busiest group that is busy, and the interval of the sample that shows it.
    busy: Option<(f64, Range<Timestamp>)>,
}

impl NamespaceLoad<'_> {
    /// What one sample shows about the pods of the Service `namespace/name`. It can't tell which have just started.
    pub(crate) fn utilization(&self, name: &str, now: Timestamp) -> Option<Utilization> {
        let service = self.service(name, now);
        Some(assess(pod_shares(&service)?, |_| true)?.utilization)
    }
}

/// Only the pods that pass `is_warm` count. `None` if there are none.
fn assess(
    mut pods: BTreeMap<PodId, PodShare<'_>>,
    is_warm: impl Fn(PodId) -> bool,
) -> Option<Assessment> {
    let busiest = pods
        .values()
        .max_by(|one, other| one.share.total_cmp(&other.share))?;
    let mut utilization = Utilization {
        busiest: busiest.share,
        basis: busiest.basis,
        mean: 0.0,
        mean_of_request: Some(0.0),
        pressure: None,
    };
    pods.retain(|id, _| is_warm(*id));
    let mut pods: Vec<PodShare<'_>> = pods.into_values().collect();
    if pods.is_empty() {
        return None;
    }
    pods.sort_by_key(|pod| (pod.region, pod.hints, pod.zone));

    let mut busy: Option<(f64, Range<Timestamp>)> = None;
    let mut is_full = false;
    for region in pods.chunk_by(|one, other| one.region == other.region) {
        let average = mean(region.iter().map(|pod| pod.share));
        utilization.mean = utilization.mean.max(average);
        let of_request: Option<Vec<f64>> = region.iter().map(|pod| pod.of_request).collect();
        utilization.mean_of_request = match (utilization.mean_of_request, of_request) {
            (Some(highest), Some(shares)) => Some(highest.max(mean(shares.into_iter()))),
            _ => None,
        };

        let groups = typical_pods(region);
        is_full |= groups
            .iter()
            .all(|(share, pod)| *share > BUSY && pod.basis != Basis::Request);
        for (share, pod) in groups {
            let is_highest = busy.as_ref().is_none_or(|(highest, _)| share > *highest);
            if is_highest && is_busy(share, average, pod.basis) {
                busy = Some((share, pod.sample.from..pod.sample.to));
            }
        }
    }

    if busy.is_some() {
        utilization.pressure = Some(Pressure::Busy);
    } else if is_full {
        utilization.pressure = Some(Pressure::Full);
    }
    Some(Assessment { utilization, busy })
}

/// The ready pods with a current sample and a capacity. `None` unless they are half of all.
fn pod_shares<'a>(service: &'a CachedService<'_>) -> Option<BTreeMap<PodId, PodShare<'a>>> {
    let pods = pod_shares_by(service, PodResources::share)?;
    let average = mean(pods.values().map(|pod| pod.share));
    if pods.values().all(|pod| is_telling(average, pod.basis)) {
        return Some(pods);
    }
    // A container that always runs above its request must not hide another that reaches its limit.
    let by_limits = pod_shares_by(service, |pod, _, containers| {
        pod.share_of_limits(containers)
    });
    by_limits.or(Some(pods))
}

/// `share_of` gets a pod's figures, its cores, and those of each container. The pods of an isolated zone can't help others,
/// so they are left out.
fn pod_shares_by<'a>(
    service: &'a CachedService<'_>,
    share_of: impl Fn(&PodResources, f64, &[(NameHash, f64)]) -> Option<(f64, Basis)>,
) -> Option<BTreeMap<PodId, PodShare<'a>>> {
    let samples = service.samples();
    if !samples.is_cpu() {
        return None;
    }
    let capacity = service.snapshot.capacity();
    let annotated = service.snapshot.service()?.cpu_capacity();

    let mut pods = BTreeMap::new();
    let mut known = 0;
    let mut unknown = 0;
    for endpoint in service.endpoints().filter(|endpoint| endpoint.ready) {
        let zone = service.snapshot.zone_of(endpoint).counted();
        if zone.is_some_and(|zone| service.is_isolated(zone)) {
            continue;
        }
        let measure = |id: PodId| {
            let sample = samples.of(id).filter(|it| is_current(it, service.now))?;
            let resources = samples.resources(sample);
            let (share, basis) = if let Some(cores) = annotated {
                (sample.load / cores, Basis::Annotation)
            } else {
                let containers: Vec<_> = samples.containers(id).collect();
                share_of(resources?, sample.load, &containers)?
            };
            let request = annotated.or_else(|| resources?.request());
            let pod = PodShare {
                region: capacity.region_of(zone, endpoint.node),
                hints: endpoint.hints.zones(),
                zone,
                share,
                basis,
                of_request: request.map(|cores| sample.load / cores),
                sample,
            };
            Some((id, pod))
        };
        match endpoint.pod.and_then(measure) {
            Some((id, pod)) => {
                // A pod has an endpoint for each address type, and the first stands for it.
                pods.entry(id).or_insert(pod);
                known += 1;
            }
            None => unknown += 1,
        }
    }
    if known == 0 || known < unknown {
        return None;
    }
    Some(pods)
}

/// Whether some zone has ready pods, and none of them has a current sample.
pub(super) fn has_silent_zone(service: &CachedService<'_>) -> bool {
    let mut is_sampled = BTreeMap::new();
    for endpoint in service.endpoints().filter(|endpoint| endpoint.ready) {
        if let Some(zone) = service.snapshot.zone_of(endpoint).counted()
            && !service.is_isolated(zone)
        {
            let sample = endpoint.pod.and_then(|pod| service.samples().of(pod));
            *is_sampled.entry(zone).or_insert(false) |=
                sample.is_some_and(|it| is_current(it, service.now));
        }
    }
    is_sampled.values().any(|is_sampled| !is_sampled)
}

/// The lower median of each group with the same hints and zone, and the pod that has it. `pods` are sorted by both.
fn typical_pods<'a>(pods: &'a [PodShare<'a>]) -> Vec<(f64, &'a PodShare<'a>)> {
    let mut medians = Vec::new();
    for peers in pods.chunk_by(|one, other| one.hints == other.hints) {
        let shares: Vec<Option<f64>> = peers.iter().map(|pod| Some(pod.share)).collect();
        let typical = outliers::replace(&shares).into_iter().flatten();
        let mut typical: Vec<(f64, &PodShare<'_>)> = typical.zip(peers).collect();
        for group in typical.chunk_by_mut(|(_, one), (_, other)| one.zone == other.zone) {
            group.sort_by(|(one, _), (other, _)| one.total_cmp(other));
            medians.push(group[(group.len() - 1) / 2]);
        }
    }
    medians
}

/// Follows the pods of one Service from reading to reading.
#[derive(Debug, Default)]
pub(super) struct BusyWatch {
    /// Since which Unix second each pod has been ready, sorted. `None` before the first reading.
    ready_since: Option<Box<[(PodId, u32)]>>,
    /// That of the last reading.
    pub utilization: Option<Utilization>,
    /// Whether it is unknown only because all pods have just started.
    pub is_warming_up: bool,
    /// By how much the busy samples in a row have exceeded [`BUSY`] in all.
    excess: f64,
    /// The end of the last sample that added to it.
    counted_until: Option<Timestamp>,
    /// The pressure of the last window, and the windows in a row that have shown it.
    streak: (Option<Pressure>, usize),
}

impl BusyWatch {
    /// Adds a reading, at the end of a window or between two.
    pub(super) fn observe(&mut self, service: &CachedService<'_>) {
        let now = u32::try_from(service.now.as_second()).unwrap_or_default();
        self.note_ready_pods(service, now);
        let is_warm = |pod: PodId| {
            self.ready_since(pod)
                .is_some_and(|since| since == 0 || now.abs_diff(since) >= WARM_UP_SECONDS)
        };
        let pods = pod_shares(service);
        let has_capacity = pods.is_some();
        let assessment = pods.and_then(|pods| assess(pods, is_warm));

        self.is_warming_up = has_capacity && assessment.is_none();
        self.utilization = assessment.as_ref().map(|it| it.utilization);
        let Some((share, span)) = assessment.and_then(|it| it.busy) else {
            self.excess = 0.0;
            return;
        };
        if is_new(&span, self.counted_until) {
            self.counted_until = Some(span.end);
            self.excess += share - BUSY;
        } else {
            self.excess = self.excess.max(share - BUSY);
        }
    }

    /// Counts the last reading as that of a window.
    pub(super) fn end_window(&mut self) {
        let (last, windows) = self.streak;
        if self.pressure() == last {
            self.streak = (last, windows + 1);
        } else {
            self.streak = (self.pressure(), 1);
        }
    }

    /// A pod that fails its probes under load keeps its time, because it is still listed.
    fn note_ready_pods(&mut self, service: &CachedService<'_>, now: u32) {
        let samples = service.samples();
        let mut pods = Vec::new();
        for endpoint in service.endpoints() {
            let Some(pod) = endpoint.pod else {
                continue;
            };
            // A new leader can't know how old the pods are. It takes them for old, unless others have a sample and they
            // have none yet.
            let is_old = self.ready_since.is_none()
                && (samples.of(pod).is_some() || samples.iter().next().is_none());
            if let Some(since) = self.ready_since(pod) {
                pods.push((pod, since));
            } else if endpoint.ready {
                pods.push((pod, if is_old { 0 } else { now }));
            }
        }
        pods.sort_unstable();
        pods.dedup();
        self.ready_since = Some(pods.into());
    }

    fn ready_since(&self, pod: PodId) -> Option<u32> {
        let pods = self.ready_since.as_ref()?;
        let index = pods.binary_search_by_key(&pod, |(id, _)| *id).ok()?;
        Some(pods[index].1)
    }

    fn pressure(&self) -> Option<Pressure> {
        self.utilization?.pressure
    }

    /// Whether the last reading shows busy pods.
    pub(super) fn is_busy(&self) -> bool {
        self.pressure() == Some(Pressure::Busy)
    }

    /// Whether they are busy beyond chance.
    pub(super) fn needs_help(&self) -> bool {
        self.excess > EXCESS - ROUNDING
    }

    pub(super) fn lasting_pressure(&self) -> Option<Pressure> {
        let (pressure, windows) = self.streak;
        if windows < LASTING_WINDOWS {
            return None;
        }
        pressure
    }

    /// Whether pods could fill up before the next window.
    pub(super) fn is_at_risk(&self) -> bool {
        let Some(Utilization { mean, basis, .. }) = self.utilization else {
            return false;
        };
        self.is_busy() || (mean > WATCHED && is_telling(mean, basis))
    }
}
