//! `zonewise isolate` on files, and against an API server that refuses it.

use std::process::Output;

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::workloads::Workload;

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{Setup, kubeconfig, replace, run, run_with_input, stderr, stdout};
use crate::builders::{self, Build as _, TOPOLOGY_MODE, endpoint, slice};
use crate::wait::blocking::until;

const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];
const NAMESPACE: &str = "/api/v1/namespaces/zonewise";
const PODS: &str = "/api/v1/namespaces/zonewise/pods";

fn node(zone: &str) -> Value {
    builders::node(zone, zone, 4)
}

fn namespace(name: &str, key: &str, value: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "annotations": {key: value}}})
}

/// `endpoints` has a word for each endpoint: the letter of its zone, then those of its hints.
pub fn service(key: &str, mode: Option<&str>, endpoints: &str) -> [Value; 2] {
    let (namespace, name) = key.split_once('/').unwrap();
    let endpoint = |(host, word): (usize, &str)| {
        let mut zones = word.chars().map(|letter| format!("zone-{letter}"));
        let endpoint = endpoint(format!("10.0.0.{host}")).with("/zone", zones.next());
        endpoint.hinted(zones)
    };
    let annotations = json!(mode.map(|mode| json!({TOPOLOGY_MODE: mode})));
    let slice = slice(name, name, endpoints.split(' ').enumerate().map(endpoint));
    [builders::service(name).annotations(&annotations), slice].map(|it| it.in_namespace(namespace))
}

fn sample() -> Vec<Value> {
    let services = [
        service("shop/borrows", Some("Auto"), "aa bb ca cb cc cc"),
        service("shop/even", Some("Auto"), "aa bb cc"),
        service("shop/inside", Some("Auto"), "ca cb cc"),
        service("shop/plain", None, "a b c c").map(Value::by_controller),
        service("watched/web", Some("Auto"), "a b c"),
    ];
    let others =
        ZONES
            .map(node)
            .into_iter()
            .chain([namespace("watched", "zonewise.dev/mode", "Observe")]);
    others.chain(services.into_iter().flatten()).collect()
}

fn on_files(line: &str, objects: &[Value]) -> Output {
    let arguments: Vec<_> = line.split(' ').chain(["-f", "-"]).collect();
    run_with_input(
        &arguments,
        &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string(),
    )
}

fn parsed(output: &Output) -> Value {
    assert!(output.status.success(), "{}", stderr(output));
    serde_json::from_str(stdout(output)).unwrap()
}

#[track_caller]
fn assert_refused(output: &Output, part: &str) {
    assert_eq!(output.status.code(), Some(2), "{}", stderr(output));
    assert!(stderr(output).contains(part), "{}", stderr(output));
}

#[test]
fn the_preview_has_borrowers_loads_and_obstacles() {
    let preview = parsed(&on_files("isolate zone-c --dry-run -ojson", &sample()));
    let services = preview["services"].as_array().unwrap();
    let obstacles = services
        .iter()
        .map(|it| [&it["service"], &it["obstacle"]["reason"]]);
    assert_eq!(
        json!(obstacles.collect::<Vec<_>>()),
        json!([
            ["shop/inside", "NoEndpointElsewhere"],
            ["shop/borrows", null],
            ["shop/plain", "NotOptedIn"],
            ["watched/web", "Observe"]
        ])
    );
    let halves = json!([{"zone": "zone-a", "share": 0.5}, {"zone": "zone-b", "share": 0.5}]);
    assert_eq!(
        services[1]["now"],
        json!({"borrowers": halves, "overloadOutside": 0.0, "overloadInside": 0.0})
    );
    assert_eq!(
        services[1]["after"],
        json!({"borrowers": [], "overloadOutside": 1.0, "overloadInside": -0.5})
    );
    assert_eq!(services[2]["after"]["borrowers"], halves);
    assert_eq!([&services[1]["writes"], &services[3]["writes"]], [1, 0]);
    let table = on_files("isolate zone-c --dry-run", &sample());
    for part in [
        "4 of 6",
        "+100%",
        "-50%",
        "zone-a 50%",
        "shop/inside",
        "shop/plain",
        "watched/web",
    ] {
        assert!(stdout(&table).contains(part), "{part}: {}", stdout(&table));
    }
}

#[test]
fn the_preview_starts_with_the_worst_case() {
    let mild = service("shop/a-mild", Some("Auto"), "aa aa bb bb ca cc cc cc cb");
    let output = on_files(
        "isolate zone-c --dry-run",
        &[sample(), mild.into()].concat(),
    );
    let text = stdout(&output);
    assert!(text.starts_with("Worst case: "), "{text}");
    let names = ["shop/inside", "+100%", "shop/borrows", "shop/a-mild"];
    assert!(
        names.map(|name| text.find(name).expect(name)).is_sorted(),
        "{text}"
    );
}

#[test]
fn without_a_zone_the_present_isolations_are_shown() {
    let until = |time: &str| {
        let annotated = namespace(
            "zonewise",
            "zonewise.dev/isolate",
            &format!("zone-b until {time}"),
        );
        [sample(), vec![annotated]].concat()
    };
    let (lasting, ended) = (until("2999-01-01T00:00:00Z"), until("2001-01-01T00:00:00Z"));
    assert_eq!(
        stdout(&on_files("isolate", &lasting)),
        "zone-b is isolated until 2999-01-01T00:00:00Z\n"
    );
    assert_eq!(
        parsed(&on_files("isolate -ojson", &ended))["isolatedZones"],
        json!([])
    );
    // A script whose variable for the zone is empty must not succeed.
    for flag in ["--yes", "--for=1h", "--add"] {
        assert_refused(&run(&["isolate", flag]), "ZONE");
    }
}

#[test]
fn the_printed_weights_free_the_pods_that_are_reserved_for_a_shifted_zone() {
    let mut nodes = ZONES.map(node);
    nodes[2]["spec"] = json!({"unschedulable": true});
    let mut web = service("shop/web", Some("Auto"), "a a a a a a b b b b b b");
    let shared = service("shop/shared", Some("zonewise.dev/Overlap"), "a a a b b b");
    let objects = [&nodes[..], &web, &shared].concat();
    assert_eq!(
        parsed(&on_files("isolate zone-c --dry-run -ojson", &objects))["reservations"],
        json!([{"service": "shop/web", "addressType": "IPv4", "readyEndpoints": 12, "reservedEndpoints": 4,
            "zoneWeights": "zone-a=1,zone-b=1",
            "command": "kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/zone-weights=zone-a=1,zone-b=1",
            "undoCommand": "kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/zone-weights-"}])
    );
    let mut weighted = web.clone();
    weighted[0]["metadata"]["annotations"]["zonewise.dev/zone-weights"] =
        "zone-a=2,zone-b=2,zone-c=2".into();
    let output = on_files(
        "isolate zone-c --dry-run",
        &[&nodes[..], &weighted].concat(),
    );
    let undo = "undo that:\n  kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/zone-weights=zone-a=2,zone-b=2,zone-c=2\n";
    assert!(stdout(&output).contains(undo), "{}", stdout(&output));
    let output = on_files("isolate zone-c --dry-run", &objects);
    let line = stdout(&output)
        .lines()
        .find(|line| line.contains("kubectl annotate"));
    let words = shlex::split(line.unwrap()).unwrap();
    let (key, value) = words.last().unwrap().split_once('=').unwrap();
    web[0]["metadata"]["annotations"][key] = value.into();
    for objects in [
        [&nodes[..], &web].concat(),
        [&nodes[..2], &objects[3..]].concat(),
    ] {
        let report = parsed(&on_files("explain shop/web -ojson", &objects));
        assert_eq!(
            report["services"][0]["after"],
            json!({"inZoneShare": 1.0, "worstOverload": 0.0})
        );
    }
    let freed = parsed(&on_files(
        "isolate zone-c --dry-run -ojson",
        &[&nodes[..], &web].concat(),
    ));
    assert_eq!(freed["reservations"], json!([]));
}

#[test]
fn a_replica_names_the_services_that_an_isolation_cannot_help() {
    let annotated = namespace(
        "zonewise",
        "zonewise.dev/isolate",
        "zone-c until 2999-01-01T00:00:00Z",
    );
    let list = json!({"apiVersion": "v1", "kind": "List", "items": ([sample(), vec![annotated]].concat())});
    let setup = Setup::new().cluster(&list.to_string());
    let serve = setup.flag("--own-service", "zonewise/zonewise").start();
    let summary = || serve.status().get("/api/v1/summary").json();
    until("the status is complete", || summary()["synced"] == true);
    assert_eq!(
        summary()["unprotected"],
        json!({"total": 3, "services": ["shop/inside", "shop/plain", "watched/web"]})
    );
}

#[test]
fn many_writes_take_their_time_at_the_least_rate_of_an_isolation() {
    let services =
        (0..60).flat_map(|i| service(&format!("shop/web-{i}"), Some("Auto"), "aa bb ca cb cc cc"));
    let objects: Vec<_> = ZONES.map(node).into_iter().chain(services).collect();
    for (qps, seconds) in [(1, 3.0), (60, 1.0)] {
        let preview = parsed(&on_files(
            &format!("isolate zone-c --dry-run -ojson --drift-qps={qps}"),
            &objects,
        ));
        assert_eq!(
            [&preview["writes"], &preview["writeSeconds"]],
            [&json!(60), &json!(seconds)]
        );
    }
}

#[test]
fn by_default_an_isolation_writes_fifty_slices_a_second() {
    let services =
        (0..50).flat_map(|i| service(&format!("shop/web-{i}"), Some("Auto"), "aa bb ca cb cc cc"));
    let objects: Vec<_> = ZONES.map(node).into_iter().chain(services).collect();
    let preview = parsed(&on_files("isolate zone-c --dry-run -ojson", &objects));
    assert_eq!(preview["writeSeconds"], 1.0);
}

#[test]
fn a_request_that_makes_no_sense_is_refused() {
    let isolated = |value: &str| {
        [
            sample(),
            vec![namespace("zonewise", "zonewise.dev/isolate", value)],
        ]
        .concat()
    };
    let zone_b = isolated("zone-b until 2999-01-01T00:00:00Z");
    for (line, objects, part) in [
        ("zone-cc --dry-run", &sample(), "zone-c?"),
        ("zone-a --dry-run", &vec![node("zone-a")], "only zone"),
        ("zone-c", &sample(), "--dry-run"),
        ("zone-c --dry-run --for=0s", &sample(), "168h"),
        ("zone-c --dry-run --end --for=1h", &sample(), "--end"),
        ("zone-c --dry-run", &zone_b, "--add"),
        ("zone-c --dry-run --end", &zone_b, "zone-b"),
    ] {
        assert_refused(&on_files(&format!("isolate {line}"), objects), part);
    }
    parsed(&on_files("isolate zone-c --dry-run --add -ojson", &zone_b));
    parsed(&on_files(
        "isolate zone-c --dry-run -ojson",
        &isolated("zone-b until 2001-01-01T00:00:00Z"),
    ));
    assert_refused(&run(&["isolate", "zone-c"]), "--yes");
}

#[test]
fn explain_shows_only_the_isolation_of_the_installation() {
    let zone = json!([{"name": "zone-c", "until": "2999-01-01T00:00:00Z"}]);
    for (name, expected) in [("zonewise", zone), ("shop", Value::Null)] {
        let annotated = namespace(
            name,
            "zonewise.dev/isolate",
            "zone-c until 2999-01-01T00:00:00Z",
        );
        let objects = [sample(), vec![annotated]].concat();
        assert_eq!(
            parsed(&on_files("explain -A -ojson", &objects))["capacity"]["isolatedZones"],
            expected
        );
        let has_line = stdout(&on_files("explain -A", &objects)).contains("2999-01-01");
        assert_eq!(has_line, !expected.is_null());
    }
}

/// The first answer for a path applies.
pub fn with_sample(server: FixedServer) -> FixedServer {
    let of_kind = |kind: &str| {
        sample()
            .into_iter()
            .filter(|it| it["kind"] == kind)
            .collect::<Vec<_>>()
    };
    server
        .with_list("/api/v1/nodes", &of_kind("Node"))
        .with_list("/api/v1/namespaces", &of_kind("Namespace"))
        .with_list("/api/v1/services", &of_kind("Service"))
        .with_list(
            "/apis/discovery.k8s.io/v1/endpointslices",
            &of_kind("EndpointSlice"),
        )
        .with_list(
            PODS,
            &[json!({"metadata": {"namespace": "zonewise", "name": "z"}})],
        )
        .with(NAMESPACE, &json!({"metadata": {"name": "zonewise"}}))
}

async fn on_server(server: FixedServer, flags: &str) -> Output {
    let (server, folder) = (with_sample(server).start(), TempDir::new().unwrap());
    let file = folder.path().join("kubeconfig");
    replace(&file, kubeconfig(server.port()).to_string());
    let mut arguments: Vec<_> = flags.split(' ').map(str::to_owned).collect();
    arguments.push(format!("--kubeconfig={}", file.display()));
    tokio::task::spawn_blocking(move || run(&arguments))
        .await
        .unwrap()
}

#[tokio::test]
async fn a_missing_installation_or_permission_is_named() {
    let forbidding = |path| FixedServer::new().with_fault(path, Fault::status(403, "Forbidden"));
    for (server, part) in [
        (
            FixedServer::new().with_list(PODS, &[]),
            "--zonewise-namespace",
        ),
        (forbidding("/api/v1/nodes"), "list nodes"),
        (forbidding(NAMESPACE), "get the Namespace zonewise"),
    ] {
        assert_refused(&on_server(server, "isolate zone-c --yes").await, part);
    }
}

#[tokio::test]
async fn slices_that_do_not_follow_are_a_failure() {
    let output = on_server(
        FixedServer::new(),
        "isolate zone-c --yes --timeout=1ms -ojson",
    )
    .await;
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    assert!(
        stderr(&output).contains("shop/borrows"),
        "{}",
        stderr(&output)
    );
    let result: Value = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(
        [&result["done"], &result["isolatedZones"][0]["name"]],
        [&json!(false), &json!("zone-c")]
    );
}

#[test]
fn no_opt_in_is_advised_during_an_isolation() {
    let is_advised = |isolation: &str| {
        let annotated = namespace("zonewise", "zonewise.dev/isolate", isolation);
        let plain = Workload::new("shop/plain", [2; 3], 100).objects();
        let objects = [ZONES.map(node).into(), plain, vec![annotated]].concat();
        let plain = parsed(&on_files("recommend -ojson", &objects))["services"][0].take();
        let is_advised = plain["action"] != "None";
        assert_eq!(plain["reason"] == "a zone is isolated", !is_advised);
        is_advised
    };
    assert!(is_advised("zone-c until 2001-01-01T00:00:00Z"));
    assert!(!is_advised("zone-c until 2999-01-01T00:00:00Z"));
}

#[test]
fn a_service_that_only_loses_stale_hints_is_not_listed_as_changed() {
    let mut objects = sample();
    objects.extend(service("shop/legacy", Some("Disabled"), "aa bb cc"));
    let output = on_files("isolate zone-c --dry-run", &objects);
    let (changed, others) = stdout(&output).split_once("keep using").unwrap();
    assert!(changed.contains("changes 1 Service\n"), "{changed}");
    assert!(!changed.contains("shop/legacy"), "{changed}");
    assert!(others.contains("shop/legacy"), "{others}");
}

#[test]
fn a_service_without_pods_in_the_zone_is_not_listed_as_changed() {
    let mut objects = sample();
    objects.extend(service("shop/legacy", Some("Disabled"), "aa bb"));
    let output = on_files("isolate zone-c --dry-run", &objects);
    let text = stdout(&output);
    assert!(
        text.contains("changes 1 Service\n") && !text.contains("shop/legacy"),
        "{text}"
    );
}

#[test]
fn an_even_load_is_no_busiest_endpoint() {
    let mut objects = Vec::from(ZONES.map(node));
    objects.extend(service("shop/web", Some("Auto"), "aa bb ca"));
    let output = on_files("isolate zone-c --dry-run", &objects);
    let text = stdout(&output);
    assert!(text.contains("no endpoint outside zone-c"), "{text}");
}

#[test]
fn a_preview_without_nodes_blames_no_label() {
    let objects = service("shop/web", Some("Auto"), "aa bb cc");
    assert_refused(
        &on_files("isolate zone-c --dry-run", &objects),
        "needs the Nodes",
    );
}
