//! Scales a sample to the week's peak.
//!
//! The history has the cores of each workload's busiest pod at the peak of each day. For a loss, the
//! third-highest counts, so that an incident or a load test does not. A candidate is judged by the
//! highest, because a weekend has only two days.
//!
//! Example: the pods of the busiest zone use 0.3 cores now, and a loss would take one to 60 %. The
//! highest daily peaks were 1.0, 0.7 and 0.6 cores. So at the peak, a loss would take it to 120 %.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::Serialize;

use super::demand::{Container, Demand, app};
use super::{NetPreview, PreviewInput};
use crate::cluster::name_hash::NameHash;
use crate::cluster::samples::Samples;
use crate::cluster::sampling::Sampling;
use crate::cluster::split;
use crate::decide::Snapshot;
use crate::load::sample::pods::{is_small_change, pods};

/// The daily peak with this rank counts for a loss.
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
    containers: BTreeMap<NameHash, Days>,
    /// Whether all series of some pod lack the label `container`.
    has_unlabelled_pod: bool,
}

impl Workload {
    /// Why the history does not apply to a Service that has `selected` so many of the pods.
    fn gap(&self, selected: usize) -> Option<NoHistory> {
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
struct Days {
    /// In cores.
    peaks: BTreeMap<u8, f64>,
    /// The days that have data from their start.
    whole: BTreeSet<u8>,
}

impl Days {
    fn highest(&self) -> Option<f64> {
        self.peaks.values().copied().reduce(f64::max)
    }

    /// The peak of [`RANK`], if there are as many whole days.
    fn usual(&self) -> Option<f64> {
        if self.whole.len() < RANK {
            return None;
        }
        let mut peaks: Vec<f64> = self.peaks.values().copied().collect();
        peaks.sort_by(|one, other| other.total_cmp(one));
        peaks.get(RANK - 1).copied()
    }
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

    fn week(&self, namespace: &str, snapshot: &Snapshot<'_>, samples: &Samples) -> Week {
        let mut selected: BTreeMap<&str, usize> = BTreeMap::new();
        for (pod, _) in pods(snapshot) {
            if let Some(sample) = samples.of(pod) {
                *selected.entry(workload_of(&sample.pod)).or_default() += 1;
            }
        }

        let mut week = Week::default();
        let unknown = Workload::default();
        for (name, pods) in selected {
            let workload = self.workloads.get(&key(namespace, name));
            let workload = workload.unwrap_or(&unknown);
            week.gap = week.gap.or(workload.gap(pods));
            week.usual.add(workload, Days::usual);
            week.highest.add(workload, Days::highest);
        }
        week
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

/// What the history says about one Service.
#[derive(Default)]
pub(super) struct Week {
    /// On the day of [`RANK`].
    pub usual: Peaks,
    /// On the highest day. Even a week with a gap can rule out a candidate by these.
    pub highest: Peaks,
    /// Why the peaks allow no forecast.
    pub gap: Option<NoHistory>,
}

/// The cores of a Service's busiest pod at the week's peak, by [`Container::name`].
#[derive(Default)]
pub(super) struct Peaks(BTreeMap<Option<NameHash>, f64>);

impl Peaks {
    fn add(&mut self, workload: &Workload, peak_of: fn(&Days) -> Option<f64>) {
        let mut whole_pod = 0.0;
        for (container, days) in &workload.containers {
            if let Some(cores) = peak_of(days) {
                self.raise(Some(*container), cores);
                whole_pod += cores;
            }
        }
        self.raise(None, whole_pod);
    }

    fn raise(&mut self, container: Option<NameHash>, cores: f64) {
        let peak = self.0.entry(container).or_default();
        *peak = peak.max(cores);
    }

    /// The highest peak of any one container, or 0 if there is none.
    pub(super) fn largest_cores(&self) -> f64 {
        let containers = self.0.iter().filter(|(name, _)| name.is_some());
        containers.map(|(_, cores)| *cores).fold(0.0, f64::max)
    }

    /// The peak of a container, or 0 if it has none.
    pub(super) fn cores(&self, container: &Container) -> f64 {
        self.0.get(&container.name).copied().unwrap_or_default()
    }
}

impl Week {
    /// `None` without a history.
    pub(super) fn of(input: &PreviewInput<'_>, name: &str, demand: &Demand) -> Option<Self> {
        let snapshot = Snapshot::take(input.cluster, Some(name));
        let mut week = input
            .history?
            .week(split(name).0, &snapshot, input.samples(name));
        // The history of a sidecar says little about an app that was renamed.
        let has_app = app(&demand.containers).is_some_and(|it| week.usual.0.contains_key(&it.name));
        if week.gap.is_none() && !has_app {
            week.gap = Some(NoHistory::TooShort);
        }
        Some(week)
    }
}

impl NetPreview {
    /// Notes that the history has judged a Service, or the `gap` for which it has not.
    pub(super) fn note_history(&mut self, name: &Arc<str>, gap: Option<NoHistory>) {
        let service = name.clone();
        match gap {
            Some(reason) => self
                .without_history
                .push(WithoutHistory { service, reason }),
            None => self.has_history = true,
        }
    }
}
