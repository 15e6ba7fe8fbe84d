//! Compares one sample of each container with its CPU capacity, and with the same container in the other pods of its region.
//!
//! A pod is *busy* if a container is nearly full, and uses clearly more than it does on average. Only then can other pods
//! take some of its traffic.
//!
//! Pods with the same hints and zone get the same traffic, so no pod counts as using more than their mean. Example: two such
//! pods are at 95 % and 65 % of their limits. The first counts as 80 %, because new hints would not move what it does on top.
//! But a pod without any headroom counts in full if Overlap gives it more than the average traffic.

use std::collections::BTreeSet;

use jiff::Timestamp;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::Usage;
use zonewise_hints::cluster::usage::samples::Sample;
use zonewise_hints::cluster::usage::threads::PINNED;
use zonewise_hints::cluster::usage::utilization::{BUSY, Basis, Pressure, Utilization};
use zonewise_hints::planner::counts::ROUNDING;

use super::size::{DISPROVED, PodCpu, PodSize};
use crate::sample::measurement::MARGIN;
use crate::sample::namespace::{CachedService, NamespaceLoad};
use crate::sample::outliers;
use crate::sample::pods::{PodHistory, pods};
use crate::sample::routing::mean;

/// Chance can make a container busy that is planned above this share of its capacity.
pub(crate) const NEARLY_BUSY: f64 = BUSY - MARGIN;

/// Chance does not bring several pods to this share of their capacity at once.
pub(crate) const SATURATED: f64 = 0.95;

/// A pod at this share of its capacity has no headroom left that a step could take.
const NO_HEADROOM: f64 = 0.98;

/// A busy container is this far above its mean. So full pods are busy unless the mean is nearly full too.
pub(crate) const ABOVE_AVERAGE: f64 = 0.1;

/// Whether hints that plan this `overload` would take a pod above [`NEARLY_BUSY`].
pub fn would_be_nearly_busy(utilization: &Utilization, overload: f64) -> bool {
    would_be_nearly_busy_from(utilization.mean_fullness().unwrap_or(0.0), overload)
}

/// The same for pods that use the share `mean` of their capacity on average.
pub fn would_be_nearly_busy_from(mean: f64, overload: f64) -> bool {
    overload > MARGIN && mean * (1.0 + overload) > NEARLY_BUSY
}

/// Whether this `overload` takes a pod to where it counts as busy, if the average pod uses the
/// share `mean` of its capacity. Pods differ by [`MARGIN`] without any hints, too.
pub fn would_be_busy(mean: f64, overload: f64) -> bool {
    overload > MARGIN && mean * (1.0 + overload) > BUSY - ROUNDING
}

/// The overload by which a step counts, if it causes at most `exact` under the sampled demand, and
/// `by_chance` if noise has distorted the samples. The second may take a pod to [`SATURATED`].
pub fn step_overload(exact: f64, by_chance: f64) -> f64 {
    let relaxed = (1.0 + by_chance) * BUSY / SATURATED - 1.0;
    // Hints within the margin pass at any load, so the relaxation must not bring others there.
    exact.max(relaxed).max(by_chance.min(MARGIN + ROUNDING))
}

/// Whether the busiest pod's capacity is only the guess that it has one thread.
pub fn assumes_one_thread(pods: Utilization) -> bool {
    pods.assumes_one_thread
}

/// One container of one pod, or the pod as a whole.
#[derive(Clone, Copy)]
pub struct PodUsage<'a> {
    pub pod: PodId,
    pub sample: &'a Sample,
    pub usage: Usage,
    /// The share of the sample itself. `usage` may be lowered to that of the pod's group.
    pub share: f64,
    pub zone: Option<u16>,
    region: Option<u16>,
    hints: &'a [NameHash],
    is_young: bool,
    /// Whether equal hints would probably take traffic off the pod.
    is_burdened: bool,
    /// Whether the pod has lost readiness since the sample began.
    pub is_lost: bool,
}

/// A container of one pod.
pub(crate) type ContainerId = (PodId, Option<NameHash>);

impl PodUsage<'_> {
    pub(super) fn id(&self) -> ContainerId {
        (self.pod, self.usage.container)
    }

    fn is_nearly_full(&self) -> bool {
        self.usage.fullness() > BUSY - ROUNDING
    }

    /// The cores of the pod's other containers.
    fn rest(&self) -> f64 {
        self.sample.load - self.usage.cores
    }
}

/// What one reading shows.
pub struct Assessment<'a> {
    pub utilization: Utilization,
    /// The name of the pod behind [`Utilization::busiest`].
    pub busiest: &'a str,
    /// The busy containers, each with no more cores than the mean of its group.
    pub busy: Vec<PodUsage<'a>>,
    /// The containers that are nearly full and clearly above the average, whatever their group
    /// uses.
    pub full: Vec<ContainerId>,
    /// The containers that *spin*: they have stayed full although all pods got the same traffic.
    pub spinning: Vec<ContainerId>,
    /// A container that is full in just one pod, and whether all pods got the same traffic.
    pub full_alone: Option<(ContainerId, bool)>,
    /// The containers whose CPU says nothing about the headroom of any pod.
    pub ignored: Vec<Option<NameHash>>,
}

impl Assessment<'_> {
    /// Whether the CPU of this container says anything about the headroom that its pod has.
    pub fn is_telling(&self, container: ContainerId) -> bool {
        let (_, name) = container;
        !self.ignored.contains(&name) && !self.spinning.contains(&container)
    }

    /// Whether traffic may fill pods. It does not fill a container that spins.
    pub(crate) fn is_short_of_cpu(&self) -> bool {
        !self.busy.is_empty() || self.utilization.pressure == Some(Pressure::Full)
    }
}

impl NamespaceLoad<'_> {
    /// What one sample shows about the pods of the Service `namespace/name`. It can't tell which have just started.
    pub fn utilization(&self, name: &str, now: Timestamp) -> Option<Utilization> {
        let service = self.service(name, now);
        Some(assess(&service, &PodHistory::default(), &[], None)?.utilization)
    }
}

/// `None` if the CPU or the capacity of most pods is unknown. `spinning` is that of the last reading.
/// Only the loop knows the pods' `size`.
pub fn assess<'a>(
    service: &'a CachedService<'_>,
    history: &PodHistory,
    spinning: &[ContainerId],
    size: Option<&PodSize>,
) -> Option<Assessment<'a>> {
    let ignores_requests = size.is_some_and(PodSize::is_request_too_small);
    let (mut all, isolated) = usages(service, history, size)?;
    all.sort_by_key(|it| (it.usage.container, it.region, it.hints, it.zone));

    let same = |one: &PodUsage<'_>, other: &PodUsage<'_>| {
        one.usage.container == other.usage.container && one.region == other.region
    };
    let judge = |pods| Container::judge(pods, history, spinning, ignores_requests);
    let mut containers: Vec<_> = all.chunk_by(same).map(judge).collect();
    // Reports show the container that limits the Service most.
    containers.sort_by(|one, other| one.rank().partial_cmp(&other.rank()).expect("no NaN"));
    let shown = containers.last()?;
    let name = shown.pods[0].usage.container;
    let in_all_regions = all.iter().filter(|it| it.usage.container == name);
    // The hashes of hints have another order in each process, so that must not break a tie.
    let mut busiest = in_all_regions.max_by(|one, other| {
        let by_share = one.usage.share().total_cmp(&other.usage.share());
        by_share.then((one.zone, one.pod).cmp(&(other.zone, other.pod)))
    })?;

    let mut pressure = None;
    if shown.has_busy_pods() {
        pressure = Some(Pressure::Busy);
    } else if shown.is_telling && shown.fullness > BUSY && !busiest.usage.basis.is_guess() {
        pressure = Some(Pressure::Full);
    }
    let ignored = containers.iter().filter(|it| !it.is_telling);
    let ignored: Vec<_> = ignored.map(|it| it.pods[0].usage.container).collect();
    // Hints can't relieve an isolated pod, but reports must show it.
    for pod in &isolated {
        let container = pod.usage.container;
        let is_full = pod.usage.fullness() > BUSY && !ignored.contains(&container);
        if (container == name || is_full) && pod.usage.fullness() > busiest.usage.fullness() {
            busiest = pod;
        }
    }
    let seconds = |it: &PodUsage<'_>| it.sample.to.duration_since(it.sample.from).as_secs_f64();
    let mut sidecar = None;
    if busiest.usage.cores < busiest.rest() {
        sidecar = busiest.usage.container;
    }
    let utilization = Utilization {
        busiest: busiest.usage.share(),
        mean: mean(shown.pods.iter().map(|it| it.usage.share())),
        basis: busiest.usage.basis,
        assumes_one_thread: busiest.usage.assumes_one_thread(),
        is_at_one_core: is_at_one_core(service, &all),
        lacks_many_pods: lacks_many_pods(service, all.iter().chain(&isolated)),
        pressure,
        sidecar,
        sample_seconds: mean(all.iter().map(seconds)),
    };
    // A pod with some headroom may just be slow, and Overlap's steps must not overlook it.
    let mut full_alone = shown.full_alone();
    full_alone.take_if(|it| service.net.is_none() && it.usage.fullness() < NO_HEADROOM);
    Some(Assessment {
        full_alone: full_alone.map(|it| (it.id(), shown.is_even)),
        full: containers.iter().flat_map(Container::full).collect(),
        ignored,
        utilization,
        busiest: &busiest.sample.pod,
        spinning: containers
            .iter()
            .flat_map(|it| &it.spinning)
            .map(PodUsage::id)
            .collect(),
        busy: containers.into_iter().flat_map(|it| it.busy).collect(),
    })
}

fn is_at_one_core(service: &CachedService<'_>, all: &[PodUsage<'_>]) -> bool {
    let unstated = all.iter().filter(|it| it.usage.basis != Basis::Annotation);
    let most = unstated.map(|it| it.usage.cores).fold(0.0, f64::max);
    PINNED.contains(&most) && !service.states_threads
}

fn lacks_many_pods<'a>(
    service: &CachedService<'_>,
    measured: impl Iterator<Item = &'a PodUsage<'a>>,
) -> bool {
    let (measured, zones): (BTreeSet<PodId>, BTreeSet<Option<u16>>) =
        measured.map(|it| (it.pod, it.zone)).unzip();
    let mut ready = pods(&service.snapshot);
    ready.retain(|(_, endpoint)| endpoint.is_ready());
    let missing = ready.iter().filter(|(pod, _)| !measured.contains(pod));
    let lacks_a_zone = ready
        .iter()
        .any(|(_, endpoint)| !zones.contains(&service.snapshot.zone_of(endpoint).counted()));
    lacks_a_zone || 5 * missing.count() > ready.len()
}

/// The same container in all pods of a region.
struct Container<'a, 'b> {
    /// Sorted by hints and zone.
    pods: &'b [PodUsage<'a>],
    /// The mean share of the capacity.
    fullness: f64,
    /// Whether its CPU says anything about the headroom that the pods have.
    is_telling: bool,
    /// Whether all pods got the same traffic.
    is_even: bool,
    busy: Vec<PodUsage<'a>>,
    spinning: Vec<PodUsage<'a>>,
}

impl<'a, 'b> Container<'a, 'b> {
    fn judge(
        pods: &'b [PodUsage<'a>],
        history: &PodHistory,
        spun: &[ContainerId],
        ignores_requests: bool,
    ) -> Self {
        let fullness = mean(pods.iter().map(|it| it.usage.fullness()));
        let rest = mean(pods.iter().map(PodUsage::rest));
        let is_sidecar = mean(pods.iter().map(|it| it.usage.cores)) < rest;

        // 1. Pods that usually run above a small request are not short of CPU. Nor are those whose
        // agent always spins at a small limit of its own.
        let always_spins = is_sidecar && fullness > BUSY;
        let is_ignored = ignores_requests && pods.iter().all(|it| it.usage.basis == Basis::Request);
        let is_telling = !is_request_too_small(pods) && !is_ignored && !always_spins;

        // 2. Find the busy ones.
        let mut busy = Vec::new();
        if is_telling && !is_guess_disproved(pods) {
            busy = busy_pods(pods);
        }

        // 3. Leave out those that traffic does not fill.
        // Traffic that fills a proxy usually shows in the app too. If it does not, one full sidecar has a cause of its own.
        // Several get help, and have such a cause if that leaves them full.
        let is_app_calm =
            is_sidecar && mean(busy.iter().map(PodUsage::rest)) < (1.0 + MARGIN) * rest;
        let is_even = pods
            .iter()
            .all(|it| it.hints == pods[0].hints && Some(it.sample.from) >= history.steady_since);
        // A container spins for as long as it is full. Under some hints, it looks like an outlier and is not among the busy ones.
        let still_spins = |it: &&PodUsage<'_>| spun.contains(&it.id()) && it.is_nearly_full();
        let mut spinning: Vec<_> = pods.iter().filter(still_spins).copied().collect();
        busy.retain(|it| !spun.contains(&it.id()));
        if is_app_calm && busy.len() == 1 {
            busy.clear();
        } else if is_app_calm && is_even {
            spinning.append(&mut busy);
        }
        Self {
            pods,
            fullness,
            is_telling,
            is_even,
            busy,
            spinning,
        }
    }

    /// Those that are nearly full and clearly above the average.
    fn standing_out(&self) -> impl Iterator<Item = &PodUsage<'a>> {
        let least = (1.0 + ABOVE_AVERAGE) * mean(self.pods.iter().map(|it| it.usage.cores));
        let full = self.pods.iter().filter(|it| it.is_nearly_full());
        full.filter(move |it| self.is_telling && it.usage.cores > least)
    }

    /// The only one that is nearly full, if it is clearly above the average.
    fn full_alone(&self) -> Option<&PodUsage<'a>> {
        if self.pods.iter().filter(|it| it.is_nearly_full()).count() > 1 {
            return None;
        }
        self.standing_out().next()
    }

    /// Those that traffic may have filled while others have headroom.
    fn full(&self) -> impl Iterator<Item = ContainerId> {
        let rest = mean(self.pods.iter().map(PodUsage::rest));
        let is_sidecar = mean(self.pods.iter().map(|it| it.usage.cores)) < rest;
        let full = self.standing_out().filter(move |pod| {
            // Traffic that fills a sidecar shows in the app too.
            let spins = is_sidecar && pod.rest() < (1.0 + ABOVE_AVERAGE) * rest;
            let has_more_cpu = pod.usage.basis.is_guess() && pod.usage.fullness() > DISPROVED;
            !spins && !has_more_cpu
        });
        full.map(PodUsage::id)
    }

    /// Containers that spin get no help, but their owner must hear of them: requests may pass through them.
    fn has_busy_pods(&self) -> bool {
        !self.busy.is_empty() || !self.spinning.is_empty()
    }

    /// The cores break a tie, which the random order of the containers' hashes would break otherwise.
    fn rank(&self) -> (bool, bool, f64, f64) {
        let cores = mean(self.pods.iter().map(|it| it.usage.cores));
        (self.has_busy_pods(), self.is_telling, self.fullness, cores)
    }
}

/// A move can put most pods above their request, and a surge their mean, but only a small request does both.
fn is_request_too_small(pods: &[PodUsage<'_>]) -> bool {
    let exceeds = |it: &&PodUsage<'_>| it.usage.basis == Basis::Request && it.usage.share() > 1.0;
    let most_exceed = 2 * pods.iter().filter(exceeds).count() > pods.len();
    most_exceed && mean(pods.iter().map(|it| it.usage.share())) > 1.0
}

/// Whether one of these containers has shown that they are not full at their guessed capacity.
fn is_guess_disproved(pods: &[PodUsage<'_>]) -> bool {
    pods.iter()
        .any(|it| it.usage.basis == Basis::Assumed && it.usage.share() > DISPROVED)
}

/// `pods` have the same container and region, and are sorted by hints and zone.
fn busy_pods<'a>(pods: &[PodUsage<'a>]) -> Vec<PodUsage<'a>> {
    // The cores show the traffic better than the shares do, because pods can differ in size.
    let average = mean(pods.iter().map(|it| it.usage.cores));
    // Young pods are compared with each other, so that they are not busy while all of them warm up alike.
    let young = pods.iter().filter(|it| it.is_young);
    let young_average = mean(young.map(|it| it.usage.cores));

    let mut busy = Vec::new();
    for peers in pods.chunk_by(|one, other| one.hints == other.hints) {
        let cores: Vec<Option<f64>> = peers.iter().map(|it| Some(it.usage.cores)).collect();
        let typical = outliers::replace(&cores).into_iter().flatten();
        let typical: Vec<(f64, &PodUsage<'a>)> = typical.zip(peers).collect();
        for group in typical.chunk_by(|(_, one), (_, other)| one.zone == other.zone) {
            let of_group = mean(group.iter().map(|(cores, _)| *cores));
            for (_, pod) in group {
                let mut pod = **pod;
                let mut cores = of_group;
                let mut usual = if pod.is_young { young_average } else { average };
                // A slow pod fills before its peers do. Noise often takes one pod near its limit,
                // but rarely so far.
                if pod.is_burdened && pod.usage.fullness() > NO_HEADROOM {
                    cores = pod.usage.cores;
                }
                // A pod that fails its probes while it is full has shown that this is no chance.
                if pod.is_lost {
                    cores = pod.usage.cores;
                    usual = average;
                }
                pod.usage.cores = pod.usage.cores.min(cores);
                if pod.is_nearly_full() && cores > (1.0 + ABOVE_AVERAGE) * usual {
                    busy.push(pod);
                }
            }
        }
    }
    busy
}

/// The containers with a known capacity, of the pods that were ready during their sample. The pods of an isolated zone can't
/// help others, so they are in the second list. `None` if most pods that are not young have none.
fn usages<'a>(
    service: &'a CachedService<'_>,
    history: &PodHistory,
    size: Option<&PodSize>,
) -> Option<(Vec<PodUsage<'a>>, Vec<PodUsage<'a>>)> {
    if !service.samples().is_cpu() {
        return None;
    }
    let capacity = service.snapshot.capacity();

    let mut all = Vec::new();
    let mut isolated = Vec::new();
    let burdened = service.burdened_pods();
    let mut known = 0;
    let mut unknown = 0;
    for (pod, endpoint) in pods(&service.snapshot) {
        let zone = service.snapshot.zone_of(endpoint).counted();
        let sample = service.current_sample(pod);
        let is_lost = sample.is_some_and(|sample| history.was_lost_after(pod, sample));
        if !(endpoint.is_ready() || is_lost) {
            continue;
        }

        let is_young = history.is_young(pod);
        // Under Kubernetes' hints, a zone's first pod gets all of its traffic at once.
        let may_be_flooded = service.net.is_some() && history.is_first_in_zone(pod);
        let before = all.len();
        if let Some(mut cpu) = PodCpu::of(service, endpoint) {
            if let Some(size) = size {
                size.cap_pinned(service, &mut cpu);
            }
            let PodCpu { sample, usages, .. } = cpu;
            all.extend(usages.into_iter().map(|usage| PodUsage {
                pod,
                sample,
                usage,
                share: usage.share(),
                zone,
                region: service.snapshot.compared_region(endpoint),
                hints: endpoint.hints.zones(),
                is_young: is_young && !may_be_flooded,
                is_burdened: burdened.contains(&pod),
                is_lost,
            }));
        }
        if zone.is_some_and(|zone| capacity.is_isolated(zone)) {
            isolated.extend(all.drain(before..));
        } else if all.len() > before {
            known += 1;
        } else if !is_young {
            unknown += 1;
        }
    }
    if known < unknown {
        return None;
    }
    Some((all, isolated))
}
