//! Commands that run to completion.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use zonewise_core::planner::reason::Reason;
use zonewise_test_support::{http, kubeconfig};

use crate::binary::{generate_certificates, replace, run, run_with_input, stderr, stdout};
use crate::builders::{Build as _, service, zoneless_node};
use crate::cluster::{self, ZONES, balanced, document, endpoints, hinted, slice_of};
use crate::port::Port;
use crate::program::zonewise;

/// The sample cluster with a slice that is hinted and one that is not.
fn cluster_with_slices() -> String {
    let few = slice_of("api", endpoints(&["zone-a"]));
    format!(
        "{}---\n{}---\n{}",
        cluster::sample(),
        yaml(&balanced()),
        yaml(&few)
    )
}

fn control_plane(name: &str) -> String {
    document(&zoneless_node(name, 4).labelled("node-role.kubernetes.io/control-plane", ""))
}

pub fn yaml(value: &Value) -> String {
    serde_saphyr::to_string(value).unwrap()
}

struct Folder(TempDir);

impl Folder {
    fn with(name: &str, text: &str) -> Self {
        let folder = Self(TempDir::new().unwrap());
        replace(&folder.0.path().join(name), text);
        folder
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }
}

/// A file of the repository.
pub fn repository(path: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    root.join(path).display().to_string()
}

pub fn assert_success(output: &Output) -> &str {
    assert!(output.status.success(), "{}", stderr(output));
    assert_eq!(stderr(output), "");
    let text = stdout(output);
    assert!(!text.contains('\u{1b}'), "no colours in a pipe: {text}");
    text
}

pub fn assert_failure(output: &Output, code: i32, parts: &[&str]) {
    let text = stderr(output);
    assert_eq!(
        (output.status.code(), stdout(output)),
        (Some(code), ""),
        "{text}"
    );
    assert!(
        text.starts_with("error: ") && !text.contains('\u{1b}'),
        "{text:?}"
    );
    for part in parts {
        assert!(text.contains(part), "{part:?} in {text}");
    }
}

/// Undoes line wrapping.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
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
    assert!(assert_success(&output).starts_with("shop/web IPv4  Hints\n"));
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
        &["[possible values: table, wide, json, yaml, slices, patch]"],
    );
}

/// The list of `explain` in a terminal of 80 columns.
fn narrow_list(arguments: &str) -> String {
    let mut command = zonewise();
    let command = command.arg("explain").args(arguments.split(' '));
    assert_success(&command.env("COLUMNS", "80").output().unwrap()).to_owned()
}

#[test]
fn the_demo_begins_with_the_rescue_that_the_preview_forecasts() {
    let played = run(&["demo", "--once"]);
    let played = assert_success(&played);
    let (rescue, _) = played.split_once("\n\n").unwrap();
    let shares: Vec<_> = rescue
        .split(' ')
        .filter(|word| word.ends_with('%'))
        .collect();
    // zone-c spreads 120% over five pods, four of which have 60% of their own.
    assert_eq!(shares, ["60%", "120%", "84%"], "{played}");
    assert_eq!(rescue.matches("replace /endpoints/").count(), 4, "{played}");

    let preview = unwrapped(&narrow_list("-f examples/demo.yaml --safety-net"));
    assert!(
        preview.contains("shop/checkout 2/2/2 60% 120% in zone-c 84%"),
        "{preview}"
    );
}

#[test]
fn the_demo_ends_with_what_recommend_says_about_its_sample() {
    let played = run(&["demo", "--once"]);
    let (_, end) = assert_success(&played).rsplit_once("it says:\n").unwrap();
    let report = run(&["recommend", "-f", &repository("examples/demo.yaml")]);
    assert!(end.contains("shop/web"), "{end}");
    for paragraph in end.split("\n\n") {
        assert!(assert_success(&report).contains(paragraph), "{end}");
    }
}

#[test]
fn the_demo_prices_no_cluster_of_the_user() {
    let played = run(&["demo", "--once", "-f", "examples/cluster.yaml"]);
    assert!(!assert_success(&played).contains('$'));
}

#[test]
fn the_demo_names_a_port_that_is_in_use() {
    let taken = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    assert_failure(
        &run(&["demo", "--port", &port]),
        2,
        &[&port, "another --port"],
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

fn kubeconfig(server: &str) -> Folder {
    let cluster = serde_json::json!({"server": server});
    let config = kubeconfig::of(&cluster, &serde_json::json!({"token": "secret"}));
    Folder::with("kubeconfig", &config.to_string())
}

/// Asserts that the error is one sentence on one line.
fn assert_one_line(output: &Output) {
    let text = stderr(output);
    assert_eq!(text.lines().count(), 1, "{text}");
}

#[test]
fn an_unreachable_api_server_is_reported_with_every_cause() {
    let closed = Port::reserve();
    let server = format!("http://127.0.0.1:{}", closed.number());
    let folder = kubeconfig(&server);
    let output = run(&["explain", "--kubeconfig", &folder.path("kubeconfig")]);
    assert_failure(
        &output,
        2,
        &[
            &format!("can't list nodes from {server}"),
            "Connection refused",
            "--kubeconfig",
            "-f",
        ],
    );
    assert_one_line(&output);
}

#[test]
fn an_api_error_is_reported_with_the_server_and_its_message() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("http://{}", listener.local_addr().unwrap());
    let folder = kubeconfig(&server);
    let refuse = |mut stream: std::net::TcpStream| {
        let status = r#"{"kind":"Status","apiVersion":"v1","status":"Failure","message":"nodes is forbidden","reason":"Forbidden","code":403}"#;
        let _ = stream.read(&mut [0; 4096]).unwrap();
        let length = status.len();
        let head = format!(
            "HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n"
        );
        stream.write_all((head + status).as_bytes()).unwrap();
    };
    // The search for an installation comes first.
    std::thread::spawn(move || listener.incoming().map_while(Result::ok).for_each(refuse));
    let output = run(&["explain", "--kubeconfig", &folder.path("kubeconfig")]);
    assert_failure(
        &output,
        2,
        &[&server, "refuses to list nodes: nodes is forbidden (403)"],
    );
    assert_one_line(&output);
}

#[test]
fn a_missing_kubeconfig_is_reported_with_a_remedy() {
    let home = TempDir::new().unwrap();
    let explain = |arguments: &[&str], variables: &[(&str, &str)]| {
        let mut command = zonewise();
        command
            .env("HOME", home.path())
            .env_remove("KUBECONFIG")
            .env_remove("KUBERNETES_SERVICE_HOST");
        command.envs(variables.iter().copied());
        command.arg("explain").args(arguments).output().unwrap()
    };
    let output = explain(&[], &[]);
    assert_failure(
        &output,
        2,
        &[
            "no cluster: there is no kubeconfig ",
            "/.kube/config; pass --kubeconfig",
        ],
    );
    assert_one_line(&output);
    let folder = Folder::with("wrong", "a: [\n");
    let output = explain(&[], &[("KUBECONFIG", &folder.path("wrong"))]);
    assert_failure(&output, 2, &["/wrong: it is not valid YAML", "line 1"]);
    assert_one_line(&output);
    let output = explain(&["--kubeconfig", "no/such"], &[]);
    assert_failure(&output, 2, &["error: kubeconfig no/such: No such file"]);
    assert_one_line(&output);
}

/// A running `zonewise demo`, killed on drop.
struct Demo(Child);

impl Demo {
    /// Starts the demo and waits for its last line. Also returns the lines before that.
    fn start() -> (Self, String) {
        Self::start_as(&mut zonewise())
    }

    fn start_as(command: &mut Command) -> (Self, String) {
        let mut child = command
            .arg("demo")
            .stdout(Stdio::piped())
            .spawn()
            .expect("the demo starts");
        let out = BufReader::new(child.stdout.take().unwrap());
        let demo = Self(child);
        let lines = out.lines().map(Result::unwrap);
        let lines: Vec<_> = lines
            .take_while(|line| !line.starts_with("Status page: "))
            .collect();
        (demo, lines.join("\n"))
    }
}

impl Demo {
    fn end(&mut self, signal: &str) -> ExitStatus {
        let id = self.0.id().to_string();
        let sent = Command::new("kill").args([signal, &id]).status();
        assert!(sent.is_ok_and(|status| status.success()));
        self.0.wait().unwrap()
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The text between two markers.
fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let (_, rest) = text.split_once(before).unwrap();
    rest.split_once(after).unwrap().0
}

#[test]
fn the_request_that_the_demo_suggests_returns_a_patch() {
    let temporary = TempDir::with_prefix("it's mine").unwrap();
    let (mut demo, manual) = Demo::start_as(zonewise().env("TMPDIR", temporary.path()));
    let curl = format!("curl {}", between(&manual, "  curl ", "| jq"));
    let closed = Port::reserve();
    let mut shell = Command::new("sh");
    shell.env(
        "https_proxy",
        format!("http://127.0.0.1:{}", closed.number()),
    );
    shell.env_remove("no_proxy").env_remove("NO_PROXY");
    let output = shell.args(["-c", &curl]).output().unwrap();
    let answer: Value = serde_json::from_str(assert_success(&output)).unwrap();
    assert!(answer["response"]["patch"].is_string(), "{answer}");
    assert!(demo.end("-INT").success());
}

#[test]
fn the_demo_shows_both_answers_in_60_lines_and_serves_the_routes_that_it_names() {
    let (_demo, printed) = Demo::start();
    assert!(printed.lines().count() < 60, "{printed}");
    assert_eq!(printed.matches("  add /endpoints/").count(), 4);
    assert_eq!(printed.matches("  remove /endpoints/").count(), 2);
    assert!(printed.contains("2 ready endpoints for 3 zones"));
    for (path, expected) in [("/healthz", "ok"), ("/metrics", "decision=\"Hints\"")] {
        let (before, _) = printed.split_once(path).unwrap();
        let port = before.rsplit(':').next().unwrap().parse().unwrap();
        let (status, body) = http::get(port, path).unwrap();
        assert_eq!(status, 200);
        assert!(body.contains(expected), "{body}");
    }
}

#[test]
fn the_demo_removes_its_files_on_exit() {
    for signal in ["-INT", "-TERM"] {
        let (mut demo, manual) = Demo::start();
        let ca = Path::new(between(&manual, "--cacert ", " "));
        assert!(ca.exists());
        assert!(demo.end(signal).success(), "{signal}");
        assert!(!ca.exists(), "{signal}");
    }
}

#[test]
fn the_help_of_each_command_has_examples() {
    for command in [
        &["--help"][..],
        &["explain", "--help"],
        &["demo", "--help"],
        &["certs", "generate", "--help"],
        &["dashboard", "--help"],
        &["completions", "--help"],
    ] {
        let output = run(command);
        assert!(
            assert_success(&output).contains("Examples:\n  "),
            "{command:?}"
        );
    }
}

#[test]
fn the_demo_accepts_other_files_and_reports_a_missing_one() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let output = run(&["demo", "--once", "-f", &folder.path("cluster.yaml")]);
    let text = assert_success(&output);
    assert!(
        text.contains("2 slices were sent to https://localhost:"),
        "{text}"
    );
    assert!(
        text.contains("Would hint") && !text.contains("patched"),
        "{text}"
    );
    let one = cluster::sample() + "---\n" + &yaml(&balanced());
    let played = run_with_input(&["demo", "--once", "-f", "-"], &one);
    let text = assert_success(&played);
    assert!(text.contains("\n1 slice was sent to https://"), "{text}");
    assert_failure(
        &run(&["demo", "--once", "-f", "no/such.yaml"]),
        2,
        &["error: no/such.yaml: No such file"],
    );
}

/// Runs the demo on the sample cluster with these slices, in order, and checks that the responses match the plan.
fn assert_demo(slices: &[Value]) {
    let documents: Vec<String> = slices.iter().map(yaml).collect();
    let input = cluster::sample() + "---\n" + &documents.join("---\n");
    assert_success(&run_with_input(&["demo", "--once", "-f", "-"], &input));
}

#[test]
fn the_demo_accepts_a_patch_of_the_stored_weights() {
    let weights = "2026-01-01T00:00:00Z zone-a=1,zone-b=1,zone-c=1";
    assert_demo(&[balanced().annotated("zonewise.dev/weights", weights)]);
    // Together, these files give cart two slices, of which only one has weights.
    let output = run(&["demo", "--once", "-f", "examples"]);
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn the_demo_sends_slices_in_the_order_in_which_they_are_planned() {
    let second = web_in_b("web-2");
    assert_demo(&[second, hinted(&balanced(), &ZONES)]);
}

#[test]
fn the_report_and_the_webhook_use_the_same_slices() {
    let malformed = web_in_b("web-2").with("/addressType", 7);
    assert_demo(&[balanced(), malformed]);
}

/// A slice with such skewed hints that no sibling can compensate.
fn web_in_b(name: &str) -> Value {
    let endpoints = (10..16).map(|number| cluster::endpoint(number, "zone-b"));
    let slice = cluster::web(endpoints.collect()).with("/metadata/name", name);
    hinted(&slice, &["zone-b"; 6])
}

#[test]
fn certificates_for_development_fit_together_and_the_key_is_private() {
    use std::os::unix::fs::PermissionsExt as _;
    let folder = TempDir::new().unwrap();
    let dir = folder.path().join("new/folder");
    generate_certificates(&dir, "24h");
    let mode = |name: &str| {
        std::fs::metadata(dir.join(name))
            .unwrap()
            .permissions()
            .mode()
            & 0o777
    };
    assert_eq!(
        ["ca.crt", "tls.crt", "tls.key"].map(mode),
        [0o644, 0o644, 0o600]
    );
    let names: BTreeSet<_> = std::fs::read_dir(&dir)
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert_eq!(names.len(), 3, "{names:?}");
    assert_failure(
        &run(&["certs", "generate", "--dns", "not a name"]),
        2,
        &["--dns", "\"not a name\""],
    );
    assert_failure(&run(&["certs", "generate"]), 2, &["--dns"]);
}

#[test]
fn completions_are_printed_for_each_shell() {
    for (shell, part) in [
        ("bash", "complete -F _zonewise"),
        ("zsh", "#compdef zonewise"),
        ("fish", "complete -c zonewise"),
    ] {
        let output = run(&["completions", shell]);
        let text = assert_success(&output);
        assert!(text.contains(part), "{part:?} in the script for {shell}");
        for word in ["serve", "explain", "demo", "certs", "from-files"] {
            assert!(text.contains(word), "{word:?} in the script for {shell}");
        }
    }
    assert_failure(&run(&["completions", "tcsh"]), 2, &["bash"]);
}

/// Asserts that a command exits cleanly when its standard output is closed.
fn assert_ok_with_closed_pipe(arguments: &[&str]) {
    let mut command = zonewise();
    command
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    drop(child.stdout.take());
    let status = child.wait().unwrap();
    let mut message = String::new();
    child
        .stderr
        .take()
        .unwrap()
        .read_to_string(&mut message)
        .unwrap();
    assert!(
        status.success() && message.is_empty(),
        "{arguments:?}: {status}: {message}"
    );
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let file = folder.path("cluster.yaml");
    for output in ["table", "wide", "json", "yaml", "slices"] {
        assert_ok_with_closed_pipe(&["explain", "-o", output, "-f", &file]);
    }
}

#[test]
fn a_closed_pipe_does_not_stop_certs_generate() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().to_str().unwrap();
    assert_ok_with_closed_pipe(&["certs", "generate", "--dns=localhost", "--dir", dir]);
    for name in ["ca.crt", "tls.crt", "tls.key"] {
        assert!(folder.path().join(name).exists(), "{name}");
    }
}

#[test]
fn a_closed_pipe_is_not_an_error_for_the_demo() {
    assert_ok_with_closed_pipe(&["demo", "--once"]);
}

#[test]
fn a_closed_pipe_is_not_an_error_for_completions() {
    assert_ok_with_closed_pipe(&["completions", "bash"]);
}

#[test]
fn running_without_arguments_prints_help() {
    let output = run::<&str>(&[]);
    assert_eq!(output.status.code(), Some(2));
    for word in ["serve", "demo", "explain", "certs", "completions"] {
        assert!(
            stderr(&output).contains(word),
            "{word:?} in {}",
            stderr(&output)
        );
    }
    let output = run(&["--version"]);
    assert_eq!(
        assert_success(&output),
        concat!("zonewise ", env!("CARGO_PKG_VERSION"), "\n")
    );
}
