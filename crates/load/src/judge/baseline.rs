//! Notices that the load of one zone's pods drops far below that of the others, and below its own baseline. Either these
//! pods fail, or the zone's clients have left. One Service can't tell which.
//!
//! Other hints or pods explain a drop as far as they give the zone less of the same demand. So does
//! a load that falls in all zones.
//!
//! Example: three pods use 300 millicores each. Zones b and c get a second pod, and all four also
//! serve zone a. Its lone pod is now planned at a third of the average, and the average has fallen
//! to 180. So 60 are expected of it, and it has collapsed below 20.

use std::sync::Arc;

use jiff::Timestamp;

use super::lasting::WINDOWS;
use super::response::lag::{NO_WORK, works_again};
use crate::sample::measurement::{PodLoads, ZoneLoad};
use crate::sample::namespace::CachedService;
use crate::sample::routing::{float, mean};
use crate::sample::zone_means::{ZoneMean, quietest, zone_means};
use crate::state::failing::{LONGEST_HOLD, LoadDrop};
use crate::state::hold::Hold;

/// The load has dropped below this fraction of what the zone's baseline leads to expect. So a zone
/// that never had clients has no drop, and a surge elsewhere causes none either.
const BELOW_BASELINE: f64 = 0.75;

/// Below this fraction, it has collapsed.
const COLLAPSED: f64 = 1.0 / 3.0;

/// The weight of each new window in the baseline.
const SMOOTHING: f64 = 0.2;

/// The samples show new hints within so many windows.
const MOVING_WINDOWS: usize = 2;

/// An exponential moving average of the mean load of each zone's pods. A new leader has none.
#[derive(Debug)]
pub(crate) struct Baseline {
    zones: Box<[ZoneBaseline]>,
    /// The demand in the last window that moved the average.
    demand: Box<[ZoneLoad]>,
    /// The window in which new hints last moved the load.
    moved_in: usize,
    /// The zone whose load had collapsed in the last window.
    collapse: Option<Box<Collapse>>,
}

#[derive(Debug)]
struct Collapse {
    name: Arc<str>,
    /// The least load that its pods have had since the fall.
    load: f64,
    /// When it fell, and what remained of it. `None` if new hints explain the fall.
    fall: Option<(Timestamp, f64)>,
}

#[derive(Debug)]
struct ZoneBaseline {
    name: Arc<str>,
    load: f64,
    /// What the hints of that time gave its pods, as a multiple of the average.
    planned: f64,
}

/// The zone whose pods have far less load than all others.
struct QuietZone {
    number: usize,
    load: f64,
    /// Their load as a fraction of that of the next zone.
    remaining: f64,
    /// The same as a fraction of their baseline, without what the hints and the other zones explain.
    of_expected: f64,
}

impl Baseline {
    pub(crate) fn new(window: usize) -> Self {
        Self {
            zones: Box::default(),
            demand: Box::default(),
            moved_in: window,
            collapse: None,
        }
    }

    /// New hints move the load, which must not count as a drop.
    pub(crate) fn restart(&mut self, window: usize) {
        self.moved_in = window;
    }

    /// Adds a window, and returns the zone whose load has dropped.
    pub(crate) fn observe(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        window: usize,
    ) -> Option<LoadDrop> {
        let is_settled = window - self.moved_in >= WINDOWS;
        let mut load_drop = None;
        let earlier = self.collapse.take();
        if let Some(quiet) = self.quiet_zone(service, pod_loads) {
            let zone = service.zones()[quiet.number].name.clone();
            let remaining = quiet.remaining;
            let has_collapsed = quiet.of_expected < COLLAPSED;
            // More pods or less traffic lower what is expected, but not the CPU of broken pods. So
            // the pods of a collapsed zone must also show that they work.
            if let Some(mut collapse) = earlier
                && collapse.name == zone
                && (has_collapsed || !works_again(quiet.load, collapse.load))
            {
                collapse.load = collapse.load.min(quiet.load);
                self.collapse = Some(collapse);
            } else if has_collapsed {
                let mut fall = None;
                if window - self.moved_in > MOVING_WINDOWS {
                    fall = Some((service.now, remaining));
                }
                let (name, load) = (zone.clone(), quiet.load);
                self.collapse = Some(Box::new(Collapse { name, load, fall }));
            }
            let has_dropped = quiet.of_expected < BELOW_BASELINE || self.collapse.is_some();
            // The load of a zone that has borrowed pods also drops when its demand returns to normal.
            if has_dropped && is_settled && !service.has_borrowed(quiet.number) {
                load_drop = Some(LoadDrop { zone, remaining });
            }
        }

        // The baseline stays during a drop, so that the drop lasts until the load returns.
        if load_drop.is_none() && self.collapse.is_none() {
            let smoothing = if is_settled { SMOOTHING } else { 1.0 };
            self.follow(service, pod_loads, smoothing);
        }
        load_drop
    }

    /// Whether this sample shows the beginning of a drop. It changes nothing.
    pub(crate) fn is_falling(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> bool {
        let quiet = self.quiet_zone(service, pod_loads);
        quiet.is_some_and(|it| it.of_expected < BELOW_BASELINE)
    }

    /// The zone whose load had collapsed in the last window.
    pub(crate) fn collapsed_zone(&self) -> Option<&str> {
        Some(&self.collapse.as_ref()?.name)
    }

    /// The hold for a zone that has collapsed, until its time is up.
    pub(crate) fn hold(&self, now: Timestamp) -> Option<Hold> {
        let collapse = self.collapse.as_ref()?;
        let (since, remaining) = collapse.fall?;
        if now.duration_since(since) >= LONGEST_HOLD {
            return None;
        }
        let zone = collapse.name.clone();
        Some(Hold::ZoneCollapsed { zone, remaining })
    }

    fn quiet_zone(
        &self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
    ) -> Option<QuietZone> {
        let means = zone_means(pod_loads);
        let (quietest, remaining) = quietest(&means)?;
        if remaining >= NO_WORK {
            return None;
        }
        let plan = Plan::new(pod_loads, &self.demand);
        let of_baseline = quietest.load / self.of(service, &quietest)?.least(plan.of(&quietest));

        // The zone that has kept most of its load shows how far the whole Service has fallen.
        let mut kept: f64 = 0.0;
        for mean in &means {
            if let Some(baseline) = self.of(service, mean) {
                kept = kept.max(mean.load / baseline.under(plan.of(mean)));
            }
        }
        Some(QuietZone {
            number: quietest.zone,
            load: quietest.load,
            remaining,
            of_expected: of_baseline / kept.min(1.0),
        })
    }

    /// Moves the average toward this window.
    fn follow(&mut self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>, smoothing: f64) {
        let by_old_demand = Plan::new(pod_loads, &self.demand);
        let by_new_demand = Plan::new(pod_loads, &pod_loads.fit.zones);
        let mut zones = Vec::new();
        for mean in &zone_means(pod_loads) {
            let before = match self.of(service, mean) {
                Some(baseline) => baseline.least(by_old_demand.of(mean)),
                None => mean.load,
            };
            zones.push(ZoneBaseline {
                name: service.zones()[mean.zone].name.clone(),
                load: before + smoothing * (mean.load - before),
                planned: by_new_demand.of(mean),
            });
        }
        self.zones = zones.into();
        self.demand.clone_from(&pod_loads.fit.zones);
    }

    fn of(&self, service: &CachedService<'_>, mean: &ZoneMean) -> Option<&ZoneBaseline> {
        let name = &service.zones()[mean.zone].name;
        self.zones.iter().find(|zone| zone.name == *name)
    }
}

impl ZoneBaseline {
    /// The baseline under hints that give the zone's pods this multiple of the average.
    fn under(&self, planned: f64) -> f64 {
        if self.planned <= 0.0 {
            return self.load;
        }
        self.load * planned / self.planned
    }

    /// Like [`Self::under`], but it expects no rise: open connections may not follow the hints.
    fn least(&self, planned: f64) -> f64 {
        self.under(planned).min(self.load)
    }
}

/// What the present hints give each pod under some demand.
struct Plan<'a> {
    pod_loads: &'a PodLoads<'a>,
    shares: Vec<f64>,
}

impl<'a> Plan<'a> {
    /// A zone that is not in `demand` sends nothing.
    fn new(pod_loads: &'a PodLoads<'a>, demand: &[ZoneLoad]) -> Self {
        let share_of = |zone: &ZoneLoad| {
            let known = demand.iter().find(|it| it.name == zone.name);
            known.map_or(0.0, |it| it.share)
        };
        let demand: Vec<f64> = pod_loads.fit.zones.iter().map(share_of).collect();
        let shares = pod_loads.routing.loads(&demand);
        Self { pod_loads, shares }
    }

    /// The mean of the zone's sampled pods, as a multiple of the average.
    fn of(&self, zone: &ZoneMean) -> f64 {
        let PodLoads {
            routing, by_pod, ..
        } = self.pod_loads;
        let counts =
            |pod: &usize| routing.pods[*pod].zone == Some(zone.zone) && by_pod[*pod].is_some();
        let pods = (0..by_pod.len()).filter(counts);
        mean(pods.map(|pod| self.shares[pod])) * float(by_pod.len())
    }
}
