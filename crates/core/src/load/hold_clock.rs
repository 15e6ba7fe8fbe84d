//! Finds the hold that the nodes or an isolation cause for one Service, and limits that of a NotReady zone.

use std::sync::Arc;

use super::hold::Hold;
use super::namespace::CachedService;

/// Kubernetes evicts the pods of a NotReady node after five minutes. After this many windows, they and their clients run
/// elsewhere, so the load shows a demand that will last.
pub const NOT_READY_WINDOWS: usize = 15;

/// The NotReady zones in which the Service has pods, each with the windows for which that has been so.
#[derive(Debug, Default)]
pub(super) struct HoldClock(Box<[(Arc<str>, usize)]>);

impl HoldClock {
    pub(super) fn count_window(&mut self, service: &CachedService<'_>) {
        let mut zones = Vec::new();
        for zone in &service.snapshot.capacity().facts.not_ready_zones {
            if service.has_endpoint_in(zone) {
                let known = self.0.iter().find(|(name, _)| name == zone);
                let windows = known.map_or(0, |(_, windows)| *windows);
                zones.push((zone.clone(), windows + 1));
            }
        }
        self.0 = zones.into();
    }

    pub(super) fn hold(&self, service: &CachedService<'_>) -> Option<Hold> {
        if let Some(hold) = Hold::of_all_services(service.snapshot.capacity()) {
            return Some(hold);
        }
        let mut zones = self.0.iter();
        let (zone, _) = zones.find(|(_, windows)| *windows <= NOT_READY_WINDOWS)?;
        Some(Hold::ZoneNotReady(zone.clone()))
    }
}
