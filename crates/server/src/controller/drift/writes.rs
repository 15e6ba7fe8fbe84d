//! Starts the leader's slice writes, and polls the webhook configuration for its rules and selectors.

use std::panic::resume_unwind;
use std::time::Duration;

use tokio::task::JoinError;
use tokio::time::Instant;
use zonewise_client::api::ApiError;
use zonewise_client::pace::writes_per_second;
use zonewise_client::webhook_configuration::scope;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::decide::repair::drift::SliceWrite;

use super::{DriftController, MAX_TASKS, TaskResult};
use crate::controller::calls::{self, CONFIGURATION_PERIOD, WebhookScopes};
use crate::controller::work_queue::{SliceName, WriteOutcome};

impl DriftController {
    fn may_write(&self) -> bool {
        // The term can end during a step, so the Lease is asked again.
        self.term.configuration.is_some()
            && self.term.tasks.len() < MAX_TASKS
            && self.deps.leadership.term() == self.term.number
            && self.term.number.is_some()
    }

    /// Starts the queued writes that the rate limit allows, each in a task of its own.
    pub(super) fn write_due(&mut self) {
        while self.next_write().is_some_and(|at| at <= Instant::now()) {
            let Some(slice) = self.term.queue.next_slice() else {
                return;
            };

            let now = Instant::now();
            // If the Service or the capacity has changed since the evaluation, the Service is evaluated again first.
            let Some((write, version)) = self.planned_write(&slice) else {
                self.term.queue.cancel_write(&slice, now);
                continue;
            };

            self.term.last_write = Some(now);
            let client = self.deps.client.clone();
            self.term.tasks.spawn(async move {
                let outcome = calls::write(&client, &slice, &write, version).await;
                TaskResult::SliceWrite(slice, Box::new(write), outcome)
            });
        }
    }

    /// The planned write, and the version of the slice that it was planned for. `None` if the evaluation is stale.
    fn planned_write(
        &self,
        SliceName { service, slice }: &SliceName,
    ) -> Option<(SliceWrite, NameHash)> {
        let evaluation = self.term.evaluations.get(service)?;
        if !evaluation.is_current(&self.deps.cluster, service) {
            return None;
        }
        let drifted = evaluation
            .drifted
            .iter()
            .find(|drifted| drifted.name == *slice)?;
        let record = evaluation.slices().find(|record| record.name == *slice)?;
        Some((drifted.write.clone(), record.version))
    }

    /// When the rate limit allows the next queued write; `None` if there is none, or this replica may not write.
    pub(super) fn next_write(&self) -> Option<Instant> {
        let priority = self.term.queue.next_priority()?;
        if !self.may_write() {
            return None;
        }
        let Some(last_write) = self.term.last_write else {
            // The first write of a term is due at once.
            return Some(self.term.began.0);
        };

        let qps = writes_per_second(
            self.deps.settings.qps,
            &self.deps.cluster.capacity(),
            priority,
        );
        Some(last_write + Duration::from_secs_f64(1.0 / qps))
    }

    pub(super) fn on_task(&mut self, done: Result<TaskResult, JoinError>) {
        let now = Instant::now();
        match done {
            Ok(TaskResult::SliceWrite(slice, write, outcome)) => {
                self.on_write(&slice, &write, outcome, now);
            }
            Ok(TaskResult::Scopes(read)) => self.on_configuration(read, now),
            // Exit: without the task's result, the Service's slices would never be written again.
            Err(error) => resume_unwind(error.into_panic()),
        }
    }

    /// Records the outcome of a slice write, and logs when writes start or stop failing.
    fn on_write(
        &mut self,
        slice: &SliceName,
        write: &SliceWrite,
        outcome: Result<WriteOutcome, ApiError>,
        now: Instant,
    ) {
        const SUBJECT: &str = "resubmitting EndpointSlices";
        let failed = outcome.as_ref().err().map(|error| {
            error.with_remedy("list and patch endpointslices.discovery.k8s.io in every namespace")
        });
        let outcome = outcome.unwrap_or(WriteOutcome::Failed);
        self.deps.metrics.count_patch(outcome);
        self.term.queue.record_outcome(slice, outcome, now);
        self.term
            .failed_repairs
            .record_outcome(slice, write, outcome);

        if matches!(write, SliceWrite::Remove(_)) {
            self.on_removal(slice, outcome);
        }

        if let Some(why) = failed {
            let problem = format!("fails, retrying: {why}");
            self.log.report(SUBJECT, Some(problem));
            return;
        }
        // One success is no recovery while other slices still wait for a retry.
        let (waiting, _) = self.term.queue.waiting_and_parked();
        if waiting == 0 {
            self.log.report(SUBJECT, None);
        }
    }

    // === The webhook configuration ===

    pub(super) fn read_configuration(&mut self, now: Instant) {
        let Some(name) = self.deps.settings.webhook_configuration.clone() else {
            return;
        };
        if now < self.term.next_configuration {
            return;
        }

        self.term.next_configuration = now + CONFIGURATION_PERIOD;
        let client = self.deps.client.clone();
        let read = async move { TaskResult::Scopes(calls::configuration(&client, &name).await) };
        self.term.tasks.spawn(read);
    }

    /// Stores the webhook's rules and selectors, and evaluates the Services that a change of them can affect.
    fn on_configuration(&mut self, read: Result<WebhookScopes, ApiError>, now: Instant) {
        let needs = "get it (mutatingwebhookconfigurations.admissionregistration.k8s.io)";
        let unread = |error: &ApiError| {
            let error = error.with_remedy(needs);
            format!("can't be read, so changes to it are not detected: {error}")
        };
        let subject = "the configuration named by --webhook-configuration";
        self.log.report(subject, read.as_ref().err().map(unread));

        let Ok(read) = read else {
            // Writes wait for the first read. If it fails, they go on as if every slice were in scope.
            if self.term.configuration.is_none() {
                self.term.configuration = Some(WebhookScopes::default());
                self.evaluate_drifted(now);
            }
            return;
        };

        let loads = &self.deps.state.loads;
        if loads.set_lacks_webhook(read.scopes.is_empty()) {
            loads.mark_all_outdated(&self.deps.cluster);
        }
        self.deps.state.set_scopes(read.scopes.clone());
        let before = self.term.configuration.replace(read);
        if before == self.term.configuration {
            return;
        }

        let scopes = self.term.scopes();
        if !scopes.is_empty() && !scopes.iter().any(|scope| scope.covers("UPDATE")) {
            tracing::warn!(
                "no rule of the webhook configuration covers UPDATE of endpointslices in discovery.k8s.io/v1: drifted \
                 slices are not resubmitted"
            );
        }

        // Evaluations before the first read assumed that every slice is in scope. Only narrow selectors make that wrong.
        if before.is_some() || scope::are_narrow(self.term.scopes()) {
            tracing::info!("the webhook configuration changed: all Services are evaluated");
            self.resync(now);
        } else {
            self.evaluate_drifted(now);
        }
    }

    /// Evaluates the drifted Services again, because their breaches count only once the scope is known.
    fn evaluate_drifted(&mut self, now: Instant) {
        for name in self.term.evaluations.keys() {
            self.term.queue.expedite(name, now);
        }
    }
}
