//! Finds a zone that may fail as a whole.
//!
//! If a zone's pods are dead and its clients have left, one Service sees idle pods that it could lend to other zones.
//! It can't tell that from a move of its clients. But clients rarely leave a zone in most Services at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

use super::hold::Hold;

/// A zone counts as failing if its load fell in at least this many Services, and in half of the measured ones.
const LEAST_SERVICES: usize = 3;

/// After this time, the clients have probably moved for good.
pub(crate) const LONGEST_HOLD: SignedDuration = SignedDuration::from_hours(3);

/// A zone whose load dropped, in one Service.
#[derive(Debug, Clone)]
pub(crate) struct LoadDrop {
    pub zone: Arc<str>,
    /// Its load as a fraction of that of the next zone.
    pub remaining: f64,
}

/// What the last window of one Service says about the zones.
#[derive(Debug, Clone)]
pub(crate) struct ServiceReport {
    /// Services with the same pods count once.
    pub pod_set: u64,
    pub load_drop: Option<LoadDrop>,
}

/// A zone into which no new weights may send more traffic.
#[derive(Debug, Clone, PartialEq)]
pub struct FailingZone {
    /// The zone's name.
    pub zone: Arc<str>,
    /// When the hold ends, unless the zone's load returns earlier.
    pub until: Timestamp,
    /// In how many Services the zone's load had fallen when the hold began.
    pub services: usize,
    /// The median load of its pods then, as a fraction of that of other pods.
    pub remaining: f64,
}

impl FailingZone {
    /// The hold of a Service that this zone affects.
    pub fn hold(&self) -> Hold {
        Hold::ZoneCollapsed {
            zone: self.zone.clone(),
            remaining: self.remaining,
        }
    }
}

/// The leader's history of the zones.
#[derive(Debug, Default)]
pub struct ZoneWatch {
    failing: Vec<FailingZone>,
    /// The zones that outlasted their hold. They get no other until their load has returned.
    expired: Vec<Arc<str>>,
}

impl ZoneWatch {
    /// The zones that seem to fail.
    pub fn failing(&self) -> &[FailingZone] {
        &self.failing
    }

    /// Starts and ends holds, given the last window of each measured Service.
    pub(crate) fn update<'a>(
        &mut self,
        reports: impl Iterator<Item = &'a ServiceReport>,
        now: Timestamp,
    ) {
        let mut measured = BTreeSet::new();
        // For each zone: the sets of pods whose load dropped there, with the fraction that remains.
        let mut drops: BTreeMap<&Arc<str>, BTreeMap<u64, f64>> = BTreeMap::new();
        for report in reports {
            measured.insert(report.pod_set);
            if let Some(load_drop) = &report.load_drop {
                let pod_sets = drops.entry(&load_drop.zone).or_default();
                pod_sets.insert(report.pod_set, load_drop.remaining);
            }
        }

        for failing in self.failing.extract_if(.., |failing| failing.until <= now) {
            self.expired.push(failing.zone);
        }

        // A hold begins at half of the Services and ends below a quarter, so that it does not flap. If no Service was
        // measured, it stays.
        let is_still_low = |zone: &Arc<str>| {
            let services = drops.get(zone).map_or(0, BTreeMap::len);
            4 * services >= measured.len()
        };
        self.expired.retain(is_still_low);
        self.failing.retain(|failing| is_still_low(&failing.zone));

        let needed = LEAST_SERVICES.max(measured.len().div_ceil(2));
        for (&zone, services) in &drops {
            let is_known = self.expired.contains(zone)
                || self.failing.iter().any(|failing| failing.zone == *zone);
            if is_known || services.len() < needed {
                continue;
            }
            let mut remaining: Vec<f64> = services.values().copied().collect();
            remaining.sort_unstable_by(f64::total_cmp);
            self.failing.push(FailingZone {
                zone: Arc::clone(zone),
                until: now.checked_add(LONGEST_HOLD).unwrap_or(now),
                services: services.len(),
                remaining: remaining[remaining.len() / 2],
            });
        }
    }
}
