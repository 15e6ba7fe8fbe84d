use serde_json::json;

use super::*;

/// The Services that have no annotations, and whose pods the `objects` send to.
fn bypassed(objects: &[(&'static str, &Value)]) -> Vec<String> {
    let all = read(objects);
    let mut names = Vec::new();
    for (namespace, name) in all.references.keys() {
        if all
            .bypass(namespace, name, &ServiceFacts::default())
            .is_some()
        {
            names.push(format!("{namespace}/{name}"));
        }
    }
    names
}

fn read(objects: &[(&'static str, &Value)]) -> ProxiedServices {
    let mut all = ProxiedServices::default();
    for (kind, object) in objects {
        all.add_route(kind, object);
    }
    all.in_namespace("shop")
}

fn backends(route: &Value) -> Vec<String> {
    bypassed(&[("Ingress", route)])
}

/// An Ingress for the Service `a`.
fn ingress(class: &str, annotations: &Value) -> Value {
    let spec = json!({"ingressClassName": class, "defaultBackend": {"service": {"name": "a"}}});
    json!({"metadata": {"name": "site", "annotations": annotations}, "spec": spec})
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
    assert_eq!(backends(&ingress), [] as [&str; 0]);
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
    assert_eq!(backends(&route), [] as [&str; 0]);
    route["spec"]["gateways"] = json!(["mesh"]);
    assert_eq!(backends(&route), [] as [&str; 0]);
    route["spec"]["http"][0]["match"] = json!([{"gateways": ["edge"]}]);
    assert_eq!(backends(&route), ["shop/a"]);
    route["spec"]["gateways"] = json!(["mesh", "edge/public"]);
    assert_eq!(backends(&route), ["blog/b", "shop/a"]);

    let delegate = json!({"spec": {"http": to("a.blog.svc")}});
    assert_eq!(backends(&delegate), ["blog/a"]);
}

#[test]
fn an_annotation_counts_unless_the_class_names_another_controller() {
    let upstream = json!({"nginx.ingress.kubernetes.io/service-upstream": "true"});
    for (class, count) in [
        ("nginx", 0),
        ("internal", 0),
        ("webapprouting.kubernetes.azure.com", 0),
        ("azure-application-gateway", 1),
        ("alb", 1),
        ("public-haproxy", 1),
    ] {
        assert_eq!(backends(&ingress(class, &upstream)).len(), count, "{class}");
    }
}

#[test]
fn a_service_can_ask_its_own_controller_for_the_cluster_ip() {
    let annotations = json!({"ingress.kubernetes.io/service-upstream": "true"});
    let service = json!({"metadata": {"annotations": annotations}});
    let facts = ServiceFacts::read(&serde_json::from_value(service).unwrap());
    for (class, is_bypassed) in [("kong", false), ("edge", false), ("traefik", true)] {
        let all = read(&[("Ingress", &ingress(class, &json!({})))]);
        assert_eq!(
            all.bypass("shop", "a", &facts).is_some(),
            is_bypassed,
            "{class}"
        );
    }
}

#[test]
fn traefik_has_one_annotation_for_gateways_and_another_for_ingresses() {
    let route = json!({"spec": {"rules": [{"backendRefs": [{"name": "a"}]}]}});
    let site = ingress("edge", &json!({}));
    for (key, expected) in [
        ("traefik.io/service.nativelb", [false, true]),
        (
            "traefik.ingress.kubernetes.io/service.nativelb",
            [true, false],
        ),
    ] {
        let service = json!({"metadata": {"annotations": {key: "true"}}});
        let facts = ServiceFacts::read(&serde_json::from_value(service).unwrap());
        let is_bypassed = |object| read(&[object]).bypass("shop", "a", &facts).is_some();
        let found = [("HTTPRoute", &route), ("Ingress", &site)].map(is_bypassed);
        assert_eq!(found, expected, "{key}");
    }
}

#[test]
fn the_binding_of_an_alb_shows_its_targets() {
    for (class, targets, count) in [
        ("alb", "instance", 0),
        ("alb", "ip", 1),
        ("nginx", "instance", 1),
    ] {
        let binding = json!({"spec": {"targetType": targets, "serviceRef": {"name": "a"}}});
        let ingress = ingress(class, &json!({}));
        let names = bypassed(&[("Ingress", &ingress), ("TargetGroupBinding", &binding)]);
        assert_eq!(names.len(), count, "{class}, {targets}");
    }
}

#[test]
fn a_mirror_is_a_backend() {
    let mirror = |name| json!([{"requestMirror": {"backendRef": {"name": name}}}]);
    let rule =
        json!({"filters": mirror("b"), "backendRefs": [{"name": "a", "filters": mirror("c")}]});
    let istio = json!({
        "route": [{"destination": {"host": "a"}}],
        "mirror": {"host": "b"},
        "mirrors": [{"destination": {"host": "c"}}],
    });
    for spec in [json!({"rules": [rule]}), json!({"http": [istio]})] {
        assert_eq!(
            backends(&json!({"spec": spec})),
            ["shop/a", "shop/b", "shop/c"]
        );
    }
}

#[test]
fn a_route_counts_unless_all_of_its_parents_are_services() {
    let (service, gateway) = (
        json!({"kind": "Service", "name": "a"}),
        json!({"name": "edge"}),
    );
    for (parents, count) in [(json!([service]), 0), (json!([service, gateway]), 1)] {
        let spec = json!({"parentRefs": parents, "rules": [{"backendRefs": [{"name": "a"}]}]});
        assert_eq!(
            bypassed(&[("HTTPRoute", &json!({"spec": spec}))]).len(),
            count
        );
    }
}

fn route_of_a_stranger() -> Value {
    let rule = json!({"backendRefs": [{"name": "a", "namespace": "shop"}]});
    json!({"metadata": {"namespace": "other", "name": "typo"}, "spec": {"rules": [rule]}})
}

fn grant(own: &str, kind: &str, from: &str, service: Option<&str>) -> Value {
    let from = json!([{"kind": kind, "namespace": from}]);
    let spec = json!({"from": from, "to": [{"kind": "Service", "name": service}]});
    json!({"metadata": {"namespace": own}, "spec": spec})
}

#[test]
fn a_route_from_another_namespace_needs_a_grant_if_grants_are_known() {
    let route = route_of_a_stranger();
    let named = read(&[("HTTPRoute", &route)]).bypass("shop", "a", &ServiceFacts::default());
    assert_eq!(
        named,
        Some(Bypass::Route("the HTTPRoute other/typo".into()))
    );
    for (grant, count) in [
        (grant("shop", "HTTPRoute", "other", None), 1),
        (grant("", "HTTPRoute", "other", Some("a")), 1),
        (grant("shop", "HTTPRoute", "other", Some("b")), 0),
        (grant("shop", "GRPCRoute", "other", None), 0),
        (grant("shop", "HTTPRoute", "third", None), 0),
        (grant("other", "HTTPRoute", "other", None), 0),
    ] {
        let found = bypassed(&[("HTTPRoute", &route), (GRANT, &grant)]);
        assert_eq!(found.len(), count, "{grant}");
    }
}

#[test]
fn a_grant_with_long_lists_stores_no_pairs() {
    let from = (0..3000).map(|it| json!({"kind": "HTTPRoute", "namespace": format!("n{it}")}));
    let to = (0..3000).map(|it| json!({"kind": "Service", "name": format!("s{it}")}));
    let grant = json!({"spec": {"from": Value::from_iter(from), "to": Value::from_iter(to)}});
    let backends = ["s2999", "s3000"].map(|name| json!({"name": name, "namespace": "shop"}));
    let spec = json!({"rules": [{"backendRefs": backends}]});
    let route = json!({"metadata": {"namespace": "n7"}, "spec": spec});
    let objects = [(GRANT, &grant), ("HTTPRoute", &route)];
    assert_eq!(bypassed(&objects), ["shop/s2999"]);
    let all = read(&objects);
    let sizes = all.grants["shop"]
        .iter()
        .map(|it| it.from.len() + it.to.len());
    assert_eq!(sizes.sum::<usize>(), 6000);
}

#[test]
fn a_kind_that_can_not_be_read_keeps_its_earlier_objects() {
    let (route, site) = (route_of_a_stranger(), ingress("nginx", &json!({})));
    let unrelated = grant("shop", "HTTPRoute", "third", None);
    let earlier = read(&[
        ("HTTPRoute", &route),
        (GRANT, &unrelated),
        ("Ingress", &site),
    ]);
    let mut now = read(&[("HTTPRoute", &route)]);
    now.keep(&earlier, &[GRANT]);
    assert_eq!(now.bypass("shop", "a", &ServiceFacts::default()), None);
    now.keep(&earlier, &["Ingress"]);
    assert_eq!(now, earlier);
}
