//! Numbers for the zones that have nodes or endpoints but no capacity, so that a hint can name
//! them. No plan counts these zones.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::MeasuredCapacity;
use crate::cluster::parse::name_hash::NameHash;
use crate::planner::capacity::{CapacityNode, MAX_ZONES, Zone};
use crate::planner::quantity::Millicores;

/// A reserved zone name. No client runs there, so an endpoint with this hint gets no traffic. An
/// endpoint without any hint would make kube-proxy ignore the hints of all others.
const NOWHERE: &str = "zonewise-nowhere";

impl MeasuredCapacity {
    /// Numbers the zones of all `nodes`, those `without_nodes`, and [`NOWHERE`]. Zones without
    /// capacity come last, so that the others keep their numbers.
    pub(in crate::cluster::store) fn index_all_zones<'a>(
        &mut self,
        nodes: impl Iterator<Item = &'a CapacityNode>,
        without_nodes: &'a [Arc<str>],
    ) {
        let mut has_ready_node: BTreeMap<&Arc<str>, bool> = BTreeMap::new();
        for node in nodes {
            if let Some(zone) = &node.zone {
                *has_ready_node.entry(zone).or_default() |= node.ready;
            }
        }
        if has_ready_node.len() > MAX_ZONES {
            return;
        }
        for zone in without_nodes {
            has_ready_node.entry(zone).or_default();
            self.zones_without_nodes.insert(NameHash::of(zone));
        }

        let nowhere = Arc::from(NOWHERE);
        let names = has_ready_node.keys().copied().chain([&nowhere]);
        self.all_zones = Some(Arc::new(self.with_empty_zones(names)));
        for (zone, is_ready) in has_ready_node {
            if is_ready && let Some(number) = self.hint_number(NameHash::of(zone)) {
                self.ready_zones.push(number);
            }
        }
    }

    fn with_empty_zones<'a>(&self, names: impl Iterator<Item = &'a Arc<str>>) -> Self {
        let mut capacity = self.capacity.clone();
        for name in names {
            if self.zone_number(NameHash::of(name)).is_some() {
                continue;
            }
            capacity.zones.push(Zone {
                name: name.clone(),
                cpu: Millicores(0),
                nodes: 0,
            });
            // The zone has no traffic, so any region will do.
            if let Some(regions) = &mut capacity.regions {
                regions.by_zone.push(0);
            }
        }
        Self {
            isolation: self.isolation.clone(),
            ..Self::new(capacity, self.frozen)
        }
    }

    /// Like [`Self::zone_number`], for any zone that has a node or a pod.
    pub(crate) fn hint_number(&self, zone: NameHash) -> Option<u16> {
        self.all_zones.as_deref().unwrap_or(self).zone_number(zone)
    }

    /// The [number](Self::hint_number) of [`NOWHERE`]. `None` if the cluster has too many zones.
    pub(crate) fn nowhere(&self) -> Option<u16> {
        self.hint_number(NameHash::of(NOWHERE))
    }

    /// The capacity that has all of these [numbers](Self::hint_number).
    pub(crate) fn covering(self: &Arc<Self>, mut numbers: impl Iterator<Item = u16>) -> &Arc<Self> {
        if let Some(all) = &self.all_zones
            && numbers.any(|zone| usize::from(zone) >= self.weights.len())
        {
            return all;
        }
        self
    }
}
