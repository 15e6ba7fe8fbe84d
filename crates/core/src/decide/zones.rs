//! The zones and their weights for one Service.

use std::borrow::Cow;
use std::sync::Arc;

use crate::cluster::name_hash::NameHash;
use crate::cluster::store::MeasuredCapacity;
use crate::planner::zone_weights::ZoneWeights;

/// The zones with capacity, indexed by zone number and weighted for one Service.
#[derive(Debug)]
pub struct Zones<'a> {
    capacity: &'a MeasuredCapacity,
    /// Each zone's capacity, or its weight in `zonewise.dev/zone-weights`; 0 for a zone without traffic.
    pub weights: Cow<'a, [u64]>,
}

impl<'a> Zones<'a> {
    /// Weights the zones by `zone_weights` if given, otherwise by capacity.
    pub fn of(capacity: &'a MeasuredCapacity, zone_weights: Option<&ZoneWeights>) -> Self {
        let weights = zone_weights.map_or(Cow::Borrowed(&*capacity.weights), |weights| {
            let zones = capacity.capacity.zones.iter();
            zones.map(|zone| weights.of(&zone.name)).collect()
        });
        Self { capacity, weights }
    }

    /// The zone's number; `None` if the zone is unknown or has no traffic.
    pub fn number(&self, zone: NameHash) -> Option<u16> {
        let number = self.capacity.zone_number(zone);
        number.filter(|zone| self.has_weight(*zone))
    }

    /// Whether the zone has a share of the traffic.
    pub fn has_weight(&self, zone: u16) -> bool {
        self.weights[usize::from(zone)] > 0
    }

    /// The first zone with a share of the traffic, or 0 if there is none.
    pub fn first_with_weight(&self) -> u16 {
        let first = self.weights.iter().position(|weight| *weight > 0);
        first.and_then(|zone| zone.try_into().ok()).unwrap_or(0)
    }

    /// Maps a zone number to its name.
    pub fn name(&self, zone: usize) -> Arc<str> {
        self.capacity.capacity.zones[zone].name.clone()
    }
}
