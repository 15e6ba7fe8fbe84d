//! Reads a namespace between two windows, for as long as pods there could fill up before the next. In between, the
//! leader watches their slices, which show pods that fail their probes sooner than any sample.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::{LoadLoop, MAX_READS, Term, lock};
use zonewise_core::cluster::samples::Samples;
use zonewise_core::cluster::store::Cluster;

/// A glance comes at least a window divided by this after the last read: 10 s by default.
const MAX_READS_IN_WINDOW: u32 = 6;

/// How often in each window the leader looks for reads that are due.
const TICKS: u32 = 60;

/// The time from a read with these `samples` to the next, or `None` if the next window is soon enough.
///
/// The kubelets' own rhythm makes a sample a little longer than the time between two scrapes. So the reads come somewhat
/// more often than the samples' length suggests, and miss none.
pub(super) fn interval(samples: &Samples, window: Duration) -> Option<Duration> {
    // The first samples of a new Service can come at any time.
    let length = samples.usual_length().unwrap_or(window / 2);
    if length > window {
        return None;
    }
    Some((length * 3 / 4).max(window / MAX_READS_IN_WINDOW))
}

/// The namespaces whose glance is due, by the clock or because pods have lost readiness.
fn take_due(cluster: &Cluster, term: &Mutex<Term>) -> Vec<Arc<str>> {
    let now = Instant::now();
    let mut due = Vec::new();
    for (namespace, history) in &mut lock(term).histories {
        let has_lost_pods = history.watch_pods(cluster, Timestamp::now());
        if has_lost_pods || history.next_glance.is_some_and(|at| at <= now) {
            history.next_glance = None;
            due.push(namespace.clone());
        }
    }
    due
}

impl LoadLoop {
    /// Runs until the term ends.
    pub(super) async fn run_glances(&self, term: &Mutex<Term>) {
        if !self.source.reads_by_namespace() {
            return std::future::pending().await;
        }
        let ticks = stream::repeat(()).then(|()| sleep(self.window() / TICKS));
        let due = ticks.flat_map(|()| stream::iter(take_due(&self.cluster, term)));
        // One stream has the namespaces of all ticks, so a slow read delays no other.
        due.for_each_concurrent(MAX_READS, |namespace| self.glance(namespace, term))
            .await;
    }

    async fn glance(&self, namespace: Arc<str>, term: &Mutex<Term>) {
        // Pods that have lost readiness get help even if the read fails.
        let mut all = self.read(Some(&namespace)).await.unwrap_or_default();
        let mut samples = all.remove(&*namespace).unwrap_or_default();
        let services = match lock(term).histories.get(&namespace) {
            Some(history) => history.names(),
            None => return,
        };
        // The next window reports a problem with the pods.
        let _ = self
            .add_resources(&namespace, &services, &mut samples, term)
            .await;

        let proposals = self.with_history(&namespace, &samples, term, |history, read| {
            history.glance(read)
        });
        for (service, proposal) in proposals.unwrap_or_default() {
            self.proposals.add(service, proposal);
        }
    }
}
