//! Stores Nodes and measures their capacity.

use std::sync::Arc;

use jiff::Timestamp;

use super::Writer;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::{Node, Wire as _};
use crate::cluster::records::node::NodeRecord;
use crate::cluster::records::provider::Provider;
use crate::cluster::records::rewrites::KubernetesCapacity;
use crate::cluster::store::capacity::NodeFacts;
use crate::cluster::store::{MeasuredCapacity, Resource, freeze};
use crate::planner::capacity;

impl Writer {
    /// Another name of [`Self::apply_node`] in the library's published interface.
    pub fn apply_hosted_node(&mut self, wire: &Node<Box<str>>, now: Timestamp) {
        self.apply_node(wire, now);
    }

    /// Adds or updates a Node, and marks the capacity as stale if its record changed.
    pub fn apply_node(&mut self, wire: &Node<Box<str>>, now: Timestamp) {
        let mut record = NodeRecord::read(wire, &self.cluster.options.store.nodes, now);
        let name = record.node.name.clone();
        self.report_malformed(Resource::Nodes, &name, wire.malformed_field());
        if let Some(zone) = &mut record.node.zone {
            self.zones.share(zone);
        }

        let known = self.nodes.get(&name).map(|known| &**known);
        record.carry_over(known, &self.cluster.options.store.nodes, now);
        // Most updates of a Node are heartbeats, which leave its record as it is.
        if known != Some(&record) {
            self.capacity_is_stale = true;
        }
        let has_moved = known.is_some_and(|known| known.node.zone != record.node.zone);

        self.cluster.note_node(&record.node);
        self.nodes.insert(name.into(), record.into());
        // Endpoints without a zone move with their node, even if it adds no capacity.
        if has_moved {
            self.cluster.tables.changes.note_capacity();
        }
    }

    /// Removes a Node.
    pub fn remove_node(&mut self, name: &str) {
        self.nodes.remove(name);
        let zoned = &self.cluster.tables.zoned_nodes;
        zoned.pin().remove(&NameHash::of(name));
        self.capacity_is_stale = true;
    }

    /// Recomputes capacity if nodes or the isolation changed, or a grace period or an isolation ended. Returns when the
    /// next one ends.
    pub fn update_capacity(&mut self, now: Timestamp) -> Option<Timestamp> {
        // An incomplete list would give wrong shares.
        if !self.nodes_listed {
            return self.settles_at;
        }
        let is_due = self.settles_at.is_some_and(|at| at <= now);
        if !is_due && !self.capacity_is_stale {
            return self.settles_at;
        }

        for record in self.nodes.values_mut() {
            let had_zone = record.node.zone.is_some();
            record.expire_grace(now);
            // The grace period of a lost zone label has ended, so the node's endpoints lose that zone too.
            if had_zone && record.node.zone.is_none() {
                self.cluster.note_node(&record.node);
            }
        }

        self.capacity_is_stale = false;
        self.measure(now);
        self.measure_as_kubernetes();
        self.index_addresses();
        self.note_provider();

        let graces = self.records().filter_map(NodeRecord::settles_at);
        let expiry = self.cluster.tables.capacity.load().isolation.next_expiry();
        self.settles_at = graces.chain(expiry).min();
        self.settles_at
    }

    fn records(&self) -> impl Iterator<Item = &NodeRecord> + Clone {
        self.nodes.values().map(|record| &**record)
    }

    /// Publishes the capacity at `now`, and reports it if it can change a decision or advice.
    fn measure(&mut self, now: Timestamp) {
        let without_nodes = self.zones_without_nodes();
        let nodes = self.nodes.values().map(|record| &**record);
        let mut result = freeze::measure(
            nodes.clone(),
            self.cluster.options.store.nodes.capacity,
            self.cluster.options.store.freeze_not_ready,
            self.freeze,
            now,
        );
        self.freeze = result.freeze;

        let isolation = self.isolation.clone().at(now);
        if !isolation.is_empty() {
            // Hints must name an isolated zone, and each zone that can have clients.
            let is_isolated = |zone: &str| isolation.until(zone).is_some();
            let all = nodes.clone().map(|record| &record.node);
            let named =
                all.filter(|node| node.ready || node.zone.as_deref().is_some_and(is_isolated));
            result.capacity.add_empty_zones(named);
        }

        let mut next = MeasuredCapacity::new(result.capacity, result.frozen);
        next.isolation = isolation;
        next.facts = NodeFacts::of(nodes.clone(), &next, self.freeze);
        next.index_all_zones(nodes.clone().map(|record| &record.node), &without_nodes);
        next.index_regions(nodes.map(|record| &record.node));

        let current = self.cluster.tables.capacity.load_full();
        if next == *current {
            return;
        }

        let freeze_changed = next.frozen != current.frozen;
        if freeze_changed {
            let state = if next.frozen {
                "frozen: too many nodes are NotReady at once"
            } else {
                "no longer frozen"
            };
            let not_ready = capacity::not_ready(&next.capacity);
            tracing::warn!(frozen = next.frozen, not_ready, "capacity is {state}");
        }
        let isolation_changed = next.isolation != current.isolation;
        if isolation_changed {
            tracing::warn!(isolated = %next.isolation, "the isolated zones changed");
        }

        // Other details, such as the list of ignored nodes, are published without a new evaluation of every Service.
        let has_changed = freeze_changed
            || isolation_changed
            || next.zones_without_nodes != current.zones_without_nodes
            || next.node_regions != current.node_regions
            || next.facts.affects_services(&current.facts)
            || next.capacity.zones != current.capacity.zones
            || next.capacity.insufficient != current.capacity.insufficient;
        self.cluster.tables.capacity.store(Arc::new(next));
        if has_changed {
            self.cluster.tables.changes.note_capacity();
        }
    }

    fn index_addresses(&self) {
        let mut all = Vec::new();
        for record in self.records() {
            all.extend_from_slice(&record.addresses);
        }
        all.sort_unstable();
        self.cluster.tables.node_addresses.store(Arc::new(all));
    }

    fn note_provider(&self) {
        let provider = Provider::of_most(self.records().filter_map(|record| record.provider));
        self.cluster.tables.provider.store(Arc::new(provider));
    }

    fn measure_as_kubernetes(&self) {
        let next = Arc::new(KubernetesCapacity::measure(self.records()));
        let before = self.cluster.tables.kubernetes_capacity.swap(next.clone());
        if before != next {
            self.cluster.tables.changes.note_kubernetes_capacity();
        }
    }
}
