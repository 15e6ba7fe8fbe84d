//! The cache of cluster objects. It has one writer and any number of readers, with no lock between them.

mod bypass;
pub(super) mod caller_spread;
mod capacity;
pub mod changes;
pub(super) mod freeze;
mod options;
mod pod_names;
pub mod pod_set;
pub mod routed;
mod service_state;
mod update;
mod writer;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arc_swap::{ArcSwap, ArcSwapOption};
use strum::IntoStaticStr;

pub use self::bypass::Bypass;
pub use self::capacity::MeasuredCapacity;
use self::changes::Changes;
pub use self::options::{ClusterOptions, StoreRules};
use self::pod_names::PodNames;
pub use self::service_state::ServiceState;
pub use self::update::{ServiceUpdate, SliceUpdate};
pub use self::writer::Writer;
use super::metadata::annotations::InvalidValue;
use super::parse::name_hash::NameHash;
use super::parse::selector::{HashedLabels, Selector};
use super::records::namespace::NamespaceRecord;
use super::records::provider::Provider;
use super::records::rewrites::{KubernetesCapacity, Rewrites, ServiceRewrites};
use super::records::slice::Address;
use crate::planner::capacity::{CapacityNode, Cpu};
use crate::planner::counts::ratio;

type FastMap<K, V> = papaya::HashMap<K, V, foldhash::fast::RandomState>;

/// A calling Service and a Service that it calls. Both are identified by `namespace/name`.
pub(super) type Dependency = (NameHash, Arc<str>);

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

    /// The plural name, used in URLs and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    fn kind(self) -> &'static str {
        match self {
            Self::Nodes => "Node",
            Self::Namespaces => "Namespace",
            Self::Services => "Service",
            Self::EndpointSlices => "EndpointSlice",
        }
    }
}

/// The read side of the store.
#[derive(Debug, Default)]
pub struct Cluster {
    options: ClusterOptions,
    tables: Arc<Tables>,
    /// Each call of [`Self::assuming`] adds a layer, which hides the earlier ones and the cache.
    /// Copies share the layers, because a report makes a copy for each Service.
    assumed: Vec<Arc<AssumedStates>>,
    /// The records from [`Self::assuming_namespaces`], which hide the cached ones.
    assumed_namespaces: Arc<BTreeMap<Box<str>, Arc<NamespaceRecord>>>,
}

type AssumedStates = BTreeMap<Arc<str>, Arc<ServiceState>>;

/// What the writer keeps up to date.
#[derive(Debug, Default)]
struct Tables {
    capacity: ArcSwap<MeasuredCapacity>,
    kubernetes_capacity: ArcSwap<KubernetesCapacity>,
    invalid_isolation: ArcSwapOption<InvalidValue>,
    services: FastMap<Arc<str>, Arc<ServiceState>>,
    /// Separate from `services`, so that a label change invalidates no evaluation.
    service_labels: FastMap<NameHash, HashedLabels>,
    /// By the `namespace/name` of a slice. Separate from `services`, because no decision reads it.
    pod_names: FastMap<NameHash, PodNames>,
    /// The sorted `namespace/name` of the headless Services that have a pod, by its namespace.
    headless: FastMap<(NameHash, bypass::Pod), Vec<Arc<str>>>,
    /// Only Namespaces with a non-empty record.
    namespaces: FastMap<Box<str>, Arc<NamespaceRecord>>,
    namespace_labels: FastMap<NameHash, HashedLabels>,
    namespace_uids: FastMap<NameHash, NameHash>,
    /// Whether any Service or Namespace has had a UID.
    has_uids: AtomicBool,
    zoned_nodes: FastMap<NameHash, ZonedNode>,
    /// Sorted.
    node_addresses: ArcSwap<Vec<Address>>,
    provider: ArcSwap<Option<Provider>>,
    synced: [AtomicBool; Resource::ALL.len()],
    unreadable: [AtomicU64; Resource::ALL.len()],
    changes: Changes,
}

/// What an endpoint needs to know of its node.
#[derive(Debug)]
struct ZonedNode {
    name: Box<str>,
    zone: NameHash,
    cores: Option<f64>,
}

impl Cluster {
    /// The settings that the cluster was created with.
    pub fn options(&self) -> &ClusterOptions {
        &self.options
    }

    fn note_node(&self, node: &CapacityNode) {
        let nodes = self.tables.zoned_nodes.pin();
        let name = NameHash::of(&node.name);
        let cores = match node.cpu {
            Cpu::Millicores(cpu) if node.cpu.counts() => Some(ratio(cpu.0, 1000)),
            _ => None,
        };
        let Some(zone) = node.zone.as_deref().map(NameHash::of) else {
            nodes.remove(&name);
            return;
        };
        let zoned = ZonedNode {
            name: node.name.clone(),
            zone,
            cores,
        };
        nodes.insert(name, zoned);
    }

    /// The store's copy of a Service's `namespace/name`, or a new copy. Maps that are keyed by Service share it.
    pub fn shared_name(&self, name: &str) -> Arc<str> {
        let services = self.tables.services.pin();
        match services.get_key_value(name) {
            Some((shared, _)) => shared.clone(),
            None => name.into(),
        }
    }

    /// The current capacity.
    pub fn capacity(&self) -> Arc<MeasuredCapacity> {
        self.tables.capacity.load_full()
    }

    /// The first invalid entry of the annotation that isolates zones.
    pub fn invalid_isolation(&self) -> Option<Arc<InvalidValue>> {
        self.tables.invalid_isolation.load_full()
    }

    /// The capacity that Kubernetes' EndpointSlice controller uses.
    pub fn kubernetes_capacity(&self) -> Arc<KubernetesCapacity> {
        self.tables.kubernetes_capacity.load_full()
    }

    /// What that controller rewrites when it syncs the Service `namespace/name`.
    pub fn rewrites(&self, key: &str) -> ServiceRewrites {
        if let Some(state) = self.service(key)
            && let Some(service) = &state.service
        {
            return ServiceRewrites::of(
                service,
                &state.slices,
                &self.tables.kubernetes_capacity.load(),
            );
        }
        ServiceRewrites::default()
    }

    /// The sum of [`Self::rewrites`] for all Services.
    pub fn all_rewrites(&self) -> Rewrites {
        self.service_names()
            .iter()
            .map(|name| self.rewrites(name))
            .collect()
    }

    /// The current state of a Service, by `namespace/name`.
    pub fn service(&self, key: &str) -> Option<Arc<ServiceState>> {
        if let Some(state) = self.assumed.iter().rev().find_map(|it| it.get(key)) {
            return Some(state.clone());
        }
        self.tables.services.pin().get(key).cloned()
    }

    /// A copy for a question of "what if", in which these Services have other states. It shares the
    /// cache, but no other reader sees the changes.
    #[must_use]
    pub fn assuming(
        &self,
        changes: impl IntoIterator<Item = (Arc<str>, Arc<ServiceState>)>,
    ) -> Self {
        let mut copy = self.with_options(self.options.clone());
        copy.assumed.push(Arc::new(changes.into_iter().collect()));
        copy
    }

    /// Like [`Self::assuming`], for the settings of Namespaces.
    #[must_use]
    pub fn assuming_namespaces(
        &self,
        changes: impl IntoIterator<Item = (Box<str>, Arc<NamespaceRecord>)>,
    ) -> Self {
        let mut copy = self.with_options(self.options.clone());
        Arc::make_mut(&mut copy.assumed_namespaces).extend(changes);
        copy
    }

    /// A copy that shares the cache, and decides by other `options`.
    #[must_use]
    pub fn with_options(&self, options: ClusterOptions) -> Self {
        Self {
            options,
            tables: self.tables.clone(),
            assumed: self.assumed.clone(),
            assumed_namespaces: self.assumed_namespaces.clone(),
        }
    }

    /// Whether the Service `namespace/name` exists and its labels match `selector`.
    pub fn service_matches(&self, key: &str, selector: &Selector) -> bool {
        let all = self.tables.service_labels.pin();
        let labels = all.get(&NameHash::of(key));
        labels.is_some_and(|labels| selector.matches(labels))
    }

    /// The names of the pods in the slices of the Service `namespace/name`. A name can repeat.
    pub fn pod_names(&self, key: &str) -> Vec<String> {
        let namespace = super::split(key).0;
        let by_slice = self.tables.pod_names.pin();
        let state = self.service(key).unwrap_or_default();
        let slices = state.slices.iter();
        slices
            .filter_map(|it| by_slice.get(&NameHash::of(&format!("{namespace}/{}", it.name))))
            .flat_map(PodNames::iter)
            .collect()
    }

    /// The settings of a Namespace, if it has any.
    pub fn namespace(&self, name: &str) -> Option<Arc<NamespaceRecord>> {
        if let Some(record) = self.assumed_namespaces.get(name) {
            return Some(record.clone());
        }
        self.tables.namespaces.pin().get(name).cloned()
    }

    /// Whether any Namespace selects a heuristic, or says anything else about the topology.
    pub fn has_namespace_opt_in(&self) -> bool {
        let cached = self.tables.namespaces.pin();
        let mut all = cached.values().chain(self.assumed_namespaces.values());
        all.any(|it| it.annotations.heuristic.is_some() || it.annotations.topology_mode.is_some())
    }

    /// The sorted names of the cached Namespaces whose settings match.
    pub fn namespaces_where(&self, matches: impl Fn(&NamespaceRecord) -> bool) -> Vec<Box<str>> {
        let cached = self.tables.namespaces.pin();
        let matching = cached.iter().filter(|(_, record)| matches(record));
        let mut names: Vec<Box<str>> = matching.map(|(name, _)| Box::from(&**name)).collect();
        names.sort();
        names
    }

    /// The labels of a Namespace, if it exists.
    pub fn namespace_labels(&self, name: &str) -> Option<HashedLabels> {
        self.tables
            .namespace_labels
            .pin()
            .get(&NameHash::of(name))
            .cloned()
    }

    /// The hash of a Namespace's UID, if the Namespace exists and has one.
    pub(crate) fn namespace_uid(&self, name: &str) -> Option<NameHash> {
        let all = self.tables.namespace_uids.pin();
        all.get(&NameHash::of(name)).copied()
    }

    /// False for files without UIDs.
    pub(crate) fn has_uids(&self) -> bool {
        self.tables.has_uids.load(Ordering::Acquire)
    }

    /// The writer calls this before it stores the object with this `uid`.
    fn note_uid(&self, uid: &str) {
        if !uid.is_empty() {
            self.tables.has_uids.store(true, Ordering::Release);
        }
    }

    /// Whether any Node is in this zone, including Nodes that do not count toward capacity.
    pub fn has_zone(&self, zone: &str) -> bool {
        self.node_zones().contains(&NameHash::of(zone))
    }

    /// The zones of all Nodes, for more than one question like [`Self::has_zone`].
    pub fn node_zones(&self) -> HashSet<NameHash> {
        self.tables
            .zoned_nodes
            .pin()
            .values()
            .map(|it| it.zone)
            .collect()
    }

    /// The sorted `namespace/name` of every Service that exists or that a slice refers to.
    pub fn service_names(&self) -> Vec<Arc<str>> {
        let mut names: Vec<_> = self.tables.services.pin().keys().cloned().collect();
        names.sort_unstable();
        names
    }

    /// The zone of a node, if the node is cached and has a zone.
    pub fn zone_of_node(&self, node: NameHash) -> Option<NameHash> {
        Some(self.tables.zoned_nodes.pin().get(&node)?.zone)
    }

    /// The name of such a node.
    pub fn name_of_node(&self, node: NameHash) -> Option<Box<str>> {
        Some(self.tables.zoned_nodes.pin().get(&node)?.name.clone())
    }

    /// The allocatable CPU of such a node.
    pub(crate) fn cores_of_node(&self, node: NameHash) -> Option<f64> {
        self.tables.zoned_nodes.pin().get(&node)?.cores
    }

    /// Whether a pod with this address is on the host network of a Node.
    pub fn is_node_address(&self, address: Address) -> bool {
        self.tables
            .node_addresses
            .load()
            .binary_search(&address)
            .is_ok()
    }

    /// The provider of the most nodes.
    pub fn provider(&self) -> Option<Provider> {
        **self.tables.provider.load()
    }

    /// Change notifications for the controller and the status API.
    pub fn changes(&self) -> &Changes {
        &self.tables.changes
    }

    /// Whether the initial list of a resource is complete.
    pub fn has_synced(&self, resource: Resource) -> bool {
        self.tables.synced[resource as usize].load(Ordering::Acquire)
    }

    /// Whether the initial lists of all resources are complete.
    pub fn all_synced(&self) -> bool {
        let mut all = Resource::ALL.into_iter();
        all.all(|resource| self.has_synced(resource))
    }

    /// The number of malformed objects received since startup.
    pub fn unreadable_objects(&self, resource: Resource) -> u64 {
        self.tables.unreadable[resource as usize].load(Ordering::Relaxed)
    }
}
