//! Reads a namespace between two windows, for as long as pods there could fill up before the next.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::time::{Instant, sleep};

use super::{LoadLoop, MAX_READS, Term, lock};
use zonewise_core::cluster::samples::Samples;

/// Two reads of a namespace are at least a window divided by this apart: 10 s by default.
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

impl LoadLoop {
    /// Runs until the term ends.
    pub(super) async fn run_glances(&self, term: &Mutex<Term>) {
        loop {
            sleep(self.window() / TICKS).await;
            let now = Instant::now();
            let mut due = Vec::new();
            for (namespace, history) in &mut lock(term).histories {
                // If the read fails, only the next window tries again.
                if history.next_glance.take_if(|at| *at <= now).is_some() {
                    due.push(namespace.clone());
                }
            }
            let glance = |namespace| async move { self.glance(namespace, term).await };
            stream::iter(due)
                .for_each_concurrent(MAX_READS, glance)
                .await;
        }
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
