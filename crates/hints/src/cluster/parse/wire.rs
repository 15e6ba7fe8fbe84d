//! Nodes, Namespaces, Services and EndpointSlices as the API server sends them, reduced to the fields that zonewise
//! uses. A field of an unexpected type does not fail parsing.
//!
//! `T` is the string type: `Box<str>` for watched objects, [`Text`](super::loose::Text) for objects in a request.

use serde::Deserialize;

use super::loose::{Field, FirstItem, Loose, Pairs, RawQuantity, Shape, WireText};

/// Defines a struct for the API server's JSON. A malformed field is reported by its `= "path"`, if it has one.
macro_rules! wire {
    ($($(#[$doc:meta])* $name:ident $(<$t:ident>)? {
        $($(#[$attribute:meta])* $field:ident: $type:ty $(= $path:literal)?,)*
    })*) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Default, PartialEq, Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        #[allow(missing_docs)]
        pub struct $name $(<$t: WireText>)? {
            $($(#[$attribute])* pub $field: Loose<$type>,)*
        }

        impl $(<$t: WireText>)? Field for $name $(<$t>)? {
            const SHAPE: Shape = Shape::Map;

            fn malformed(&self, _: &'static str) -> Option<&'static str> {
                None$($(.or_else(|| self.$field.malformed($path)))?)*
            }
        }
    )*};
}

wire! {
    /// `ObjectMeta`.
    Metadata<T> {
        name: T = "metadata.name",
        namespace: T = "metadata.namespace",
        labels: Pairs<T> = "metadata.labels",
        annotations: Pairs<T> = "metadata.annotations",
        creation_timestamp: T = "metadata.creationTimestamp",
        deletion_timestamp: T,
        uid: T,
        resource_version: T,
        owner_references: Vec<Loose<OwnerReference<T>>>,
    }

    /// An owner of an object.
    OwnerReference<T> {
        api_version: T,
        kind: T,
    }

    /// A `v1` Node.
    Node<T> {
        metadata: Metadata<T> = "metadata",
        spec: NodeSpec<T> = "spec",
        status: NodeStatus<T> = "status",
    }

    /// The `spec` of a Node.
    NodeSpec<T> {
        taints: Vec<Loose<Taint<T>>> = "spec.taints",
        unschedulable: bool,
        #[serde(rename = "providerID")]
        provider_id: T,
    }

    /// A taint of a Node.
    Taint<T> {
        key: T = "spec.taints",
        effect: T,
    }

    /// The `status` of a Node.
    NodeStatus<T> {
        conditions: Vec<Loose<Condition<T>>> = "status.conditions",
        allocatable: Resources = "status.allocatable",
        capacity: Resources,
        addresses: Vec<Loose<NodeAddress<T>>>,
    }

    /// An IP address or a host name of a Node.
    NodeAddress<T> {
        address: T,
    }

    /// A condition of a Node.
    Condition<T> {
        #[serde(rename = "type")]
        kind: T = "status.conditions",
        status: T = "status.conditions",
        last_transition_time: T,
    }

    /// The CPU quantity that a Node has or offers to pods, or that a container uses.
    Resources {
        cpu: RawQuantity = "status.allocatable.cpu",
    }

    /// A `v1` Service.
    Service<T> {
        metadata: Metadata<T> = "metadata",
        spec: ServiceSpec<T> = "spec",
        status: ServiceStatus<T> = "status",
    }

    /// The `spec` of a Service.
    ServiceSpec<T> {
        #[serde(rename = "type")]
        kind: T,
        #[serde(rename = "clusterIP")]
        cluster_ip: T = "spec.clusterIP",
        #[serde(rename = "externalIPs")]
        external_ips: Vec<Loose<T>> = "spec.externalIPs",
        internal_traffic_policy: T = "spec.internalTrafficPolicy",
        external_traffic_policy: T,
        session_affinity: T,
        load_balancer_class: T,
        traffic_distribution: T = "spec.trafficDistribution",
        ports: Vec<Loose<ServicePort>> = "spec.ports",
    }

    /// A port of a Service.
    ServicePort {
        name: Box<str>,
        protocol: Box<str>,
        app_protocol: Box<str>,
        port: i64,
        node_port: i64 = "spec.ports",
    }

    /// The `status` of a Service.
    ServiceStatus<T> {
        load_balancer: LoadBalancer<T> = "status.loadBalancer",
    }

    /// The `status.loadBalancer` of a Service.
    LoadBalancer<T> {
        ingress: Vec<Loose<Ingress<T>>> = "status.loadBalancer.ingress",
    }

    /// An address of a load balancer.
    Ingress<T> {
        ip: T,
        ip_mode: T,
    }

    /// A `v1` Namespace.
    Namespace<T> {
        metadata: Metadata<T> = "metadata",
    }

    /// A `discovery.k8s.io/v1` EndpointSlice.
    EndpointSlice<T> {
        metadata: Metadata<T> = "metadata",
        address_type: T = "addressType",
        ports: Vec<Loose<Port<T>>> = "ports",
        endpoints: Vec<Loose<Endpoint<T>>> = "endpoints",
    }

    /// An endpoint.
    Endpoint<T> {
        addresses: FirstItem<T> = "endpoints.addresses",
        conditions: Conditions = "endpoints.conditions",
        target_ref: TargetRef<T> = "endpoints.targetRef",
        node_name: T = "endpoints.nodeName",
        zone: T = "endpoints.zone",
        hints: Hints<T> = "endpoints.hints",
    }

    /// The conditions of an endpoint.
    Conditions {
        ready: bool = "endpoints.conditions",
        serving: bool = "endpoints.conditions",
        terminating: bool = "endpoints.conditions",
    }

    /// The object behind an endpoint, usually a Pod.
    TargetRef<T> {
        name: T,
        uid: T = "endpoints.targetRef",
    }

    /// Topology hints.
    Hints<T> {
        for_zones: Vec<Loose<HintName<T>>> = "endpoints.hints.forZones",
        for_nodes: Vec<Loose<HintName<T>>>,
    }

    /// A zone or node that an endpoint is hinted for.
    HintName<T> {
        name: T = "endpoints.hints.forZones",
    }

    /// A port of an EndpointSlice.
    Port<T> {
        name: T = "ports",
        protocol: T = "ports",
        port: i64 = "ports",
    }

    /// A `metrics.k8s.io/v1beta1` PodMetrics.
    PodMetrics<T> {
        metadata: Metadata<T> = "metadata",
        timestamp: T,
        window: T,
        containers: Vec<Loose<ContainerMetrics>>,
    }

    /// The name and the usage of a container.
    ContainerMetrics {
        name: Box<str>,
        usage: Resources,
    }
}

impl<T: WireText> Metadata<T> {
    /// The value of a label.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.labels.get()?.get(key)
    }

    /// The value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        self.annotations.get()?.get(key)
    }
}

/// A kind that zonewise reads.
pub trait Wire: Field {
    /// The string type.
    type Text: WireText;
    /// API group, empty for the core group.
    const GROUP: &'static str;
    /// API version within the group.
    const VERSION: &'static str;
    /// The kind, such as `Node`.
    const KIND: &'static str;
    /// The plural resource name, used in URLs and metrics.
    const PLURAL: &'static str;
    /// The metadata, unless it is absent or malformed.
    fn metadata(&self) -> Option<&Metadata<Self::Text>>;

    /// The path of the first field that has an unexpected type.
    fn malformed_field(&self) -> Option<&'static str> {
        self.malformed("")
    }

    /// `namespace/name`, or `name` alone.
    fn full_name(&self) -> String {
        let metadata = self.metadata();
        let name = metadata.and_then(|m| m.name.text()).unwrap_or_default();
        match metadata.and_then(|m| m.namespace.text()) {
            Some(namespace) => [namespace, name].join("/"),
            None => name.to_owned(),
        }
    }
}

macro_rules! kinds {
    ($($kind:ident: $group:literal, $version:literal, $plural:literal;)*) => {$(
        impl<T: WireText> Wire for $kind<T> {
            type Text = T;
            const GROUP: &'static str = $group;
            const VERSION: &'static str = $version;
            const KIND: &'static str = stringify!($kind);
            const PLURAL: &'static str = $plural;

            fn metadata(&self) -> Option<&Metadata<T>> {
                self.metadata.get()
            }
        }
    )*};
}

kinds!(
    Node: "", "v1", "nodes";
    Namespace: "", "v1", "namespaces";
    Service: "", "v1", "services";
    EndpointSlice: "discovery.k8s.io", "v1", "endpointslices";
    PodMetrics: "metrics.k8s.io", "v1beta1", "pods";
);

impl<T: WireText> EndpointSlice<T> {
    /// The endpoints, skipping items that are not JSON objects.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint<T>> {
        self.endpoints.items().iter().filter_map(Loose::get)
    }
}

impl<T: WireText> Hints<T> {
    /// The names of the zones.
    pub fn zones(&self) -> impl Iterator<Item = &str> {
        names(&self.for_zones)
    }

    /// The names of the nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        names(&self.for_nodes)
    }
}

fn names<T: WireText>(hints: &Loose<Vec<Loose<HintName<T>>>>) -> impl Iterator<Item = &str> {
    let hints = hints.items().iter();
    hints.filter_map(|hint| hint.get()?.name.text())
}

impl<T: WireText> Endpoint<T> {
    /// Whether kube-proxy treats the endpoint as ready: the condition is true or absent.
    pub fn is_ready(&self) -> bool {
        let ready = self.conditions.get().and_then(|c| c.ready.get());
        ready.is_none_or(|ready| *ready)
    }

    /// The `terminating` condition, false if absent.
    pub fn is_terminating(&self) -> bool {
        let terminating = self.conditions.get().and_then(|c| c.terminating.get());
        terminating.is_some_and(|terminating| *terminating)
    }

    /// The address that kube-proxy uses: the first.
    pub fn address(&self) -> Option<&str> {
        self.addresses.get()?.text()
    }

    /// The names in `hints.forZones`.
    pub fn zone_hints(&self) -> impl Iterator<Item = &str> {
        self.hints.get().into_iter().flat_map(Hints::zones)
    }

    /// The names in `hints.forNodes`.
    pub fn node_hints(&self) -> impl Iterator<Item = &str> {
        self.hints.get().into_iter().flat_map(Hints::nodes)
    }

    /// Whether `hints.forNodes` has any item, even a malformed one.
    pub fn has_node_hints(&self) -> bool {
        let hints = self.hints.get();
        hints.is_some_and(|hints| !hints.for_nodes.items().is_empty())
    }

    /// Clones every field except `hints`.
    #[must_use]
    pub fn without_hints(&self) -> Self {
        Self {
            addresses: self.addresses.clone(),
            conditions: self.conditions.clone(),
            target_ref: self.target_ref.clone(),
            node_name: self.node_name.clone(),
            zone: self.zone.clone(),
            hints: Loose::Absent,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_malformed_object_keeps_its_name_and_reports_the_field() {
        let json = r#"{"metadata":{"name":"web-1","namespace":"shop"},"addressType":"IPv4",
            "endpoints":[{"addresses":["10.0.0.1"],"conditions":{"ready":"yes"}}]}"#;
        let slice: EndpointSlice<Box<str>> = serde_json::from_str(json).unwrap();
        assert_eq!(slice.full_name(), "shop/web-1");
        assert_eq!(slice.malformed_field(), Some("endpoints.conditions"));
    }

    #[test]
    fn nulls_and_unknown_fields_are_not_malformed() {
        let json = r#"{"kind":"EndpointSlice","metadata":{"name":"x","managedFields":[{"a":1}]},"endpoints":null,"ports":null}"#;
        let slice: EndpointSlice<Box<str>> = serde_json::from_str(json).unwrap();
        assert_eq!(slice.malformed_field(), None);
        assert_eq!(slice.endpoints.items(), []);
    }
}
