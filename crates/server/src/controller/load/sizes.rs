//! Reads the CPU in the namespaces that the loop does not measure. The totals weigh each Service by
//! its CPU, and would overstate the share in zone if they left out those without hints.

use std::sync::Arc;

use tokio::time::sleep;
use zonewise_client::samples::source::Cause;
use zonewise_hints::cluster::by_namespace;
use zonewise_report::{ServiceCores, service_cores};

use super::LoadLoop;

/// No decision depends on these figures, so a namespace is read once in so many windows.
const WINDOWS: usize = 10;

impl LoadLoop {
    /// Runs until the term ends. It reads nothing unless the loop reads the metrics API.
    pub(super) async fn run_sizes(&self) {
        for turn in (0..WINDOWS).cycle() {
            sleep(self.window()).await;
            let is_measuring = !self.loads.lock().namespaces.is_empty();
            if !is_measuring || !self.source.reads_by_namespace() {
                self.loads.retain_cores(&[]);
                continue;
            }
            let names = self.cluster.service_names();
            self.loads.retain_cores(&names);
            self.read_sizes(&names, turn).await;
        }
    }

    /// Reads those namespaces of the sorted `names` that are new, or whose `turn` it is.
    async fn read_sizes(&self, names: &[Arc<str>], turn: usize) {
        let namespaces: Vec<_> = by_namespace(names).collect();
        for (number, (namespace, services)) in namespaces.into_iter().enumerate() {
            let is_measured = self.loads.lock().namespaces.contains_key(namespace);
            let is_known = self.loads.lock().cores.contains_key(namespace);
            if is_measured || (is_known && number % WINDOWS != turn) {
                continue;
            }
            match self.source.read(Some(namespace)).await {
                Ok(mut all) => {
                    let samples = all.remove(namespace).unwrap_or_default();
                    let cores = service_cores(&self.cluster, services, &samples);
                    self.loads.set_cores(namespace, cores);
                }
                Err(error) => {
                    // It then waits for its turn, and so holds up no other namespace.
                    if !is_known {
                        self.loads.set_cores(namespace, ServiceCores::new());
                    }
                    // Each further read could take the whole timeout too.
                    if error.cause == Cause::Slow {
                        return;
                    }
                }
            }
        }
    }
}
