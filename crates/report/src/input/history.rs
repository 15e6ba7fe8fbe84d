//! The cores of each workload's busiest pod at the peak of each day.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Serialize;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_load::is_small_change;

/// The daily peak with this rank counts for a loss.
const RANK: usize = 3;

/// The daily peaks of the workloads that run now.
#[derive(Debug)]
pub struct History {
    /// By namespace and name.
    workloads: HashMap<(NameHash, NameHash), Workload>,
}

#[derive(Debug, Default)]
pub(crate) struct Workload {
    /// How many of its pods have a sample.
    pods: usize,
    pub(crate) containers: BTreeMap<NameHash, Days>,
    /// Whether all series of some pod lack the label `container`.
    has_unlabelled_pod: bool,
}

impl Workload {
    /// Why the history does not apply to a Service that has `selected` so many of the pods.
    pub(crate) fn gap(&self, selected: usize) -> Option<NoHistory> {
        // A pod that starts or ends can have a sample without being in the slices.
        if !is_small_change(self.pods.saturating_sub(selected), self.pods) {
            Some(NoHistory::PartOfWorkload)
        } else if self.containers.values().any(|days| days.usual().is_some()) {
            None
        } else if self.containers.is_empty() && self.has_unlabelled_pod {
            Some(NoHistory::NoContainerLabel)
        } else {
            Some(NoHistory::TooShort)
        }
    }
}

/// The week of one container. Day 0 is the last 24 hours.
#[derive(Debug, Default)]
pub(crate) struct Days {
    /// In cores.
    peaks: BTreeMap<u8, f64>,
    /// The days that have data from their start.
    whole: BTreeSet<u8>,
}

impl Days {
    pub(crate) fn highest(&self) -> Option<f64> {
        self.peaks.values().copied().reduce(f64::max)
    }

    /// The peak of [`RANK`], if there are as many whole days.
    pub(crate) fn usual(&self) -> Option<f64> {
        if self.whole.len() < RANK {
            return None;
        }
        let mut peaks: Vec<f64> = self.peaks.values().copied().collect();
        peaks.sort_by(|one, other| other.total_cmp(one));
        peaks.get(RANK - 1).copied()
    }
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
    /// The series of one of its workloads lack the label `container`.
    NoContainerLabel,
}

impl History {
    /// How many days it covers.
    pub const DAYS: u8 = 7;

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

    /// Adds a peak of one day. Several scrape jobs can report the same day.
    pub fn add_peak(
        &mut self,
        namespace: &str,
        workload: &str,
        container: &str,
        day: u8,
        cores: f64,
    ) {
        if let Some(days) = self.days(namespace, workload, container) {
            let peak = days.peaks.entry(day).or_default();
            *peak = peak.max(cores);
        }
    }

    /// Notes that a day has data from its start.
    pub fn add_whole_day(&mut self, namespace: &str, workload: &str, container: &str, day: u8) {
        if let Some(days) = self.days(namespace, workload, container) {
            days.whole.insert(day);
        }
    }

    /// Notes that all series of a pod lack the label `container`.
    pub fn add_unlabelled(&mut self, namespace: &str, workload: &str) {
        if let Some(workload) = self.workloads.get_mut(&key(namespace, workload)) {
            workload.has_unlabelled_pod = true;
        }
    }

    fn days(&mut self, namespace: &str, workload: &str, container: &str) -> Option<&mut Days> {
        let workload = self.workloads.get_mut(&key(namespace, workload))?;
        Some(
            workload
                .containers
                .entry(NameHash::of(container))
                .or_default(),
        )
    }

    /// `None` if no pod of the workload has a sample.
    pub(crate) fn workload(&self, namespace: &str, name: &str) -> Option<&Workload> {
        self.workloads.get(&key(namespace, name))
    }
}

fn key(namespace: &str, workload: &str) -> (NameHash, NameHash) {
    (NameHash::of(namespace), NameHash::of(workload))
}

/// What [`History::WORKLOAD`] makes of a pod's name.
pub(crate) fn workload_of(pod: &str) -> &str {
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
