//! Notices that the load of one zone's pods drops far below that of the others, and below its own baseline. Either these
//! pods fail, or the zone's clients have left. One Service can't tell which.

use std::sync::Arc;

use jiff::Timestamp;

use super::failing::{LONGEST_HOLD, LoadDrop};
use super::hold::Hold;
use super::lag::NO_WORK;
use super::lasting::WINDOWS;
use super::measurement::PodLoads;
use super::namespace::CachedService;
use super::zone_means::{ZoneMean, quietest, zone_means};

/// The load has dropped below this fraction of the zone's own baseline. So a zone that never had clients has no drop, and a
/// surge elsewhere causes none either.
const BELOW_BASELINE: f64 = 0.75;

/// Below this fraction, it has fallen to idle.
const IDLE: f64 = 1.0 / 3.0;

/// The weight of each new window in the baseline.
const SMOOTHING: f64 = 0.2;

/// The samples show new hints within so many windows.
const MOVING_WINDOWS: usize = 2;

/// An exponential moving average of the mean load of each zone's pods. A new leader has none.
#[derive(Debug)]
pub(super) struct Baseline {
    zones: Box<[(Arc<str>, f64)]>,
    /// The window in which new hints last moved the load.
    moved_in: usize,
    /// The zone whose load had fallen to idle in the last window.
    pub idle_zone: Option<Arc<str>>,
    /// When it fell, and what remained of it. `None` if new hints or a quieter Service explain the fall.
    fall: Option<(Timestamp, f64)>,
}

impl Baseline {
    pub(super) fn new(window: usize) -> Self {
        Self {
            zones: Box::default(),
            moved_in: window,
            idle_zone: None,
            fall: None,
        }
    }

    /// New hints move the load, which must not count as a drop.
    pub(super) fn restart(&mut self, window: usize) {
        self.moved_in = window;
    }

    /// Adds a window, and returns the zone whose load has dropped.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        window: usize,
    ) -> Option<LoadDrop> {
        let is_settled = window - self.moved_in >= WINDOWS;
        let means = zone_means(pod_loads);
        let name_of = |mean: &ZoneMean| service.zones()[mean.zone].name.clone();

        let mut load_drop = None;
        let was_idle = self.idle_zone.take();
        let earlier_fall = self.fall.take();
        if let Some((quietest, remaining)) = quietest(&means)
            && let zone = name_of(&quietest)
            && let Some(baseline) = self.of(&zone)
            && remaining < NO_WORK
        {
            if quietest.load < IDLE * baseline {
                self.idle_zone = Some(zone.clone());
                if self.idle_zone == was_idle {
                    self.fall = earlier_fall;
                } else if window - self.moved_in > MOVING_WINDOWS
                    && quietest.load < IDLE * baseline * self.share_left(service, &means)
                {
                    self.fall = Some((service.now, remaining));
                }
            }
            // The load of a zone that has borrowed pods also drops when its demand returns to normal.
            if quietest.load < BELOW_BASELINE * baseline
                && is_settled
                && !service.has_borrowed(quietest.zone)
            {
                load_drop = Some(LoadDrop { zone, remaining });
            }
        }

        // The zone with the drop keeps its baseline, so that the drop lasts until the load returns.
        let dropped = load_drop.as_ref().map(|it| &it.zone);
        let dropped = dropped.or(self.idle_zone.as_ref());
        let smoothing = if is_settled { SMOOTHING } else { 1.0 };
        let mut updated = Vec::with_capacity(means.len());
        for mean in &means {
            let name = name_of(mean);
            let mut baseline = self.of(&name).unwrap_or(mean.load);
            if dropped != Some(&name) {
                baseline += smoothing * (mean.load - baseline);
            }
            updated.push((name, baseline));
        }
        self.zones = updated.into();
        load_drop
    }

    /// Whether this sample shows the beginning of a drop. It changes nothing.
    pub(super) fn is_falling(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> bool {
        let Some((quietest, remaining)) = quietest(&zone_means(pod_loads)) else {
            return false;
        };
        let baseline = self.of(&service.zones()[quietest.zone].name);
        remaining < NO_WORK && baseline.is_some_and(|it| quietest.load < BELOW_BASELINE * it)
    }

    /// The hold for a zone that has fallen to idle, until its time is up.
    pub(super) fn hold(&self, now: Timestamp) -> Option<Hold> {
        let (since, remaining) = self.fall?;
        if now.duration_since(since) >= LONGEST_HOLD {
            return None;
        }
        let zone = self.idle_zone.clone()?;
        Some(Hold::ZoneCollapsed { zone, remaining })
    }

    /// The largest fraction of its baseline that the load of any zone still has.
    fn share_left(&self, service: &CachedService<'_>, means: &[ZoneMean]) -> f64 {
        let shares = means.iter().filter_map(|mean| {
            let baseline = self.of(&service.zones()[mean.zone].name)?;
            Some(mean.load / baseline)
        });
        shares.fold(0.0, f64::max)
    }

    fn of(&self, zone: &str) -> Option<f64> {
        let (_, baseline) = self.zones.iter().find(|(name, _)| **name == *zone)?;
        Some(*baseline)
    }
}
