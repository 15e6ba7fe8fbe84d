//! The drift controller. A slice has drifted if its hints differ from a fresh decision, for example after a node or
//! another slice changed. The leader resubmits (patches) drifted slices, which makes the API server call the webhook.
//!
//! Every replica evaluates all Services, for metrics and Events. The controller needs `list` and `patch` on
//! `endpointslices.discovery.k8s.io`. With `--webhook-configuration` it also needs `get` on the named configuration.

mod breaches;
mod bypasses;
mod evaluate;
mod events;
mod failed_repairs;
mod isolation;
mod leftovers;
mod rescues;
mod weights;
mod writes;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::Client;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use zonewise_client::api::ApiError;
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::parse::interner::Interner;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::repair::caller_settling::Settling;
use zonewise_hints::decide::repair::drift::SliceWrite;
use zonewise_hints::settings::Settings;

use self::breaches::Breaches;
use self::bypasses::Bypasses;
use self::failed_repairs::FailedRepairs;
use super::calls::WebhookScopes;
use super::evaluation::ServiceEvaluation;
use super::events::Events;
use super::lease::Leadership;
use super::load::proposals::Proposals;
use super::metrics::ControllerMetrics;
use super::state::ControllerState;
use super::work_queue::{Delays, SliceName, WorkQueue, WriteOutcome};
use crate::change_log::ChangeLog;
use crate::telemetry::Labels;

#[derive(Debug, Clone)]
pub struct DriftSettings {
    pub delays: Delays,
    /// Slice writes per second. The default depends on the number of nodes.
    pub qps: Option<f64>,
    /// How long a caller's endpoint counts must stay unchanged before they change the zone weights.
    pub callers_settle: Duration,
    /// How often all Services are evaluated, even without changes.
    pub resync_period: Duration,
    /// The MutatingWebhookConfiguration that calls zonewise. A change to it triggers a resync.
    pub webhook_configuration: Option<String>,
}

pub(crate) struct DriftDeps {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) decisions: Arc<Settings>,
    pub(crate) settings: DriftSettings,
    pub(crate) client: Client,
    pub(crate) leadership: Leadership,
    pub(crate) events: Arc<Events>,
    pub(crate) proposals: Arc<Proposals>,
    pub(crate) metrics: ControllerMetrics,
    pub(crate) state: Arc<ControllerState>,
}

/// Limits concurrent tasks: one posts Events, the others make API calls.
const MAX_TASKS: usize = 9;

/// Runs until the process exits. The cluster cache must have synced.
pub(crate) async fn run(deps: DriftDeps) {
    let changed = Arc::new(Notify::new());
    let wake = Arc::clone(&changed);
    deps.cluster
        .changes()
        .subscribe(Subscriber::Controller, move || wake.notify_one());
    let mut controller = DriftController::new(deps);
    loop {
        controller.step().await;
        controller.wait(&changed).await;
    }
}

/// Collections with an entry for each Service are B-trees. A hash table leaves a hole in the heap whenever it grows.
struct DriftController {
    deps: DriftDeps,
    /// The labels under which `zonewise_services` counts each Service.
    decisions: BTreeMap<Arc<str>, Arc<[Labels<2>]>>,
    labels: Interner<[Labels<2>]>,
    /// Services that existed at startup and have no recorded state yet. Their first state causes no Event.
    initial: BTreeSet<Arc<str>>,
    /// The last known uid of each Service, to detect that it was deleted or recreated.
    uids: BTreeMap<Arc<str>, Arc<str>>,
    /// The opted-in Services, each with whether it has been in mode `Active` since its opt-in.
    opted_in: BTreeMap<Arc<str>, bool>,
    /// The Services in mode `Off`.
    switched_off: BTreeSet<Arc<str>>,
    /// Slices that still have hints from a withdrawn opt-in, or from before mode `Off`, by Service.
    /// These hints are removed once.
    leftovers: HashMap<Arc<str>, HashSet<Box<str>>>,
    /// The last capacity that was checked for Node Events.
    capacity: Option<Arc<MeasuredCapacity>>,
    /// The isolation as of the last step.
    isolation: Isolation,
    next_resync: Instant,
    log: ChangeLog,
    term: Term,
}

/// State that is reset when leadership changes, because another leader may have acted meanwhile.
struct Term {
    number: Option<u64>,
    /// The start of the term. Later wall-clock times are computed from the `Instant`, so they never jump.
    began: (Instant, Timestamp),
    /// How long the callers' endpoint counts have been stable, by Service. Only the leader tracks this.
    settling: HashMap<Arc<str>, Settling>,
    queue: WorkQueue,
    breaches: Breaches,
    bypasses: Bypasses,
    failed_repairs: FailedRepairs,
    /// The last evaluation of each Service with slices to write.
    evaluations: HashMap<Arc<str>, ServiceEvaluation>,
    tasks: JoinSet<TaskResult>,
    last_write: Option<Instant>,
    /// The webhook's rules and selectors. `None` until the first read succeeds or fails; slice writes wait for that.
    configuration: Option<WebhookScopes>,
    next_configuration: Instant,
}

enum TaskResult {
    SliceWrite(SliceName, Box<SliceWrite>, Result<WriteOutcome, ApiError>),
    Scopes(Result<WebhookScopes, ApiError>),
}

impl Term {
    fn new(deps: &DriftDeps, number: Option<u64>, now: Instant) -> Self {
        let mut tasks = JoinSet::new();
        if number.is_some() {
            // Dropping the term aborts its tasks, so only a leader posts Events.
            let events = deps.events.clone();
            tasks.spawn(async move { match events.run().await {} });
        }
        // Without a named configuration, there is no read to wait for.
        let configuration = match deps.settings.webhook_configuration {
            Some(_) => None,
            None => Some(WebhookScopes::default()),
        };
        Self {
            number,
            began: (now, Timestamp::now()),
            settling: HashMap::new(),
            queue: WorkQueue::new(deps.settings.delays),
            breaches: Breaches::new(deps.metrics.clone(), now),
            bypasses: Bypasses::new(now),
            failed_repairs: FailedRepairs::default(),
            evaluations: HashMap::new(),
            tasks,
            last_write: None,
            configuration,
            next_configuration: now,
        }
    }

    /// The scopes of the webhooks; empty if unknown.
    fn scopes(&self) -> &[Scope] {
        match &self.configuration {
            Some(configuration) => &configuration.scopes,
            None => &[],
        }
    }
}

impl DriftController {
    fn new(deps: DriftDeps) -> Self {
        let now = Instant::now();
        let names = deps.cluster.service_names();
        Self {
            decisions: BTreeMap::new(),
            labels: Interner::default(),
            initial: names.into_iter().collect(),
            uids: BTreeMap::new(),
            opted_in: BTreeMap::new(),
            switched_off: BTreeSet::new(),
            leftovers: HashMap::new(),
            capacity: None,
            isolation: deps.cluster.capacity().isolation.clone(),
            next_resync: now,
            log: ChangeLog::default(),
            term: Term::new(&deps, None, now),
            deps,
        }
    }

    /// Takes the changes since the last step, evaluates the Services that are due, and starts their writes.
    async fn step(&mut self) {
        let now = Instant::now();
        let term = self.deps.leadership.term();
        if term != self.term.number {
            // A new leader posts only the recent changes, which its predecessor may have missed.
            self.deps.events.forget_old();
            self.term = Term::new(&self.deps, term, now);
            self.deps.metrics.leader.set(i64::from(term.is_some()));
            self.resync(now);
        }

        let changed = self.deps.cluster.changes().take(Subscriber::Controller);
        let edited = self.deps.cluster.changes().take_edited();
        if term.is_some() {
            self.term.bypasses.record_changes(&changed, edited, now);
        }
        let mut names = Vec::new();
        for (name, change) in changed.services {
            let name = self.deps.cluster.shared_name(&name);
            self.term.queue.record_change(&name, &change, now);
            let spread = Snapshot::take(&self.deps.cluster, Some(&name)).fixed_spread();
            self.term.queue.record_spread(&name, spread);
            names.push(name);
        }
        let proposed = self.deps.proposals.take_changed();
        for name in &proposed {
            if self.deps.proposals.priority(name).is_urgent() {
                self.term.queue.start_afresh(name, now);
            }
        }
        self.term.queue.resync(proposed, now);
        if changed.capacity {
            self.term.queue.record_capacity(now);
            self.follow_isolation(now);
        }
        if self.term.queue.take_resync(now) || now >= self.next_resync {
            self.resync(now);
        }

        // The check makes an urgent Service due at once, so it comes before the evaluations.
        self.check_for_breaches(names, changed.capacity, now).await;
        self.evaluate_due(now).await;
        self.write_due();
        self.read_configuration(now);
        self.update_metrics(now);
    }

    fn update_metrics(&mut self, now: Instant) {
        self.term.breaches.update_metrics(now);
        let number = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        let metrics = &self.deps.metrics;
        let (waiting, parked) = self.term.queue.waiting_and_parked();
        metrics.drifted.set(number(waiting));
        metrics.parked.set(number(parked));
        let failing = self.term.queue.failing_urgent_repairs();
        metrics.failing_urgent_repairs.set(number(failing));
        self.deps.state.set_failing(self.term.queue.failing());
    }

    /// Waits for a change, a deadline or a finished task, and handles the task's result.
    async fn wait(&mut self, changed: &Notify) {
        let timers = [
            self.term.queue.wakes_at(),
            self.term.breaches.wakes_at(),
            self.next_write(),
        ];
        let mut until = timers
            .into_iter()
            .flatten()
            .fold(self.next_resync, Ord::min);
        if self.deps.settings.webhook_configuration.is_some() {
            until = until.min(self.term.next_configuration);
        }
        tokio::select! {
            () = changed.notified() => {}
            () = self.deps.leadership.changed() => {}
            () = self.deps.proposals.changed.notified() => {}
            () = sleep_until(until) => {}
            Some(done) = self.term.tasks.join_next() => self.on_task(done),
        }
    }
}

#[cfg(test)]
mod tests;
