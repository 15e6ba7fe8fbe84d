//! The reasons that come from the nodes, and so apply to every Service.

use super::Reason;
use crate::planner::capacity::Capacity;

impl Capacity {
    /// Why no opted-in Service can get hints with these nodes; `None` if the nodes allow hints.
    pub fn obstacle(&self) -> Option<Reason> {
        if !self.has_too_many_zones() && !self.culprits().is_empty() {
            return Some(Reason::insufficient_node_info(&self.insufficient));
        }
        self.obstacle_to_help()
    }

    /// The same for the safety net. It does not weigh the nodes, so like `PreferSameZone`, it
    /// ignores one without a zone or CPU.
    pub fn obstacle_to_help(&self) -> Option<Reason> {
        if self.has_too_many_zones() {
            let zones = self.zones.len();
            return Some(Reason::TooManyZones { zones });
        }
        if self.zones.is_empty() {
            return Some(Reason::insufficient_node_info(&self.insufficient));
        }
        if let [zone] = self.zones.as_slice() {
            return Some(Reason::NodesReadyInOneZoneOnly {
                zone: zone.name.clone(),
                nodes: zone.nodes,
            });
        }
        None
    }
}
