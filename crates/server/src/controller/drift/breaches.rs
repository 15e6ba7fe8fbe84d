//! Finds breaches (see [`zonewise_hints::decide::repair::breach`]) as soon as something changes, and counts and logs them. Only
//! the leader does so.
//!
//! An evaluation waits for the debounce or a quiet period. A *check* does not: it reads only the stored hints. If their
//! repair is urgent, the evaluation starts at once.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use zonewise_client::webhook_configuration::scope;
use zonewise_hints::decide::repair::breach::Breach;

use super::DriftController;
use super::evaluate::Yielder;
use crate::controller::evaluation::may_be_urgent;
use crate::controller::metrics::ControllerMetrics;

/// After a batch of checks, the next waits this many times as long as the batch took. This bounds their share of the
/// CPU while large Services or many nodes keep changing.
const PAUSE_FACTOR: u32 = 3;

/// How often the metrics advance while a breach lasts.
const COUNT_PERIOD: Duration = Duration::from_secs(1);

pub(super) struct Breaches {
    metrics: ControllerMetrics,
    /// Services that changed since their last check.
    unchecked: BTreeSet<Arc<str>>,
    next_check: Instant,
    /// When the breach of each Service began.
    open: HashMap<Arc<str>, Instant>,
    counted_until: Instant,
}

impl Breaches {
    pub(super) fn new(metrics: ControllerMetrics, now: Instant) -> Self {
        Self {
            metrics,
            unchecked: BTreeSet::new(),
            next_check: now,
            open: HashMap::new(),
            counted_until: now,
        }
    }

    /// Records whether a Service has a breach.
    pub(super) fn record(&mut self, name: &Arc<str>, breach: Option<&Breach>, now: Instant) {
        self.count_seconds(now);
        let service = &**name;
        match (breach, self.open.get(name)) {
            (Some(breach), None) => {
                self.open.insert(name.clone(), now);
                self.metrics.breaches.inc();
                let cause = breach.message();
                tracing::warn!(service, cause, "a breach began: repairing the hints");
            }
            (None, Some(since)) => {
                let seconds = (now - *since).as_secs_f64();
                self.open.remove(name);
                tracing::info!(service, seconds, "a breach ended");
            }
            (Some(_), Some(_)) | (None, None) => {}
        }
    }

    pub(super) fn update_metrics(&mut self, now: Instant) {
        self.count_seconds(now);
        let longest = match self.open.values().min() {
            Some(since) => (now - *since).as_secs_f64(),
            None => 0.0,
        };
        self.metrics.longest_breach.set(longest);
    }

    #[expect(clippy::cast_precision_loss)]
    fn count_seconds(&mut self, now: Instant) {
        let seconds = (now - self.counted_until).as_secs_f64() * self.open.len() as f64;
        self.metrics.breach_seconds.inc_by(seconds);
        self.counted_until = now;
    }

    /// Lets the next batch of checks start at once.
    pub(super) fn end_pause(&mut self, now: Instant) {
        self.next_check = now;
    }

    /// The time of the next check or update of the metrics.
    pub(super) fn wakes_at(&self) -> Option<Instant> {
        let next_count = self.counted_until + COUNT_PERIOD;
        let has_unchecked = !self.unchecked.is_empty();
        let has_open = !self.open.is_empty();
        match (has_unchecked, has_open) {
            (true, true) => Some(self.next_check.min(next_count)),
            (true, false) => Some(self.next_check),
            (false, true) => Some(next_count),
            (false, false) => None,
        }
    }
}

impl DriftController {
    /// Checks the Services in `changed`, or all opted-in Services if the capacity changed.
    pub(super) async fn check_for_breaches(
        &mut self,
        changed: Vec<Arc<str>>,
        has_new_capacity: bool,
        now: Instant,
    ) {
        if self.term.number.is_none() {
            return;
        }

        let breaches = &mut self.term.breaches;
        breaches.unchecked.extend(changed);
        if has_new_capacity {
            breaches.unchecked.extend(self.opted_in.keys().cloned());
        }
        if breaches.unchecked.is_empty() || now < breaches.next_check {
            return;
        }

        let began = Instant::now();
        let mut yielder = Yielder::new();
        for name in std::mem::take(&mut breaches.unchecked) {
            // The evaluation that follows in this step finds a breach by itself.
            if self.term.queue.is_due(&name, now) {
                continue;
            }
            // The leader can't repair a Service that the webhook's selectors exclude, so its breach does not count.
            if self.inspect(&name, may_be_urgent).await && self.is_in_scope(&name) {
                self.term.queue.expedite(&name, now);
            } else {
                self.term.breaches.record(&name, None, now);
            }
            yielder.yield_if_due().await;
        }

        self.term.breaches.next_check = Instant::now() + began.elapsed() * PAUSE_FACTOR;
    }

    /// Whether the webhook's selectors include any slice of the Service.
    fn is_in_scope(&self, name: &str) -> bool {
        let cluster = &self.deps.cluster;
        let Some(state) = cluster.service(name) else {
            return false;
        };
        let excluded = scope::excluded(self.term.scopes(), cluster, name, &state.slices);
        state
            .slices
            .iter()
            .any(|slice| !excluded.contains(&*slice.name))
    }
}
