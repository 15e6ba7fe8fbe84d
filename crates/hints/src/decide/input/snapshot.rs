//! The part of the cache that the decisions on one Service read.

use std::sync::{Arc, LazyLock};

use crate::cluster::metadata::annotations::{Annotations, CpuTarget, InvalidValue, ParseResult};
use crate::cluster::metadata::pick::Pick;
use crate::cluster::metadata::tuning::Tuning;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::records::slice::{EndpointRecord, Location, SliceRecord};
use crate::cluster::store::{Cluster, MeasuredCapacity, ServiceState};

static NO_ANNOTATIONS: LazyLock<Annotations> = LazyLock::new(Annotations::default);

/// The cluster state for the decisions on one Service.
#[derive(Debug, Clone)]
pub struct Snapshot<'a> {
    pub cluster: &'a Cluster,
    pub(in crate::decide) capacity: Arc<MeasuredCapacity>,
    pub(in crate::decide) service: Option<Arc<ServiceState>>,
    namespace: Option<Arc<NamespaceRecord>>,
    /// The newest `zonewise.dev/weights` on the Service's slices: the zone weights computed from its callers.
    pub(in crate::decide) weights: Option<StoredWeights>,
    pub(in crate::decide) synced: bool,
    /// Whether a pod's load is compared with that of all pods, and not only of its region.
    pub(in crate::decide) compares_across_regions: bool,
}

impl<'a> Snapshot<'a> {
    /// Captures the capacity and the state of the Service `namespace/name`.
    pub fn take(cluster: &'a Cluster, service: Option<&str>) -> Self {
        let state = service.and_then(|name| cluster.service(name));
        Self {
            cluster,
            capacity: cluster.capacity(),
            weights: state.as_ref().and_then(|state| state.stored_weights()),
            service: state,
            namespace: service.and_then(|name| cluster.namespace(name.split_once('/')?.0)),
            synced: cluster.all_synced(),
            compares_across_regions: false,
        }
    }

    /// Uses the weights from a request if they are newer than the cached weights.
    #[must_use]
    pub fn with_weights(mut self, weights: Option<StoredWeights>) -> Self {
        let weights = weights.filter(|new| new.may_follow(self.weights.as_ref()));
        self.weights = self.weights.max(weights);
        self
    }

    /// Returns a snapshot in which these weights are stored.
    #[must_use]
    pub fn with_stored(&self, weights: Option<StoredWeights>) -> Self {
        Self {
            weights,
            ..self.clone()
        }
    }

    /// Returns a snapshot in which the Service has a place, whatever its slices store.
    #[must_use]
    pub fn placed(&self) -> Self {
        let state = self.service.as_ref();
        Self {
            service: state.map(|state| Arc::new(state.with_pick(Pick::Placed))),
            ..self.clone()
        }
    }

    /// Returns a snapshot with `slices` instead of the cached slices. The stored weights stay.
    #[must_use]
    pub fn with_slices(&self, slices: Vec<Arc<SliceRecord>>) -> Self {
        let state = self.service.as_ref();
        Self {
            service: state.map(|state| Arc::new(state.with_slices(slices.into()))),
            ..self.clone()
        }
    }

    /// Returns a snapshot with `service` instead of the cached Service, if any. The slices stay.
    #[must_use]
    pub fn with_service(&self, service: ServiceRecord) -> Self {
        let known = self.service.as_deref().cloned();
        let state = ServiceState {
            service: Some(Arc::new(service)),
            ..known.unwrap_or_default()
        };
        // Drop the stored weights if the list of callers changes, because the leader replaces the weights immediately.
        let has_same_callers = self.service().and_then(|known| known.callers()) == state.callers();
        let weights = if has_same_callers {
            self.weights.clone()
        } else {
            None
        };
        Self {
            service: Some(Arc::new(state)),
            weights,
            ..self.clone()
        }
    }

    /// Returns a snapshot in which neither the Service nor its Namespace has a fixed spread.
    #[must_use]
    pub fn without_fixed_spread(&self) -> Self {
        let mut namespace = self.namespace().cloned().unwrap_or_default();
        namespace.annotations.spread = None;
        let mut service = self.record().cloned().unwrap_or_default();
        service.annotations.spread = None;
        self.with_namespace(namespace).with_service(service)
    }

    /// Returns a snapshot in which the Service's Namespace has these annotations.
    pub(crate) fn with_namespace(&self, record: NamespaceRecord) -> Self {
        Self {
            namespace: Some(Arc::new(record)),
            ..self.clone()
        }
    }

    /// Returns a snapshot in which the Service has node ports, a load balancer or external IPs, or has none.
    pub(crate) fn with_exposure(&self, is_exposed: bool) -> Self {
        let known = self.service.as_deref().cloned();
        let state = ServiceState {
            is_exposed,
            ..known.unwrap_or_default()
        };
        Self {
            service: Some(Arc::new(state)),
            ..self.clone()
        }
    }

    /// Returns a snapshot with another `capacity`.
    #[must_use]
    pub fn with_capacity(&self, capacity: Arc<MeasuredCapacity>) -> Self {
        Self {
            capacity,
            ..self.clone()
        }
    }

    /// Returns a snapshot whose traffic and load are judged as if the cluster were one region.
    /// That changes no plan.
    #[must_use]
    pub fn across_regions(mut self) -> Self {
        self.compares_across_regions = true;
        self
    }

    /// The region with whose pods that of `endpoint` is compared; `None` for all pods.
    pub fn compared_region(&self, endpoint: &EndpointRecord) -> Option<u16> {
        if self.compares_across_regions {
            return None;
        }
        let zone = self.zone_of(endpoint).counted();
        self.capacity.region_of(zone, endpoint.node)
    }

    /// Whether every watched resource has been listed once.
    pub fn is_synced(&self) -> bool {
        self.synced
    }

    /// The Service's Namespace, if it has relevant annotations.
    pub fn namespace(&self) -> Option<&NamespaceRecord> {
        self.namespace.as_deref()
    }

    /// The Service and its slices; `None` if the cache has neither.
    pub fn service(&self) -> Option<&Arc<ServiceState>> {
        self.service.as_ref()
    }

    /// `None` if the Service does not exist.
    pub(crate) fn record(&self) -> Option<&ServiceRecord> {
        self.service()?.service.as_deref()
    }

    /// The Service's slices of all address types.
    pub fn slices(&self) -> impl Iterator<Item = &Arc<SliceRecord>> {
        self.service().into_iter().flat_map(|it| it.slices.iter())
    }

    /// What is stored beside the weights.
    pub fn tuning(&self) -> Tuning {
        let weights = self.weights.as_ref();
        weights.map_or_default(StoredWeights::tuning)
    }

    /// The [unanswered gain](StoredWeights::unanswered) of the load loop's last step.
    pub fn unanswered(&self) -> u8 {
        self.weights.as_ref().map_or(0, StoredWeights::unanswered)
    }

    /// The invalid `zonewise.dev/mode` of the Service or its Namespace.
    pub fn invalid_mode(&self) -> Option<&InvalidValue> {
        let mut all = [self.annotations(), self.inherited()].into_iter();
        all.find_map(|it| it.mode.as_ref()?.as_ref().err().map(AsRef::as_ref))
    }

    /// The Service's own annotations. An unknown Service has none.
    pub fn annotations(&self) -> &Annotations {
        let own = self.service().and_then(|state| state.annotations());
        own.unwrap_or_else(|| &NO_ANNOTATIONS)
    }

    /// The annotations that the Service inherits from its Namespace.
    pub fn inherited(&self) -> &Annotations {
        match self.namespace() {
            Some(namespace) => &namespace.annotations,
            None => &NO_ANNOTATIONS,
        }
    }

    /// The share of their CPU request that the Service's pods may use, if it has a valid target.
    pub fn cpu_target(&self) -> Option<f64> {
        self.read_cpu_target().ok()?.share()
    }

    /// The Service's own CPU target, else that of its Namespace, else that of the options.
    pub fn read_cpu_target(&self) -> ParseResult<CpuTarget> {
        let own = self.annotations().cpu_target.as_ref();
        let target = own.or(self.inherited().cpu_target.as_ref()).cloned();
        target.unwrap_or(Ok(self.cluster.options().cpu_target))
    }

    /// Whether the Service's own `cpu.zonewise.dev/threads` is `several`, or else that of its
    /// Namespace.
    pub fn read_threads(&self) -> ParseResult<bool> {
        let own = self.annotations().has_threads.as_ref();
        let statement = own.or(self.inherited().has_threads.as_ref()).cloned();
        statement.unwrap_or(Ok(false))
    }

    /// Whether the statement of several threads applies. An invalid value counts as `auto`, and
    /// `zonewise.dev/cpu-capacity` wins.
    pub fn states_threads(&self) -> bool {
        let has_capacity = self.service().is_some_and(|it| it.cpu_capacity().is_some());
        !has_capacity && self.read_threads() == Ok(true)
    }

    /// `zonewise.dev/spread` in percent; 0 if the Service has none. The Namespace's value is a
    /// lower limit too, so that one annotation evens all of its Services.
    pub fn fixed_spread(&self) -> u8 {
        self.annotations()
            .valid_spread()
            .max(self.inherited().valid_spread())
    }

    /// Whether the Service has node ports, a load balancer or external IPs.
    pub(crate) fn is_exposed(&self) -> bool {
        self.service.as_ref().is_some_and(|state| state.is_exposed)
    }

    /// Whether the node is NotReady or gone.
    pub fn is_node_down(&self, node: NameHash) -> bool {
        self.capacity.facts.not_ready.contains(&node) || self.cluster.zone_of_node(node).is_none()
    }

    /// The allocatable CPU of the endpoint's node, if that is known.
    pub fn cores_of_node(&self, endpoint: &EndpointRecord) -> Option<f64> {
        self.cluster.cores_of_node(endpoint.node?)
    }

    /// The zone capacity at the time of the snapshot.
    pub fn capacity(&self) -> &Arc<MeasuredCapacity> {
        &self.capacity
    }

    /// Resolves the zone of an endpoint from its `zone` field, or else from its node.
    pub fn zone_of(&self, record: &EndpointRecord) -> EndpointZone {
        self.zone_at(record.location())
    }

    /// The name of the zone, even if it has no capacity.
    pub(in crate::decide) fn zone_name_at(&self, location: Location) -> Option<NameHash> {
        match location {
            Location::Zone(zone) => Some(zone),
            Location::Node(node) => self.cluster.zone_of_node(node),
            Location::Unknown => None,
        }
    }

    pub(super) fn zone_at(&self, location: Location) -> EndpointZone {
        let Some(zone) = self.zone_name_at(location) else {
            return EndpointZone::Unknown;
        };
        match self.capacity.zone_number(zone) {
            Some(number) => EndpointZone::Counted(number),
            None => EndpointZone::NoCapacity,
        }
    }
}

/// The zone in which an endpoint runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EndpointZone {
    /// A zone with nodes that count toward capacity. Holds the zone number.
    Counted(u16),
    /// A zone in which no node counts toward capacity.
    NoCapacity,
    /// Neither the endpoint nor its node has a known zone.
    Unknown,
}

impl EndpointZone {
    /// The zone's number, if any node in the zone counts toward capacity.
    pub fn counted(self) -> Option<u16> {
        match self {
            Self::Counted(zone) => Some(zone),
            Self::NoCapacity | Self::Unknown => None,
        }
    }
}
