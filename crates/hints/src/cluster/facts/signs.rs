//! Signs that hints can't reach a Service's traffic, from objects that are not in the cache.

pub mod routes;

use std::collections::HashMap;

use serde_json::Value;

use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::parse::value::text;
use crate::cluster::store::Bypass;
use crate::cluster::usage::pod_signs::PodSign;

/// What routes and pods show about a Service. The default is all that the webhook knows.
#[derive(Debug, Clone, Default)]
pub struct ServiceSigns {
    pub bypass: Option<Bypass>,
    /// One pod with a sign is enough, except for [`PodSign::NotAmbient`].
    pub pods: Vec<PodSign>,
}

/// The Services whose pods get traffic straight from a proxy or a load balancer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProxiedServices {
    bypasses: HashMap<(String, String), Bypass>,
    /// Those of the Pods in files, which may have no metrics. The key has the namespace.
    pub pod_signs: HashMap<(NameHash, PodId), Box<[PodSign]>>,
}

impl ProxiedServices {
    /// Adds the backends of a route of this `kind`.
    pub fn add_route(&mut self, kind: &'static str, route: &Value) {
        let own_namespace = text(&route["metadata"]["namespace"]);
        for (namespace, name) in routes::backends(route) {
            let namespace = namespace.unwrap_or(own_namespace);
            let key = (namespace.to_owned(), name.to_owned());
            self.bypasses.entry(key).or_insert(Bypass::Route(kind));
        }
    }

    /// Whether no route names a Service.
    pub fn is_empty(&self) -> bool {
        self.bypasses.is_empty()
    }

    pub fn extend(&mut self, other: Self) {
        self.bypasses.extend(other.bypasses);
    }

    /// Puts the backends of routes without a namespace into `default`.
    #[must_use]
    pub fn in_namespace(mut self, default: &str) -> Self {
        let mut all = HashMap::new();
        for ((mut namespace, name), bypass) in std::mem::take(&mut self.bypasses) {
            if namespace.is_empty() {
                default.clone_into(&mut namespace);
            }
            all.insert((namespace, name), bypass);
        }
        Self {
            bypasses: all,
            ..self
        }
    }

    pub fn bypass(&self, namespace: &str, name: &str) -> Option<Bypass> {
        let key = (namespace.to_owned(), name.to_owned());
        self.bypasses.get(&key).cloned()
    }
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
    fn nginx_picks_the_pods_of_each_upstream_without_the_cluster_ip() {
        let server = json!({"spec": {"upstreams": [
            {"name": "one", "service": "web"},
            {"name": "two", "service": "direct", "use-cluster-ip": true},
            {"name": "three", "service": "blog/site"},
            7,
        ]}});
        assert_eq!(backends(&server), ["blog/site", "shop/web"]);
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
    fn a_traefik_service_names_the_services_that_it_splits_or_mirrors() {
        let services = json!({"services": [
            {"name": "a", "weight": 0},
            {"name": "b", "namespace": "blog"},
            {"name": "c", "kind": "TraefikService"},
            {"name": "d", "nativeLB": true},
        ]});
        let mirrors = json!([{"name": "b", "namespace": "blog"}]);
        for spec in [
            json!({"weighted": services}),
            json!({"highestRandomWeight": services}),
            json!({"mirroring": {"name": "a", "mirrors": mirrors}}),
            json!({"failover": {"service": {"name": "a"}, "fallback": mirrors[0]}}),
        ] {
            assert_eq!(backends(&json!({"spec": spec})), ["blog/b", "shop/a"]);
        }
    }

    #[test]
    fn a_load_balancer_with_node_ports_as_targets_is_no_route() {
        for (target_type, count) in [("ip", 1), ("instance", 0)] {
            let annotations = json!({"alb.ingress.kubernetes.io/target-type": target_type});
            let spec = json!({"defaultBackend": {"service": {"name": "a"}}});
            let ingress = json!({"metadata": {"annotations": annotations}, "spec": spec});
            assert_eq!(backends(&ingress).len(), count, "{target_type}");
        }
    }

    #[test]
    fn a_virtual_service_counts_if_a_gateway_uses_it() {
        let to = |host: &str| json!([{"route": [{"destination": {"host": host}}]}]);
        let mut route = json!({"spec": {
            "hosts": ["example.com"],
            "http": to("a"),
            "tcp": to("b.blog.svc.cluster.local"),
            "tls": to("c.example.com"),
        }});
        assert!(backends(&route).is_empty());
        route["spec"]["gateways"] = json!(["mesh"]);
        assert!(backends(&route).is_empty());
        route["spec"]["http"][0]["match"] = json!([{"gateways": ["edge"]}]);
        assert_eq!(backends(&route), ["shop/a"]);
        route["spec"]["gateways"] = json!(["mesh", "edge/public"]);
        assert_eq!(backends(&route), ["blog/b", "shop/a"]);

        let delegate = json!({"spec": {"http": to("a.blog.svc")}});
        assert_eq!(backends(&delegate), ["blog/a"]);
    }
}
