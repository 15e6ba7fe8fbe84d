//! Reads a namespace between two windows, for as long as pods there could fill up before the next.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::time::{Instant, sleep};

use super::{LoadLoop, MAX_READS, Term, lock};
use zonewise_core::cluster::samples::Samples;

/// A glance comes at least a window divided by this after the last read: 10 s by default.
const MAX_READS_IN_WINDOW: u32 = 6;

/// How often in each window the leader looks for reads that are due.
const TICKS: u32 = 60;

/// The time from a read with these `samples` to the next, or `None` if the next window is soon enough.
///
/// The kubelets' own rhythm makes a sample a little longer than the time between two scrapes. So the reads come somewhat
/// more often than the samples' length suggests, and miss none.
pub(super) fn interval(samples: &Samples, window: Duration) -> Option<Duration> {
    let length = samples.usual_length()?;
    if length > window {
        return None;
    }
    Some((length * 3 / 4).max(window / MAX_READS_IN_WINDOW))
}

/// The namespaces whose glance is due. If its read fails, only the next window tries again.
fn take_due(term: &Mutex<Term>) -> Vec<Arc<str>> {
    let now = Instant::now();
    let mut due = Vec::new();
    for (namespace, history) in &mut lock(term).histories {
        if history.next_glance.take_if(|at| *at <= now).is_some() {
            due.push(namespace.clone());
        }
    }
    due
}

impl LoadLoop {
    /// Runs until the term ends.
    pub(super) async fn run_glances(&self, term: &Mutex<Term>) {
        let ticks = stream::repeat(()).then(|()| sleep(self.window() / TICKS));
        let due = ticks.flat_map(|()| stream::iter(take_due(term)));
        // One stream has the namespaces of all ticks, so a slow read delays no other.
        due.for_each_concurrent(MAX_READS, |namespace| self.glance(namespace, term))
            .await;
    }

    async fn glance(&self, namespace: Arc<str>, term: &Mutex<Term>) {
        let Ok(mut all) = self.read(Some(&namespace)).await else {
            return;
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
