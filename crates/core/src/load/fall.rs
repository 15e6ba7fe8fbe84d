//! Notices that the load of one zone's pods falls far below that of the others. Either these pods fail, or the zone's
//! clients have left. One Service can't tell which.

use std::sync::Arc;

use super::demand::NEAR;
use super::failing::Fall;
use super::lasting::WINDOWS;
use super::levels::{ZoneLevel, levels, quietest};
use super::measurement::Evidence;
use super::namespace::CachedService;

/// The zone's load must be below this fraction of that of every other zone in its region.
const BELOW_OTHERS: f64 = 0.5;

/// It must also be below this fraction of its own usual load. So a zone that never had clients has not fallen, and a surge
/// elsewhere is no fall either.
const BELOW_USUAL: f64 = 0.75;

/// How far each window moves the usual load.
const ADAPTION: f64 = 0.2;

/// The mean load of each zone's pods in recent windows. A new leader has none.
#[derive(Debug, Default)]
pub(super) struct UsualLoad {
    zones: Box<[(Arc<str>, f64)]>,
    /// The windows since the last change of the weights. In the first few, the load still moves, and is not usual yet.
    windows: usize,
}

impl UsualLoad {
    /// Returns the zone whose load has fallen. That zone keeps its usual load, so the fall lasts until the load returns.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        evidence: &Evidence<'_>,
    ) -> Option<Fall> {
        let levels = levels(evidence);
        if self.windows < WINDOWS {
            self.windows += 1;
            self.zones = Box::default();
        }
        let fall = self.find_fall(service, &levels);
        let updated = levels.iter().map(|level| {
            let name = service.zones()[level.zone].name.clone();
            let mut usual = self.of(&name).unwrap_or(level.load);
            if fall.as_ref().is_none_or(|it| it.zone != name) {
                usual += ADAPTION * (level.load - usual);
            }
            (name, usual)
        });
        self.zones = updated.collect();
        fall
    }

    fn find_fall(&self, service: &CachedService<'_>, levels: &[ZoneLevel]) -> Option<Fall> {
        let (quietest, remaining) = quietest(levels)?;
        let zone = service.zones()[quietest.zone].name.clone();
        // A zone with a high learned share has borrowed pods, so its load also falls when its demand returns to normal.
        let has_borrowed =
            service.present[quietest.zone] > (1.0 + NEAR) * service.starting[quietest.zone];
        if remaining < BELOW_OTHERS
            && quietest.load < BELOW_USUAL * self.of(&zone)?
            && !has_borrowed
        {
            return Some(Fall { zone, remaining });
        }
        None
    }

    fn of(&self, zone: &str) -> Option<f64> {
        let (_, usual) = self.zones.iter().find(|(name, _)| **name == *zone)?;
        Some(*usual)
    }
}
