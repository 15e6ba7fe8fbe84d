//! No Service gets an action where the data plane is known to reset its connections.

use super::*;

pub(super) const RESETS: &str = "hints would reset connections";

pub(super) fn agent(name: &str, container: &Value) -> Value {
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

/// The Cilium of GKE, whose ConfigMap does not say whether it follows hints.
fn anetd() -> Vec<Value> {
    let mut objects = cilium(&["kube-proxy-replacement", "bpf-lb-sock-hostns-only"]);
    objects[0]["metadata"]["name"] = "anetd".into();
    objects[1]["data"]["enable-service-topology"].take();
    objects
}

fn default_cilium() -> Vec<Value> {
    let mut objects = cilium(&[]);
    objects[1]["data"] = json!({});
    objects
}

pub(super) fn all_data_planes() -> Vec<Vec<Value>> {
    let running = |name, image: &str| vec![agent(name, &json!({"name": name, "image": image}))];
    let mut old_cilium = cilium(&["kube-proxy-replacement"]);
    old_cilium[0] = running("cilium", "cilium:v1.19.5").remove(0);
    vec![
        cilium(&[]),
        cilium(&["kube-proxy-replacement"]),
        old_cilium,
        default_cilium(),
        anetd(),
        calico("v3.30.0"),
        calico("v3.31.7"),
        calico("v3.32.1"),
        running("antrea-agent", "antrea:v2.0.0"),
        running("kube-proxy", "kube-proxy:v1.30.0"),
        running("kube-router", "kube-router:v2.0.0"),
        running("ovnkube-node", "ovn:v1.3.0"),
    ]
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
        (anetd(), "socket balancer"),
    ] {
        let workloads = one_for_each_action().map(|it| it.annotated(FOLLOWS_HINTS, "true"));
        let folder = cluster(&data_plane, &workloads);
        for service in recommend(&folder, "")["services"].as_array().unwrap() {
            let is_covered = service["name"] == "safetynet";
            let reason = if is_covered {
                "the net can't protect it"
            } else {
                RESETS
            };
            assert_eq!(outcome(service), reason, "{service}");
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
        let report = recommend(&cluster(&data_plane, &one_for_each_action()), WITHOUT_NET);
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

#[test]
fn a_default_cilium_gets_both_settings_for_one_restart() {
    let output = cluster(&default_cilium(), &[loaded("shop/web")]).run("explain -A -f a");
    let warning = in_one_line(stderr(&output));
    for part in [
        "serviceTopology=true",
        "socketLB.enabled=true",
        "restart the agents",
    ] {
        assert_eq!(warning.matches(part).count(), 1, "{warning}");
    }
}

#[test]
fn an_unseen_opt_in_gets_its_setting_only_where_that_resets_no_connections() {
    let web = loaded("shop/web").annotated("zonewise.dev/heuristic", "Overlap");
    for (settings, mode) in [
        (&["bpf-lb-sock"][..], json!("zonewise.dev/Overlap")),
        (&[], Value::Null),
    ] {
        let report = recommend(&cluster(&cilium(settings), std::slice::from_ref(&web)), "");
        let change = &report["services"][0]["change"];
        assert_eq!(change["annotations"][TOPOLOGY_MODE], mode, "{report}");
    }
}

#[test]
fn a_covered_service_is_unprotected_where_connections_are_reset() {
    let web = [loaded("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true")];
    let net = |data_plane: &[Value]| {
        cluster(data_plane, &web).report("-f a")["services"][0]["safetyNet"].take()
    };
    let resetting = net(&cilium(&[]));
    assert_eq!(
        [&resetting["state"], &resetting["reason"]],
        ["Unprotected", "Resets"]
    );
    assert!(
        resetting["remedy"]
            .to_string()
            .contains("socketLB.enabled=true")
    );
    assert_eq!(net(&cilium(&["bpf-lb-sock"]))["reason"], Value::Null);
}
