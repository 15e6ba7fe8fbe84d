//! Starts the leader's slice writes, and polls the webhook configuration for its scope.

use std::panic::resume_unwind;
use std::time::Duration;

use tokio::task::JoinError;
use tokio::time::Instant;

use super::{CONFIGURATION_PERIOD, Controller, Done, MOST_TASKS};
use crate::api::ApiError;
use crate::controller::agenda::{SliceName, WriteOutcome};
use crate::controller::calls::{self, Configuration};
use crate::controller::evaluation::SliceWrite;
use crate::webhook_configuration::scope;
use zonewise_core::cluster::key::Key;
use zonewise_core::cluster::store::MeasuredCapacity;

impl Controller {
    pub(super) fn may_write(&self) -> bool {
        self.term.configuration.is_some()
            && self.term.tasks.len() < MOST_TASKS
            && self.drift.leadership.term() == self.term.number
            && self.term.number.is_some()
    }

    pub(super) fn write_due(&mut self) {
        while self.may_write() && self.term.next_write <= Instant::now() {
            let Some(slice) = self.term.agenda.next_slice() else {
                return;
            };
            let now = Instant::now();
            let Some((write, version)) = self.evaluated(&slice) else {
                self.term.agenda.drop_slice(&slice, now);
                continue;
            };
            self.term.next_write = now + self.pause();
            let client = self.drift.client.clone();
            self.term.tasks.spawn(async move {
                let outcome = calls::write(&client, &slice, &write, version).await;
                Done::SliceWrite(slice, write, outcome)
            });
        }
    }

    /// How to write a slice, and the version that was evaluated; nothing where the cluster has changed since.
    fn evaluated(&self, (service, slice): &SliceName) -> Option<(SliceWrite, Key)> {
        let evaluation = self.term.evaluations.get(service)?;
        if !evaluation.is_current(&self.drift.cluster, service) {
            return None;
        }
        let drifted = evaluation
            .drifted
            .iter()
            .find(|drifted| drifted.name == *slice)?;
        let record = evaluation.slices().find(|record| record.name == *slice)?;
        Some((drifted.write.clone(), record.version))
    }

    /// The time between two writes: each reaches the kube-proxy of every node.
    fn pause(&self) -> Duration {
        let pace = self.drift.settings.pace;
        let pace = pace.unwrap_or_else(|| pace_for(nodes(&self.drift.cluster.capacity())));
        Duration::from_secs_f64(1.0 / pace)
    }

    pub(super) fn take_done(&mut self, done: Result<Done, JoinError>) {
        let now = Instant::now();
        match done {
            Ok(Done::SliceWrite(slice, write, outcome)) => {
                self.take_outcome(&slice, &write, outcome, now);
            }
            Ok(Done::Configuration(read)) => self.take_configuration(read, now),
            // Ends the process: a slice whose call is lost would be left alone for ever.
            Err(error) => resume_unwind(error.into_panic()),
        }
    }

    fn take_outcome(
        &mut self,
        slice: &SliceName,
        write: &SliceWrite,
        outcome: Result<WriteOutcome, ApiError>,
        now: Instant,
    ) {
        const SUBJECT: &str = "resubmitting EndpointSlices";
        let failed = outcome.as_ref().err().map(|error| {
            error.advised("list and patch endpointslices.discovery.k8s.io in every namespace")
        });
        let outcome = outcome.unwrap_or(WriteOutcome::Failed);
        self.drift.metrics.count_patch(outcome);
        self.term.agenda.note_outcome(slice, outcome, now);
        let is_removed = matches!(write, SliceWrite::Remove(_))
            && !matches!(outcome, WriteOutcome::Conflict | WriteOutcome::Failed);
        if is_removed && let Some(slices) = self.outlived.get_mut(&slice.0) {
            slices.remove(&slice.1);
        }
        if let Some(why) = failed {
            let problem = format!("fails, retrying: {why}");
            self.log.note(SUBJECT, Err(problem));
        } else if self.term.agenda.waiting_and_parked().0 == 0 {
            self.log.note(SUBJECT, Ok(()));
        }
    }

    // === The webhook configuration ===

    pub(super) fn read_configuration(&mut self, now: Instant) {
        let name = self.drift.settings.webhook_configuration.clone();
        let Some(name) = name.filter(|_| now >= self.term.next_configuration) else {
            return;
        };
        self.term.next_configuration = now + CONFIGURATION_PERIOD;
        let client = self.drift.client.clone();
        let read = async move { Done::Configuration(calls::configuration(&client, &name).await) };
        self.term.tasks.spawn(read);
    }

    fn take_configuration(&mut self, read: Result<Configuration, ApiError>, now: Instant) {
        let needs = "get this one of mutatingwebhookconfigurations.admissionregistration.k8s.io";
        let unread = |error: &ApiError| {
            let error = error.advised(needs);
            format!("can't be read, so its changes go unseen: {error}")
        };
        let subject = "the configuration that --webhook-configuration names";
        self.log
            .note(subject, read.as_ref().map(drop).map_err(unread));
        let Ok(read) = read else {
            self.term.configuration.get_or_insert_default();
            return;
        };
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
        if before.is_some() || scope::are_narrow(self.term.scopes()) {
            tracing::info!("the webhook configuration changed: all Services are evaluated");
            self.resync(now);
        }
    }
}

fn nodes(capacity: &MeasuredCapacity) -> usize {
    let capacity = &capacity.capacity;
    let counted: u32 = capacity.zones.iter().map(|zone| zone.nodes).sum();
    counted as usize + capacity.ignored.len() + capacity.insufficient.len()
}

/// Aims at 10,000 slice updates per second across all kube-proxies.
#[expect(clippy::cast_precision_loss)]
fn pace_for(nodes: usize) -> f64 {
    (10_000.0 / nodes.max(1) as f64).clamp(1.0, 50.0)
}
