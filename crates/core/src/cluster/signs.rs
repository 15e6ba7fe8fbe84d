//! Signs that hints can't reach a Service's traffic, from objects that only commands read. They affect only advice.

pub(crate) mod routes;

use std::collections::HashMap;
use std::sync::Arc;

use serde::Deserialize as _;
use serde_json::Value;

use super::pod_id::PodId;
use super::service_facts::{FullService, ServiceFacts};
use super::store::Bypass;
use super::wire::Wire as _;

/// Kubernetes' own kinds of object that make a proxy send to a Service's pods: the kind, its API group, and its plural.
pub const ROUTES: [(&str, &str, &str); 6] = [
    ("Ingress", "networking.k8s.io", "ingresses"),
    ("HTTPRoute", "gateway.networking.k8s.io", "httproutes"),
    ("GRPCRoute", "gateway.networking.k8s.io", "grpcroutes"),
    ("TLSRoute", "gateway.networking.k8s.io", "tlsroutes"),
    ("TCPRoute", "gateway.networking.k8s.io", "tcproutes"),
    ("UDPRoute", "gateway.networking.k8s.io", "udproutes"),
];

/// The Services whose pods get traffic straight from a proxy or a load balancer, and those whose connections stay open.
#[derive(Debug, Clone, Default)]
pub struct ProxiedServices {
    bypasses: HashMap<(String, String), Bypass>,
    /// By `namespace/name`.
    facts: HashMap<String, Arc<ServiceFacts>>,
}

impl ProxiedServices {
    /// Adds the backends of a route of this `kind`.
    pub fn add_route(&mut self, kind: &'static str, route: &Value) {
        let metadata = &route["metadata"];
        for backend in routes::backends(route) {
            if let Some(name) = backend["name"].as_str() {
                let namespace = backend.get("namespace").unwrap_or(&metadata["namespace"]);
                let key = (text(namespace).to_owned(), name.to_owned());
                self.bypasses.entry(key).or_insert(Bypass::Route(kind));
            }
        }
    }

    /// Adds what the ports and the load balancer of a Service show. Only a cache that is filled with `Writer::apply_service`
    /// lacks that.
    pub fn add_service(&mut self, service: &Value) {
        let service = FullService::deserialize(service).unwrap_or_default();
        let name = service.full_name();
        if service.facts.has_pod_targets {
            let (namespace, name) = super::split(&name);
            let key = (namespace.to_owned(), name.to_owned());
            self.bypasses.insert(key, Bypass::PodTargets);
        }
        self.facts.insert(name, service.facts);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bypasses.is_empty() && self.facts.is_empty()
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.bypasses.extend(other.bypasses);
        self.facts.extend(other.facts);
    }

    /// Puts the backends of routes without a namespace into `default`.
    pub(crate) fn in_namespace(self, default: &str) -> Self {
        let mut all = HashMap::new();
        for ((mut namespace, name), bypass) in self.bypasses {
            if namespace.is_empty() {
                default.clone_into(&mut namespace);
            }
            all.insert((namespace, name), bypass);
        }
        Self {
            bypasses: all,
            facts: self.facts,
        }
    }

    /// The facts of the Service `namespace/name`, if it was added.
    pub(crate) fn facts(&self, service: &str) -> Option<Arc<ServiceFacts>> {
        self.facts.get(service).cloned()
    }

    pub(crate) fn bypass(&self, namespace: &str, name: &str) -> Option<Bypass> {
        let key = (namespace.to_owned(), name.to_owned());
        self.bypasses.get(&key).cloned()
    }
}

/// What the PodMetrics of a pod show about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum PodSign {
    /// Istio's proxy runs beside other containers. Alone, it is a gateway.
    IstioSidecar,
    /// A DaemonSet runs the pod.
    DaemonSet,
}

impl PodSign {
    /// The signs in a PodMetrics object, each with its pod.
    pub fn read(metrics: &Value) -> Vec<(PodId, Self)> {
        let pod = PodId::of(text(&metrics["metadata"]["name"]));
        let mut signs = Vec::new();
        let mut containers = items(&metrics["containers"]);
        if containers.len() > 1 && containers.any(|container| container["name"] == "istio-proxy") {
            signs.push((pod, Self::IstioSidecar));
        }
        // Only the DaemonSet controller sets this label.
        if !metrics["metadata"]["labels"]["pod-template-generation"].is_null() {
            signs.push((pod, Self::DaemonSet));
        }
        signs
    }
}

fn items(list: &Value) -> std::slice::Iter<'_, Value> {
    match list {
        Value::Array(items) => items.iter(),
        _ => [].iter(),
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn backends(route: &Value) -> Vec<String> {
        let mut all = ProxiedServices::default();
        all.add_route("Ingress", route);
        let keys = all.in_namespace("shop").bypasses.into_keys();
        let names = keys.map(|(namespace, name)| namespace + "/" + &name);
        let mut names: Vec<String> = names.collect();
        names.sort();
        names
    }

    #[test]
    fn a_route_names_only_its_services() {
        let mut ingress = json!({"metadata": {"namespace": "blog"}, "spec": {
            "defaultBackend": {"service": {"name": "a"}},
            "rules": [{"http": {"paths": [{"backend": {"service": {"name": "b"}}}, {"backend": {"resource": {"name": "c"}}}]}}],
        }});
        assert_eq!(backends(&ingress), ["blog/a", "blog/b"]);
        ingress["metadata"]["annotations"] =
            json!({"nginx.ingress.kubernetes.io/service-upstream": "true"});
        assert!(backends(&ingress).is_empty());
        let route = json!({"spec": {"rules": [7, {"backendRefs": [
            {"name": "a", "kind": "Service", "group": ""},
            {"name": "b", "namespace": "blog"},
            {"name": "c", "kind": "ServiceImport", "group": "multicluster.x-k8s.io"},
        ]}]}});
        assert_eq!(backends(&route), ["blog/b", "shop/a"]);
    }

    #[test]
    fn a_backend_behind_the_data_plane_is_left_out() {
        let traefik = json!({"spec": {"routes": [{"kind": "Rule", "services": [
            {"name": "a"},
            {"name": "b", "namespace": "blog", "kind": "Service", "nativeLB": false},
            {"name": "c", "kind": "TraefikService"},
            {"name": "d", "nativeLB": true},
            {"name": "e", "nodePortLB": true},
        ]}]}});
        assert_eq!(backends(&traefik), ["blog/b", "shop/a"]);
        let contour = json!({"spec": {"tcpproxy": {"services": [{"name": "a"}]}}});
        assert_eq!(backends(&contour), ["shop/a"]);
        for (target_type, count) in [(Some("ip"), 1), (None, 1), (Some("instance"), 0)] {
            let binding = json!({"spec": {"targetType": target_type, "serviceRef": {"name": "a"}}});
            assert_eq!(backends(&binding).len(), count, "{target_type:?}");
        }
    }

    #[test]
    fn a_gateway_of_istio_has_no_sidecar() {
        let proxy = json!({"name": "istio-proxy"});
        assert!(PodSign::read(&json!({"containers": [proxy]})).is_empty());
        let pod = json!({"containers": [{"name": "app"}, proxy]});
        assert_eq!(PodSign::read(&pod)[0].1, PodSign::IstioSidecar);
    }
}
