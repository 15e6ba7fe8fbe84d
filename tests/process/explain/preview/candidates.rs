//! Which Services can take `PreferSameZone`.

use super::*;

fn is_candidate(objects: Vec<Value>) -> bool {
    preview(objects)["candidates"] != json!([])
}

/// The candidates in the JSON that `explain` has printed, in their order.
fn names(output: &std::process::Output) -> Vec<String> {
    let report: Value = serde_json::from_str(stdout(output)).unwrap();
    let candidates = report["safetyNetPreview"]["candidates"].as_array().unwrap();
    let names = candidates.iter().map(|it| it["service"].as_str().unwrap());
    names.map(str::to_owned).collect()
}

#[test]
fn the_smallest_zone_must_be_able_to_carry_all_traffic() {
    let cases: [(Loads, bool); 9] = [
        ([&[0, 0]; 3], true),
        ([&[330, 330]; 3], true),
        ([&[340, 340]; 3], false),
        ([&[140; 3], &[140; 3], &[140]], true),
        ([&[150; 3], &[150; 3], &[150]], false),
        ([&[450, 450], &[450, 450], &[]], true),
        // The pods of one zone are slower.
        ([&[600, 600], &[150, 150], &[150, 150]], false),
        // Nothing would gain.
        ([&[10, 10], &[], &[]], false),
        ([&[900, 10, 10], &[10; 3], &[10; 3]], false),
    ];
    for (loads, expected) in cases {
        assert_eq!(is_candidate(unhinted("web", loads)), expected, "{loads:?}");
    }
}

#[test]
fn room_is_counted_as_the_need_counts_it() {
    let resources = json!({"requests": {"cpu": "500m"}, "limits": {"cpu": "4"}});
    let large = || with_resources(&resources, unhinted("web", HEALTHY));
    assert!(!is_candidate(large()));
    assert!(is_candidate(annotated(
        "zonewise.dev/cpu-capacity",
        "4",
        large()
    )));
    assert!(!is_candidate(with_sidecar(
        "40m",
        "100m",
        unhinted("web", QUIET)
    )));
}

#[test]
fn a_setting_or_a_doubt_rules_a_service_out() {
    let web = || unhinted("web", QUIET);
    let mut all = promises::doubted(|name| unhinted(name, QUIET));
    for (key, value) in [
        ("service.kubernetes.io/topology-mode", "Auto"),
        ("service.kubernetes.io/topology-mode", "Disabled"),
        ("zonewise.dev/heuristic", "Overlap"),
        ("zonewise.dev/safety-net", "false"),
        ("zonewise.dev/weights-from", "capacity"),
        ("zonewise.dev/cpu-capacity", "much"),
        ("zonewise.dev/cpu-capacity", "8"),
        ("zonewise.dev/spread", "100%"),
        ("zonewise.dev/spread", "100 percent"),
    ] {
        all.push(annotated(key, value, web()));
    }
    let namespace =
        || json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    for namespace in [
        namespace().labelled("istio-injection", "enabled"),
        namespace().mode("zonewise.dev/Overlap"),
        namespace().annotated("zonewise.dev/mode", "Off"),
    ] {
        all.push([vec![namespace], web()].concat());
    }
    all.extend([
        with_spec(&json!({"trafficDistribution": "example.com/x"}), web()),
        with_spec(&json!({"clusterIP": "None"}), web()),
        with_spec(&json!({"trafficDistribution": "PreferSameNode"}), web()),
        with_spec(
            &json!({"trafficDistribution": null}),
            workload("web", QUIET),
        ),
    ]);
    for objects in all {
        assert!(!is_candidate(objects.clone()), "{}", objects[0]);
    }
}

#[test]
fn unknown_room_is_named() {
    for kind in ["Pod", "PodMetrics"] {
        let preview = preview(without(kind, unhinted("web", QUIET)));
        assert_eq!(preview["candidates"], json!([]));
        assert_eq!(preview["notJudged"], json!([]));
        assert_eq!(preview["candidatesNotJudged"][0]["service"], "shop/web");
    }
}

#[test]
fn trying_the_field_changes_no_other_report() {
    let folder = dump(&[unhinted("web", QUIET)]);
    assert_eq!(
        folder.report("--safety-net -f a")["services"],
        folder.report("-f a")["services"]
    );
}

#[test]
fn the_candidates_lack_the_field_and_the_largest_comes_first() {
    let folder = dump(&[
        unhinted("busy", HEALTHY),
        unhinted("small", QUIET),
        unhinted("web", [&[300, 300]; 3]),
        workload("new", HEALTHY),
        with_spec(
            &json!({"trafficDistribution": "PreferClose"}),
            workload("old", QUIET),
        ),
    ]);
    let answer = text(&folder, "-A --safety-net -f a");
    assert!(
        answer.contains("2 Services would have headroom"),
        "{answer}"
    );
    let output = folder.run("explain -A --safety-net -f a -o json");
    assert_eq!(names(&output), ["shop/web", "shop/small"]);
}

#[test]
fn the_value_suits_the_version_and_the_data_plane() {
    let case = include_str!("../../check/cases/overload-of-ignored-hints.yaml");
    let cilium = case.lines().filter(|line| line.contains("kube-system"));
    let mut cilium: Vec<Value> = cilium.map(|it| serde_json::from_str(it).unwrap()).collect();
    cilium[1]["data"]["bpf-lb-sock"] = "true".into();
    let kube_proxy = vec![json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "kube-proxy", "namespace": "kube-system"},
    })];
    let mut deaf = cilium.clone();
    deaf[1]["data"] = json!({"enable-service-topology": "false"});
    for (version, data_plane, expected) in [
        ("v1.34.0", &kube_proxy, Some("PreferSameZone")),
        ("v1.31.0", &kube_proxy, Some("PreferClose")),
        ("", &kube_proxy, Some("PreferClose")),
        ("v1.34.0", &Vec::new(), Some("PreferClose")),
        ("v1.34.0", &cilium, Some("PreferClose")),
        ("v1.34.0", &deaf, None),
        ("v1.30.9", &cilium, None),
    ] {
        let node = node("extra", "zone-a", 1).with("/status/nodeInfo/kubeletVersion", version);
        // Without a safe start, a candidate gets the field in place of Overlap.
        let shop = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
        let shop = shop.annotated("zonewise.dev/zone-weights", "zone-a=1,zone-b=1,zone-c=1");
        let folder = dump(&[vec![node, shop], data_plane.clone(), unhinted("web", QUIET)]);
        let output = folder.run("explain --safety-net -o json -f a");
        assert_eq!(
            names(&output).is_empty(),
            expected.is_none(),
            "{version} {output:?}"
        );
        assert_eq!(recommended_field(&folder).as_deref(), expected, "{version}");
    }
}

/// Beyond 50 Services, a plain report reads no pods.
#[tokio::test]
async fn the_preview_of_a_large_cluster_reads_the_pods_of_all_candidates() {
    let objects: Vec<_> = (0..51)
        .flat_map(|it| unhinted(&format!("web{it}"), [&[100]; 3]))
        .collect();
    let mut server = serving(&objects);
    for pod in objects.iter().filter(|it| it["kind"] == "Pod") {
        let name = pod["metadata"]["name"].as_str().unwrap();
        server = server.with(&format!("/api/v1/namespaces/shop/pods/{name}"), pod);
    }
    let output = ask(server, "-o json").await;
    assert_eq!(names(&output).len(), 51, "{}", stderr(&output));
}

#[test]
fn guessed_room_is_marked() {
    let objects = with_resources(&json!({}), unhinted("web", QUIET));
    assert_eq!(
        preview(objects.clone())["candidates"][0]["capacityAssumed"],
        true
    );
    let answer = text(&dump(&[objects]), "--safety-net -f a");
    assert!(answer.contains("guess: shop/web"), "{answer}");
}

#[tokio::test]
async fn routes_that_were_not_seen_are_named() {
    let web = annotated("zonewise.dev/cpu-capacity", "1", unhinted("web", QUIET));
    let mut all = promises::doubted(|name| unhinted(name, QUIET));
    all.push(web.clone());
    // Only the first has an Ingress.
    assert!(!text(&dump(&all), "--safety-net -f a").contains("Ingresses"));
    assert!(text(&dump(&all[1..]), "--safety-net -f a").contains("Ingresses"));

    let path = "/apis/networking.k8s.io/v1/ingresses";
    let refusal =
        json!({"kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403});
    for (server, warns) in [
        (serving(&web).with_list(path, &[]), false),
        (
            serving(&web).with_fault(path, Fault::Answer(403, refusal.to_string())),
            true,
        ),
    ] {
        let output = ask(server, "-o json").await;
        assert_eq!(stderr(&output).contains("Ingresses"), warns, "{output:?}");
    }
}
