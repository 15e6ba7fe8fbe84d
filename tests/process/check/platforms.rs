//! Which opt-ins each data plane and proxy sees, by version.

use serde_json::{Value, json};

use super::{CONFIG, cluster, finding};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::builders::{Build as _, endpoint, node, service, slice};

const MODE: &str = "service.kubernetes.io/topology-mode";
const PODS: &str = "/api/v1/pods";
const FLAG: &str = "--enable-topology-aware-routing";

/// One Service for each way to opt in, and two that get no hints.
fn services() -> Vec<Value> {
    let key = |name| service(name).annotated("zonewise.dev/heuristic", "Overlap");
    let services = [
        key("key"),
        key("auto").mode("Auto"),
        key("close").distribution("PreferClose"),
        key("same").distribution("PreferSameZone"),
        service("mode").mode("zonewise.dev/Overlap"),
        service("plain").distribution("PreferClose"),
        key("headless").headless(),
    ];
    services.map(Value::list_item).into()
}

/// A cluster with workers in zone-a and zone-b, and control-plane nodes in zone-a and zone-c.
fn with_objects(server: FixedServer, kubelet: &str, services: &[Value]) -> FixedServer {
    let node = |name: &str, zone: &str, role: &str| {
        node(name, zone, 4)
            .list_item()
            .labelled(&format!("node-role.kubernetes.io/{role}"), "")
            .with("/status/nodeInfo/kubeletVersion", kubelet)
    };
    let nodes = [
        node("worker-a", "zone-a", "worker"),
        node("worker-b", "zone-b", "worker"),
        node("control-a", "zone-a", "control-plane"),
        node("control-c", "zone-c", "control-plane"),
    ];
    let slice = |service: &Value| {
        let name = service["metadata"]["name"].as_str().unwrap();
        slice(name, name, [endpoint("10.0.0.1").in_zone("zone-a")]).list_item()
    };
    let slices: Vec<Value> = services.iter().map(slice).collect();
    server
        .with_list("/api/v1/nodes", &nodes)
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", services)
        .with_list("/apis/discovery.k8s.io/v1/endpointslices", &slices)
}

/// The status, and the Services that the message names.
fn summary(line: &Value) -> String {
    let words = line["message"].as_str().unwrap().split([' ', ',', ';']);
    let named = words.filter_map(|word| word.strip_prefix("shop/"));
    let parts: Vec<&str> = line["status"].as_str().into_iter().chain(named).collect();
    parts.join(" ")
}

async fn cilium(tag: &str, topology: &str, services: &[Value]) -> Value {
    let containers = json!([{"name": "a-sidecar", "image": "sidecar:1.18.0"},
        {"name": "cilium-agent", "image": format!("host:5000/cilium{tag}")}]);
    let agent = json!({"metadata": {"name": "cilium", "namespace": "kube-system"},
        "spec": {"template": {"spec": {"containers": containers}}}});
    let config = json!({"metadata": {}, "data": {"enable-service-topology": topology, "bpf-lb-sock": "true"}});
    let server = FixedServer::new()
        .with("/version", &super::version())
        .with_list("/apis/apps/v1/daemonsets", &[agent])
        .with(CONFIG, &config);
    finding(with_objects(server, "v1.34.0", services), "data-plane").await
}

#[tokio::test]
async fn only_cilium_1_18_0_needs_an_upgrade() {
    for (tag, topology, status, needs_upgrade) in [
        (":v1.17.18", "true", "ok", false),
        (":v1.18.0", "true", "warning", true),
        (":v1.18.0@sha256:1", "false", "warning", true),
        (":1.18.0-cee.1", "true", "warning", true),
        (":v1.18.1", "true", "ok", false),
        (":v1.18.10", "false", "warning", false),
        ("@sha256:1", "true", "ok", false),
    ] {
        let line = cilium(tag, topology, &[]).await;
        let advice = line["advice"].as_str().unwrap_or_default();
        assert_eq!(line["status"], status, "{tag}: {line:#}");
        assert_eq!(advice.contains("1.18.1"), needs_upgrade, "{tag}: {line:#}");
    }
}

#[tokio::test]
async fn cilium_sees_an_opt_in_depending_on_its_version() {
    for (tag, expected) in [
        (":v1.17.18", "ok"),
        (":v1.19.11", "warning key same"),
        (":v1.20.0", "warning key"),
        (":latest", "warning key"),
    ] {
        assert_eq!(
            summary(&cilium(tag, "true", &services()).await),
            expected,
            "{tag}"
        );
    }
}

#[tokio::test]
async fn an_old_kube_proxy_needs_the_annotation_beside_the_heuristic() {
    for (kubelet, expected) in [("v1.30.9", "warning close key same"), ("v1.31.0", "ok")] {
        let server = with_objects(cluster(&["kube-proxy"]), kubelet, &services());
        assert_eq!(
            summary(&finding(server, "data-plane").await),
            expected,
            "{kubelet}"
        );
    }
}

#[tokio::test]
async fn the_advised_annotation_satisfies_cilium_and_an_old_kube_proxy() {
    let mut services = services();
    for service in &mut services {
        service["metadata"]["annotations"][MODE] = "Auto".into();
    }
    assert_eq!(summary(&cilium(":v1.19.11", "true", &services).await), "ok");
    let server = with_objects(cluster(&["kube-proxy"]), "v1.30.9", &services);
    assert_eq!(summary(&finding(server, "data-plane").await), "ok");
}

async fn proxies(groups: &[&str], services: &[Value]) -> Value {
    let groups: Vec<Value> = groups
        .iter()
        .map(|name| json!({"name": name, "versions": []}))
        .collect();
    let server = cluster(&["kube-proxy"]).with("/apis", &json!({"groups": groups}));
    finding(with_objects(server, "v1.34.0", services), "proxies").await
}

#[tokio::test]
async fn proxies_warn_only_about_routing_without_a_ceiling() {
    let all = [
        ("policy.linkerd.io", "Linkerd", "ok"),
        (
            "gateway.envoyproxy.io",
            "Envoy Gateway",
            "warning auto close same",
        ),
        ("networking.istio.io", "Istio", "warning close same"),
        ("traefik.io", "Traefik", "ok"),
        ("projectcontour.io", "Contour", "ok"),
        ("elbv2.k8s.aws", "AWS", "ok"),
    ];
    let groups = all.map(|(group, ..)| group);
    let together = proxies(&groups, &services()).await;
    for (group, name, expected) in all {
        assert_eq!(summary(&proxies(&[group], &services()).await), expected);
        assert!(
            together["message"].as_str().unwrap().contains(name),
            "{together:#}"
        );
    }
    assert_eq!(together["status"], "warning");
    assert_eq!(summary(&proxies(&groups, &services()[..1]).await), "ok");
    assert_eq!(proxies(&["apps"], &services()).await, Value::Null);
}

#[tokio::test]
async fn ingress_nginx_is_a_warning_only_if_it_follows_hints_in_a_zone_without_capacity() {
    let program = "/nginx-ingress-controller";
    let (on, off) = (format!("{FLAG}=true"), format!("{FLAG}=false"));
    for (node, phase, arguments, expected) in [
        (
            "control-c",
            "Running",
            json!([program, on]),
            Some("warning"),
        ),
        (
            "control-c",
            "Running",
            json!([program, off, FLAG]),
            Some("warning"),
        ),
        (
            "control-c",
            "Running",
            json!(["sh", "-c", format!("{program} {on}")]),
            Some("warning"),
        ),
        (
            "control-c",
            "Running",
            json!([program, FLAG, off]),
            Some("ok"),
        ),
        ("control-c", "Running", json!([program]), Some("ok")),
        ("control-a", "Running", json!([program, on]), Some("ok")),
        ("worker-b", "Running", json!([program, on]), Some("ok")),
        ("control-c", "Failed", json!([program, on]), None),
        ("control-c", "Running", json!(["/another-controller"]), None),
    ] {
        let pod = json!({"metadata": {"name": "controller", "namespace": "edge"}, "status": {"phase": phase},
            "spec": {"nodeName": node, "containers": [{"name": "controller", "args": arguments}]}});
        let server = cluster(&["kube-proxy"]).with_list(PODS, &[pod]);
        let line = finding(with_objects(server, "v1.34.0", &[]), "proxies").await;
        assert_eq!(
            line["status"].as_str(),
            expected,
            "{node} {arguments}: {line:#}"
        );
    }
}

#[tokio::test]
async fn pods_that_may_not_be_listed_add_no_finding() {
    let server = cluster(&["kube-proxy"]).with_fault(PODS, Fault::status(403, "Forbidden"));
    let line = finding(with_objects(server, "v1.34.0", &services()), "proxies").await;
    assert_eq!(line, Value::Null);
}
