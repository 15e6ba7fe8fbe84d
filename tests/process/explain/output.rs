//! The long form, the JSON and the slices of `explain`, and how it takes names and files.

use std::collections::BTreeSet;

use serde_json::Value;
use zonewise_hints::planner::reason::Reason;

use crate::binary::{run, run_with_input, stderr, stdout};
use crate::builders::{Build as _, service, zoneless_node};
use crate::cluster::{self, ZONES, balanced, document, endpoints, hinted, slice_of};
use crate::commands::{
    Folder, assert_failure, assert_ok_with_closed_pipe, assert_success, cluster_with_slices,
    repository, unwrapped, web_in_b, yaml,
};
use crate::program::zonewise;

fn control_plane(name: &str) -> String {
    document(&zoneless_node(name, 4).labelled("node-role.kubernetes.io/control-plane", ""))
}

fn assert_fits_a_terminal(text: &str) {
    let wide: Vec<_> = text
        .lines()
        .filter(|line| line.chars().count() > 80)
        .collect();
    assert!(wide.is_empty(), "{wide:#?}");
}

fn keys(value: &Value) -> BTreeSet<&str> {
    value
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect()
}

fn assert_keys(value: &Value, expected: &[&str]) {
    let lacking: Vec<_> = expected
        .iter()
        .filter(|key| !keys(value).contains(**key))
        .collect();
    assert!(lacking.is_empty(), "{lacking:?} in {value}");
}

#[test]
fn explain_in_json_has_the_stable_keys() {
    let nodes = &control_plane("cp1");
    let folder = Folder::with("cluster.yaml", &(cluster_with_slices() + nodes));
    let output = run(&["explain", "-f", &folder.path("cluster.yaml"), "-o", "json"]);
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    assert_keys(&report, &["schemaVersion", "capacity", "services"]);
    assert_eq!(report["schemaVersion"], 1);
    let capacity = &report["capacity"];
    assert_keys(
        capacity,
        &[
            "usable",
            "reason",
            "message",
            "zones",
            "insufficientNodes",
            "ignoredNodes",
        ],
    );
    assert_eq!(capacity["usable"], true);
    assert_keys(
        &capacity["zones"][0],
        &["name", "milliCPU", "share", "nodes"],
    );
    assert_eq!(capacity["zones"][0]["milliCPU"], 4000);
    assert_eq!(
        capacity["ignoredNodes"],
        serde_json::json!([{"name": "cp1", "because": "ControlPlane"}])
    );
    let services = report["services"].as_array().unwrap();
    let names: Vec<_> = services
        .iter()
        .map(|service| service["name"].as_str().unwrap())
        .collect();
    assert_eq!(names, ["api", "plain", "web"]);
    for service in services {
        let expected = [
            "namespace",
            "name",
            "addressType",
            "optIn",
            "heuristic",
            "threshold",
            "decision",
            "reason",
            "message",
            "readyEndpoints",
            "worstOverload",
            "inZoneShare",
            "leastThreshold",
            "verdict",
            "zones",
            "slices",
        ];
        assert_keys(service, &expected);
    }
    let web = &services[2];
    assert_eq!(
        (&web["decision"], &web["reason"]),
        (&"Hints".into(), &Value::Null)
    );
    assert_eq!(
        (&web["optIn"], &web["heuristic"]),
        (&"topology-mode".into(), &"Auto".into())
    );
    assert_eq!(web["readyEndpoints"], 3);
    let zone = [
        "name",
        "share",
        "endpoints",
        "desired",
        "minimum",
        "hinted",
        "overload",
        "kubeProxy",
    ];
    assert_keys(&web["zones"][0], &zone);
    assert_eq!(web["zones"][0]["kubeProxy"], "PreferSameZone");
    let slice = &web["slices"][0];
    assert_keys(slice, &["name", "endpoints", "patch"]);
    assert_keys(
        &slice["endpoints"][0],
        &["address", "zone", "ready", "hints"],
    );
    let hints: Vec<_> = slice["endpoints"]
        .as_array()
        .unwrap()
        .iter()
        .map(|e| e["hints"][0].clone())
        .collect();
    assert_eq!(hints, ZONES);
    assert_eq!(slice["patch"].as_array().unwrap().len(), 3);
    let api = &services[0];
    assert_eq!(
        (&api["decision"], &api["reason"]),
        (&"Strip".into(), &"InsufficientNumberOfEndpoints".into())
    );
    assert_eq!(services[1]["reason"], "NotOptedIn");
}

#[test]
fn explain_names_the_nodes_that_lack_something() {
    let nodes = &document(&zoneless_node("n7", 1));
    let folder = Folder::with("cluster.yaml", &(cluster_with_slices() + nodes));
    let output = run(&["explain", "-f", &folder.path("cluster.yaml"), "-o", "json"]);
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    let capacity = &report["capacity"];
    assert_eq!(
        (&capacity["usable"], &capacity["reason"]),
        (&false.into(), &"InsufficientNodeInfo".into())
    );
    assert_eq!(
        capacity["insufficientNodes"],
        serde_json::json!([{"name": "n7", "missing": ["zone"]}])
    );
    assert!(capacity["message"].as_str().unwrap().contains("n7"));
}

#[test]
fn explain_prints_the_slices_as_they_would_be_stored() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let output = run(&[
        "explain",
        "-f",
        &folder.path("cluster.yaml"),
        "-o",
        "slices",
        "web",
    ]);
    let text = assert_success(&output);
    let slices: Vec<Value> = serde_saphyr::from_multiple(text).unwrap();
    assert_eq!(slices, [hinted(&balanced(), &ZONES)]);
    let again = run_with_input(
        &["explain", "-f", "-", "-o", "slices"],
        &(cluster::sample() + text),
    );
    let again: Vec<Value> = serde_saphyr::from_multiple(assert_success(&again)).unwrap();
    assert_eq!(again, slices, "explaining the output changes nothing");
}

#[test]
fn explain_reads_yaml_and_json_from_standard_input() {
    let output = run_with_input(
        &["explain", "-o", "wide", "-f", "-"],
        &cluster_with_slices(),
    );
    let text = assert_success(&output);
    for part in [
        "zone-a",
        "33.3%",
        "shop/web",
        "shop/api",
        "InsufficientNumberOfEndpoints",
    ] {
        assert!(text.contains(part), "{part:?} in {text}");
    }
    let list = serde_json::json!({"kind": "List", "apiVersion": "v1", "items": [balanced()]});
    let output = run_with_input(&["explain", "-o", "json", "-f", "-"], &list.to_string());
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(report["services"][0]["reason"], "UnknownService");
    assert_eq!(report["capacity"]["usable"], false);
}

#[test]
fn explain_takes_a_name_and_a_namespace() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let file = folder.path("cluster.yaml");
    let output = run(&["explain", "web", "-n", "shop", "-o", "json", "-f", &file]);
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    assert_eq!(report["services"].as_array().unwrap().len(), 1);
    assert_failure(
        &run(&["explain", "nothing", "-f", &file]),
        2,
        &["there is no Service nothing in any namespace; found api, plain, web\n"],
    );
    let output = run(&["explain", "web", "-n", "elsewhere", "-f", &file]);
    assert_failure(
        &output,
        2,
        &["there is no Service web in namespace elsewhere; it exists in shop\n"],
    );
    let output = run(&["explain", "-n", "elsewhere", "-f", &file]);
    assert_failure(
        &output,
        2,
        &["there is no Service in namespace elsewhere; found Services in shop\n"],
    );
    let output = run(&["explain", "-n", "elsewhere", "-A", "-f", &file]);
    assert!(assert_success(&output).contains("shop/web"));
}

#[test]
fn service_names_may_use_the_output_format_or_the_kubectl_format() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let file = folder.path("cluster.yaml");
    for name in ["shop/web", "svc/web", "service/web"] {
        let output = run(&["explain", name, "-o", "json", "-f", &file]);
        let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
        assert_eq!(report["services"][0]["name"], "web", "{name}");
    }
    assert_failure(
        &run(&["explain", "shop/wbe", "-f", &file]),
        2,
        &["there is no Service wbe in namespace shop; did you mean web?\n"],
    );
    assert_failure(
        &run(&["explain", "shop/web", "-n", "other", "-f", &file]),
        2,
        &["namespace shop, but -n names other: remove one of them"],
    );
}

#[test]
fn a_cluster_without_services_still_shows_its_zones() {
    let nodes = cluster::nodes(&[("zone-a", 4)]);
    let output = run_with_input(&["explain", "-f", "-"], &nodes);
    assert_eq!(output.status.code(), Some(0));
    assert!(stderr(&output).contains("kubectl get services"));
    let text = unwrapped(stdout(&output));
    let reason = Reason::NodesReadyInOneZoneOnly {
        zone: "zone-a".into(),
        nodes: 1,
    };
    assert!(text.contains(&reason.message()), "{text}");
}

#[test]
fn the_file_flag_takes_a_name_with_a_comma_and_may_be_repeated() {
    let folder = Folder::with("a,b.yaml", &cluster::sample());
    let file = folder.path("a,b.yaml");
    let output = run_with_input(
        &["explain", "-f", &file, "-f", "-", "web"],
        &yaml(&balanced()),
    );
    assert!(assert_success(&output).contains("\nshop/web IPv4  Hints\n"));
    assert_failure(
        &run(&[
            "explain",
            "web.yaml",
            "-f",
            &repository("examples/cluster.yaml"),
        ]),
        2,
        &["put -f before it"],
    );
}

#[test]
fn explain_names_the_file_that_is_missing_or_wrong_and_the_line() {
    assert_failure(
        &run(&["explain", "-f", "no/such.yaml"]),
        2,
        &["error: no/such.yaml: No such file"],
    );
    let cases = [
        (
            "wrong.yaml",
            "kind: Node\nmetadata:\n  name: n1\n bad: [\n",
            "4",
        ),
        ("tab.yaml", "kind: Node\nmetadata:\n\tname: n1\n", "3"),
        (
            "wrong.json",
            "{\n \"kind\": \"Node\",\n \"metadata\": }\n",
            "3",
        ),
    ];
    for (name, text, line) in cases {
        let folder = Folder::with(name, text);
        let path = folder.path(name);
        assert_failure(
            &run(&["explain", "-f", &path]),
            2,
            &[&format!("error: {path}:{line}: ")],
        );
    }
    let folder = Folder::with("nameless.yaml", "kind: ConfigMap\n---\nkind: Node\n");
    let path = folder.path("nameless.yaml");
    let message = format!("error: {path}:3: document 2: a Node without metadata.name");
    assert_failure(&run(&["explain", "-f", &path]), 2, &[&message]);
    assert_failure(
        &run_with_input(&["explain", "-f", "-"], "a: [\n"),
        2,
        &["error: standard input:1: "],
    );
    assert_failure(
        &run_with_input(&["explain", "-f", "-"], "kind: ConfigMap\n"),
        2,
        &["error: standard input: no Node, Service or EndpointSlice found\n"],
    );
    assert_failure(
        &run(&["explain", "-o", "xml"]),
        2,
        &["[possible values: table, wide, json, yaml, slices]"],
    );
}

#[test]
fn the_sample_names_exclusions_with_correct_plurals() {
    let explained = run(&[
        "explain",
        "-o",
        "wide",
        "-f",
        &repository("examples/cluster.yaml"),
    ]);
    let text = unwrapped(assert_success(&explained));
    for part in [
        "control-plane-a, control-plane-b, control-plane-c (ControlPlane)",
        "worker-c3 (NotReady)",
        "worker-new (Settling: new, and still without zone or CPU)",
        "add 2 ready endpoints (in zone 35% → 100%, busiest even → +17%): 1 in zone-a, 1 in zone-c.",
        "zone-a borrows from zone-b (17%), zone-c (17%).",
    ] {
        assert!(text.contains(part), "{part:?} in {text}");
    }

    let report = run(&[
        "explain",
        "-o",
        "json",
        "-f",
        &repository("examples/cluster.yaml"),
    ]);
    let report: Value = serde_json::from_str(assert_success(&report)).unwrap();
    let services = report["services"].as_array().unwrap();
    let with_reason = |reason: &str| services.iter().find(|it| it["reason"] == reason).unwrap();
    let zoneless = with_reason("NoZoneSpecified");
    for service in [with_reason("InsufficientNumberOfEndpoints"), zoneless] {
        let cause = service["cause"].as_str().unwrap();
        assert!(text.contains(cause), "{cause:?} in {text}");
    }
    assert!(text.contains("10.1.0.66, 10.1.0.67, 10.1.0.68"), "{text}");
    assert_eq!(
        zoneless["inZoneShare"],
        Value::Null,
        "no endpoint has a known zone"
    );
}

#[test]
fn at_most_three_excluded_nodes_are_named() {
    let control_planes = ["cp1", "cp2", "cp3", "cp4", "cp5"].map(control_plane);
    let input = cluster_with_slices() + &control_planes.concat();
    let output = run_with_input(&["explain", "-o", "wide", "-f", "-"], &input);
    let text = assert_success(&output);
    assert!(
        text.contains("cp1, cp2, cp3, +2 more (ControlPlane)\n"),
        "{text}"
    );
}

#[test]
fn long_names_fit_a_terminal_too() {
    let zones = [
        "us-gov-west-1-wavelength-zone-las-1a",
        "us-gov-west-1-wavelength-zone-las-1b",
    ];
    let nodes = cluster::nodes(&[(zones[0], 64), (zones[1], 1)]);
    let name = "a-service-whose-name-is-nearly-as-long-as-a-label-may-be-in-all";
    let slice = slice_of(name, endpoints(&[zones[0], zones[0], zones[1]]));
    let input = nodes + &cluster::service(name, "Auto") + "---\n" + &yaml(&slice);
    let output = run_with_input(&["explain", "-o", "wide", "-f", "-"], &input);
    let text = assert_success(&output);
    assert_fits_a_terminal(text);
    assert!(
        text.contains(&format!("shop/{name} IPv4\n  No hints ")),
        "{text}"
    );
    assert!(text.contains(zones[0]), "in full where it fits: {text}");
}

#[test]
fn colours_are_used_on_terminals_or_on_request() {
    let coloured = |variables: &[(&str, &str)]| {
        let mut command = zonewise();
        command
            .env_remove("NO_COLOR")
            .envs(variables.iter().copied());
        let example = repository("examples/cluster.yaml");
        let explained = command.args(["explain", "-f", &example]).output().unwrap();
        stdout(&explained).contains('\u{1b}')
    };
    assert!(!coloured(&[]), "a pipe");
    assert!(coloured(&[("CLICOLOR_FORCE", "1")]));
    assert!(!coloured(&[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "1")]));
}

/// Three endpoints of a Service that is left to Kubernetes, hinted for their zones and nodes.
fn node_hinted(name: &str, zones: [&str; 3]) -> String {
    let hinted = |(i, endpoint): (usize, Value)| {
        let node = format!("node-{}", zones[i]);
        endpoint.hinted([ZONES[i]]).hinted_for_nodes([node])
    };
    let endpoints = endpoints(&zones).into_iter().enumerate().map(hinted);
    let slice = slice_of(name, endpoints.collect());
    document(&service(name).distribution("PreferSameNode")) + &document(&slice)
}

#[test]
fn node_hints_are_reported_as_kube_proxy_follows_them() {
    let input = cluster::sample() + &node_hinted("local", ["zone-a", "zone-b", "zone-b"]);
    let output = run_with_input(&["explain", "local", "-o", "json", "-f", "-"], &input);
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    let local = &report["services"][0];
    assert_eq!(
        (&local["decision"], &local["reason"]),
        (&"Untouched".into(), &"PreferSameNode".into())
    );
    let modes: Vec<_> = local["zones"]
        .as_array()
        .unwrap()
        .iter()
        .map(|zone| zone["kubeProxy"].as_str().unwrap())
        .collect();
    assert_eq!(
        modes,
        ["PreferSameNode", "PreferSameNode", "PreferSameZone"],
        "no endpoint is on zone-c's node, and one is hinted for zone-c"
    );
    assert_eq!(
        (&local["worstOverload"], &local["inZoneShare"]),
        (&Value::Null, &Value::Null)
    );
    let output = run_with_input(&["explain", "local", "-f", "-"], &input);
    let text = unwrapped(assert_success(&output));
    for part in [
        "- its own node's",
        "- the hinted ones",
        "zone-a, zone-b: nodes without a node hint use the zone's hinted endpoints",
    ] {
        assert!(text.contains(part), "{part:?} in {text}");
    }
}

#[test]
fn node_hints_come_from_the_duplicate_that_counts() {
    let hints = serde_json::json!({"forNodes": [{"name": "node-zone-c"}]});
    let going = endpoints(&["zone-c"])[0]
        .clone()
        .with("/conditions/terminating", true)
        .with("/hints", hints);
    let copy = slice_of("local", vec![going]).with("/metadata/name", "local-0");
    let input = cluster::sample()
        + &node_hinted("local", ["zone-a", "zone-b", "zone-b"])
        + "---\n"
        + &yaml(&copy);
    let output = run_with_input(&["explain", "local", "-o", "json", "-f", "-"], &input);
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    let modes = report["services"][0]["zones"].as_array().unwrap().iter();
    let modes: Vec<_> = modes
        .map(|zone| zone["kubeProxy"].as_str().unwrap())
        .collect();
    assert_eq!(
        modes,
        ["PreferSameNode", "PreferSameNode", "PreferSameZone"]
    );
}

#[test]
fn ports_that_differ_have_tables_of_their_own() {
    let metrics = serde_json::json!([{"name": "metrics", "port": 9090, "protocol": "TCP"}]);
    let other = web_in_b("web-2").with("/ports", metrics);
    let both = cluster::sample() + "---\n" + &yaml(&balanced()) + "---\n" + &yaml(&other);
    let one = cluster::sample() + "---\n" + &yaml(&balanced());
    for (input, differ) in [(both, true), (one, false)] {
        let explain = |more: &[&str]| {
            let arguments = [&["explain", "web", "-f", "-"], more].concat();
            let output = run_with_input(&arguments, &input);
            assert_success(&output).to_owned()
        };
        let report: Value = serde_json::from_str(&explain(&["-o", "json"])).unwrap();
        assert_eq!(report["services"][0]["portsDiffer"], differ);
        let ports = report["services"][0]["ports"].as_array().unwrap();
        assert_eq!(ports.len(), if differ { 2 } else { 0 });
        let text = explain(&[]);
        for heading in [
            "  Behind port http: in zone ",
            "  Behind port metrics: in zone ",
        ] {
            assert_eq!(text.contains(heading), differ, "{text}");
        }
    }
}

#[test]
fn node_hints_are_ignored_if_one_endpoint_lacks_them() {
    let bare = node_hinted("local", ZONES).replacen("forNodes", "forOthers", 1);
    let output = run_with_input(
        &["explain", "local", "-o", "json", "-f", "-"],
        &(cluster::sample() + &bare),
    );
    let report: Value = serde_json::from_str(assert_success(&output)).unwrap();
    let local = &report["services"][0];
    assert_eq!(local["zones"][0]["kubeProxy"], "PreferSameZone");
    assert_eq!(local["inZoneShare"], 1.0);
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let file = folder.path("cluster.yaml");
    for output in ["table", "wide", "json", "yaml", "slices"] {
        assert_ok_with_closed_pipe(&["explain", "-o", output, "-f", &file]);
    }
}
