//! The sizes that a pod's CPU is measured against: for the need, for *busy* and for reports.
//!
//! `zonewise.dev/cpu-capacity` beats all of these:
//!
//! | | without a CPU target | with one |
//! |---|---|---|
//! | a container's *capacity* | its limit; else a guess of 1.25 requests, and at least one core | its limit; else 1.25 requests |
//! | the need counts | the fullest container against its capacity | the pod against its request |
//!
//! An autoscaler holds pods near their request, so only a user's target makes that their size. A
//! request that is absent or tiny, or that the average pod exceeds, says nothing even then. The
//! limit takes its place, or else the larger of the request and one core.
//!
//! The loop remembers such a request for an hour, so that a load near it does not move the hints
//! back and forth.
//!
//! No capacity exceeds the allocatable CPU of the pod's node. For the need and for Overlap's steps,
//! a container that may have one thread (`threads.rs`) has at most one core. For *busy*, it has so
//! only while it is pinned there. The statement `cpu.zonewise.dev/threads=several` lifts this guess,
//! except under the safety net, or if it looks false (`statement_check.rs`).

use zonewise_hints::cluster::records::slice::EndpointRecord;
use zonewise_hints::cluster::usage::pod_resources::{LEAST_REQUEST, Usage};
use zonewise_hints::cluster::usage::samples::Sample;
use zonewise_hints::cluster::usage::threads::PINNED;
use zonewise_hints::cluster::usage::utilization::{BUSY, Basis};

use super::threads::{MEMORY_WINDOWS, Threads};
use crate::sample::namespace::CachedService;
use crate::sample::routing::mean;

/// A container above this share of a guessed capacity has disproved the guess.
pub(crate) const DISPROVED: f64 = 1.05;

/// The CPU of one pod whose resources are known. All figures are cores.
pub struct PodCpu<'a> {
    pub sample: &'a Sample,
    /// What each container uses of its capacity.
    pub usages: Vec<Usage>,
    size: Size,
    /// What its busiest container uses.
    pub largest: f64,
}

#[derive(Clone, Copy)]
enum Size {
    Annotated(f64),
    Read {
        request: Option<f64>,
        limit: Option<f64>,
        /// Only the safety net takes this for a sign of threads.
        asks_for_several_cores: bool,
        has_stated_threads: bool,
    },
}

impl<'a> PodCpu<'a> {
    /// `None` if the pod has no current sample, or its resources could not be read.
    pub fn of(service: &CachedService<'a>, endpoint: &EndpointRecord) -> Option<Self> {
        let pod = endpoint.pod?;
        let sample = service.current_sample(pod)?;
        let containers = || service.samples().containers(pod);
        let app = containers().max_by(|(_, one), (_, other)| one.total_cmp(other));
        let largest = app.map_or(sample.load, |(_, cores)| cores);

        if let Some(cores) = service.snapshot.service()?.cpu_capacity() {
            return Some(Self {
                sample,
                usages: vec![Usage::of_pod(sample.load, cores, Basis::Annotation)],
                size: Size::Annotated(cores),
                largest,
            });
        }

        let resources = service.samples().resources(sample)?;
        let mut usages = if service.has_cpu_target() {
            resources.usages(sample.load, containers())
        } else {
            resources.usages_or_guesses(sample.load, containers())
        };
        if let Some(cores) = service.snapshot.cores_of_node(endpoint) {
            for usage in &mut usages {
                usage.cap_at_node(cores);
            }
        }
        let size = Size::Read {
            request: resources.request_beside_sidecars(app.map(|(name, _)| name)),
            limit: resources.limit(),
            asks_for_several_cores: service.net.is_some()
                && !service.has_cpu_target()
                && resources.asks_for_several_cores,
            has_stated_threads: service.net.is_none() && service.states_threads,
        };
        Some(Self {
            sample,
            usages,
            size,
            largest,
        })
    }
}

/// What the pods of a Service have shown of their size.
#[derive(Debug, Default)]
pub struct PodSize {
    /// The last window in which the request was tiny, or the average pod exceeded it.
    small_request_in: Option<usize>,
    threads: Threads,
    /// What the busiest container of the average pod used in the last reading.
    mean_cores: f64,
}

impl PodSize {
    /// `pods` have finished warming up.
    pub fn observe<'a>(
        &mut self,
        service: &CachedService<'_>,
        pods: impl Iterator<Item = &'a PodCpu<'a>> + Clone,
        window: usize,
    ) {
        self.small_request_in
            .take_if(|seen| window - *seen > MEMORY_WINDOWS);
        let Some(cores) = pods.clone().map(|cpu| cpu.largest).reduce(f64::max) else {
            return;
        };
        self.mean_cores = mean(pods.clone().map(|cpu| cpu.largest));
        if service.net.is_some() {
            self.threads.observe(cores, service.is_helped(), window);
        } else {
            self.threads
                .trust(cores, service.tuning().spread > 0, window);
        }

        let mut excess = 0.0;
        for cpu in pods {
            if let Size::Read { request, .. } = cpu.size
                && let Some(request) = request
            {
                excess += cpu.sample.load - request;
                if request < LEAST_REQUEST {
                    self.small_request_in = Some(window);
                }
            }
        }
        if excess > 0.0 {
            self.small_request_in = Some(window);
        }
    }

    pub(crate) fn is_request_too_small(&self) -> bool {
        self.small_request_in.is_some()
    }

    /// The pod's share of the size that a CPU target refers to.
    pub(crate) fn share_for_target(&self, cpu: &PodCpu<'_>) -> f64 {
        let cores = match cpu.size {
            Size::Annotated(cores) => cores,
            Size::Read { request, limit, .. } => match (request, limit) {
                (Some(request), _) if !self.is_request_too_small() => request,
                (_, Some(limit)) => limit,
                (request, None) => request.unwrap_or(0.0).max(1.0),
            },
        };
        (cpu.sample.load / cores).max(self.share_of_thread(cpu))
    }

    /// A container that is pinned at one core while its peers have headroom counts as full,
    /// whatever its limit. Under the safety net, the need sees to such a container.
    pub(crate) fn cap_pinned(&self, service: &CachedService<'_>, cpu: &mut PodCpu<'_>) {
        let cores = self.share_of_thread(cpu);
        if service.net.is_some() || !PINNED.contains(&cores) || self.mean_cores > BUSY {
            return;
        }
        for usage in cpu.usages.iter_mut().filter(|it| it.cores >= cores) {
            usage.assume_capacity(usage.cores.max(1.0));
        }
    }

    /// The busiest container's share of one core; 0 if the pod counts as having more.
    pub fn share_of_thread(&self, cpu: &PodCpu<'_>) -> f64 {
        match cpu.size {
            Size::Read {
                asks_for_several_cores,
                has_stated_threads: false,
                ..
            } if self.threads.may_be_one(asks_for_several_cores) => cpu.largest,
            _ => 0.0,
        }
    }
}
