//! Measures how many pods the traffic of a Service needs at its CPU target.
//!
//! Example: six pods use 40 % of their request on average, and the target is 80 %. Each does half of what it may, so the traffic
//! needs three.
//!
//! The target is a share of `zonewise.dev/cpu-capacity`, or else of the request. There are two exceptions:
//!
//! - A request that is absent or tiny, or that the average pod exceeds, says nothing. The limit takes its place. Without
//!   one, the pod counts as one core, or as its request if that is more.
//! - A program with one thread is full at one core, whatever it requests. So no container counts as having more, unless one has
//!   been seen to use more.
//!
//! The loop remembers both for an hour, so that a load near the request or near one core does not move the hints back and forth.

use std::collections::BTreeMap;

use super::fullness::BUSY;
use super::measurement::MARGIN;
use super::namespace::CachedService;
use super::pods::{PodHistory, pods};
use super::routing::{float, mean};
use crate::cluster::pod_resources::{LEAST_REQUEST, PodResources};
use crate::cluster::samples::Sample;
use crate::cluster::utilization::{Basis, Utilization};

/// One thread, its runtime's helpers and the error of a sample stay below so many cores.
const SEVERAL_THREADS: f64 = 1.25;

/// For so many windows, the loop remembers what pods have shown of their size.
const MEMORY_WINDOWS: usize = 60;

/// What one reading shows.
#[derive(Debug, Clone, Copy)]
pub(super) struct MeasuredNeed {
    /// It may be less than one.
    pub pods: f64,
    /// Whether the true need may be higher, because pods are full, are starting, or were sampled before they changed.
    pub may_be_higher: bool,
    /// Whether a container that may have one thread is nearly at one core.
    pub has_full_thread: bool,
}

/// What the pods of a Service have shown of their size.
#[derive(Debug, Default)]
pub(super) struct PodSize {
    /// The last window in which the request was tiny, or the average pod exceeded it.
    small_request_in: Option<usize>,
    /// The last window in which a container used several threads.
    threaded_in: Option<usize>,
}

/// A pod that can take traffic.
pub(super) struct ReadyPod<'a> {
    region: Option<u16>,
    is_young: bool,
    /// `None` if it has no sample, or its resources could not be read.
    cpu: Option<PodCpu<'a>>,
}

#[derive(Clone, Copy)]
struct PodCpu<'a> {
    sample: &'a Sample,
    size: Size<'a>,
    /// The cores of its busiest container.
    largest: f64,
}

#[derive(Clone, Copy)]
enum Size<'a> {
    Annotated(f64),
    Read(&'a PodResources),
}

/// Empty unless the Service has a CPU target. The pods of an isolated zone can't help others, so they are left out.
pub(super) fn ready_pods<'a>(
    service: &'a CachedService<'_>,
    history: &PodHistory,
) -> Vec<ReadyPod<'a>> {
    let samples = service.samples();
    if service.cpu_target().is_none() || !samples.is_cpu() {
        return Vec::new();
    }
    let snapshot = &service.snapshot;
    let capacity = snapshot.capacity();
    let annotated = snapshot.service().and_then(|state| state.cpu_capacity());
    let cpu_of = |pod| {
        let sample = service.current_sample(pod)?;
        let size = match annotated {
            Some(cores) => Size::Annotated(cores),
            None => Size::Read(samples.resources(sample)?),
        };
        let containers = samples.containers(pod).map(|(_, cores)| cores);
        let largest = containers.reduce(f64::max).unwrap_or(sample.load);
        Some(PodCpu {
            sample,
            size,
            largest,
        })
    };

    let mut ready = Vec::new();
    for (pod, endpoint) in pods(snapshot) {
        let zone = snapshot.zone_of(endpoint).counted();
        if endpoint.ready && !zone.is_some_and(|zone| capacity.is_isolated(zone)) {
            ready.push(ReadyPod {
                region: capacity.region_of(zone, endpoint.node),
                is_young: history.is_young(pod),
                cpu: cpu_of(pod),
            });
        }
    }
    ready
}

/// The CPU of the pods that have finished warming up.
fn settled<'a>(pods: &[ReadyPod<'a>]) -> impl Iterator<Item = PodCpu<'a>> + Clone {
    pods.iter()
        .filter(|pod| !pod.is_young)
        .filter_map(|pod| pod.cpu)
}

impl PodSize {
    pub(super) fn observe(&mut self, pods: &[ReadyPod<'_>], window: usize) {
        self.small_request_in
            .take_if(|seen| window - *seen > MEMORY_WINDOWS);
        self.threaded_in
            .take_if(|seen| window - *seen > MEMORY_WINDOWS);

        let mut excess = 0.0;
        for cpu in settled(pods) {
            if let Size::Read(resources) = cpu.size
                && let Some(request) = resources.request()
            {
                excess += cpu.sample.load - request;
                if request < LEAST_REQUEST {
                    self.small_request_in = Some(window);
                }
            }
            if cpu.largest > SEVERAL_THREADS {
                self.threaded_in = Some(window);
            }
        }
        if excess > 0.0 {
            self.small_request_in = Some(window);
        }
    }

    pub(super) fn is_request_too_small(&self) -> bool {
        self.small_request_in.is_some()
    }

    /// `None` if the CPU of most settled pods is unknown. `utilization` is that of the same reading.
    pub(super) fn need(
        &self,
        service: &CachedService<'_>,
        history: &PodHistory,
        pods: &[ReadyPod<'_>],
        utilization: Option<Utilization>,
    ) -> Option<MeasuredNeed> {
        let known = pods.iter().filter(|pod| pod.cpu.is_some()).count();
        let unknown = pods.iter().filter(|pod| pod.cpu.is_none() && !pod.is_young);
        let unknown = unknown.count();
        if known == 0 || known < unknown {
            return None;
        }

        let has_young_pods = pods.iter().any(|pod| pod.is_young);
        let mut of_target = self.mean_share(pods) / service.cpu_target()?;
        // Whatever the target allows, no container may become busy.
        if !has_young_pods {
            of_target = of_target.max(self.mean_fullness(pods, utilization) / (BUSY - MARGIN));
        }

        let has_full_thread = settled(pods).any(|cpu| self.share_of_thread(cpu) > BUSY);
        let is_full = has_full_thread || utilization.is_some_and(|it| it.pressure.is_some());
        let is_outdated = settled(pods).any(|cpu| Some(cpu.sample.from) < history.steady_since);
        Some(MeasuredNeed {
            pods: of_target * float(service.ready_pods()),
            may_be_higher: is_full || has_young_pods || is_outdated,
            has_full_thread,
        })
    }

    /// The mean share of its capacity, or of one thread, of the container that limits the pods most.
    fn mean_fullness(&self, pods: &[ReadyPod<'_>], utilization: Option<Utilization>) -> f64 {
        let of_thread = mean(settled(pods).map(|cpu| self.share_of_thread(cpu)));
        let Some(utilization) = utilization else {
            return of_thread;
        };
        if utilization.basis == Basis::Request && self.is_request_too_small() {
            return of_thread;
        }
        of_thread.max(utilization.mean_fullness().unwrap_or(0.0))
    }

    /// The pods' mean share of their size, in the region where it is highest.
    fn mean_share(&self, pods: &[ReadyPod<'_>]) -> f64 {
        // What a young pod uses beyond the busiest of the others is probably its warm-up.
        let highest = settled(pods).map(|cpu| self.share(cpu)).fold(0.0, f64::max);
        let mut by_region: BTreeMap<Option<u16>, Vec<f64>> = BTreeMap::new();
        for pod in pods {
            let share = match pod.cpu {
                Some(cpu) => self.share(cpu).min(highest),
                // After a scale-out, the samples of the others still have the traffic that this pod has taken over.
                None if pod.is_young => 0.0,
                None => continue,
            };
            by_region.entry(pod.region).or_default().push(share);
        }
        let means = by_region.values().map(|it| mean(it.iter().copied()));
        means.fold(0.0, f64::max)
    }

    fn share(&self, cpu: PodCpu<'_>) -> f64 {
        let cores = match cpu.size {
            Size::Annotated(cores) => cores,
            Size::Read(resources) => match (resources.request(), resources.limit()) {
                (Some(request), _) if !self.is_request_too_small() => request,
                (_, Some(limit)) => limit,
                (request, None) => request.unwrap_or(0.0).max(1.0),
            },
        };
        (cpu.sample.load / cores).max(self.share_of_thread(cpu))
    }

    /// The busiest container's share of one core; 0 if the pod is known to have more.
    fn share_of_thread(&self, cpu: PodCpu<'_>) -> f64 {
        match cpu.size {
            Size::Read(_) if self.threaded_in.is_none() => cpu.largest,
            _ => 0.0,
        }
    }
}
