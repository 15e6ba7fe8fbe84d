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

    async fn run_term(&self) {
        let mut term = Term::default();
        loop {
            let end = Instant::now() + self.window();
            let targets = targets::find(&self.cluster, &self.decisions, self.settings.measure_all);
            let wanted = targets.iter().map(|it| it.wanted.len()).sum();
            self.loads.begin_window(self.window(), wanted);
            if self.leadership.is_leader() {
                self.run_window(&targets, &mut term).await;
            }
            sleep_until(end).await;
        }
    }

    async fn run_window(&self, targets: &[NamespaceTargets], term: &mut Term) {
        term.windows += 1;
        let missing = self.missing_source(targets, term.windows).await;
        if term
            .log
            .is_new("the source", missing.as_ref().map(|_| "missing"))
            && let Some(why) = &missing
        {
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
        let problem = problem.map(|it| format!("fails: {it}"));
        term.log.report("measuring load", problem);
    }

    /// Why the cluster has no source, if only the defaults want one. That is no failure. Until the source first answers,
    /// each window asks it about one namespace, in turn.
    async fn missing_source(
        &self,
        targets: &[NamespaceTargets],
        window: usize,
    ) -> Option<SourceError> {
        let is_required = !self.settings.is_optional || targets.iter().any(|it| it.is_requested);
        if is_required || self.loads.has_answered() {
            return None;
        }
        let namespace = &targets[window.checked_rem(targets.len())?].namespace;
        let error = self.read(Some(namespace)).await.err()?;
        matches!(error.cause, Cause::Absent | Cause::Forbidden).then_some(error)
    }

    async fn read(&self, namespace: Option<&str>) -> Result<SamplesByNamespace, SourceError> {
        let read = self.source.read(namespace).await;
        read.inspect(|_| self.loads.note_answer())
    }

    fn watch_zones(&self, term: &mut Term) {
        let before = term.zones.failing().to_vec();
        let trackers = term.histories.values().flat_map(NamespaceHistory::trackers);
        term.zones.observe(trackers, Timestamp::now());
        // An isolation is the remedy, so it ends the report.
        let (capacity, mut failing) = (self.cluster.capacity(), term.zones.failing().to_vec());
        failing.retain(|it| capacity.isolation.until(&it.zone).is_none());
        for failing in failing.iter().filter(|it| !before.contains(it)) {
            let is_active = self.decisions.mode == Mode::Active;
            let namespace = self.decisions.own_namespace().filter(|_| is_active);
            notices::failing_zone(&self.events, namespace, failing);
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
        let by_namespace = self.source.reads_by_namespace();
        let reads = targets.chunk_by(|_, _| !by_namespace);
        let count = u32::try_from(reads.clone().count()).unwrap_or(u32::MAX);
        let (began, interval) = (Instant::now(), self.window() / count.max(1));
        let mut turns = Vec::new();
        for (covered, turn) in reads.zip(0..) {
            let history = |it: &NamespaceTargets| before.remove(&it.namespace).unwrap_or_default();
            let histories: Vec<_> = covered.iter().map(history).collect();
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
        let read = match covered {
            _ if lacks_source => None,
            [only] => Some(self.read(Some(&only.namespace)).await),
            _ => Some(self.read(None).await),
        };
        let mut measured = Vec::new();
        for (targets, history) in covered.iter().zip(histories) {
            let history = self.measure(targets, history, zones, read.as_ref());
            measured.push((targets.namespace.clone(), history));
            // A change of leader ends the window here.
            tokio::task::yield_now().await;
        }
        measured
    }

    /// Without a `read`, it reports nothing.
    fn measure(
        &self,
        targets: &NamespaceTargets,
        mut history: NamespaceHistory,
        zones: &ZoneWatch,
        read: Option<&Result<SamplesByNamespace, SourceError>>,
    ) -> NamespaceHistory {
        let (namespace, none) = (targets.namespace.clone(), Samples::default());
        let samples = read.and_then(|all| all.as_ref().ok()?.get(&*namespace));
        let window = Window {
            cluster: &self.cluster,
            settings: &self.decisions,
            samples: samples.unwrap_or(&none),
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
            return NamespaceHistory::default();
        };
        for outcome in outcomes {
            self.act(&outcome);
            if read.is_some() {
                self.loads.set_entry(&outcome.service, outcome.entry);
            }
        }
        if let Some(read) = read {
            let problem = read.as_ref().err().cloned();
            let problem = problem.or_else(|| history.defect(self.source.gap_remedy()));
            self.loads.set_problem(namespace, problem);
        }
        history
    }

    fn act(&self, outcome: &Outcome) {
        let (service, entry) = (&outcome.service, &outcome.entry);
        if let Some(proposal) = &outcome.proposal {
            self.proposals.add(service.clone(), proposal.clone());
        } else if entry.load.hold.is_some() {
            self.proposals.withdraw(service);
        }
        if let Some(hold) = outcome.announces_hold.then(|| entry.why()).flatten() {
            notices::hold(&self.events, &self.cluster, service, hold);
        }
    }
}
