//! The zones and their weights for one Service.

use std::borrow::Cow;
use std::sync::Arc;

use super::snapshot::EndpointZone;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::HintSet;
use crate::cluster::store::MeasuredCapacity;
use crate::planner::allocation::Threshold;
use crate::planner::auto::Origin;
use crate::planner::capacity::Zone;
use crate::planner::floor::Floor;
use crate::planner::regions::Regions;
use crate::planner::zone_set::ZoneSet;
use crate::planner::zone_weights::ZoneWeights;

/// The zones with capacity, indexed by zone number and weighted for one Service.
#[derive(Debug)]
pub struct Zones<'a> {
    capacity: &'a MeasuredCapacity,
    /// Each zone's capacity, or its weight in `zonewise.dev/zone-weights`; 0 for a zone without traffic.
    pub weights: Cow<'a, [u64]>,
    /// It demands nothing without learned weights or a spread.
    pub(in crate::decide) floor: Floor,
    /// The zone whose endpoints the load loop does not lend. It is planned like an isolated one.
    pub(in crate::decide) unlent: Option<u16>,
    /// Set for the zones of one region, which are numbered from 0: the number of each in the cluster, ascending.
    in_cluster: Option<Vec<u16>>,
    /// `None` if all zones are planned as one region.
    regions: Option<&'a Regions>,
}

impl<'a> Zones<'a> {
    /// Weights the zones by `zone_weights` if given, otherwise by capacity.
    pub fn of(capacity: &'a MeasuredCapacity, zone_weights: Option<&ZoneWeights>) -> Self {
        let mut weights = Cow::Borrowed(&*capacity.weights);
        if let Some(zone_weights) = zone_weights {
            // An isolation lists zones without counted nodes too. They send no traffic.
            let weight = |zone: &Zone| {
                if zone.nodes > 0 {
                    zone_weights.of(&zone.name)
                } else {
                    0
                }
            };
            let own: Vec<u64> = capacity.capacity.zones.iter().map(weight).collect();
            // An isolation needs hints, so it falls back to capacity if the weights name no zone with capacity.
            if capacity.isolation.is_empty() || own.iter().any(|weight| *weight > 0) {
                weights = Cow::Owned(own);
            }
        }
        Self {
            capacity,
            weights,
            floor: Floor::default(),
            unlent: None,
            in_cluster: None,
            regions: capacity.regions(),
        }
    }

    /// The same zones as one region. A floor depends on the regions, so it must be added later.
    pub(in crate::decide) fn joined(mut self) -> Self {
        self.regions = None;
        self
    }

    /// Adds the floor of a `spread` in percent, for weights that are not learned.
    pub(in crate::decide) fn with_spread(mut self, spread: u8) -> Self {
        if spread > 0 {
            self.floor = Floor::new(&self.capacity.weights, self.regions(), None, spread);
            self.weigh_every_zone();
        }
        self
    }

    /// Adds the floor that learned weights need. `spread` is in percent.
    pub(in crate::decide) fn with_floor(mut self, threshold: Threshold, spread: u8) -> Self {
        let capacity = &self.capacity.weights;
        self.floor = Floor::new(capacity, self.regions(), Some(threshold), spread);
        self.weigh_every_zone();
        self
    }

    /// A zone can have capacity but no weight. It then uses all endpoints, which is safe in one region. With several, it
    /// needs some weight to get its floor within its region.
    fn weigh_every_zone(&mut self) {
        if self.regions().is_none() {
            return;
        }
        let capacity = &self.capacity.weights;
        for (weight, capacity) in self.weights.to_mut().iter_mut().zip(capacity) {
            if *weight == 0 && *capacity > 0 {
                *weight = 1;
            }
        }
    }

    /// The same zones, with no traffic from those that `is_dropped` marks by number.
    pub(in crate::decide) fn without(&self, is_dropped: &[bool]) -> Self {
        let weights = self.weights.iter().zip(is_dropped);
        let weights = weights.map(|(weight, is_dropped)| if *is_dropped { 0 } else { *weight });
        Self {
            capacity: self.capacity,
            weights: weights.collect(),
            floor: self.floor.without(is_dropped, self.regions()),
            unlent: None,
            in_cluster: self.in_cluster.clone(),
            regions: self.regions,
        }
    }

    /// The zone's number; `None` if the zone is unknown or has no traffic.
    pub fn number(&self, zone: NameHash) -> Option<u16> {
        self.own_number(self.capacity.zone_number(zone)?)
    }

    /// Converts a zone's number in the cluster; `None` if the zone has no traffic or is in another region.
    fn own_number(&self, zone: u16) -> Option<u16> {
        match &self.in_cluster {
            None if self.has_weight(zone) => Some(zone),
            None => None,
            Some(numbers) => numbers.binary_search(&zone).ok()?.try_into().ok(),
        }
    }

    /// The reverse of [`Self::own_number`].
    pub(in crate::decide) fn cluster_number(&self, zone: u16) -> u16 {
        match &self.in_cluster {
            Some(numbers) => numbers[usize::from(zone)],
            None => zone,
        }
    }

    /// Converts hints to zone numbers and drops zones without traffic.
    pub(in crate::decide) fn zone_set(&self, hints: &HintSet) -> ZoneSet {
        match hints.zones() {
            [only] => self.number(*only).into(),
            zones => zones.iter().filter_map(|zone| self.number(*zone)).collect(),
        }
    }

    /// Drops the zones without traffic.
    pub(in crate::decide) fn with_traffic(&self, hint: &ZoneSet) -> ZoneSet {
        let zones = hint.zones().iter().copied();
        if zones.clone().all(|zone| self.has_weight(zone)) {
            return *hint;
        }
        zones.filter(|zone| self.has_weight(*zone)).collect()
    }

    /// The origin of an endpoint in `zone`: `Uncounted` if the zone is unknown, or has no capacity or weight.
    pub(in crate::decide) fn origin(&self, zone: EndpointZone) -> Origin {
        if let Some(zone) = zone.counted()
            && let Some(number) = self.own_number(zone)
        {
            return Origin::Zone(number);
        }
        Origin::Uncounted
    }

    /// Whether the zone has a share of the traffic.
    pub fn has_weight(&self, zone: u16) -> bool {
        self.weights[usize::from(zone)] > 0
    }

    /// The zones with a share of the traffic.
    pub fn with_weight(&self) -> impl Iterator<Item = u16> {
        let zones = (0..).take(self.weights.len());
        zones.filter(|zone| self.has_weight(*zone))
    }

    /// `None` if all zones are in one region, or are planned as one.
    pub fn regions(&self) -> Option<&'a Regions> {
        self.regions
    }

    /// The zones with traffic in each region. They have their own numbers, so that the cost of planning a region does
    /// not depend on the other regions.
    pub(in crate::decide) fn by_region(&self, regions: &Regions) -> Vec<Self> {
        let mut numbers = vec![Vec::new(); regions.names.len()];
        for zone in self.with_weight() {
            numbers[usize::from(regions.by_zone[usize::from(zone)])].push(zone);
        }
        let zones = |numbers: Vec<u16>| Self {
            capacity: self.capacity,
            weights: numbers
                .iter()
                .map(|zone| self.weights[usize::from(*zone)])
                .collect(),
            floor: self.floor.of_zones(&numbers),
            unlent: None,
            in_cluster: Some(numbers),
            regions: self.regions,
        };
        numbers.into_iter().map(zones).collect()
    }

    /// Maps a zone number to its name.
    pub fn name(&self, zone: usize) -> Arc<str> {
        let zone = match &self.in_cluster {
            Some(numbers) => numbers[zone].into(),
            None => zone,
        };
        self.capacity.capacity.zones[zone].name.clone()
    }
}
