//! Applies lists and watch events to the store.

mod callers;
mod endpoint_zones;
mod epoch_map;
mod isolation;
mod namespaces;
mod nodes;
mod services;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use jiff::Timestamp;

use self::epoch_map::EpochMap;
use super::{Cluster, ClusterOptions, Dependency, Resource, StoreRules};
use crate::cluster::metadata::isolation::Isolation;
use crate::cluster::parse::interner::Interner;
use crate::cluster::records::node::NodeRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::records::service_facts::ServiceFacts;
use crate::cluster::records::slice::PortKey;
use crate::cluster::store::freeze::Freeze;

/// The only writer of a [`Cluster`].
///
/// Node changes affect capacity only after [`Writer::update_capacity`], so a batch of changes recomputes it once.
#[derive(Debug, Default)]
pub struct Writer {
    cluster: Arc<Cluster>,
    /// Boxed, because up to half of a hash table is empty.
    nodes: EpochMap<Box<NodeRecord>>,
    namespaces: EpochMap<()>,
    services: EpochMap<()>,
    /// The Service of each slice.
    slices: EpochMap<Option<Arc<str>>>,
    service_records: Interner<ServiceRecord>,
    service_facts: Interner<ServiceFacts>,
    ports: Interner<[PortKey]>,
    port_numbers: Interner<[i64]>,
    zones: Interner<str>,
    /// The zones of the endpoints that name a Node.
    endpoint_zones: BTreeSet<Arc<str>>,
    /// The (caller, callee) pairs from all `zonewise.dev/callers` annotations. A caller need not exist yet.
    dependencies: BTreeSet<Dependency>,
    capacity_is_stale: bool,
    /// The annotation's entries, including those that have expired.
    isolation: Isolation,
    /// When the next grace period of a node or the next isolation ends.
    settles_at: Option<Timestamp>,
    /// Whether the first list of Nodes is complete.
    nodes_listed: bool,
    freeze: Option<Freeze>,
}

impl Writer {
    /// The writer of a new, empty cluster. All options but `rules` have their defaults.
    pub fn new(rules: StoreRules) -> Self {
        Self::with_options(ClusterOptions::new(rules))
    }

    /// The writer of a new, empty cluster.
    pub fn with_options(options: ClusterOptions) -> Self {
        let cluster = Cluster {
            options,
            ..Cluster::default()
        };
        Self {
            cluster: Arc::new(cluster),
            ..Self::default()
        }
    }

    /// A handle for readers.
    pub fn cluster(&self) -> Arc<Cluster> {
        self.cluster.clone()
    }

    /// Starts a full list of a resource.
    pub fn begin(&mut self, resource: Resource) {
        match resource {
            Resource::Nodes => self.nodes.begin(),
            Resource::Namespaces => self.namespaces.begin(),
            Resource::Services => self.services.begin(),
            Resource::EndpointSlices => self.slices.begin(),
        }
    }

    /// Ends a full list and removes the objects that it did not contain.
    pub fn finish(&mut self, resource: Resource, now: Timestamp) {
        let (unseen, remove): (_, fn(&mut Self, &str)) = match resource {
            Resource::Nodes => (self.nodes.unseen(), Self::remove_node),
            Resource::Namespaces => (self.namespaces.unseen(), Self::remove_namespace),
            Resource::Services => (self.services.unseen(), Self::remove_service),
            Resource::EndpointSlices => (self.slices.unseen(), Self::remove_slice),
        };
        for name in unseen {
            remove(self, &name);
        }

        // Capacity is measured after each list of Nodes, even one that is empty or changes nothing.
        if resource == Resource::Nodes {
            self.nodes_listed = true;
            self.capacity_is_stale = true;
        }
        // An isolation and the zones without Nodes must be known before the store counts as synced.
        if resource != Resource::Services {
            self.update_capacity(now);
        }

        self.cluster.tables.synced[resource as usize].store(true, Ordering::Release);
    }

    /// Replaces the contents of the store with the objects that `apply` adds.
    pub fn replace_all(&mut self, now: Timestamp, apply: impl FnOnce(&mut Self)) {
        for resource in Resource::ALL {
            self.begin(resource);
        }
        apply(self);
        for resource in Resource::ALL {
            self.finish(resource, now);
        }
    }

    fn report_malformed(&self, resource: Resource, name: &str, field: Option<&str>) {
        if let Some(field) = field {
            self.cluster.tables.unreadable[resource as usize].fetch_add(1, Ordering::Relaxed);
            tracing::warn!(
                kind = resource.kind(),
                name,
                field,
                "a field has an unexpected type; reading the rest of the object"
            );
        }
    }
}

#[cfg(test)]
mod tests;
