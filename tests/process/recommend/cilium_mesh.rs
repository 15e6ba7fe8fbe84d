//! Cilium's Envoy ignores hints, so the Services that it serves are in a mesh.

use super::*;

/// The Services that get no action because of that mesh, if Cilium has these `settings` on.
fn in_mesh(settings: &[&str]) -> Vec<String> {
    let route = json!({
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
        "metadata": {"name": "split", "namespace": "shop"},
        "spec": {
            "parentRefs": [{"group": "", "kind": "Service", "name": "parent"}],
            "rules": [{"backendRefs": [{"name": "backend"}]}],
        },
    });
    let workloads = [
        quiet("shop/balanced").annotated("service.cilium.io/lb-l7", "enabled"),
        quiet("shop/backend"),
        quiet("shop/parent"),
        quiet("shop/plain"),
    ];
    let others = [resets::cilium(settings), vec![route]].concat();
    let report = recommend(&cluster(&others, &workloads), "");
    let mut names = Vec::new();
    for service in report["services"].as_array().unwrap() {
        if service["action"] == "None" {
            assert_eq!(outcome(service), "Cilium's Envoy ignores hints");
            let [now, _, end] = steps(&service["inZone"]);
            assert_eq!([now, end], ["33", "33"]);
            names.push(service["name"].as_str().unwrap().to_owned());
        }
    }
    names.sort();
    names
}

#[test]
fn the_annotation_and_a_route_of_a_service_are_signs() {
    let names = in_mesh(&["bpf-lb-sock", "enable-gateway-api"]);
    assert_eq!(names, ["backend", "balanced", "parent"]);
}

#[test]
fn without_ciliums_gateway_api_such_a_route_may_be_for_a_mesh_that_follows_hints() {
    assert_eq!(in_mesh(&["bpf-lb-sock"]), ["balanced"]);
}
