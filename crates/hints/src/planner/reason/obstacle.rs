//! The reasons that come from the nodes, and so apply to every Service.

use super::Reason;
use crate::planner::capacity::Capacity;

impl Capacity {
    /// Why a Service that is weighted by the nodes can't get hints; `None` if they allow hints.
    pub fn obstacle(&self) -> Option<Reason> {
        if !self.has_too_many_zones() && !self.culprits().is_empty() {
            return Some(Reason::insufficient_node_info(&self.insufficient));
        }
        self.obstacle_by_load()
    }

    /// The obstacle for a Service whose weights do or don't follow the load.
    pub fn obstacle_for(&self, follows_load: bool) -> Option<Reason> {
        if follows_load {
            return self.obstacle_by_load();
        }
        self.obstacle()
    }

    /// The obstacle for weights that follow the load, as those of the safety net do. The load corrects
    /// the nodes' guess, so like `PreferSameZone`, they ignore a node without a zone or CPU.
    pub fn obstacle_by_load(&self) -> Option<Reason> {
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
