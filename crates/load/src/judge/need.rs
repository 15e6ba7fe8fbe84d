//! Measures how many pods the traffic of a Service needs at its *target*, which is its CPU target or
//! else 80 %. `size.rs` says what the target is a share of.
//!
//! Example: six pods use 40 % of their size on average, and the target is 80 %. Each does half of
//! what it may, so the traffic needs three.
//!
//! The busiest region sets the need, but the threshold counts the pods of all regions. So with
//! several regions, a loss can take a pod further beyond the target than the reserve would.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::Usage;
use zonewise_hints::cluster::usage::utilization::{BUSY, Basis};
use zonewise_hints::decide::policy::headroom::NET_TARGET;

use super::fullness::{Assessment, NEARLY_BUSY};
use super::size::{DISPROVED, PodCpu, PodSize};
use crate::sample::namespace::CachedService;
use crate::sample::pods::{PodHistory, pods};
use crate::sample::routing::{float, mean};

/// Nothing shows how much headroom pods have that run above a guessed size. They count as at most
/// this fraction of the target, so that the configured threshold applies.
const HEADROOM_UNKNOWN: f64 = 0.9;

/// What one reading shows.
#[derive(Debug)]
pub(crate) struct MeasuredNeed {
    /// It may be less than one.
    pub pods: f64,
    /// Whether the true need may be far higher, because pods are full or are starting.
    pub may_be_higher: bool,
    /// Whether the pods or their hints have changed since a sample began.
    pub is_outdated: bool,
    /// Whether a container that may have one thread is nearly at one core.
    pub has_full_thread: bool,
    /// The zones in which a pod is beyond the target.
    pub hot_zones: BTreeSet<u16>,
}

impl MeasuredNeed {
    /// Whether one pod could carry all traffic.
    pub fn is_quiet(&self) -> bool {
        fits_one_pod(self.pods)
    }
}

/// Whether one pod could carry all of the traffic, if that needs so many `pods` at their target.
pub fn fits_one_pod(pods: f64) -> bool {
    pods <= 1.0
}

/// A pod that can take traffic.
pub(crate) struct ReadyPod<'a> {
    zone: Option<u16>,
    region: Option<u16>,
    is_young: bool,
    cpu: Option<PodCpu<'a>>,
}

/// Empty unless the Service has a target or learns its weights. The pods of an isolated zone can't
/// help others, so they are left out.
pub(crate) fn ready_pods<'a>(
    service: &'a CachedService<'_>,
    history: &PodHistory,
) -> Vec<ReadyPod<'a>> {
    let is_sized = service.has_cpu_target() || service.learns();
    if !is_sized || !service.samples().is_cpu() {
        return Vec::new();
    }
    let snapshot = &service.snapshot;
    let capacity = snapshot.capacity();

    let mut ready = Vec::new();
    for (pod, endpoint) in pods(snapshot) {
        let zone = snapshot.zone_of(endpoint).counted();
        if endpoint.is_ready() && !zone.is_some_and(|zone| capacity.is_isolated(zone)) {
            ready.push(ReadyPod {
                zone,
                region: snapshot.compared_region(endpoint),
                is_young: history.is_young(pod),
                cpu: PodCpu::of(service, endpoint),
            });
        }
    }
    ready
}

/// The CPU of the pods that have finished warming up.
pub(crate) fn settled<'a>(
    pods: &'a [ReadyPod<'a>],
) -> impl Iterator<Item = &'a PodCpu<'a>> + Clone {
    pods.iter()
        .filter(|pod| !pod.is_young)
        .filter_map(|pod| pod.cpu.as_ref())
}

/// The ready pods in one reading, and what is known of their size.
pub(crate) struct SizedPods<'a> {
    pub pods: &'a [ReadyPod<'a>],
    pub size: &'a PodSize,
    pub assessment: Option<&'a Assessment<'a>>,
}

impl SizedPods<'_> {
    /// Whether the CPU of most settled pods is known.
    fn are_known(&self) -> bool {
        let pods = self.pods;
        let known = pods.iter().filter(|pod| pod.cpu.is_some()).count();
        let unknown = pods.iter().filter(|pod| pod.cpu.is_none() && !pod.is_young);
        known > 0 && known >= unknown.count()
    }

    /// The share of its capacity, or of one thread, that the average pod uses. `None` if the CPU of
    /// most settled pods is unknown.
    pub(crate) fn mean_fullness(&self) -> Option<f64> {
        if !self.are_known() || settled(self.pods).next().is_none() {
            return None;
        }
        // Several threads that run above a guess can evidently get more CPU.
        let has_threads = settled(self.pods).all(|cpu| self.size.share_of_thread(cpu) <= 0.0);
        if has_threads && self.is_guess_disproved() {
            return Some(self.mean_without_guesses());
        }
        Some(NET_TARGET * self.mean_of_net_target(NET_TARGET))
    }

    /// The same share for the container that uses most CPU, in each settled pod.
    pub(crate) fn fullness_by_pod(&self) -> BTreeMap<PodId, f64> {
        let mut by_pod = BTreeMap::new();
        for cpu in settled(self.pods) {
            let apps = self.telling(cpu).filter(|it| it.cores >= cpu.largest);
            let fullness = apps
                .map(Usage::fullness)
                .fold(self.share_of_thread(cpu), f64::max);
            by_pod.insert(PodId::of(&cpu.sample.pod), fullness);
        }
        by_pod
    }

    /// `None` if the CPU of most settled pods is unknown.
    pub(crate) fn need(
        &self,
        service: &CachedService<'_>,
        history: &PodHistory,
    ) -> Option<MeasuredNeed> {
        let target = service.target_share();
        if !self.are_known() {
            return None;
        }

        let pods = self.pods;
        let (of_target, hot_zones) = if service.has_cpu_target() {
            let is_hot = |cpu: &PodCpu<'_>| {
                self.size.share_for_target(cpu) > target || self.fullness(cpu) > NEARLY_BUSY
            };
            (self.mean_of_cpu_target(target), self.zones_with(is_hot))
        } else {
            let is_hot = |cpu: &PodCpu<'_>| self.fullness(cpu) > target;
            (self.mean_of_net_target(target), self.zones_with(is_hot))
        };

        let has_full_thread = settled(pods).any(|cpu| self.share_of_thread(cpu) > BUSY);
        let has_pressure = self.assessment.is_some_and(Assessment::is_short_of_cpu);
        Some(MeasuredNeed {
            pods: of_target * float(service.ready_pods()),
            may_be_higher: has_full_thread || has_pressure || self.has_young_pods(),
            is_outdated: settled(pods).any(|cpu| Some(cpu.sample.from) < history.steady_since),
            has_full_thread,
            hot_zones,
        })
    }

    /// The mean load as a fraction of the safety net's `target`.
    fn mean_of_net_target(&self, target: f64) -> f64 {
        let with_guesses = self.mean_share(|cpu| self.fullness(cpu)) / target;
        if !self.is_guess_disproved() {
            return with_guesses;
        }
        (self.mean_without_guesses() / target).max(with_guesses.min(HEADROOM_UNKNOWN))
    }

    fn is_guess_disproved(&self) -> bool {
        settled(self.pods).any(|cpu| self.fullness(cpu) > DISPROVED)
    }

    /// The mean share of the capacities that are known.
    fn mean_without_guesses(&self) -> f64 {
        self.mean_share(|cpu| {
            let known = self.telling(cpu).filter(|it| !it.basis.is_guess());
            known.map(Usage::fullness).fold(0.0, f64::max)
        })
    }

    /// The mean load as a fraction of a CPU `target`.
    fn mean_of_cpu_target(&self, target: f64) -> f64 {
        let of_target = self.mean_share(|cpu| self.size.share_for_target(cpu)) / target;
        if self.has_young_pods() {
            return of_target;
        }

        let mut fullness = mean(settled(self.pods).map(|cpu| self.share_of_thread(cpu)));
        if let Some(Assessment { utilization, .. }) = self.assessment
            && (utilization.basis != Basis::Request || !self.size.is_request_too_small())
        {
            fullness = fullness.max(utilization.mean_fullness().unwrap_or(0.0));
        }
        // Whatever a target allows, no container may become nearly busy.
        of_target.max(fullness / NEARLY_BUSY)
    }

    /// The share of its capacity, or of one thread, of the pod's fullest container.
    fn fullness(&self, cpu: &PodCpu<'_>) -> f64 {
        let of_thread = self.share_of_thread(cpu);
        self.telling(cpu)
            .map(Usage::fullness)
            .fold(of_thread, f64::max)
    }

    /// A thread that spins is not full because of traffic.
    pub(crate) fn share_of_thread(&self, cpu: &PodCpu<'_>) -> f64 {
        let share = self.size.share_of_thread(cpu);
        let Some(assessment) = self.assessment else {
            return share;
        };
        let pod = PodId::of(&cpu.sample.pod);
        let spins = |usage: &Usage| assessment.spinning.contains(&(pod, usage.container));
        if cpu.usages.iter().any(|it| it.cores >= share && spins(it)) {
            return 0.0;
        }
        share
    }

    /// The containers whose CPU says something about the pod's headroom.
    pub(crate) fn telling<'b>(&self, cpu: &'b PodCpu<'_>) -> impl Iterator<Item = &'b Usage> {
        let pod = PodId::of(&cpu.sample.pod);
        cpu.usages.iter().filter(move |usage| {
            self.assessment
                .is_none_or(|it| it.is_telling((pod, usage.container)))
        })
    }

    /// The mean of each pod's `share`, in the region where it is highest.
    fn mean_share(&self, share: impl Fn(&PodCpu<'_>) -> f64) -> f64 {
        // What a young pod uses beyond the busiest of the others is probably its warm-up.
        let highest = settled(self.pods).map(&share).fold(0.0, f64::max);
        let mut by_region: BTreeMap<Option<u16>, Vec<f64>> = BTreeMap::new();
        for pod in self.pods {
            let share = match &pod.cpu {
                Some(cpu) => share(cpu).min(highest),
                // After a scale-out, the samples of the others still have the traffic that this pod has taken over.
                None if pod.is_young => 0.0,
                None => continue,
            };
            by_region.entry(pod.region).or_default().push(share);
        }
        let means = by_region.values().map(|it| mean(it.iter().copied()));
        means.fold(0.0, f64::max)
    }

    /// The zones in which a settled pod passes the test.
    fn zones_with(&self, is_hot: impl Fn(&PodCpu<'_>) -> bool) -> BTreeSet<u16> {
        let settled = self.pods.iter().filter(|pod| !pod.is_young);
        let hot = settled.filter(|pod| pod.cpu.as_ref().is_some_and(&is_hot));
        hot.filter_map(|pod| pod.zone).collect()
    }

    fn has_young_pods(&self) -> bool {
        self.pods.iter().any(|pod| pod.is_young)
    }
}
