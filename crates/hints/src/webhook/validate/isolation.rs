//! Warns about an isolation that cannot have an effect.

use super::Fault;
use crate::cluster::metadata::isolation::Isolation;
use crate::cluster::store::{Cluster, Resource};

/// Reports the first zone that has no Node, or that is the only zone. It never denies a write, because Nodes may follow.
pub(super) fn without_effect(isolation: &Isolation, cluster: &Cluster) -> Option<Fault> {
    if isolation.is_empty() || !cluster.has_synced(Resource::Nodes) {
        return None;
    }
    let is_alone = cluster.node_zones().len() == 1;
    let sentence = isolation.zones().find_map(|(zone, _)| {
        if !cluster.has_zone(zone) {
            Some(format!(
                "isolate: no Node is in zone {zone}; check the name"
            ))
        } else if is_alone {
            Some(format!(
                "isolate: {zone} is the only zone, so its isolation changes nothing"
            ))
        } else {
            None
        }
    })?;
    Some(Fault::warning("IsolationWithoutEffect", sentence))
}
