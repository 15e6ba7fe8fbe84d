//! Notices that the load of one zone's pods drops far below that of the others, and below its own baseline. Either these
//! pods fail, or the zone's clients have left. One Service can't tell which.

use std::sync::Arc;

use super::demand::NEAR;
use super::failing::LoadDrop;
use super::lasting::WINDOWS;
use super::measurement::PodLoads;
use super::namespace::CachedService;
use super::zone_means::{ZoneMean, quietest, zone_means};

/// The zone's load must be below this fraction of that of every other zone in its region.
const BELOW_OTHERS: f64 = 0.5;

/// It must also be below this fraction of its own baseline. So a zone that never had clients has no drop, and a surge
/// elsewhere causes none either.
const BELOW_BASELINE: f64 = 0.75;

/// The weight of each new window in the baseline.
const SMOOTHING: f64 = 0.2;

/// An exponential moving average of the mean load of each zone's pods. A new leader has none.
#[derive(Debug, Default)]
pub(super) struct Baseline {
    zones: Box<[(Arc<str>, f64)]>,
    /// The windows since the last change of the weights, up to [`WINDOWS`].
    windows: usize,
}

impl Baseline {
    /// Adds a window, and returns the zone whose load has dropped.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
    ) -> Option<LoadDrop> {
        // In the first windows after a change of the weights, the load still moves, so the average starts again.
        if self.windows < WINDOWS {
            self.windows += 1;
            self.zones = Box::default();
        }

        let means = zone_means(pod_loads);
        let load_drop = self.find_drop(service, &means);

        let mut updated = Vec::with_capacity(means.len());
        for mean in &means {
            let name = service.zones()[mean.zone].name.clone();
            let mut baseline = self.of(&name).unwrap_or(mean.load);
            // The zone with the drop keeps its baseline, so that the drop lasts until the load returns.
            let has_dropped = load_drop.as_ref().is_some_and(|found| found.zone == name);
            if !has_dropped {
                baseline += SMOOTHING * (mean.load - baseline);
            }
            updated.push((name, baseline));
        }
        self.zones = updated.into();
        load_drop
    }

    /// Whether [`Self::observe`] would find a drop.
    pub(super) fn has_drop(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> bool {
        self.find_drop(service, &zone_means(pod_loads)).is_some()
    }

    fn find_drop(&self, service: &CachedService<'_>, means: &[ZoneMean]) -> Option<LoadDrop> {
        let (quietest, remaining) = quietest(means)?;
        let zone = service.zones()[quietest.zone].name.clone();
        let baseline = self.of(&zone)?;

        // A zone with a high learned share has borrowed pods, so its load also drops when its demand returns to normal.
        let has_borrowed =
            service.present[quietest.zone] > (1.0 + NEAR) * service.starting[quietest.zone];
        if remaining < BELOW_OTHERS && quietest.load < BELOW_BASELINE * baseline && !has_borrowed {
            return Some(LoadDrop { zone, remaining });
        }
        None
    }

    fn of(&self, zone: &str) -> Option<f64> {
        let (_, baseline) = self.zones.iter().find(|(name, _)| **name == *zone)?;
        Some(*baseline)
    }
}
