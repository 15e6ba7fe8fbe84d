//! Samples of the pods' load, independent of their source.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use super::pod_resources::{PodResources, Usage};
use super::pod_signs::PodSign;
use super::utilization::Basis;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::planner::counts::ratio;

/// The load of one pod during an interval.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    /// The pod's name.
    pub pod: Box<str>,
    /// A finite value that is not negative, such as CPU cores. Only the ratios between pods matter.
    pub load: f64,
    /// The start of the interval.
    pub from: Timestamp,
    /// The end of the interval.
    pub to: Timestamp,
    /// The pod's template, if the source knows it.
    pub revision: Option<Revision>,
}

impl Sample {
    /// Equal for pods with the same resources. A pod without a revision is a template of its own.
    pub fn template(&self) -> Revision {
        self.revision.unwrap_or_else(|| self.own_template())
    }

    /// The template of this pod alone, for resources that differ from those of its revision.
    pub fn own_template(&self) -> Revision {
        Revision::new(&self.pod, "")
    }
}

/// One pod template of a workload. Two revisions of one workload run during a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Revision {
    workload: PodId,
    template: PodId,
}

impl Revision {
    /// The revision `template` of the Deployment, StatefulSet or DaemonSet named `workload`.
    pub fn new(workload: &str, template: &str) -> Self {
        Self {
            workload: PodId::of(workload),
            template: PodId::of(template),
        }
    }

    pub fn workload(self) -> PodId {
        self.workload
    }
}

/// The names of the containers in pods that have several.
pub(in crate::cluster) type ContainerNames = BTreeMap<NameHash, Arc<str>>;

/// The newest sample of each pod in one namespace.
#[derive(Debug, Clone, Default)]
pub struct Samples {
    /// Sorted by ID.
    by_pod: Box<[(PodId, Sample)]>,
    /// Sorted.
    signs: Box<[(PodId, PodSign)]>,
    /// The cores that each container uses, sorted by pod.
    containers: Box<[(PodId, NameHash, f64)]>,
    container_names: ContainerNames,
    /// By [`Sample::template`].
    resources: BTreeMap<Revision, Arc<PodResources>>,
    /// Pods with a lower average load are nearly idle. It is 0 if the load is pure work, such as requests, and not CPU.
    pub idle_below: f64,
}

impl Samples {
    /// A sample that ended longer ago is stale. metrics-server keeps serving the last sample of a frozen kubelet, and
    /// its default resolution is a minute.
    pub const MAX_AGE: Duration = Duration::from_mins(5);

    /// Keeps the newest of several samples of a pod.
    pub fn new(samples: impl IntoIterator<Item = Sample>, idle_below: f64) -> Self {
        let keyed = samples
            .into_iter()
            .map(|sample| (PodId::of(&sample.pod), sample));
        let mut by_pod: Vec<_> = keyed.collect();
        // `dedup_by_key` keeps the first of each pod, so the newest must come first.
        by_pod.sort_unstable_by_key(|(id, sample)| (*id, std::cmp::Reverse(sample.to)));
        by_pod.dedup_by_key(|(id, _)| *id);
        Self {
            by_pod: by_pod.into(),
            idle_below,
            ..Self::default()
        }
    }

    /// Adds what the source shows about the pods besides their load.
    #[must_use]
    pub fn with_signs(mut self, mut signs: Vec<(PodId, PodSign)>) -> Self {
        signs.sort_unstable();
        self.signs = signs.into();
        self
    }

    pub(in crate::cluster) fn with_containers(
        mut self,
        mut containers: Vec<(PodId, NameHash, f64)>,
        names: ContainerNames,
    ) -> Self {
        self.container_names = names;
        containers.sort_unstable_by_key(|(pod, ..)| *pod);
        self.containers = containers.into();
        self
    }

    /// The cores that each container of a pod uses, if the source knows them.
    pub fn containers(&self, pod: PodId) -> impl Iterator<Item = (NameHash, f64)> {
        let first = self.containers.partition_point(|(other, ..)| *other < pod);
        let own = self.containers[first..]
            .iter()
            .take_while(move |(other, ..)| *other == pod);
        own.map(|(_, name, cores)| (*name, *cores))
    }

    pub fn container_name(&self, container: NameHash) -> Option<Arc<str>> {
        self.container_names.get(&container).cloned()
    }

    /// Records the requests and limits of the pods with this [`Sample::template`] or [`Sample::own_template`].
    pub fn set_resources(&mut self, template: Revision, resources: Arc<PodResources>) {
        self.resources.insert(template, resources);
    }

    pub fn resources(&self, sample: &Sample) -> Option<&PodResources> {
        let own = self.resources.get(&sample.own_template());
        Some(own.or_else(|| self.resources.get(&sample.template()))?)
    }

    /// What the pod's containers use of their capacity, as far as that is known.
    pub(crate) fn usages(&self, sample: &Sample) -> Vec<Usage> {
        match self.resources(sample) {
            Some(resources) => {
                resources.usages(sample.load, self.containers(PodId::of(&sample.pod)))
            }
            None => Vec::new(),
        }
    }

    /// The sample of a pod, unless no pod could have used so much CPU. A counter that jumps gives such samples.
    pub fn possible(&self, pod: PodId) -> Option<&Sample> {
        /// No node has this many cores.
        const MAX_CORES: f64 = 1000.0;
        /// The times of a sample are not exact, so it can exceed a limit, but not by this factor.
        const MAX_SHARE: f64 = 2.0;
        let sample = self.of(pod)?;
        let exceeds_limit =
            |usage: &Usage| usage.basis == Basis::Limit && usage.share() > MAX_SHARE;
        if self.is_cpu()
            && (sample.load >= MAX_CORES || self.usages(sample).iter().any(exceeds_limit))
        {
            return None;
        }
        Some(sample)
    }

    /// The samples of those `pods` of one Service whose own resources are worth a read, the highest first. A pod can be
    /// resized, so it may be full although its revision says otherwise, or the reverse.
    pub fn standing_out(&self, pods: &[PodId]) -> Vec<&Sample> {
        /// A plan with the default threshold puts no pod this far above the mean.
        const ABOVE_MEAN: f64 = 1.25;
        /// Pods are busy only well above this share of their capacity.
        const FULLNESS: f64 = 0.85;
        let mut samples: Vec<&Sample> = pods.iter().filter_map(|pod| self.of(*pod)).collect();
        let total: f64 = samples.iter().map(|sample| sample.load).sum();
        let mean = total * ratio(1, samples.len() as u64);
        samples.retain(|sample| {
            let usages = self.usages(sample);
            let looks_full = |it: &Usage| it.fullness() > FULLNESS && it.basis == Basis::Limit;
            let stands_out = sample.load > ABOVE_MEAN * mean || usages.iter().any(looks_full);
            stands_out && sample.load > self.idle_below
        });
        samples.sort_by(|one, other| other.load.total_cmp(&one.load));
        samples
    }

    /// Whether one of these `pods` is idle and another works, as a whole or in one container.
    ///
    /// Example: the apps use 120, 3 and 3 millicores, and each has a sidecar at 25. The sums of
    /// 145, 28 and 28 would pass for work.
    pub fn has_standby_among(&self, pods: &[PodId]) -> bool {
        /// A container with a smaller part of the busiest pod's CPU does not do the pod's work.
        const LEAST_PART: f64 = 0.25;
        let samples = pods.iter().filter_map(|pod| self.of(*pod));
        let sums: Vec<f64> = samples.map(|it| it.load).collect();
        let busiest = sums.iter().copied().fold(0.0, f64::max);
        let containers = || pods.iter().flat_map(|pod| self.containers(*pod));
        let large = containers().filter(|(_, cores)| *cores >= LEAST_PART * busiest);
        let large: BTreeSet<NameHash> = large.map(|(name, _)| name).collect();
        let shows_standby = |container: NameHash| {
            let own = containers().filter(|(name, _)| *name == container);
            self.has_standby(&own.map(|(_, cores)| cores).collect::<Vec<_>>())
        };
        self.has_standby(&sums) || large.into_iter().any(shows_standby)
    }

    /// Whether one of these `loads` is idle and another works, although the pods should get the same
    /// traffic. The idle pod may be a spare replica that does not listen.
    ///
    /// Example: 8 millicores are idle beside 15, and so are 40 beside 500. 15 are idle beside 80,
    /// unless a third pod uses 25. 150 beside 400 are work, and so are 6, 10, 14 and 17.
    fn has_standby(&self, loads: &[f64]) -> bool {
        let mut sorted = loads.to_vec();
        sorted.sort_unstable_by(f64::total_cmp);
        let [.., second, most] = sorted[..] else {
            return false;
        };
        if most <= self.idle_below {
            return false;
        }
        // Quiet pods that all work can differ threefold, but their loads have no gap in between.
        let is_gap = |&[lower, higher]: &[f64; 2]| higher > self.idle_below.max(2.0 * lower);
        let has_gap = sorted[0] < 2.0 * self.idle_below && sorted.array_windows().any(is_gap);
        // A spare replica can use several times the idle level. But so can a quiet pod that works,
        // so that counts only if it holds for all pods but one.
        let has_one_worker = second < (4.0 * self.idle_below).min(most / 1.5);
        sorted[0] < most / 10.0 || has_gap || has_one_worker
    }

    /// Whether the load is CPU. Only CPU has an idle level, and only CPU can be compared with a pod's capacity.
    pub fn is_cpu(&self) -> bool {
        self.idle_below > 0.0
    }

    /// The median length of the samples. A source has new ones about this often.
    pub fn usual_length(&self) -> Option<Duration> {
        let length = |sample: &Sample| sample.to.duration_since(sample.from).unsigned_abs();
        let mut lengths: Vec<Duration> = self.iter().map(length).collect();
        lengths.sort_unstable();
        lengths.get(lengths.len() / 2).copied()
    }

    /// Those in the pod's metrics, and in the Pod that stands for its template.
    pub fn signs(&self, pod: PodId) -> impl Iterator<Item = PodSign> {
        let first = self.signs.partition_point(|(other, _)| *other < pod);
        let own = self.signs[first..].iter().take_while(move |it| it.0 == pod);
        let resources = self.of(pod).and_then(|sample| self.resources(sample));
        let of_template = resources.into_iter().flat_map(|it| &it.signs);
        own.map(|(_, sign)| sign).chain(of_template).copied()
    }

    /// The sample of a pod.
    pub fn of(&self, pod: PodId) -> Option<&Sample> {
        let index = self.by_pod.binary_search_by_key(&pod, |(id, _)| *id);
        let (_, sample) = &self.by_pod[index.ok()?];
        Some(sample)
    }

    /// All samples, in no meaningful order.
    pub fn iter(&self) -> impl Iterator<Item = &Sample> {
        self.by_pod.iter().map(|(_, sample)| sample)
    }
}
