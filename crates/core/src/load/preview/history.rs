//! Scales a sample to the week's peak.
//!
//! The history has the cores of each workload's busiest pod at the peak of each day. The
//! third-highest counts, so that an incident or a load test does not.
//!
//! Example: the busiest pod uses 0.3 cores now, and a loss would take it to 60 %. Its highest daily
//! peaks were 1.0, 0.7 and 0.6 cores. So at the peak, a loss would take it to 120 %.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde::Serialize;

use super::demand::{Container, Demand, app};
use super::{NetPreview, PreviewInput};
use crate::cluster::name_hash::NameHash;
use crate::cluster::samples::Samples;
use crate::cluster::sampling::Sampling;
use crate::cluster::split;
use crate::decide::Snapshot;
use crate::load::sample::pods::pods;

/// The daily peak with this rank counts.
const RANK: usize = 3;

/// The daily peaks of the workloads that run now.
#[derive(Debug)]
pub struct History {
    /// By namespace and name.
    workloads: HashMap<(NameHash, NameHash), Workload>,
}

#[derive(Debug, Default)]
struct Workload {
    /// How many of its pods have a sample.
    pods: usize,
    /// The daily peaks of each container in cores, the highest first.
    days: BTreeMap<NameHash, Vec<f64>>,
}

/// A Service that only the sample has judged, although there is a history.
#[derive(Debug, Serialize)]
pub struct WithoutHistory {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// Why.
    pub reason: NoHistory,
}

/// Why the history does not apply to a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum NoHistory {
    /// One of its workloads has under three days of data.
    TooShort,
    /// The sample shows no traffic that could be scaled.
    Idle,
    /// The peaks may be those of pods that it does not select.
    PartOfWorkload,
}

impl History {
    /// A regular expression for a pod's name, whose first group is the workload. That is the name
    /// without its last part, and without the hash of a Deployment's template.
    pub const WORKLOAD: &str = "(.+?)(-[4-9bcdf]{6,10})?-[^-]+";

    /// A history without peaks, for the pods of a `sampling`.
    pub fn new(sampling: &Sampling) -> Self {
        let mut workloads: HashMap<_, Workload> = HashMap::new();
        for (namespace, samples) in &sampling.samples {
            for sample in samples.iter() {
                let key = key(namespace, workload_of(&sample.pod));
                workloads.entry(key).or_default().pods += 1;
            }
        }
        Self { workloads }
    }

    /// Adds the peak of one day.
    pub fn add(&mut self, namespace: &str, workload: &str, container: &str, cores: f64) {
        if let Some(workload) = self.workloads.get_mut(&key(namespace, workload)) {
            let days = workload.days.entry(NameHash::of(container)).or_default();
            days.push(cores);
            days.sort_by(|one, other| other.total_cmp(one));
        }
    }

    fn peaks(
        &self,
        namespace: &str,
        snapshot: &Snapshot<'_>,
        samples: &Samples,
    ) -> Result<Peaks, NoHistory> {
        let mut selected: BTreeMap<&str, usize> = BTreeMap::new();
        for (pod, _) in pods(snapshot) {
            if let Some(sample) = samples.of(pod) {
                *selected.entry(workload_of(&sample.pod)).or_default() += 1;
            }
        }

        let mut peaks = Peaks::default();
        for (name, pods) in selected {
            let workload = self.workloads.get(&key(namespace, name));
            let workload = workload.ok_or(NoHistory::TooShort)?;
            if pods < workload.pods {
                return Err(NoHistory::PartOfWorkload);
            }
            if workload.days.values().all(|days| days.len() < RANK) {
                return Err(NoHistory::TooShort);
            }
            let mut whole_pod = 0.0;
            for (container, days) in &workload.days {
                if let Some(&cores) = days.get(RANK - 1) {
                    peaks.raise(Some(*container), cores);
                    whole_pod += cores;
                }
            }
            peaks.raise(None, whole_pod);
        }
        Ok(peaks)
    }
}

fn key(namespace: &str, workload: &str) -> (NameHash, NameHash) {
    (NameHash::of(namespace), NameHash::of(workload))
}

/// What [`History::WORKLOAD`] makes of a pod's name.
fn workload_of(pod: &str) -> &str {
    let Some((owner, _)) = pod.rsplit_once('-') else {
        return pod;
    };
    let is_hash = |text: &str| {
        (6..=10).contains(&text.len()) && text.chars().all(|c| "456789bcdf".contains(c))
    };
    match owner.rsplit_once('-') {
        Some((name, hash)) if is_hash(hash) => name,
        _ => owner,
    }
}

/// The cores of a Service's busiest pod at the week's peak, by [`Container::name`].
#[derive(Default)]
pub(super) struct Peaks(BTreeMap<Option<NameHash>, f64>);

impl Peaks {
    fn raise(&mut self, container: Option<NameHash>, cores: f64) {
        let peak = self.0.entry(container).or_default();
        *peak = peak.max(cores);
    }

    /// The peak of a container, or its sample if that is higher.
    pub(super) fn cores(&self, container: &Container) -> f64 {
        let peak = self.0.get(&container.name).copied().unwrap_or_default();
        peak.max(container.most_cores)
    }

    /// The factor from the sample to the peak, which is at least 1.
    pub(super) fn growth(&self, container: &Container) -> f64 {
        if container.most_cores <= 0.0 {
            return 1.0;
        }
        self.cores(container) / container.most_cores
    }
}

impl NetPreview {
    /// The peaks of a Service. If there is a history that does not apply, the preview notes why.
    pub(super) fn peaks(
        &mut self,
        input: &PreviewInput<'_>,
        name: &Arc<str>,
        demand: &Demand,
    ) -> Option<Peaks> {
        let snapshot = Snapshot::take(input.cluster, Some(name));
        let peaks = input
            .history?
            .peaks(split(name).0, &snapshot, input.samples(name));
        let app = app(&demand.containers);
        let reason = match peaks {
            Ok(peaks) if app.is_some_and(|it| peaks.0.contains_key(&it.name)) => {
                self.has_history = true;
                return Some(peaks);
            }
            // The history of a sidecar says little about an app that was renamed.
            Ok(_) => NoHistory::TooShort,
            Err(reason) => reason,
        };
        self.keep_to_sample(name, reason);
        None
    }

    pub(super) fn keep_to_sample(&mut self, name: &Arc<str>, reason: NoHistory) {
        let service = name.clone();
        self.without_history
            .push(WithoutHistory { service, reason });
    }
}
