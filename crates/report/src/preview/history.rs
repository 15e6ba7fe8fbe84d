//! Scales a sample to the week's peak.
//!
//! The history has the cores of each workload's busiest pod at the peak of each day. For a loss, the
//! third-highest counts, so that an incident or a load test does not. A candidate is judged by the
//! highest, because a weekend has only two days.
//!
//! Example: the pods of the busiest zone use 0.3 cores now, and a loss would take one to 60 %. The
//! highest daily peaks were 1.0, 0.7 and 0.6 cores. So at the peak, a loss would take it to 120 %.
//!
//! The history assumes today's number of pods, and the zones' shares in the sample. If a later
//! query fails, the days that were read still count. The preview's exit codes do not depend on the
//! history.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Snapshot;
use zonewise_load::pods;

use super::NetPreview;
use super::demand::{Container, Demand, app};
use crate::input::history::{Days, NoHistory, Workload, workload_of};
use crate::input::survey::Survey;

/// A Service that only the sample has judged, although there is a history.
#[derive(Debug, Serialize)]
pub struct WithoutHistory {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// Why.
    pub reason: NoHistory,
}

/// What the history says about one Service.
#[derive(Default)]
pub(super) struct Week {
    /// On the third-highest day.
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
    pub(super) fn of(survey: &Survey<'_>, name: &str, demand: &Demand) -> Option<Self> {
        let history = survey.history?;
        let samples = survey.samples(name);
        let mut selected: BTreeMap<&str, usize> = BTreeMap::new();
        for (pod, _) in pods(&Snapshot::take(survey.cluster, Some(name))) {
            if let Some(sample) = samples.of(pod) {
                *selected.entry(workload_of(&sample.pod)).or_default() += 1;
            }
        }

        let mut week = Self::default();
        let unknown = Workload::default();
        for (workload, pods) in selected {
            let workload = history
                .workload(split(name).0, workload)
                .unwrap_or(&unknown);
            week.gap = week.gap.or(workload.gap(pods));
            week.usual.add(workload, Days::usual);
            week.highest.add(workload, Days::highest);
        }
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
