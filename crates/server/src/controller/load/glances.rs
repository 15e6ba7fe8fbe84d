//! Reads a namespace between two windows, for as long as pods there could fill up before the next. In between, the
//! leader watches their slices, which show pods that fail their probes sooner than any sample.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::{LoadLoop, MAX_READS, Term, lock};
use zonewise_client::samples::source::SamplesByNamespace;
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

/// The namespaces whose glance is due, by the clock or because their pods have changed. The second item says the latter.
fn take_due(cluster: &Cluster, term: &Mutex<Term>) -> Vec<(Arc<str>, bool)> {
    let now = Instant::now();
    let mut due = Vec::new();
    for (namespace, history) in &mut lock(term).histories {
        let is_urgent = history.watch_pods(cluster, Timestamp::now());
        if is_urgent || history.next_glance.is_some_and(|at| at <= now) {
            history.next_glance = None;
            due.push((namespace.clone(), is_urgent));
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
        due.for_each_concurrent(MAX_READS, |(namespace, is_urgent)| {
            self.glance(namespace, is_urgent, term)
        })
        .await;
    }

    async fn glance(&self, namespace: Arc<str>, is_urgent: bool, term: &Mutex<Term>) {
        let mut all = match self.read(Some(&namespace)).await {
            Ok(all) => all,
            // Pods that have lost readiness get help even without samples.
            Err(_) if is_urgent => SamplesByNamespace::default(),
            // Only the next window tries again.
            Err(_) => return,
        };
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
