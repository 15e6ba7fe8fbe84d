//! The load loop (docs/how-it-works.md). In each window, the leader reads the samples of every namespace that needs them, and
//! measures its Services. Where pods could fill up, `glances` reads more often.
//!
//! ```text
//! source ─▶ history ─▶ store ─▶ status API, metrics
//!              └─────▶ proposals ─▶ drift controller ─▶ zonewise.dev/weights
//! ```
//!
//! The loop runs on a thread of its own. It reads the metrics API one namespace at a time, or Prometheus with one query.
//! The drift controller writes new weights like those of callers. After each window, the loop looks for a zone that fails
//! in many Services. For the safety net, `probes` also tests the path to the webhook.

mod gaps;
mod glances;
mod history;
pub(crate) mod metrics;
mod notices;
mod probes;
pub(crate) mod proposals;
pub(crate) mod replay;
mod sizes;
pub(crate) mod store;
mod summary;
mod targets;
pub(crate) mod timeline;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use kube::Client;
use tokio::time::{Instant, sleep_until};
use zonewise_client::samples::source::{Cause, SampleSource, SamplesByNamespace, SourceError};
use zonewise_client::samples::wanted_pods::WantedPods;
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::settings::{Mode, Settings};
use zonewise_load::{Hold, Tracker, ZoneWatch};
use zonewise_report::service_cores;

use self::history::{NamespaceHistory, NamespaceRead, ServiceWindow};
use self::proposals::Proposals;
use self::store::{LoadStore, SourceReport};
use self::targets::NamespaceTargets;
use super::data_plane::{DataPlaneReader, REFRESH_WINDOWS};
use super::events::Events;
use super::lease::Leadership;
use crate::change_log::ChangeLog;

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
    pub client: Client,
    pub data_plane: Arc<DataPlaneReader>,
    /// The webhook's rules and selectors; empty if unknown.
    pub scopes: Arc<ArcSwap<Vec<Scope>>>,
}

/// What a leader remembers. Windows and glances run on one thread, and neither holds the lock while it waits.
#[derive(Default)]
struct Term {
    histories: BTreeMap<Arc<str>, NamespaceHistory>,
    zones: ZoneWatch,
    platform: Platform,
    windows: usize,
    log: ChangeLog,
}

impl Term {
    /// Whether a spread has waited for samples for so long that their source counts as failing.
    fn waits_for_metrics(&self) -> bool {
        let mut trackers = self.histories.values().flat_map(NamespaceHistory::trackers);
        trackers.any(Tracker::waits_for_metrics)
    }
}

fn lock(term: &Mutex<Term>) -> MutexGuard<'_, Term> {
    term.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LoadLoop {
    /// Runs until the process exits. The cluster cache must have synced.
    ///
    /// It needs a thread of its own. Measuring blocks, and results that come from several threads would leave holes in
    /// malloc's arena for each.
    pub(crate) async fn run(self) {
        let mut leadership = self.leadership.clone();
        loop {
            let term = Mutex::default();
            tokio::select! {
                biased;
                () = leadership.changed() => {}
                () = self.run_windows(&term) => {}
                () = self.run_glances(&term) => {}
                () = self.run_probes() => {}
                () = self.run_sizes() => {}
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
    async fn run_windows(&self, term: &Mutex<Term>) {
        loop {
            let end = Instant::now() + self.window();
            let targets = targets::find(&self.cluster, &self.decisions, self.settings.measure_all);
            let wanted = targets.iter().map(|namespace| namespace.wanted.len()).sum();
            self.loads.begin_window(self.window(), wanted);
            if self.leadership.is_leader() {
                self.run_window(&targets, term).await;
            }
            sleep_until(end).await;
        }
    }

    /// Measures all `targets` once, and then looks for failing zones.
    async fn run_window(&self, targets: &[NamespaceTargets], term: &Mutex<Term>) {
        let window = {
            let mut term = lock(term);
            term.windows += 1;
            term.windows
        };
        // This comes before any sample, because help must not begin where it resets connections.
        if !targets.is_empty() {
            let read = self.data_plane.read(self.window() * REFRESH_WINDOWS).await;
            lock(term).platform = read.platform;
        }
        let is_awaited = lock(term).waits_for_metrics();
        let missing = if is_awaited {
            None
        } else {
            self.missing_source(targets, window).await
        };
        // The error can differ from one namespace to the next, so only its presence counts as a change.
        let is_new = lock(term)
            .log
            .is_new("the source", missing.as_ref().map(|_| "missing"));
        if is_new && let Some(why) = &missing {
            tracing::info!("no load is measured, so the ceiling is only planned: {why}");
        }
        let services = targets.iter().flat_map(|namespace| &namespace.wanted);
        self.loads.cpu.keep_only(services.map(|name| &**name));
        let is_measured = |service: &str| missing.is_none() && targets::includes(targets, service);
        self.loads.end_timelines(is_measured, &self.cluster);
        self.loads.retain(is_measured);
        self.loads.lock().unavailable.clone_from(&missing);
        lock(term)
            .histories
            .retain(|namespace, _| targets::of(targets, namespace).is_some());

        self.measure_all(targets, term, missing.is_some()).await;
        let term = &mut *lock(term);
        self.watch_zones(term);

        let problem = self.loads.lock().problem();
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
        if is_required || self.loads.lock().has_answered {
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
        self.loads.lock().has_answered = true;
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
        self.loads.lock().failing_zones = failing;
    }

    /// Spreads the reads evenly over the window. A read covers one namespace, or all if the source can't divide them.
    /// Without a source, the loop still runs, so that it can spread Services with learned weights.
    async fn measure_all(
        &self,
        targets: &[NamespaceTargets],
        term: &Mutex<Term>,
        lacks_source: bool,
    ) {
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
            turns.push(async move {
                sleep_until(began + interval * turn).await;
                self.measure_some(covered, term, lacks_source).await;
            });
        }
        let turns = stream::iter(turns).buffer_unordered(MAX_READS);
        turns.collect::<()>().await;
    }

    /// Reads once, and measures the namespaces of `covered`.
    async fn measure_some(
        &self,
        covered: &[NamespaceTargets],
        term: &Mutex<Term>,
        lacks_source: bool,
    ) {
        let mut read = if lacks_source {
            None
        } else if let [only] = covered {
            Some(self.read(Some(&only.namespace)).await)
        } else {
            Some(self.read(None).await)
        };

        for targets in covered {
            let samples = read.as_mut().map(|read| match read {
                Ok(all) => Ok(all.remove(&*targets.namespace).unwrap_or_default()),
                Err(error) => Err(error.clone()),
            });
            self.measure(targets, term, samples).await;
            // Yielding lets `run` notice a change of leader, and abandon the window.
            tokio::task::yield_now().await;
        }
    }

    /// Measures one namespace. `read` is `None` if the cluster has no source: the hints can then still change, but the
    /// status API gets no measurement.
    async fn measure(
        &self,
        NamespaceTargets {
            namespace,
            wanted,
            services,
            ..
        }: &NamespaceTargets,
        term: &Mutex<Term>,
        read: Option<Result<Samples, SourceError>>,
    ) {
        let has_source = read.is_some();
        let (mut samples, error) = match read {
            Some(Ok(samples)) => (samples, None),
            Some(Err(error)) => (Samples::default(), Some(error)),
            None => (Samples::default(), None),
        };
        if has_source && error.is_none() {
            let cores = service_cores(&self.cluster, services, &samples);
            self.loads.set_cores(namespace, cores);
        }
        let resources = self
            .add_resources(namespace, wanted, &mut samples, term)
            .await;

        let observe = |history: &mut NamespaceHistory, read: &NamespaceRead<'_>| {
            let windows = history.observe(wanted, read);
            (windows, history.defect(self.source.gap_remedy()))
        };
        let Some((windows, defect)) = self.with_history(namespace, &samples, term, observe) else {
            return;
        };
        for mut window in windows {
            self.act(&window);
            if has_source {
                window.entry.is_source_at_fault = error.is_some() || defect.is_some();
                window.entry.pods_problem = resources.as_ref().err().map(|error| error.cause);
                self.loads.set_entry(&window.service, window.entry);
            } else if window.is_covered {
                self.loads.mark_outdated(&window.service);
            }
        }

        if has_source {
            let report = SourceReport {
                problem: error.or(defect).map(Box::new),
                capacity_problem: resources.err().map(Box::new),
                sample_length: samples.usual_length(),
            };
            let reports = &mut self.loads.lock().namespaces;
            reports.insert(namespace.clone(), report);
        }
    }

    /// Adds the requests and limits of the pods of `services` to the samples of their namespace.
    async fn add_resources(
        &self,
        namespace: &str,
        services: &[Arc<str>],
        samples: &mut Samples,
        term: &Mutex<Term>,
    ) -> Result<(), SourceError> {
        let mut wanted = WantedPods::default();
        for service in services {
            wanted.add(&self.cluster, service, samples, false);
        }
        if let Some(history) = lock(term).histories.get_mut(namespace) {
            for service in history.at_risk() {
                wanted.add(&self.cluster, service, samples, true);
            }
        }
        self.source.add_resources(namespace, &wanted, samples).await
    }

    /// Shows new samples to the history of a namespace. `None` after a panic.
    fn with_history<T>(
        &self,
        namespace: &Arc<str>,
        samples: &Samples,
        term: &Mutex<Term>,
        observe: impl FnOnce(&mut NamespaceHistory, &NamespaceRead<'_>) -> T,
    ) -> Option<T> {
        let Term {
            histories,
            zones,
            platform,
            ..
        } = &mut *lock(term);
        let history = histories.entry(namespace.clone()).or_default();
        let read = NamespaceRead {
            cluster: &self.cluster,
            settings: &self.decisions,
            samples,
            zones,
            platform: *platform,
            loads: &self.loads,
            now: Timestamp::now(),
            window: self.window(),
        };
        let Ok(result) = catch_unwind(AssertUnwindSafe(|| observe(history, &read))) else {
            tracing::warn!(
                namespace = &**namespace,
                "measuring load panicked, which is a bug; the weights in this namespace stay"
            );
            // The panic may have left the history half updated.
            *history = NamespaceHistory::default();
            return None;
        };
        Some(result)
    }

    /// Hands new weights to the drift controller, and queues the Events of holds, waits and busy pods.
    fn act(&self, window: &ServiceWindow) {
        let ServiceWindow { service, entry, .. } = window;
        if let Some(proposal) = &window.proposal {
            self.proposals.add(service.clone(), proposal.clone());
        } else if entry.hold_reason().is_some_and(Hold::is_of_cluster) {
            // Weights that were proposed before the hold must not be written during it.
            self.proposals.withdraw(service);
        }
        self.announce_window(window);
    }
}
