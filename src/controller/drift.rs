//! The drift controller. A slice drifts when a node or another slice changes, so that its hints differ from a fresh
//! decision. The leader resubmits such slices, which makes the API server call the webhook.
//!
//! Every replica evaluates all Services, for metrics and Events. The controller needs `list` and `patch` on
//! `endpointslices.discovery.k8s.io`. With `--webhook-configuration` it also needs `get` on that object.

mod evaluate;
mod events;
mod writes;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::agenda::{Agenda, SliceName, Waits, WriteOutcome};
use super::calls::Configuration;
use super::evaluation::{ServiceEvaluation, SliceWrite};
use super::events::Events;
use super::lease::Leadership;
use super::metrics::ControllerMetrics;
use crate::api::ApiError;
use crate::change_log::ChangeLog;
use crate::telemetry::Labels;
use crate::webhook_configuration::scope::Scope;
use zonewise_core::cluster::store::{Cluster, MeasuredCapacity};
use zonewise_core::settings::Settings;

/// How drift is worked on.
#[derive(Debug, Clone)]
pub(crate) struct DriftSettings {
    pub(crate) waits: Waits,
    /// Slices a second; by default as many as suit the number of nodes.
    pub(crate) pace: Option<f64>,
    /// How often every Service is evaluated, whatever has changed.
    pub(crate) resync_period: Duration,
    /// The MutatingWebhookConfiguration that calls zonewise. A change to it triggers a resync.
    pub(crate) webhook_configuration: Option<String>,
}

/// What the controller works with.
pub(crate) struct Drift {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) decisions: Arc<Settings>,
    pub(crate) settings: DriftSettings,
    pub(crate) client: Client,
    pub(crate) leadership: Leadership,
    pub(crate) events: Arc<Events>,
    pub(crate) metrics: ControllerMetrics,
}

/// How many tasks run at once: calls, each for another Service, and the posting of Events.
const MOST_TASKS: usize = 9;

const CONFIGURATION_PERIOD: Duration = Duration::from_secs(10);

/// Runs until the process ends, on a cluster that has synced.
pub(crate) async fn run(drift: Drift) {
    let changed = Arc::new(Notify::new());
    let wake = Arc::clone(&changed);
    drift.cluster.changes().want(move || wake.notify_one());
    let mut controller = Controller::new(drift);
    loop {
        controller.step().await;
        controller.wait(&changed).await;
    }
}

struct Controller {
    drift: Drift,
    /// What the metrics count of each Service.
    decisions: HashMap<Arc<str>, Vec<Labels<2>>>,
    /// Services that were there when the process started and whose state was not recorded since.
    unseen: HashSet<Arc<str>>,
    /// The uid of each Service whose state may be recorded for Events.
    uids: HashMap<Arc<str>, Box<str>>,
    opted_in: HashSet<Arc<str>>,
    /// Slices with hints of an opt-in that was withdrawn: each is to lose them once.
    outlived: HashMap<Arc<str>, HashSet<Box<str>>>,
    /// The capacity whose nodes Events were last recorded for.
    capacity: Option<Arc<MeasuredCapacity>>,
    next_resync: Instant,
    log: ChangeLog,
    term: Term,
}

/// State that is reset when leadership changes, because another leader may have acted meanwhile.
struct Term {
    number: Option<u64>,
    agenda: Agenda,
    /// The last evaluation of each Service with slices to write.
    evaluations: HashMap<Arc<str>, ServiceEvaluation>,
    tasks: JoinSet<Done>,
    next_write: Instant,
    /// Nothing until it was read or could not be: before, it is unknown for which slices the API server calls the webhook.
    configuration: Option<Configuration>,
    next_configuration: Instant,
}

/// The end of a task.
enum Done {
    SliceWrite(SliceName, SliceWrite, Result<WriteOutcome, ApiError>),
    Configuration(Result<Configuration, ApiError>),
}

impl Term {
    fn new(drift: &Drift, number: Option<u64>, now: Instant) -> Self {
        let mut tasks = JoinSet::new();
        if number.is_some() {
            let events = drift.events.clone();
            tasks.spawn(async move { match events.run().await {} });
        }
        let is_named = drift.settings.webhook_configuration.is_some();
        Self {
            number,
            agenda: Agenda::new(drift.settings.waits),
            evaluations: HashMap::new(),
            tasks,
            next_write: now,
            configuration: (!is_named).then(Configuration::default),
            next_configuration: now,
        }
    }

    /// The scopes of the webhooks; empty if unknown.
    fn scopes(&self) -> &[Scope] {
        self.configuration.as_ref().map_or(&[], |read| &read.scopes)
    }
}

impl Controller {
    fn new(drift: Drift) -> Self {
        let now = Instant::now();
        let names = drift.cluster.service_names();
        Self {
            decisions: HashMap::new(),
            unseen: names.into_iter().map(Arc::from).collect(),
            uids: HashMap::new(),
            opted_in: HashSet::new(),
            outlived: HashMap::new(),
            capacity: None,
            next_resync: now,
            log: ChangeLog::default(),
            term: Term::new(&drift, None, now),
            drift,
        }
    }

    async fn step(&mut self) {
        let now = Instant::now();
        let term = self.drift.leadership.term();
        if term != self.term.number {
            self.drift.events.forget_old();
            self.term = Term::new(&self.drift, term, now);
            self.drift.metrics.leader.set(i64::from(term.is_some()));
            self.resync(now);
        }
        let changed = self.drift.cluster.changes().take();
        for (name, change) in changed.services {
            self.term
                .agenda
                .note_service(&Arc::from(name), &change, now);
        }
        if changed.capacity {
            self.term.agenda.note_capacity(now);
        }
        if self.term.agenda.take_all(now) || now >= self.next_resync {
            self.resync(now);
        }
        self.evaluate_due(now).await;
        self.write_due();
        self.read_configuration(now);
        let number = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        let metrics = &self.drift.metrics;
        let (waiting, parked) = self.term.agenda.waiting_and_parked();
        metrics.drifted.set(number(waiting));
        metrics.parked.set(number(parked));
    }

    /// Waits for a change, a deadline or a finished task, and handles the task's result.
    async fn wait(&mut self, changed: &Notify) {
        let mut until = self.next_resync;
        if let Some(at) = self.term.agenda.wakes_at() {
            until = until.min(at);
        }
        if self.term.agenda.has_queue() && self.may_write() {
            until = until.min(self.term.next_write);
        }
        if self.drift.settings.webhook_configuration.is_some() {
            until = until.min(self.term.next_configuration);
        }
        tokio::select! {
            () = changed.notified() => {}
            () = self.drift.leadership.changed() => {}
            () = sleep_until(until) => {}
            Some(done) = self.term.tasks.join_next() => self.take_done(done),
        }
    }
}

#[cfg(test)]
mod tests;
