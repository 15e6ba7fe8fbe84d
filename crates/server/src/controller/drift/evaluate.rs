//! Evaluates the Services that are due, then updates metrics, Events and the work queue.

use std::collections::HashSet;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{spawn_blocking, yield_now};
use tokio::time::Instant;
use zonewise_client::webhook_configuration::scope;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_hints::settings::Settings;

use super::DriftController;
use crate::controller::evaluation::{DecisionPanic, ServiceEvaluation, evaluate};
use crate::telemetry::Labels;

/// How long evaluations run before they yield to other tasks.
const YIELD_AFTER: Duration = Duration::from_millis(10);

/// Larger Services are evaluated on another thread, because they can take tens of milliseconds.
const MAX_INLINE_ENDPOINTS: usize = 1000;

/// Lets other tasks run during a long loop.
pub(super) struct Yielder(Instant);

impl Yielder {
    pub(super) fn new() -> Self {
        Self(Instant::now())
    }

    pub(super) async fn yield_if_due(&mut self) {
        if self.0.elapsed() >= YIELD_AFTER {
            yield_now().await;
            *self = Self::new();
        }
    }
}

impl DriftController {
    /// Schedules an evaluation of every Service.
    pub(super) fn resync(&mut self, now: Instant) {
        self.next_resync = now + self.deps.settings.resync_period;
        // Known Services that are no longer cached are evaluated too, which removes their state.
        let known = self.decisions.keys().chain(self.uids.keys()).cloned();
        let names = known.chain(self.deps.cluster.service_names());
        self.term.queue.resync(names, now);
        // A follower posts nothing, so its pending Events would pile up.
        if self.term.number.is_none() {
            self.deps.events.forget_old();
        }
    }

    pub(super) async fn evaluate_due(&mut self, now: Instant) {
        let mut yielder = Yielder::new();
        let mut took = Duration::ZERO;
        while let Some((name, written)) = self.term.queue.next_due(now) {
            let began = Instant::now();
            let mut evaluation = self.evaluate(&name).await;
            if let Ok(first) = &evaluation {
                let has_new_leftovers = self.find_leftovers(&name, first);
                // Only an evaluation that knows the leftover hints plans their removal.
                if has_new_leftovers {
                    evaluation = self.evaluate(&name).await;
                }
            }
            took += began.elapsed();
            match evaluation {
                Ok(evaluation) => self.on_evaluation(&name, evaluation, &written, now),
                Err(panicked) => self.on_panic(&name, &panicked, now),
            }
            yielder.yield_if_due().await;
        }

        if !took.is_zero() {
            self.deps.metrics.replanning.observe(took.as_secs_f64());
        }
    }

    async fn evaluate(&self, name: &Arc<str>) -> Result<ServiceEvaluation, DecisionPanic> {
        let leftovers = self.leftovers.get(name).cloned().unwrap_or_default();
        self.inspect(name, move |cluster, decisions, name| {
            evaluate(cluster, decisions, name, &leftovers)
        })
        .await
    }

    /// Runs `work` on a Service without blocking this thread for long.
    pub(super) async fn inspect<T: Send + 'static>(
        &self,
        name: &Arc<str>,
        work: impl FnOnce(&Cluster, &Settings, &str) -> T + Send + 'static,
    ) -> T {
        let cluster = self.deps.cluster.clone();
        let decisions = self.deps.decisions.clone();
        let state = cluster.service(name);
        let slices = state.iter().flat_map(|state| state.slices.iter());
        let endpoints: usize = slices.map(|slice| slice.endpoints.len()).sum();
        if endpoints <= MAX_INLINE_ENDPOINTS {
            return work(&cluster, &decisions, name);
        }
        let name = name.clone();
        spawn_blocking(move || work(&cluster, &decisions, &name))
            .await
            .unwrap_or_else(|error| resume_unwind(error.into_panic()))
    }

    /// Acts on an evaluation. `written` names the slices that had foreign writes since the one before.
    fn on_evaluation(
        &mut self,
        name: &Arc<str>,
        mut evaluation: ServiceEvaluation,
        written: &HashSet<Box<str>>,
        now: Instant,
    ) {
        let next_sighting = self.observe_rescue(name, &evaluation);
        let is_frozen = self.deps.cluster.capacity().frozen;
        // No state is recorded during a freeze, so a change that outlasts it gets its Event afterwards.
        if !is_frozen {
            self.observe_nodes();
            self.observe(name, &evaluation);
        }

        self.forget_clean_leftovers(name, &evaluation);

        // New weights replace the planned writes, so they come before the filter by scope.
        self.store_learned(name, &mut evaluation);
        let settles_at = self.settle(name, &mut evaluation, now);
        self.retain_in_scope(name, &mut evaluation);

        // Until the leader has read the webhook's selectors, the Service may be out of scope.
        let may_repair = self.term.number.is_some() && self.term.configuration.is_some();
        if !may_repair || !evaluation.may_write() || evaluation.drifted.is_empty() {
            self.term.failed_repairs.forget(name);
        }
        if may_repair {
            let is_in_vain = self.term.failed_repairs.change_nothing(name);
            let bypasses = &mut self.term.bypasses;
            let count = bypasses.count(name, &evaluation, written, is_in_vain);
            self.deps.metrics.bypassed.inc_by(count);
        }
        let fails = self.term.failed_repairs.keep_failing(name);
        self.deps.state.loads.set_failing_repair(name, fails);

        // A breach counts only if this replica has a write that can repair it.
        let mut breach = evaluation.breach.take();
        let mut priority = evaluation.priority;
        if !may_repair || evaluation.drifted.is_empty() {
            breach = None;
            priority = Priority::Drift;
        } else {
            priority = priority.min(self.deps.proposals.priority(name));
        }
        self.term.breaches.record(name, breach.as_ref(), now);

        if !evaluation.may_write() {
            evaluation.drifted.clear();
        } else if !priority.is_urgent() {
            // A freeze withholds some writes, but never an urgent one.
            let was_written = !written.is_empty();
            evaluation
                .drifted
                .retain(|slice| !slice.write.is_withheld(is_frozen, was_written));
        }

        let drifted = evaluation.drifted.iter().map(|slice| slice.name.clone());
        let drifted: Vec<_> = drifted.collect();
        self.term.queue.record_drift(name, &drifted, priority, now);
        for at in [settles_at, next_sighting].into_iter().flatten() {
            self.term.queue.schedule_by(name, at);
        }

        let decided = evaluation.address_types.drain(..).map(|decided| {
            [
                ("decision", decided.decision.verdict().as_str()),
                ("reason", decided.decision.reason_str()),
            ]
        });
        self.count(name, decided.collect());
        if drifted.is_empty() {
            self.term.evaluations.remove(name);
        } else {
            self.term.evaluations.insert(name.clone(), evaluation);
        }
    }

    /// Counts a Service whose decision panicked as `Kept`, and cancels its writes. A repeated panic is not logged again.
    fn on_panic(&mut self, name: &Arc<str>, panicked: &DecisionPanic, now: Instant) {
        self.deps.metrics.panicked.inc();
        let labels = [("decision", Verdict::Kept.as_str()), ("reason", "Panic")];
        let has_panicked_before = self
            .decisions
            .get(name)
            .is_some_and(|before| before.contains(&labels));
        if !has_panicked_before {
            tracing::warn!(
                service = &**name,
                "deciding panicked, which is a bug; the hints of this Service stay unchanged"
            );
        }

        self.term.breaches.record(name, None, now);
        self.term
            .queue
            .record_drift(name, &[], Priority::Drift, now);
        self.count(name, vec![labels; panicked.address_types.len()].into());
    }

    /// Moves the Service to the series of `zonewise_services` for `decisions`, which has labels for each address type.
    fn count(&mut self, name: &Arc<str>, mut decisions: Arc<[Labels<2>]>) {
        self.labels.share(&mut decisions);
        let before = self.decisions.remove(name).unwrap_or_default();
        self.deps.metrics.move_services(&before, &decisions);
        if !decisions.is_empty() {
            self.decisions.insert(name.clone(), decisions);
        }
    }

    /// Drops slices outside the webhook's scope: resubmitting them has no effect.
    fn retain_in_scope(&self, service: &str, evaluation: &mut ServiceEvaluation) {
        let Some(state) = evaluation.service.clone() else {
            return;
        };
        let left_out = scope::excluded(
            self.term.scopes(),
            &self.deps.cluster,
            service,
            &state.slices,
        );
        evaluation
            .drifted
            .retain(|slice| !left_out.contains(&*slice.name));
    }
}
