//! Unusual nodes, samples and data planes either get a true answer, or are named as unknown.

use super::*;

fn daemon_set(name: &str, version: &str) -> Value {
    let container = json!({"name": name, "image": format!("{name}:{version}")});
    json!({
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {"template": {"spec": {"containers": [container]}}},
    })
}

/// It follows hints, and has no socket balancer.
fn cilium(version: &str) -> Vec<Value> {
    let config = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "cilium-config", "namespace": "kube-system"},
        "data": {"enable-service-topology": "true"},
    });
    vec![daemon_set("cilium", version), config]
}

fn virtual_node() -> Value {
    node("virtual", "", 10_000)
        .with("/metadata/labels", json!({"type": "virtual-kubelet"}))
        .with(
            "/status/nodeInfo/kubeletVersion",
            "v1.25.0-vk-azure-aci-1.6.2",
        )
}

fn candidates(objects: Vec<Value>) -> usize {
    preview(objects)["candidates"].as_array().unwrap().len()
}

#[test]
fn a_pod_without_a_zone_is_named_with_its_node() {
    let moved = |mut objects: Vec<Value>| {
        let endpoint = &mut slice_in(&mut objects)["endpoints"][5];
        *endpoint = endpoint
            .take()
            .without("/zone")
            .with("/nodeName", "virtual");
        [vec![virtual_node()], objects].concat()
    };
    let mut without_hint = workload("web", HEALTHY);
    slice_in(&mut without_hint)["endpoints"][5]["hints"] = Value::Null;
    for (objects, key) in [
        (moved(workload("web", HEALTHY)), "notJudged"),
        (moved(without_hint), "notJudged"),
        (moved(unhinted("web", QUIET)), "candidatesNotJudged"),
    ] {
        assert_eq!(preview(objects.clone())[key][0]["reason"], "PodWithoutZone");
        let answer = text(&dump(&[objects]), "--safety-net -f a");
        assert!(answer.contains("on node virtual."), "{answer}");
    }
}

#[tokio::test]
async fn the_version_of_a_node_without_a_zone_does_not_count() {
    let web = annotated("zonewise.dev/cpu-capacity", "1", unhinted("web", QUIET));
    let mut nodes = ZONES.map(|zone| node(zone, zone, 4)).to_vec();
    nodes.push(virtual_node());
    let output = ask(serving(&web).with_list("/api/v1/nodes", &nodes), "-o table").await;
    assert!(
        stdout(&output).contains("1 Service would have headroom"),
        "{output:?}"
    );
    assert_eq!(candidates([nodes, web].concat()), 1);
}

#[test]
fn a_candidate_is_judged_by_its_smallest_pod() {
    // One zone would need three times the load, which must fit into 3930m.
    for (millicores, expected) in [(1290, 1), (1320, 0)] {
        let web = unhinted("web", [&[millicores]; 3]);
        let mut web = with_resources(&json!({"limits": {"cpu": "4"}}), web);
        slice_in(&mut web)["endpoints"][0]["nodeName"] = "small".into();
        web.push(node("small", "zone-a", 4).with("/status/allocatable/cpu", "3930m"));
        assert_eq!(candidates(web), expected, "{millicores}");
    }
}

#[test]
fn a_container_without_a_name_does_not_count_beside_named_ones() {
    let mut web = with_resources(&json!({"limits": {"cpu": "3"}}), workload("web", HEALTHY));
    for sample in web.iter_mut().filter(|it| it["kind"] == "PodMetrics") {
        let containers = sample["containers"].as_array_mut().unwrap();
        containers.push(containers[0].clone().with("/name", ""));
    }
    assert_eq!(figures(&preview(web)), "20 40 40 None");
}

#[tokio::test]
async fn an_unknown_data_plane_is_named() {
    const UNKNOWN: &str = "the data plane is unknown";
    let web = unhinted("web", QUIET);
    for (agents, warns) in [
        (vec![], true),
        (vec![daemon_set("kube-proxy", "v1.34.0")], false),
    ] {
        let output = dump(&[agents, web.clone()]).run("explain --safety-net -f a");
        assert_eq!(stderr(&output).contains(UNKNOWN), warns, "{output:?}");
    }
    let refusal =
        json!({"kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403});
    let refusal = Fault::Answer(403, refusal.to_string());
    let output = ask(
        serving(&web).with_fault("/apis/apps/v1/daemonsets", refusal),
        "-o table",
    )
    .await;
    assert!(stderr(&output).contains(UNKNOWN), "{output:?}");
}

#[test]
fn all_advice_comes_with_the_risks_of_the_data_plane() {
    let folder = dump(&[cilium("v1.20.4"), unhinted("web", QUIET)]);
    for flags in ["--safety-net", "--safety-net -o json", "shop/web"] {
        let output = folder.run(&format!("explain {flags} -f a"));
        assert!(
            stderr(&output).contains("#open-connections"),
            "{flags}: {output:?}"
        );
    }
}

#[test]
fn on_cilium_1_18_0_a_candidate_needs_pods_in_every_zone() {
    const TWO_ZONES: Loads = [&[100], &[100], &[]];
    for (version, loads, expected) in [
        ("v1.18.0", TWO_ZONES, 0),
        ("v1.18.0", QUIET, 1),
        ("v1.18.1", TWO_ZONES, 1),
    ] {
        let mut cilium = cilium(version);
        cilium[1]["data"]["bpf-lb-sock"] = "true".into();
        let objects = [cilium, unhinted("web", loads)].concat();
        assert_eq!(candidates(objects), expected, "{version} {loads:?}");
    }
}
