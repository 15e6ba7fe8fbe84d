//! Finds the hold that the nodes or an isolation cause for one Service, and limits that of a NotReady zone.

use std::sync::Arc;

use crate::sample::namespace::CachedService;
use crate::state::hold::Hold;

/// Kubernetes evicts the pods of a NotReady node after five minutes. After this many windows, they and their clients run
/// elsewhere, so the load shows a demand that will last.
pub const NOT_READY_WINDOWS: usize = 15;

/// The NotReady zones in which the Service has pods, each with the window in which that began.
#[derive(Debug, Default)]
pub(crate) struct HoldClock {
    zones: Box<[(Arc<str>, usize)]>,
    /// The first of them that still holds the weights.
    holding: Option<Arc<str>>,
}

impl HoldClock {
    pub(crate) fn observe(&mut self, service: &CachedService<'_>, window: usize) {
        let mut zones = Vec::new();
        for zone in &service.snapshot.capacity().facts.not_ready_zones {
            if service.has_endpoint_in(zone) {
                let known = self.zones.iter().find(|(name, _)| name == zone);
                let since = known.map_or(window, |(_, since)| *since);
                zones.push((zone.clone(), since));
            }
        }
        let is_recent = |(_, since): &&(Arc<str>, usize)| window - since < NOT_READY_WINDOWS;
        self.holding = zones.iter().find(is_recent).map(|(zone, _)| zone.clone());
        self.zones = zones.into();
    }

    pub(crate) fn hold(&self, service: &CachedService<'_>) -> Option<Hold> {
        if let Some(hold) = Hold::of_all_services(service.snapshot.capacity()) {
            return Some(hold);
        }
        self.holding.clone().map(Hold::ZoneNotReady)
    }
}
