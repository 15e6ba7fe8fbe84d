//! The floor: the fewest endpoints that serve each zone, whatever its weight.
//!
//! Learned weights describe the past. Without a floor, a zone with few clients gets a single endpoint, which takes the
//! whole jump when clients arrive. So a zone with the share `s` of its region's capacity is served by at least
//! `⌈s · endpoints / (1 + threshold)⌉` endpoints. Whatever the clients then do, no load exceeds `(1 + threshold) / s` times
//! the average, for the smallest `s`. No zone counts with more than an equal share: that would not lower the bound, and would
//! move hints whenever a large node joins.
//!
//! Example: three equal zones and nine endpoints. Each zone keeps `⌈9 / 3 / 1.2⌉ = 3` endpoints. If one zone suddenly sends
//! all traffic, they carry three times the average. A single endpoint would carry nine times.
//!
//! A user or the load loop can raise the floor with a *spread*: each zone is then served by at least that percentage of its
//! region's endpoints. With 80 %, no demand loads an endpoint above 1.25 times the average.

use super::allocation::{Threshold, minimum};
use super::evaluation::Evaluation;
use super::regions::Regions;

/// The spread under which every endpoint serves every zone of its region.
pub const EVEN: u8 = 100;

/// The floor of each zone. The default has no zones, and demands nothing.
#[derive(Debug, Clone, Default)]
pub(crate) struct Floor {
    zones: Vec<ZoneShare>,
    /// Set if the weights are learned. Other weights have only the spread.
    threshold: Option<Threshold>,
    /// In percent.
    spread: u8,
}

#[derive(Debug, Clone, Copy)]
struct ZoneShare {
    capacity: u64,
    region: usize,
    region_capacity: u64,
    /// How many zones of the region have capacity.
    region_zones: u64,
    /// Whether every endpoint of the region must serve the zone.
    uses_all: bool,
}

impl Floor {
    /// `capacity` has an item for each zone. Without `regions`, the cluster is one region.
    pub(crate) fn new(
        capacity: &[u64],
        regions: Option<&Regions>,
        threshold: Option<Threshold>,
        spread: u8,
    ) -> Self {
        let region_of = |zone: usize| match regions {
            Some(regions) => usize::from(regions.by_zone[zone]),
            None => 0,
        };
        let region_count = regions.map_or(1, |regions| regions.names.len());
        let mut totals = vec![0; region_count];
        let mut zones = vec![0; region_count];
        for (zone, &capacity) in capacity.iter().enumerate() {
            let region = region_of(zone);
            totals[region] += capacity;
            if capacity > 0 {
                zones[region] += 1;
            }
        }
        let share = |zone: usize| ZoneShare {
            capacity: capacity[zone],
            region: region_of(zone),
            region_capacity: totals[region_of(zone)],
            region_zones: zones[region_of(zone)],
            uses_all: false,
        };
        Self {
            zones: (0..capacity.len()).map(share).collect(),
            threshold,
            spread,
        }
    }

    /// Raises the floor of `zone` to all endpoints of its region.
    pub(crate) fn raise_to_all(&mut self, zone: usize) {
        if let Some(zone) = self.zones.get_mut(zone) {
            zone.uses_all = true;
        }
    }

    pub(crate) fn has_spread(&self) -> bool {
        self.spread > 0
    }

    /// Whether it demands nothing.
    pub(crate) fn is_none(&self) -> bool {
        self.zones.is_empty()
    }

    /// The floor if the zones that `is_dropped` marks had no capacity.
    pub(crate) fn without(&self, is_dropped: &[bool], regions: Option<&Regions>) -> Self {
        let zones = self.zones.iter().zip(is_dropped);
        let capacity = zones.map(|(zone, is_dropped)| if *is_dropped { 0 } else { zone.capacity });
        Self::new(
            &capacity.collect::<Vec<_>>(),
            regions,
            self.threshold,
            self.spread,
        )
    }

    /// The floor of these zones alone, numbered from 0.
    pub(crate) fn of_zones(&self, numbers: &[u16]) -> Self {
        let zones = numbers
            .iter()
            .filter_map(|zone| self.zones.get(usize::from(*zone)));
        Self {
            zones: zones.copied().collect(),
            ..*self
        }
    }

    /// The fewest endpoints that must serve `zone`, if its region has `endpoints`.
    pub(crate) fn of(&self, zone: usize, endpoints: u32) -> u32 {
        let Some(zone) = self.zones.get(zone) else {
            return 0;
        };
        if zone.capacity == 0 {
            return 0;
        }
        if zone.uses_all {
            return endpoints;
        }
        let by_capacity = match self.threshold {
            Some(threshold) => {
                let own = minimum(zone.capacity, zone.region_capacity, endpoints, threshold);
                own.min(minimum(1, zone.region_zones, endpoints, threshold))
            }
            None => 0,
        };
        let by_spread = (u64::from(endpoints) * u64::from(self.spread)).div_ceil(100);
        by_capacity.max(by_spread.try_into().unwrap_or(endpoints))
    }

    /// Whether the hints of one region's endpoints give each zone its floor.
    pub(crate) fn holds(&self, hints: &Evaluation<'_>) -> bool {
        self.holds_in_regions(hints, |_| hints.endpoints())
    }

    /// Like [`Self::holds`], for hints that span regions. `endpoints_in` counts the endpoints of a region.
    pub(crate) fn holds_in_regions(
        &self,
        hints: &Evaluation<'_>,
        endpoints_in: impl Fn(usize) -> u32,
    ) -> bool {
        let mut zones = self.zones.iter().enumerate();
        zones.all(|(zone, share)| hints.serving(zone) >= self.of(zone, endpoints_in(share.region)))
    }
}
