//! No Service gets an action where the data plane is known to reset its connections.

use super::*;

pub(super) const RESETS: &str = "hints would reset connections";

fn agent(name: &str, container: &Value) -> Value {
    json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet",
        "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {"selector": {}, "template": {"spec": {"containers": [container]}}},
    })
}

/// The DaemonSet and the ConfigMap of a Cilium that follows hints, and has these `settings` on.
pub(super) fn cilium(settings: &[&str]) -> Vec<Value> {
    let mut config = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": "cilium-config", "namespace": "kube-system"},
        "data": {"enable-service-topology": "true"},
    });
    for setting in settings {
        config["data"][*setting] = "true".into();
    }
    let container = json!({"name": "cilium-agent", "image": "cilium:v1.20.4"});
    vec![agent("cilium", &container), config]
}

/// With eBPF.
pub(super) fn calico(tag: &str) -> Vec<Value> {
    let env = json!([{"name": "FELIX_BPFENABLED", "value": "true"}]);
    let container = json!({"name": "calico-node", "image": format!("node:{tag}"), "env": env});
    vec![agent("calico-node", &container)]
}

/// Each Service is named after the action that it would get on Cilium.
fn one_for_each_action() -> [Workload; 3] {
    [
        quiet("shop/prefersamezone"),
        loaded("shop/overlap"),
        quiet("shop/safetynet").in_same_zone(),
    ]
}

#[test]
fn known_resets_stop_every_action_and_name_their_remedy() {
    let only_on_hosts = cilium(&["kube-proxy-replacement", "bpf-lb-sock-hostns-only"]);
    for (data_plane, remedy) in [
        (cilium(&[]), "socketLB.enabled=true"),
        (only_on_hosts, "socketLB.hostNamespaceOnly=false"),
        (calico("v3.31.7"), "Calico 3.32"),
    ] {
        let workloads = one_for_each_action().map(|it| it.annotated(FOLLOWS_HINTS, "true"));
        let folder = cluster(&data_plane, &workloads);
        for service in recommend(&folder, "")["services"].as_array().unwrap() {
            assert_eq!(outcome(service), RESETS, "{service}");
            assert!(service["message"].to_string().contains(remedy), "{service}");
        }
        let preview = &folder.report("--safety-net -f a")["safetyNetPreview"];
        assert_eq!(preview["candidates"], json!([]));
    }
}

#[test]
fn a_remedied_or_unknown_data_plane_stops_no_action() {
    let without_settings = cilium(&[])[..1].to_vec();
    for data_plane in [
        cilium(&["bpf-lb-sock"]),
        calico("v3.32.1"),
        without_settings,
        calico("latest"),
        Vec::new(),
    ] {
        let report = recommend(&cluster(&data_plane, &one_for_each_action()), "");
        for service in report["services"].as_array().unwrap() {
            assert_ne!(service["action"], "None", "{data_plane:?}");
        }
    }
}

#[test]
fn an_old_calico_resets_connections_once_it_follows_hints() {
    let web = Workload::new("shop/web", [2, 1, 1], 450).annotated(TOPOLOGY_MODE, "Auto");
    for (tag, expected) in [("v3.30.3", RESETS), ("v3.32.1", "Overlap")] {
        let report = recommend(&cluster(&calico(tag), std::slice::from_ref(&web)), "");
        assert_eq!(outcome(&report["services"][0]), expected, "{report}");
    }
}

#[test]
fn a_node_port_stops_the_action_only_if_cilium_serves_it() {
    let node_port = json!({"spec": {"type": "NodePort", "ports": [{"nodePort": 30000}]}});
    for (setting, web, expected) in [
        ("kube-proxy-replacement", loaded("shop/web"), "Overlap"),
        (
            "kube-proxy-replacement",
            loaded("shop/web").merged(&node_port),
            RESETS,
        ),
        (
            "bpf-lb-sock",
            loaded("shop/web").merged(&node_port),
            "Overlap",
        ),
    ] {
        let report = recommend(&cluster(&cilium(&[setting]), &[web]), "");
        assert_eq!(outcome(&report["services"][0]), expected, "{setting}");
    }
}
