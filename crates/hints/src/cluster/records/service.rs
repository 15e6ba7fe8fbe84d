//! Reads the fields of a Service that determine its opt-in.

use crate::cluster::metadata::annotations::Annotations;
use crate::cluster::parse::loose::Loose;
use crate::cluster::parse::wire::{Ingress, Service, ServiceSpec, ServiceStatus, Wire};

const SERVICE_PROXY_NAME: &str = "service.kubernetes.io/service-proxy-name";

/// The known values of `spec.trafficDistribution`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TrafficDistribution {
    /// `PreferSameZone` or its older name `PreferClose`.
    SameZone,
    /// `PreferSameNode`.
    SameNode,
}

/// Why kube-proxy does not use hints for a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum HintsUnused {
    /// The Service is headless or of type ExternalName.
    Headless,
    /// The `service-proxy-name` label assigns the Service to another proxy.
    OtherServiceProxy,
    /// Internal traffic stays on the node, and the Service has no external traffic.
    InternalTrafficPolicyLocal,
}

/// The settings of a Service that limit what hints can do for it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct TrafficPolicies {
    /// `sessionAffinity: ClientIP`.
    pub sticky: bool,
    /// `internalTrafficPolicy: Local`.
    pub internal_local: bool,
    /// `externalTrafficPolicy: Local`.
    pub external_local: bool,
}

impl TrafficPolicies {
    fn read(spec: &ServiceSpec<Box<str>>) -> Self {
        Self {
            sticky: spec.session_affinity.text() == Some("ClientIP"),
            internal_local: spec.internal_traffic_policy.text() == Some("Local"),
            external_local: spec.external_traffic_policy.text() == Some("Local"),
        }
    }
}

/// The fields of a Service that affect decisions and advice. Services with the same settings share one record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ServiceRecord {
    /// The opt-in and its parameters.
    pub annotations: Annotations,
    /// `None` if the field is absent or has an unknown value.
    pub traffic_distribution: Option<TrafficDistribution>,
    /// Set if hints would have no effect.
    pub hints_unused: Option<HintsUnused>,
    /// Session affinity and the traffic policies.
    pub policies: TrafficPolicies,
    /// The path of the first malformed field. If set, no decision is possible.
    pub malformed_field: Option<&'static str>,
}

impl ServiceRecord {
    /// Reads a Service.
    pub fn read(wire: &Service<Box<str>>) -> Self {
        let spec = wire.spec.get();
        Self {
            annotations: Annotations::read(wire.metadata()),
            traffic_distribution: match spec.and_then(|s| s.traffic_distribution.text()) {
                Some("PreferSameZone" | "PreferClose") => Some(TrafficDistribution::SameZone),
                Some("PreferSameNode") => Some(TrafficDistribution::SameNode),
                _ => None,
            },
            hints_unused: read_hints_unused(wire),
            policies: spec.map_or_default(TrafficPolicies::read),
            malformed_field: wire.malformed_field(),
        }
    }
}

/// Why kube-proxy would follow no hints for the Service, if there is a reason.
fn read_hints_unused(wire: &Service<Box<str>>) -> Option<HintsUnused> {
    let spec = wire.spec.get()?;
    let labels = wire.metadata().and_then(|m| m.labels.get());
    if spec.cluster_ip.text() == Some("None") || spec.kind.text() == Some("ExternalName") {
        Some(HintsUnused::Headless)
    } else if labels.is_some_and(|labels| labels.has(SERVICE_PROXY_NAME)) {
        Some(HintsUnused::OtherServiceProxy)
    } else if spec.internal_traffic_policy.text() == Some("Local")
        && !is_externally_accessible(spec, wire.status.get())
    {
        Some(HintsUnused::InternalTrafficPolicyLocal)
    } else {
        None
    }
}

/// Whether the Service has node ports, a load balancer or external IPs.
///
/// Its type is enough. A load balancer without node ports gets its address later, and the hints must be right by then.
pub(crate) fn is_exposed(wire: &Service<Box<str>>) -> bool {
    let Some(spec) = wire.spec.get() else {
        return false;
    };
    matches!(spec.kind.text(), Some("NodePort" | "LoadBalancer"))
        || is_externally_accessible(spec, wire.status.get())
}

/// Whether a port has a node port. Under `allocateLoadBalancerNodePorts: false`, even a load balancer has none.
pub(crate) fn has_node_port(spec: &ServiceSpec<Box<str>>) -> bool {
    let mut ports = spec.ports.items().iter().filter_map(Loose::get);
    ports.any(|port| port.node_port.get().is_some_and(|number| *number != 0))
}

/// Whether the Service has a node port, a load balancer IP or an external IP. kube-proxy uses hints for this traffic
/// regardless of the internal traffic policy.
fn is_externally_accessible(
    spec: &ServiceSpec<Box<str>>,
    status: Option<&ServiceStatus<Box<str>>>,
) -> bool {
    // kube-proxy ignores hostnames, and addresses with `ipMode: Proxy`.
    let is_virtual_ip = |ingress: &Ingress<Box<str>>| {
        let ip = ingress.ip.text().unwrap_or_default();
        !ip.is_empty() && ingress.ip_mode.text().is_none_or(|mode| mode == "VIP")
    };
    let load_balancer = status.and_then(|status| status.load_balancer.get());
    let ingress = load_balancer
        .into_iter()
        .flat_map(|balancer| balancer.ingress.items());
    let has_virtual_ip = ingress.filter_map(Loose::get).any(is_virtual_ip);

    has_node_port(spec) || has_virtual_ip || !spec.external_ips.items().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: &str) -> ServiceRecord {
        ServiceRecord::read(&serde_json::from_str(json).unwrap())
    }

    #[test]
    fn local_traffic_uses_hints_only_when_it_can_come_from_outside() {
        let inside = read(
            r#"{"spec":{"clusterIP":"10.0.0.1","internalTrafficPolicy":"Local","ports":[{}]}}"#,
        );
        assert_eq!(
            inside.hints_unused,
            Some(HintsUnused::InternalTrafficPolicyLocal)
        );
        let outside =
            read(r#"{"spec":{"internalTrafficPolicy":"Local","ports":[{"nodePort":30000}]}}"#);
        assert_eq!(outside.hints_unused, None);
        let external =
            read(r#"{"spec":{"internalTrafficPolicy":"Local","externalIPs":["192.0.2.1"]}}"#);
        assert_eq!(external.hints_unused, None);
        let ingress = read(
            r#"{"spec":{"internalTrafficPolicy":"Local"},"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.1"}]}}}"#,
        );
        assert_eq!(ingress.hints_unused, None);
        let by_name = read(
            r#"{"spec":{"internalTrafficPolicy":"Local"},"status":{"loadBalancer":{"ingress":[{"hostname":"lb"}]}}}"#,
        );
        assert_eq!(
            by_name.hints_unused,
            Some(HintsUnused::InternalTrafficPolicyLocal)
        );
    }

    #[test]
    fn headless_and_foreign_services_do_not_use_hints() {
        for spec in [r#"{"clusterIP":"None"}"#, r#"{"type":"ExternalName"}"#] {
            let service = read(&format!(r#"{{"spec":{spec}}}"#));
            assert_eq!(service.hints_unused, Some(HintsUnused::Headless), "{spec}");
        }
        let foreign =
            format!(r#"{{"metadata":{{"labels":{{"{SERVICE_PROXY_NAME}":"x"}}}},"spec":{{}}}}"#);
        assert_eq!(
            read(&foreign).hints_unused,
            Some(HintsUnused::OtherServiceProxy)
        );
    }
}
