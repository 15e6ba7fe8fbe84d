//! Reads a namespace between two windows, whenever its [`Driver`] asks for that.

use std::sync::{Arc, Mutex};

use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use tokio::time::sleep;
use zonewise_client::samples::source::SamplesByNamespace;
use zonewise_hints::cluster::store::Cluster;
use zonewise_load::{Driver, Due};

use super::{LoadLoop, MAX_READS, Term, lock};

/// The namespaces whose glance is due.
fn take_due(cluster: &Cluster, term: &Mutex<Term>) -> Vec<(Arc<str>, Due)> {
    let mut all = Vec::new();
    for (namespace, history) in &mut lock(term).histories {
        if let Some(due) = history.due(cluster, Timestamp::now()) {
            all.push((namespace.clone(), due));
        }
    }
    all
}

impl LoadLoop {
    /// Runs until the term ends.
    pub(super) async fn run_glances(&self, term: &Mutex<Term>) {
        if !self.source.reads_by_namespace() {
            return std::future::pending().await;
        }
        let ticks = stream::repeat(()).then(|()| sleep(Driver::tick(self.window())));
        let due = ticks.flat_map(|()| stream::iter(take_due(&self.cluster, term)));
        // One stream has the namespaces of all ticks, so a slow read delays no other.
        due.for_each_concurrent(MAX_READS, |(namespace, due)| {
            self.glance(namespace, due, term)
        })
        .await;
    }

    async fn glance(&self, namespace: Arc<str>, due: Due, term: &Mutex<Term>) {
        let mut all = match self.read(Some(&namespace)).await {
            Ok(all) => all,
            Err(_) if due == Due::Pods => SamplesByNamespace::default(),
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
