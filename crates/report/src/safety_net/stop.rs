//! What keeps the pods of a Service that borrows from filling once zonewise is stopped.

use serde_json::json;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::Cluster;

use crate::trials::command;

/// The commands that change a Service's `trafficDistribution`.
#[derive(Debug)]
pub struct DistributionCommands {
    /// After this, Kubernetes writes no hints, so all pods share the traffic.
    pub remove: String,
    /// Sets the value that the Service has now.
    pub restore: String,
}

impl DistributionCommands {
    /// For the Service `namespace/name`, which has that field.
    pub fn of(cluster: &Cluster, service: &str) -> Self {
        let value = command::traffic_distribution(cluster, service).unwrap_or("PreferSameZone");
        let set = |value| command::patch(service, &json!({"spec": {"trafficDistribution": value}}));
        Self {
            remove: set(None),
            restore: set(Some(value)),
        }
    }
}

/// Whether the slice stores a required pod count. On a Service that has only `PreferSameZone`, that
/// proves the work of the safety net, even after zonewise is uninstalled.
pub fn has_required_pods(slice: &SliceRecord) -> bool {
    let stored = slice.weights.as_ref();
    stored.is_some_and(|it| it.tuning().need.is_some())
}
