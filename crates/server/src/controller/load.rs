//! The load loop (docs/load.md). In each window, the leader reads the samples of every namespace that needs them, and
//! measures its Services.
//!
//! ```text
//! source ─▶ history ─▶ store ─▶ status API, metrics
//!              └─────▶ proposals ─▶ drift controller ─▶ zonewise.dev/weights
//! ```

mod gaps;
mod history;
pub(crate) mod metrics;
mod notices;
pub(crate) mod proposals;
mod state;
pub(crate) mod store;
mod summary;
mod targets;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use tokio::time::{Instant, sleep_until};

use self::history::{NamespaceHistory, Outcome, Window};
use self::proposals::Proposals;
use self::store::LoadStore;
use self::targets::NamespaceTargets;
use super::events::Events;
use super::lease::Leadership;
use crate::change_log::ChangeLog;
use crate::log;
use zonewise_client::samples::source::{Cause, SampleSource, SamplesByNamespace, SourceError};
use zonewise_core::cluster::samples::Samples;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::load::ZoneWatch;
use zonewise_core::settings::{Mode, Settings};

/// Limits the reads of a slow source that overlap, and so the samples in memory.
const MAX_READS: usize = 4;

#[derive(Debug, Clone, Copy)]
pub struct LoadSettings {
    pub window: Duration,
    /// Also measure the opted-in Services without `weights-from: load`.
    pub measure_all: bool,
    /// Whether the source is the metrics API, which a cluster may lack.
    pub is_optional: bool,
}

impl LoadSettings {
    /// The time limit for reading one namespace.
    pub fn timeout(self) -> Duration {
        self.window
            .clamp(Duration::from_secs(2), Duration::from_secs(20))
    }
}

pub(crate) struct LoadLoop {
    pub cluster: Arc<Cluster>,
    pub decisions: Arc<Settings>,
    pub settings: LoadSettings,
    pub source: Box<dyn SampleSource>,
    pub leadership: Leadership,
    pub events: Arc<Events>,
    pub proposals: Arc<Proposals>,
    pub loads: Arc<LoadStore>,
}

type Histories = BTreeMap<Arc<str>, NamespaceHistory>;

/// What a leader remembers.
#[derive(Default)]
struct Term {
    histories: Histories,
    zones: ZoneWatch,
    windows: usize,
    log: ChangeLog,
}

impl LoadLoop {
    /// Runs until the process exits. The cluster cache must have synced.
    ///
    /// It needs a thread of its own. Measuring blocks, and results that come from several threads would leave holes in
    /// malloc's arena for each.
    pub(crate) async fn run(self) {
        let mut leadership = self.leadership.clone();
        loop {
            tokio::select! {
                biased;
                () = leadership.changed() => {}
                () = self.run_term() => {}
            }
            // Another leader may change the weights meanwhile.
            self.proposals.clear();
            self.loads.clear();
        }
    }

    fn window(&self) -> Duration {
        self.settings.window.max(self.source.min_interval())
    }

    /// Runs one window after another until `run` cancels it. A follower only counts the Services that a leader would measure.
    async fn run_term(&self) {
        let mut term = Term::default();
        loop {
            let end = Instant::now() + self.window();
            let targets = targets::find(&self.cluster, &self.decisions, self.settings.measure_all);
            let wanted = targets.iter().map(|namespace| namespace.wanted.len()).sum();
            self.loads.begin_window(self.window(), wanted);
            if self.leadership.is_leader() {
                self.run_window(&targets, &mut term).await;
            }
            sleep_until(end).await;
        }
    }

    /// Measures all `targets` once, and then looks for failing zones.
    async fn run_window(&self, targets: &[NamespaceTargets], term: &mut Term) {
        term.windows += 1;
        let missing = self.missing_source(targets, term.windows).await;
        // The error can differ from one namespace to the next, so only its presence counts as a change.
        let is_new = term
            .log
            .is_new("the source", missing.as_ref().map(|_| "missing"));
        if is_new && let Some(why) = &missing {
            log::info!("no load is measured, so the ceiling is only planned: {why}");
        }
        self.loads
            .retain(|service| missing.is_none() && targets::includes(targets, service));
        self.loads.set_unavailable(missing.clone());

        let before = std::mem::take(&mut term.histories);
        term.histories = self
            .measure_all(targets, before, &term.zones, missing.is_some())
            .await;
        self.watch_zones(term);

        let problem = self.loads.read(store::Loads::problem);
        let problem = problem.map(|error| format!("fails: {error}"));
        term.log.report("measuring load", problem);
    }

    /// Returns why the cluster has no source of load, if that is acceptable: the source is optional, and no Service asks
    /// for it. Until the source first answers, each window probes it with one namespace, taking them in turn.
    async fn missing_source(
        &self,
        targets: &[NamespaceTargets],
        window: usize,
    ) -> Option<SourceError> {
        let is_requested = targets.iter().any(|namespace| namespace.is_requested);
        let is_required = !self.settings.is_optional || is_requested;
        if is_required || self.loads.has_answered() {
            return None;
        }

        let namespace = &targets[window.checked_rem(targets.len())?].namespace;
        let error = self.read(Some(namespace)).await.err()?;
        // Any other error, such as a timeout, does not show that the source is missing. The window reads it as usual.
        match error.cause {
            Cause::Absent | Cause::Forbidden => Some(error),
            _ => None,
        }
    }

    async fn read(&self, namespace: Option<&str>) -> Result<SamplesByNamespace, SourceError> {
        let samples = self.source.read(namespace).await?;
        self.loads.note_answer();
        Ok(samples)
    }

    /// Looks for zones that fail in many Services, and reports each new one.
    fn watch_zones(&self, term: &mut Term) {
        let before = term.zones.failing().to_vec();
        let trackers = term.histories.values().flat_map(NamespaceHistory::trackers);
        term.zones.observe(trackers, Timestamp::now());

        // An isolation is the remedy, so it ends the report.
        let capacity = self.cluster.capacity();
        let mut failing = term.zones.failing().to_vec();
        failing.retain(|failing| capacity.isolation.until(&failing.zone).is_none());

        let event_namespace = match self.decisions.mode {
            Mode::Active => self.decisions.own_namespace(),
            _ => None,
        };
        for zone in &failing {
            if !before.contains(zone) {
                notices::failing_zone(&self.events, event_namespace, zone);
            }
        }
        self.loads.set_failing(failing);
    }

    /// Spreads the reads evenly over the window. A read covers one namespace, or all if the source can't divide them.
    /// Without a source, the loop still runs, so that learned weights fade.
    async fn measure_all(
        &self,
        targets: &[NamespaceTargets],
        mut before: Histories,
        zones: &ZoneWatch,
        lacks_source: bool,
    ) -> Histories {
        let namespaces_per_read = if self.source.reads_by_namespace() {
            1
        } else {
            targets.len().max(1)
        };
        let reads = targets.chunks(namespaces_per_read);
        let count = u32::try_from(reads.len()).unwrap_or(u32::MAX);
        let began = Instant::now();
        let interval = self.window() / count.max(1);

        let mut turns = Vec::new();
        for (covered, turn) in reads.zip(0..) {
            let histories: Vec<_> = covered
                .iter()
                .map(|targets| before.remove(&targets.namespace).unwrap_or_default())
                .collect();
            turns.push(async move {
                sleep_until(began + interval * turn).await;
                self.measure_some(covered, histories, zones, lacks_source)
                    .await
            });
        }

        let turns = stream::iter(turns).buffer_unordered(MAX_READS);
        turns.flat_map(stream::iter).collect().await
    }

    /// Reads once, and measures the namespaces of `covered`. `histories` has an item for each.
    async fn measure_some(
        &self,
        covered: &[NamespaceTargets],
        histories: Vec<NamespaceHistory>,
        zones: &ZoneWatch,
        lacks_source: bool,
    ) -> Vec<(Arc<str>, NamespaceHistory)> {
        let read = if lacks_source {
            None
        } else if let [only] = covered {
            Some(self.read(Some(&only.namespace)).await)
        } else {
            Some(self.read(None).await)
        };

        let mut measured = Vec::new();
        for (targets, history) in covered.iter().zip(histories) {
            let history = self.measure(targets, history, zones, read.as_ref());
            measured.push((targets.namespace.clone(), history));
            // Yielding lets `run` notice a change of leader, and abandon the window.
            tokio::task::yield_now().await;
        }
        measured
    }

    /// Measures one namespace, and returns its updated history. `read` is `None` if the cluster has no source: the weights
    /// can then still fade, but the status API gets no measurement.
    fn measure(
        &self,
        targets: &NamespaceTargets,
        mut history: NamespaceHistory,
        zones: &ZoneWatch,
        read: Option<&Result<SamplesByNamespace, SourceError>>,
    ) -> NamespaceHistory {
        let namespace = targets.namespace.clone();
        let no_samples = Samples::default();
        let samples = match read {
            Some(Ok(all)) => all.get(&*namespace).unwrap_or(&no_samples),
            Some(Err(_)) | None => &no_samples,
        };
        let window = Window {
            cluster: &self.cluster,
            settings: &self.decisions,
            samples,
            zones,
            now: Timestamp::now(),
            length: self.window(),
        };

        let observe = || history.observe(&targets.wanted, &window);
        let Ok(outcomes) = catch_unwind(AssertUnwindSafe(observe)) else {
            log::warn!(
                namespace = &*namespace,
                "measuring load panicked, which is a bug; the weights in this namespace stay"
            );
            // The panic may have left the history half updated.
            return NamespaceHistory::default();
        };

        for outcome in outcomes {
            self.act(&outcome);
            if read.is_some() {
                self.loads.set_entry(&outcome.service, outcome.entry);
            }
        }

        if let Some(read) = read {
            let problem = match read {
                Ok(_) => history.defect(self.source.gap_remedy()),
                Err(error) => Some(error.clone()),
            };
            self.loads.set_problem(namespace, problem);
        }
        history
    }

    /// Hands new weights to the drift controller, and queues the Event of a hold.
    fn act(&self, outcome: &Outcome) {
        let Outcome { service, entry, .. } = outcome;
        if let Some(proposal) = &outcome.proposal {
            self.proposals.add(service.clone(), proposal.clone());
        } else if entry.load.hold.is_some() {
            // Weights that were proposed before the hold must not be written during it.
            self.proposals.withdraw(service);
        }

        if outcome.announces_hold
            && let Some(reason) = entry.hold_reason()
        {
            notices::hold(&self.events, &self.cluster, service, reason.report());
        }
    }
}
