//! The cached capacity.

mod all_zones;
mod node_facts;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

pub(super) use self::node_facts::NodeFacts;
use crate::cluster::metadata::isolation::Isolation;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::HintSet;
use crate::planner::capacity::{self, Capacity};
use crate::planner::regions::Regions;
use crate::planner::zone_set::ZoneSet;

/// Capacity with the lookup tables that decisions need.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MeasuredCapacity {
    /// The zones, and the nodes that are ignored or lack a zone or CPU.
    pub capacity: Capacity,
    /// Each zone's weight, which determines its share of the traffic. Indexed by zone number.
    pub weights: Box<[u64]>,
    /// Whether capacity is frozen because many nodes are NotReady.
    pub frozen: bool,
    /// The isolations that have not expired. They may name zones that have no nodes.
    pub isolation: Isolation,
    /// The name hash of each zone, in zone order.
    hashes: Box<[NameHash]>,
    /// Zone numbers, sorted by name hash.
    by_hash: Box<[(NameHash, u16)]>,
    /// The region of every Node that has one, even an ignored Node. Empty if the cluster is one region.
    pub(super) node_regions: HashMap<NameHash, u16>,
    pub facts: NodeFacts,
    /// The same zones, and then those without capacity. `None` if there are too many zones.
    all_zones: Option<Arc<Self>>,
    /// The [numbers](Self::hint_number) of the zones that have a Ready node, even one that does not count.
    pub(crate) ready_zones: Vec<u16>,
    /// The zones that have endpoints, but no Node at all.
    pub(crate) zones_without_nodes: HashSet<NameHash>,
}

impl MeasuredCapacity {
    pub(crate) fn new(capacity: Capacity, frozen: bool) -> Self {
        let hashes: Box<[_]> = capacity
            .zones
            .iter()
            .map(|zone| NameHash::of(&zone.name))
            .collect();
        let mut by_hash: Box<[_]> = hashes.iter().copied().zip(0..=u16::MAX).collect();
        by_hash.sort_unstable();
        Self {
            hashes,
            weights: capacity.weights().into(),
            by_hash,
            frozen,
            capacity,
            ..Self::default()
        }
    }

    /// Answers "what if", with [`Snapshot::with_capacity`](crate::decide::Snapshot::with_capacity). Unlike
    /// [`Writer::assume_isolation`](super::Writer::assume_isolation), it leaves out zones without capacity.
    #[must_use]
    pub fn with_isolation(&self, isolation: Isolation) -> Self {
        Self {
            isolation,
            ..self.clone()
        }
    }

    /// Records each node's region: the region of its zone, or else the region in its label.
    pub(super) fn index_regions<'a>(
        &mut self,
        nodes: impl Iterator<Item = &'a capacity::CapacityNode>,
    ) {
        let Some(regions) = self.regions() else {
            return;
        };
        let entries = nodes.filter_map(|node| {
            let zone = NameHash::of_present(node.zone.as_deref());
            let region = match zone.and_then(|zone| self.zone_number(zone)) {
                Some(zone) => regions.by_zone[usize::from(zone)],
                None => regions.index(node.region.as_deref()?)?,
            };
            Some((NameHash::of(&node.name), region))
        });
        self.node_regions = entries.collect();
    }

    pub fn is_isolated(&self, zone: u16) -> bool {
        let name = &self.capacity.zones[usize::from(zone)].name;
        self.isolation.until(name).is_some()
    }

    /// `None` if all zones are in one region.
    pub fn regions(&self) -> Option<&Regions> {
        self.capacity.regions.as_ref()
    }

    /// The region of an endpoint's `zone`, or else of its `node`. `None` if it is unknown or the cluster is one region.
    pub fn region_of(&self, zone: Option<u16>, node: Option<NameHash>) -> Option<u16> {
        let regions = self.regions()?;
        match zone {
            Some(zone) => Some(regions.by_zone[usize::from(zone)]),
            None => self.node_regions.get(&node?).copied(),
        }
    }

    /// The name hash of the zone with this number.
    ///
    /// # Panics
    /// If `number` is out of range.
    pub fn zone_hash(&self, number: u16) -> NameHash {
        self.hashes[usize::from(number)]
    }

    /// Converts zone numbers to the hashes that slice records store.
    pub(crate) fn hint_set(&self, zones: &ZoneSet) -> HintSet {
        let numbers = zones.zones().iter();
        numbers.map(|zone| self.zone_hash(*zone)).collect()
    }

    /// The reverse of [`Self::hint_set`]. It drops the zones that have no number.
    pub(crate) fn zone_set(&self, hints: &HintSet) -> ZoneSet {
        let zones = hints.zones().iter();
        zones.filter_map(|zone| self.zone_number(*zone)).collect()
    }

    /// The first zone with counted nodes that none of the `hints` names.
    pub(crate) fn unnamed_zone<'a>(
        &self,
        hints: impl Iterator<Item = &'a HintSet>,
    ) -> Option<usize> {
        let zones = &self.capacity.zones;
        let mut is_named = vec![false; zones.len()];
        let named = hints.flat_map(HintSet::zones);
        for zone in named.filter_map(|zone| self.zone_number(*zone)) {
            is_named[usize::from(zone)] = true;
        }
        (0..zones.len()).find(|&zone| !is_named[zone] && zones[zone].nodes > 0)
    }

    /// The zone's number, which is its index in `capacity.zones`. `None` if none of its nodes counts toward capacity.
    pub fn zone_number(&self, zone: NameHash) -> Option<u16> {
        let index = self.by_hash.binary_search_by_key(&zone, |(hash, _)| *hash);
        let (_, number) = self.by_hash[index.ok()?];
        Some(number)
    }
}
