//! How fast the leader writes slices. Each write reaches the kube-proxy on every node, and makes Kubernetes' EndpointSlice
//! controller send a write of its own.

use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::decide::repair::priority::Priority;

/// Kubernetes' controller sends 20 requests a second for all Services. This leaves it half of them for changes of pods.
const MAX_QPS: f64 = 10.0;

/// Clients keep using a failing zone until its isolation is written, so that is worth a delay of other Services. Kubernetes'
/// own controller may write at the lower rate when a zone's pods fail.
const MIN_ISOLATION_QPS: f64 = 20.0;
const MAX_ISOLATION_QPS: f64 = 50.0;

/// `qps` is the value of `--drift-qps`.
pub fn writes_per_second(qps: Option<f64>, capacity: &MeasuredCapacity, priority: Priority) -> f64 {
    let by_nodes = affordable_qps(nodes(capacity));
    if priority == Priority::Isolation {
        let qps = qps.unwrap_or(by_nodes.min(MAX_ISOLATION_QPS));
        return qps.max(MIN_ISOLATION_QPS);
    }
    qps.unwrap_or(by_nodes.min(MAX_QPS))
}

/// All nodes, counted or not, because kube-proxy watches the slices on each.
fn nodes(capacity: &MeasuredCapacity) -> usize {
    let capacity = &capacity.capacity;
    let counted: u32 = capacity.zones.iter().map(|zone| zone.nodes).sum();
    counted as usize + capacity.ignored.len() + capacity.insufficient.len()
}

/// Each write is sent to every node, so aim for `writes * nodes = 10,000`, but for at least one write a second.
#[expect(clippy::cast_precision_loss)]
fn affordable_qps(nodes: usize) -> f64 {
    (10_000.0 / nodes.max(1) as f64).max(1.0)
}
