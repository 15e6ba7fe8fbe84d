//! How fast the leader writes slices. Writes are rate-limited because each one reaches the kube-proxy on every node.

use zonewise_core::cluster::store::MeasuredCapacity;

/// Clients keep using a failing zone until its isolation is written. Kubernetes' own controller may write at this rate
/// when a zone's pods fail.
const MIN_ISOLATION_QPS: f64 = 20.0;

/// Why a Service's slices need a write, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    Isolation,
    Breach,
    Drift,
}

/// `qps` is the value of `--drift-qps`.
pub fn writes_per_second(qps: Option<f64>, capacity: &MeasuredCapacity, priority: Priority) -> f64 {
    let qps = qps.unwrap_or_else(|| default_qps(nodes(capacity)));
    match priority {
        Priority::Isolation => qps.max(MIN_ISOLATION_QPS),
        Priority::Breach | Priority::Drift => qps,
    }
}

/// All nodes, counted or not, because kube-proxy watches the slices on each.
fn nodes(capacity: &MeasuredCapacity) -> usize {
    let capacity = &capacity.capacity;
    let counted: u32 = capacity.zones.iter().map(|zone| zone.nodes).sum();
    counted as usize + capacity.ignored.len() + capacity.insufficient.len()
}

/// Writes per second, from 1 to 50. Each write is sent to every node, so aim for `writes * nodes = 10,000`.
#[expect(clippy::cast_precision_loss)]
fn default_qps(nodes: usize) -> f64 {
    (10_000.0 / nodes.max(1) as f64).clamp(1.0, 50.0)
}
