//! The facts about a Service that say whether hints suit it. No plan depends on them.

use super::detours::{DETOURS, Owner};
use super::open_connections::{HTTP, Port, has_word};
use super::service::has_node_port;
use super::slice::SliceRecord;
use crate::cluster::metadata::annotations::{
    FOLLOWS_HINTS, HEURISTIC, SAFETY_NET, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE, read_switch,
};
use crate::cluster::parse::loose::Loose;
use crate::cluster::parse::wire::{Metadata, OwnerReference, Service, ServicePort, Wire as _};

/// The annotations that an action of `recommend` can set or remove.
const CHANGEABLE: [&str; 5] = [
    FOLLOWS_HINTS,
    HEURISTIC,
    SAFETY_NET,
    TOPOLOGY_AWARE_HINTS,
    TOPOLOGY_MODE,
];

/// Valid values of those annotations are far shorter. The limit bounds the memory of the cache.
const MAX_VALUE_BYTES: usize = 200;

/// What advice and an inherited Overlap need to know about a Service. Services with the same facts share one copy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ServiceFacts {
    /// Whether a load balancer sends to the pods' addresses.
    pub has_pod_targets: bool,
    pub has_node_port: bool,
    /// Whether it asks Cilium to send its traffic through Envoy.
    pub asks_for_envoy: bool,
    /// Whether `trafficDistribution` has a value, even one that zonewise does not know.
    pub has_distribution: bool,
    /// Unlike zonewise, some data planes know only this older name of `PreferSameZone`.
    pub says_prefer_close: bool,
    /// Whether it has an `ownerReference`. Operators such as Strimzi revert a change although their
    /// reference says `controller: false`. An owner that is a Service, as under vcluster, is no
    /// operator, and does not count.
    pub has_owner: bool,
    /// The Ingress controllers that it asks to send to its cluster IP.
    pub detours: Vec<&'static str>,
    /// Whether [`FOLLOWS_HINTS`] is `true`.
    pub follows_hints: bool,
    /// The [`CHANGEABLE`] annotations that the Service has, as they are spelled.
    annotations: Vec<(&'static str, Box<str>)>,
    /// The ports whose connections stay open.
    open_ports: Vec<OpenPort>,
    /// The cached slices lack the Service's own numbers, and `appProtocol`.
    ports: Vec<OwnPort>,
}

/// A port as the Service has it. An absent text is empty.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct OwnPort {
    name: Box<str>,
    number: i64,
    app_protocol: Box<str>,
}

/// A port whose connections stay open.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct OpenPort {
    name: String,
    /// The name, or else the number.
    label: String,
    is_grpc: bool,
    is_kafka: bool,
}

impl OpenPort {
    fn of(port: &Port<'_>) -> Self {
        Self {
            name: port.name.to_owned(),
            label: port.label(),
            is_grpc: port.declares_grpc(),
            is_kafka: port.suggests_kafka(),
        }
    }
}

impl ServiceFacts {
    pub fn read(wire: &Service<Box<str>>) -> Self {
        let spec = wire.spec.get();
        let class = spec.and_then(|it| it.load_balancer_class.text());
        let owners = wire.metadata().map(|it| it.owner_references.items());
        let distribution = spec.and_then(|it| it.traffic_distribution.text());
        let mut facts = Self {
            has_owner: owners.is_some_and(|all| !all.iter().all(is_service)),
            detours: wire.metadata().map_or_default(detours),
            follows_hints: wire.metadata().is_some_and(follows_hints),
            has_pod_targets: wire.metadata().is_some_and(|it| has_pod_targets(it, class)),
            has_node_port: spec.is_some_and(has_node_port),
            asks_for_envoy: wire.metadata().is_some_and(asks_for_envoy),
            has_distribution: distribution.is_some_and(|it| !it.is_empty()),
            says_prefer_close: distribution == Some("PreferClose"),
            annotations: wire.metadata().map_or_default(changeable),
            ..Self::default()
        };
        let ports = spec.map_or_default(|it| it.ports.items());
        for port in ports.iter().filter_map(Loose::get) {
            facts.add_port(port);
        }
        facts
    }

    /// The exact text of an annotation that an action can change.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        let (_, value) = self.annotations.iter().find(|(known, _)| *known == key)?;
        Some(value)
    }

    fn add_port(&mut self, port: &ServicePort) {
        let port = Port {
            name: port.name.text().unwrap_or_default(),
            protocol: port.protocol.text().unwrap_or_default(),
            app_protocol: port.app_protocol.text().unwrap_or_default(),
            number: port.port.get().copied().unwrap_or_default(),
        };
        if port.stays_open() {
            self.open_ports.push(OpenPort::of(&port));
        }
        self.ports.push(OwnPort {
            name: port.name.into(),
            number: port.number,
            app_protocol: port.app_protocol.into(),
        });
    }

    fn port(&self, name: &str) -> Option<&OwnPort> {
        self.ports.iter().find(|it| &*it.name == name)
    }

    /// Whether the `appProtocol` of the port `name` is plain HTTP. Over TLS, clients may agree on
    /// HTTP/2.
    pub(crate) fn states_http(&self, name: &str) -> bool {
        self.port(name)
            .is_some_and(|it| has_word(&it.app_protocol, &["http"]))
    }

    /// The number by which a patch can add `appProtocol: http` to the port `name`. `None` if that
    /// would replace a value, deny TLS, or meet two ports, which a patch tells apart by number.
    pub fn number_for_patch(&self, name: &str) -> Option<i64> {
        let port = self.port(name)?;
        let has_tls = port.number % 1000 == 443 || has_word(name, &["https", "tls"]);
        let namesakes = self.ports.iter().filter(|it| it.number == port.number);
        if !port.app_protocol.is_empty() || has_tls || namesakes.count() > 1 {
            return None;
        }
        Some(port.number)
    }

    /// The first port whose connections stay open, unless the owner has overruled that guess.
    pub fn open_port(&self, slice: &SliceRecord) -> Option<String> {
        if self.follows_hints {
            return None;
        }
        Some(self.all_open_ports(slice).into_iter().next()?.label)
    }

    /// Whether each port whose connections stay open says gRPC.
    pub fn keeps_only_grpc_open(&self, slice: &SliceRecord) -> bool {
        self.all_open_ports(slice).iter().all(|it| it.is_grpc)
    }

    /// Whether a port suggests Kafka, unless the owner has overruled that guess.
    pub fn has_kafka_port(&self, slice: &SliceRecord) -> bool {
        !self.follows_hints && self.all_open_ports(slice).iter().any(|it| it.is_kafka)
    }

    /// Those of the Service, and then the others of this slice, which has the pods' numbers.
    fn all_open_ports(&self, slice: &SliceRecord) -> Vec<OpenPort> {
        let mut all = self.open_ports.clone();
        for (key, number) in slice.ports.iter().zip(slice.port_numbers.iter()) {
            let is_known = self.open_ports.iter().any(|it| *it.name == *key.name);
            let is_http = self
                .port(&key.name)
                .is_some_and(|it| has_word(&it.app_protocol, &HTTP));
            let port = Port {
                name: &key.name,
                protocol: &key.protocol,
                app_protocol: if is_http { "http" } else { "" },
                number: *number,
            };
            if !is_known && port.stays_open() {
                all.push(OpenPort::of(&port));
            }
        }
        all
    }
}

/// Whether [`FOLLOWS_HINTS`] is `true`.
fn follows_hints(metadata: &Metadata<Box<str>>) -> bool {
    let value = metadata.annotation(FOLLOWS_HINTS);
    value.is_some_and(|it| read_switch(FOLLOWS_HINTS, it) == Ok(true))
}

fn changeable(metadata: &Metadata<Box<str>>) -> Vec<(&'static str, Box<str>)> {
    let mut annotations = Vec::new();
    for key in CHANGEABLE {
        if let Some(value) = metadata.annotation(key)
            && value.len() <= MAX_VALUE_BYTES
        {
            annotations.push((key, value.into()));
        }
    }
    annotations
}

fn is_service(owner: &Loose<OwnerReference<Box<str>>>) -> bool {
    let owner = owner.get();
    owner.is_some_and(|it| (it.api_version.text(), it.kind.text()) == (Some("v1"), Some("Service")))
}

fn asks_for_envoy(metadata: &Metadata<Box<str>>) -> bool {
    metadata.annotation("service.cilium.io/lb-l7") == Some("enabled")
}

fn detours(metadata: &Metadata<Box<str>>) -> Vec<&'static str> {
    let mut controllers = Vec::new();
    for (owner, controller, key, value) in DETOURS {
        if owner == Owner::Service && metadata.annotation(key) == Some(value) {
            controllers.push(controller);
        }
    }
    controllers
}

const NLB_TARGET_TYPE: &str = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type";

/// With these annotations, a load balancer of AWS, Tencent or Alibaba targets the pods.
const POD_TARGETS: [(&str, &str); 5] = [
    (NLB_TARGET_TYPE, "ip"),
    (
        "service.beta.kubernetes.io/aws-load-balancer-type",
        "nlb-ip",
    ),
    ("alb.ingress.kubernetes.io/target-type", "ip"),
    ("service.cloud.tencent.com/direct-access", "true"),
    ("service.beta.kubernetes.io/backend-type", "eni"),
];

/// Whether a load balancer targets the pods. That of EKS Auto Mode, which has its own `class`, does by default.
///
/// GKE sets `cloud.google.com/neg: {"ingress": true}` by default, so that alone shows nothing. `neg-status` lists the groups
/// that exist. The one for port 0 belongs to a passthrough load balancer, and has nodes.
fn has_pod_targets(metadata: &Metadata<Box<str>>, class: Option<&str>) -> bool {
    let value = |key: &str| metadata.annotation(key).map(str::trim);
    POD_TARGETS.iter().any(|(key, it)| value(key) == Some(it))
        || (class == Some("eks.amazonaws.com/nlb") && value(NLB_TARGET_TYPE) != Some("instance"))
        || value("cloud.google.com/neg").is_some_and(|json| json.contains("exposed_ports"))
        || value("cloud.google.com/neg-status").is_some_and(|json| !json.contains(r#"{"0":"#))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn one_lasting_port_is_enough_unless_it_has_a_side_job() {
        let http = json!({"name": "http", "port": 80});
        for (port, expected) in [
            (json!({"name": "grpc-xds", "port": 1}), Some("grpc-xds")),
            (
                json!({"name": "api", "appProtocol": "kubernetes.io/h2c"}),
                Some("api"),
            ),
            (
                json!({"name": "db", "appProtocol": "PostgreSQL"}),
                Some("db"),
            ),
            (json!({"port": 9092}), Some("9092")),
            (json!({"name": "http-alt", "port": 9092}), None),
            (json!({"name": "http", "port": 6379}), Some("http")),
            (json!({"name": "metrics", "port": 9092}), None),
            (json!({"name": "grpc-health", "port": 50051}), None),
            (json!({"name": "grpc-web", "port": 1}), None),
            (json!({"name": "news", "port": 9000}), None),
            (json!({"port": 11211, "protocol": "UDP"}), None),
            (
                json!({"name": "gateway", "appProtocol": "kubernetes.io/h2c"}),
                Some("gateway"),
            ),
            (json!({"name": "grpc", "appProtocol": "grpc-web"}), None),
            (json!({"name": "grpc", "appProtocol": "http"}), None),
            (
                json!({"port": 15012, "appProtocol": "https"}),
                Some("15012"),
            ),
            (json!({"name": "beats", "port": 1}), Some("beats")),
            (
                json!({"name": "fluent-forward", "port": 1}),
                Some("fluent-forward"),
            ),
            (json!({"port": 24224}), Some("24224")),
            (json!({"name": "forward-auth", "port": 1}), None),
            (json!(7), None),
        ] {
            let service = json!({"spec": {"ports": [http, port]}});
            let facts = ServiceFacts::read(&serde_json::from_value(service).unwrap());
            let label = facts.open_ports.first().map(|it| &*it.label);
            assert_eq!(label, expected, "{port}");
        }
    }
}
