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
const LONGEST_HOLD: SignedDuration = SignedDuration::from_hours(3);

/// A zone whose load fell.
#[derive(Debug, Clone)]
pub(super) struct Fall {
    pub zone: Arc<str>,
    /// Its load as a fraction of that of the next zone.
    pub remaining: f64,
}

/// What the last window of one Service says about the zones.
#[derive(Debug, Clone)]
pub(super) struct ServiceFall {
    /// Services with the same pods count once.
    pub pod_set: u64,
    pub fall: Option<Fall>,
}

/// A zone into which no new weights may send more traffic.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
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

    pub(super) fn count<'a>(&mut self, all: impl Iterator<Item = &'a ServiceFall>, now: Timestamp) {
        let mut measured = BTreeSet::new();
        // For each zone: the sets of pods whose load fell there, with the fraction that remains.
        let mut fallen: BTreeMap<&Arc<str>, BTreeMap<u64, f64>> = BTreeMap::new();
        for service in all {
            measured.insert(service.pod_set);
            if let Some(fall) = &service.fall {
                let pod_sets = fallen.entry(&fall.zone).or_default();
                pod_sets.insert(service.pod_set, fall.remaining);
            }
        }
        // A hold ends below a quarter, so that it does not flap around a half. Without samples, it lasts.
        let lasts =
            |zone: &Arc<str>| 4 * fallen.get(zone).map_or(0, BTreeMap::len) >= measured.len();
        let expired = self.failing.extract_if(.., |it| it.until <= now);
        self.expired.extend(expired.map(|it| it.zone));
        self.expired.retain(lasts);
        self.failing.retain(|it| lasts(&it.zone));
        for (zone, services) in &fallen {
            let is_known =
                self.expired.contains(zone) || self.failing.iter().any(|it| it.zone == **zone);
            if !is_known && services.len() >= LEAST_SERVICES.max(measured.len().div_ceil(2)) {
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
}
