//! Reads PodMetrics, as `kubectl get podmetrics` and `kubectl get --raw` print them.

use std::collections::{BTreeMap, HashSet};

use jiff::Timestamp;
use serde::Deserialize as _;
use serde_json::Value;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::parse::wire::{PodMetrics, Wire};
use zonewise_hints::cluster::usage::pod_metrics::{PodSample, Usages};
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::cluster::usage::sampling::{Sampling, SteadySlice};

use super::error::excerpt;
use super::pods::{self, PodCpu};
use super::warning::{Problem, Warning};

type Item = PodMetrics<Box<str>>;

pub(super) const KIND: &str = Item::KIND;
pub(super) const GROUP: &str = Item::GROUP;

/// What a PodMetrics object says.
#[derive(Debug)]
pub(super) struct PodUsage {
    namespace: Option<Box<str>>,
    sample: Option<PodSample>,
    signs: Vec<(PodId, PodSign)>,
}

impl PodUsage {
    /// An object without containers is normal: metrics-server sends it after a container restarts. Any other object
    /// without a sample gives a warning.
    pub fn read(object: &Value) -> (Self, Option<Warning>) {
        let item = Item::deserialize(object).unwrap_or_default();
        let sample = PodSample::read(&item);

        let mut warning = None;
        if sample.is_none() && object["containers"] != Value::Array(Vec::new()) {
            let name = item.full_name();
            let detail = excerpt(name.trim_start_matches('/'));
            warning = Some(Warning::new(Problem::BadMetrics, detail));
        }

        let namespace = item
            .metadata()
            .and_then(|metadata| metadata.namespace.text());
        let namespace = namespace.filter(|name| !name.is_empty()).map(Box::from);
        let usage = Self {
            namespace,
            sample,
            signs: PodSign::read(object),
        };
        (usage, warning)
    }
}

/// `None` without any PodMetrics. `endpoints` are the pods in the slices.
pub(super) fn sampling(
    mut usages: Vec<PodUsage>,
    pods: Vec<PodCpu>,
    default_namespace: &str,
    slices: impl Iterator<Item = SteadySlice>,
    endpoints: impl Iterator<Item = PodId>,
    warnings: &mut Vec<Warning>,
) -> Option<Sampling> {
    if usages.is_empty() {
        return None;
    }
    let saved_at = times_of(&usages, default_namespace, &endpoints.collect(), warnings);
    let now = saved_at.values().copied().max().unwrap_or_default();

    let mut found: BTreeMap<Box<str>, Usages> = BTreeMap::new();
    // The containers of a pod's earlier samples must not count beside those of its newest.
    usages.sort_by_key(|usage| usage.sample.as_ref().map(|it| it.sample.to));
    let mut seen = HashSet::new();
    for usage in usages.into_iter().rev() {
        let namespace = usage.namespace.unwrap_or_else(|| default_namespace.into());
        let usages = found.entry(namespace.clone()).or_default();
        if let Some(sample) = usage.sample
            && seen.insert((namespace, PodId::of(&sample.sample.pod)))
        {
            usages.add(sample);
        }
        usages.signs.extend(usage.signs);
    }
    let samples = found.into_iter();
    let samples = samples.map(|(namespace, usages)| (namespace, usages.into()));
    let mut samples = samples.collect();
    pods::add_resources(&mut samples, pods, default_namespace, warnings);
    let mut sampling = Sampling::new(samples, now, slices);
    sampling.saved_at = saved_at;
    Some(sampling)
}

/// When the samples of each namespace were saved.
fn times_of(
    usages: &[PodUsage],
    default_namespace: &str,
    endpoints: &HashSet<PodId>,
    warnings: &mut Vec<Warning>,
) -> BTreeMap<Box<str>, Timestamp> {
    // The files can have several samples of a pod, and only its newest one is used.
    let mut ends = BTreeMap::new();
    for usage in usages {
        if let Some(PodSample { sample, .. }) = &usage.sample {
            let namespace = usage.namespace.as_deref().unwrap_or(default_namespace);
            let end = ends.entry((namespace, &*sample.pod)).or_insert(sample.to);
            *end = sample.to.max(*end);
        }
    }
    // Earlier dumps can be full of pods that have gone since.
    let is_endpoint = |pod: &str| endpoints.contains(&PodId::of(pod));
    if ends.keys().any(|(_, pod)| is_endpoint(pod)) {
        ends.retain(|(_, pod), _| is_endpoint(pod));
    }
    let mut by_namespace: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for ((namespace, pod), end) in ends {
        by_namespace.entry(namespace).or_default().push((end, pod));
    }
    let times = by_namespace.into_iter();
    let times =
        times.map(|(namespace, ends)| (namespace.into(), time_of(namespace, ends, warnings)));
    times.collect()
}

/// Files can be of any age, so the newest of the samples' `ends` gives the time. A sample that is
/// far ahead of most others would make them all stale, so it gets a warning instead.
fn time_of(
    namespace: &str,
    mut ends: Vec<(Timestamp, &str)>,
    warnings: &mut Vec<Warning>,
) -> Timestamp {
    ends.sort_unstable();
    let (median, _) = ends[ends.len() / 2];
    let limit = median.checked_add(Samples::MAX_AGE);
    let limit = limit.unwrap_or(Timestamp::MAX);
    let mut now = median;
    for (end, pod) in ends {
        if end > limit {
            let pod = excerpt(&format!("{namespace}/{pod}"));
            warnings.push(Warning::new(Problem::FutureMetrics, pod));
        } else {
            now = now.max(end);
        }
    }
    now
}
