//! The cache of cluster objects. It has one writer and any number of readers, with no lock between them.

mod writer;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arc_swap::ArcSwap;
use strum::IntoStaticStr;

pub use self::writer::{StoreRules, Writer};
use super::changes::Changes;
use super::key::Key;
use super::namespace::NamespaceRecord;
use super::service::ServiceRecord;
use super::slices::Slices;
use crate::planner::capacity::{self, Capacity};

type FastMap<K, V> = papaya::HashMap<K, V, foldhash::fast::RandomState>;

/// A kind of object that is watched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Resource {
    /// Nodes.
    Nodes,
    /// Namespaces.
    Namespaces,
    /// Services.
    Services,
    /// EndpointSlices.
    EndpointSlices,
}

impl Resource {
    /// Every watched resource.
    pub const ALL: [Self; 4] = [
        Self::Nodes,
        Self::Namespaces,
        Self::Services,
        Self::EndpointSlices,
    ];

    /// The plural in URLs and metrics.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// Capacity with the lookup tables that decisions need.
#[derive(Debug, Default)]
pub struct MeasuredCapacity {
    /// The zones, and the nodes that are ignored or lack a zone or CPU.
    pub capacity: Capacity,
    /// The weights of the zones' shares, in zone order.
    pub weights: Box<[u64]>,
    /// Whether capacity is frozen because many nodes are NotReady.
    pub frozen: bool,
    /// The zones' keys, in zone order.
    keys: Box<[Key]>,
    /// Zone numbers by key, sorted.
    by_key: Box<[(Key, u16)]>,
}

impl MeasuredCapacity {
    pub(crate) fn new(capacity: Capacity, frozen: bool) -> Self {
        let keys: Box<[Key]> = capacity.zones.iter().map(|z| Key::of(&z.name)).collect();
        let mut by_key: Box<[_]> = keys.iter().copied().zip(0u16..).collect();
        by_key.sort_unstable();
        Self {
            keys,
            weights: capacity.weights().into(),
            by_key,
            frozen,
            capacity,
        }
    }

    /// The name hash of a zone with counted capacity.
    ///
    /// # Panics
    /// For a number that no zone has.
    pub fn zone_key(&self, number: u16) -> Key {
        self.keys[usize::from(number)]
    }

    /// The number of a zone with counted capacity.
    pub fn zone_number(&self, zone: Key) -> Option<u16> {
        let place = self.by_key.binary_search_by_key(&zone, |(key, _)| *key);
        Some(self.by_key[place.ok()?].1)
    }
}

/// A Service and its slices.
#[derive(Debug, Default, Clone)]
pub struct ServiceState {
    /// `None` if only slices of the Service are cached.
    pub service: Option<Arc<ServiceRecord>>,
    /// The slices of all address types.
    pub slices: Slices,
    /// The last logged decision for each address type, encoded by `webhook::decision_log`.
    pub last_logged: Arc<[AtomicU64; 3]>,
}

impl ServiceState {
    /// The same Service with other slices.
    #[must_use]
    pub fn with_slices(&self, slices: Slices) -> Self {
        Self {
            service: self.service.clone(),
            slices,
            last_logged: self.last_logged.clone(),
        }
    }
}

/// The read side of the store.
#[derive(Debug, Default)]
pub struct Cluster {
    capacity: ArcSwap<MeasuredCapacity>,
    services: FastMap<Box<str>, Arc<ServiceState>>,
    /// Only Namespaces with a non-empty record.
    namespaces: FastMap<Box<str>, Arc<NamespaceRecord>>,
    zones_of_nodes: FastMap<Key, Key>,
    synced: [AtomicBool; Resource::ALL.len()],
    unreadable: [AtomicU64; Resource::ALL.len()],
    changes: Changes,
}

impl Cluster {
    fn note_zone(&self, node: &capacity::CapacityNode) {
        let zones = self.zones_of_nodes.pin();
        match &node.zone {
            Some(zone) => zones.insert(Key::of(&node.name), Key::of(zone)),
            None => zones.remove(&Key::of(&node.name)),
        };
    }

    /// The current capacity.
    pub fn capacity(&self) -> Arc<MeasuredCapacity> {
        self.capacity.load_full()
    }

    /// The current state of a Service, by `namespace/name`.
    pub fn service(&self, key: &str) -> Option<Arc<ServiceState>> {
        self.services.pin().get(key).cloned()
    }

    /// The settings of a Namespace, if it has any.
    pub fn namespace(&self, name: &str) -> Option<Arc<NamespaceRecord>> {
        self.namespaces.pin().get(name).cloned()
    }

    /// Whether any Node is in a zone of this name, counted or not.
    pub fn has_zone(&self, zone: &str) -> bool {
        let key = Key::of(zone);
        let zones = self.zones_of_nodes.pin();
        zones.values().any(|zone| *zone == key)
    }

    /// The sorted `namespace/name` of every Service that exists or that a slice refers to.
    pub fn service_names(&self) -> Vec<Box<str>> {
        let mut names: Vec<_> = self.services.pin().keys().cloned().collect();
        names.sort_unstable();
        names
    }

    /// The zone of a node, where both are known.
    pub fn zone_of_node(&self, node: Key) -> Option<Key> {
        self.zones_of_nodes.pin().get(&node).copied()
    }

    /// Change notifications for the controller.
    pub fn changes(&self) -> &Changes {
        &self.changes
    }

    /// Whether the initial list of a resource is complete.
    pub fn has_synced(&self, resource: Resource) -> bool {
        self.synced[resource as usize].load(Ordering::Acquire)
    }

    /// Whether the initial lists of all resources are complete.
    pub fn all_synced(&self) -> bool {
        let mut all = Resource::ALL.into_iter();
        all.all(|resource| self.has_synced(resource))
    }

    /// The number of malformed objects received since startup.
    pub fn unreadable_objects(&self, resource: Resource) -> u64 {
        self.unreadable[resource as usize].load(Ordering::Relaxed)
    }
}
