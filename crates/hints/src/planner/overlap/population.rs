//! The input of a search: a Service's endpoints, in groups of interchangeable endpoints.
//!
//! A counted zone has a weight above zero. An endpoint's home zone is the zone that it runs in.

use super::super::allocation::{Threshold, minimum};
use super::super::ceiling::Ceiling;
use super::super::counts::ratio;
use super::super::zone_set::ZoneSet;

pub(super) const MAX_ZONES: usize = ZoneSet::MAX;

/// The home zone index of endpoints outside all counted zones.
pub(super) const UNCOUNTED: usize = MAX_ZONES;

/// A bit set of indices into the counted zones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ZoneMask(u8);

impl ZoneMask {
    pub(super) const NONE: Self = Self(0);

    pub(super) fn one(zone: usize) -> Self {
        Self(1 << zone)
    }

    pub(super) fn all(zones: impl IntoIterator<Item = usize>) -> Self {
        zones
            .into_iter()
            .map(Self::one)
            .fold(Self::NONE, Self::with)
    }

    /// The set `0..zones`.
    pub(super) fn first(zones: usize) -> Self {
        Self::all(0..zones)
    }

    /// All subsets of `0..zones`, starting with the empty set.
    pub(super) fn subsets(zones: usize) -> impl Iterator<Item = Self> {
        (0..=Self::first(zones).0).map(Self)
    }

    pub(super) fn without(self, others: Self) -> Self {
        Self(self.0 & !others.0)
    }

    pub(super) fn with(self, others: Self) -> Self {
        Self(self.0 | others.0)
    }

    pub(super) fn has(self, zone: usize) -> bool {
        self.0 >> zone & 1 == 1
    }

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn zones(self) -> impl Iterator<Item = usize> + Clone {
        let mut bits = self.0;
        std::iter::from_fn(move || {
            if bits == 0 {
                return None;
            }
            let zone = bits.trailing_zeros() as usize;
            // This clears the lowest set bit.
            bits &= bits - 1;
            Some(zone)
        })
    }
}

/// Endpoints with the same home zone and the same hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group {
    /// The zone that the endpoints run in, or [`UNCOUNTED`].
    pub(super) home: usize,
    pub(super) mask: ZoneMask,
    pub(super) count: u32,
}

impl Group {
    pub(super) fn is_foreign(&self) -> bool {
        is_foreign(self.home, self.mask)
    }
}

/// Whether the hints differ from Kubernetes' hint, which names only the endpoint's own zone.
pub(super) fn is_foreign(home: usize, mask: ZoneMask) -> bool {
    home == UNCOUNTED || mask != ZoneMask::one(home)
}

/// Sorts the groups and merges equal ones.
pub(super) fn merge(mut groups: Vec<Group>) -> Vec<Group> {
    groups.sort_unstable();
    groups.dedup_by(|next, group| {
        let same = next.home == group.home && next.mask == group.mask;
        if same {
            group.count += next.count;
        }
        same
    });
    groups
}

pub(super) type ByZone<T> = [T; MAX_ZONES];

/// The counted zones and all ready endpoints. The search hints the free endpoints; fixed endpoints keep their hints.
#[derive(Debug, Clone)]
pub(super) struct Population {
    /// The number of counted zones. Later entries of a `ByZone` are unused.
    pub(super) zones: usize,
    pub(super) weights: ByZone<u64>,
    /// Each zone's share of the traffic.
    pub(super) shares: ByZone<f64>,
    /// The fewest endpoints that a zone needs if they serve no other zone, or its floor if that is higher.
    pub(super) minimum: ByZone<u32>,
    /// The number of free endpoints, by home zone.
    pub(super) free: [u32; MAX_ZONES + 1],
    pub(super) fixed: Vec<Group>,
    /// Free and fixed endpoints together.
    pub(super) endpoints: u32,
    pub(super) ceiling: Ceiling,
    /// Whether every zone must appear in a hint. If false, a zone that uses all endpoints needs no hint.
    pub(super) names_every_zone: bool,
    /// Whether a zone must use all of its own endpoints.
    pub(super) keeps_own_zones: bool,
    /// The zones that must use all endpoints.
    pub(super) shared: ZoneMask,
}

impl Population {
    /// All `weights` must be above zero. The caller then sets `keeps_own_zones` and `shared`, and raises `minimum` to the floors.
    pub(super) fn new(
        weights: &[u64],
        threshold: Threshold,
        free: [u32; MAX_ZONES + 1],
        fixed: Vec<Group>,
        names_every_zone: bool,
    ) -> Self {
        let total = weights.iter().sum();
        let fixed_count: u32 = fixed.iter().map(|group| group.count).sum();
        let endpoints = free.iter().sum::<u32>() + fixed_count;
        let mut input = Self {
            zones: weights.len(),
            weights: [0; MAX_ZONES],
            shares: [0.0; MAX_ZONES],
            minimum: [0; MAX_ZONES],
            free,
            fixed,
            endpoints,
            ceiling: Ceiling::new(total, endpoints, threshold),
            names_every_zone,
            keeps_own_zones: false,
            shared: ZoneMask::NONE,
        };
        for (zone, &weight) in weights.iter().enumerate() {
            input.weights[zone] = weight;
            input.shares[zone] = ratio(weight, total);
            input.minimum[zone] = minimum(weight, total, endpoints, threshold);
        }
        input
    }

    /// How many free endpoints there are.
    pub(super) fn free(&self) -> u32 {
        self.free.iter().sum()
    }

    /// How many fixed endpoints match `which`.
    pub(super) fn fixed(&self, which: impl Fn(&Group) -> bool) -> u32 {
        let groups = self.fixed.iter().filter(|group| which(group));
        groups.map(|group| group.count).sum()
    }

    /// How many endpoints run in a zone.
    pub(super) fn at_home(&self, zone: usize) -> u32 {
        self.free[zone] + self.fixed(|group| group.home == zone)
    }

    /// The nearest earlier zone with the same weight and minimum, and as many free endpoints as `zone`. `None` if any endpoint is
    /// fixed.
    pub(super) fn previous_peer(&self, zone: usize) -> Option<usize> {
        // Fixed hints can favor one of two zones that have the same numbers, so the zones are not interchangeable.
        if !self.fixed.is_empty() {
            return None;
        }
        let signature = |zone: usize| {
            let needs = (self.weights[zone], self.minimum[zone]);
            (needs, self.free[zone], self.shared.has(zone))
        };
        (0..zone)
            .rev()
            .find(|&other| signature(other) == signature(zone))
    }

    pub(super) fn in_zone_without_hints(&self) -> f64 {
        (0..self.zones)
            .map(|zone| self.in_zone(zone, self.at_home(zone), self.endpoints))
            .sum()
    }

    /// A zone's contribution to the in-zone share. `served_by` endpoints serve the zone; `at_home` of them run in it.
    pub(super) fn in_zone(&self, zone: usize, at_home: u32, served_by: u32) -> f64 {
        self.shares[zone] * f64::from(at_home) / f64::from(served_by)
    }
}
