//! The preview of a cluster whose API server is slow, fails or refuses.

use std::process::Output;

use serde_json::{Value, json};

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::{Build as _, endpoint, node, service};
use crate::cluster::{ZONES, slice_of};
use crate::dumps::{Folder, raw};

const METRICS: &str = "/apis/metrics.k8s.io/v1beta1/pods";
const SERVICES: usize = 80;

/// The first half of the Services are in `team-0`, and the others in `team-1`.
fn namespace_of(number: usize) -> String {
    format!("team-{}", 2 * number / SERVICES)
}

fn pod_name(number: usize, zone: &str) -> String {
    format!("web{number}-5f7c-{zone}")
}

/// A server that answers the reads of these Services' pods with `fault`.
fn failing(numbers: impl IntoIterator<Item = usize>, fault: &Fault) -> FixedServer {
    let mut server = FixedServer::new();
    for number in numbers {
        server = with_pods(server, number, fault);
    }
    server
}

fn with_pods(mut server: FixedServer, number: usize, answer: &Fault) -> FixedServer {
    let namespace = namespace_of(number);
    for zone in ZONES {
        let pod = pod_name(number, zone);
        let path = format!("/api/v1/namespaces/{namespace}/pods/{pod}");
        server = server.with_fault(&path, answer.clone());
    }
    server
}

/// Adds Services with `PreferSameZone` and a pod in each zone. The server's earlier answers win.
fn with_cluster(mut server: FixedServer) -> FixedServer {
    let container = json!({"name": "app", "resources": {"limits": {"cpu": "1"}}});
    let pod = json!({"spec": {"containers": [container]}});
    let mut services = Vec::new();
    let mut slices = Vec::new();
    let mut metrics = Vec::new();
    for number in 0..SERVICES {
        let name = format!("web{number}");
        let namespace = namespace_of(number);
        let mut endpoints = Vec::new();
        for zone in ZONES {
            let pod = pod_name(number, zone);
            let labels = json!({"pod-template-hash": "5f7c"});
            metrics.push(json!({
                "metadata": {"name": pod, "namespace": namespace, "labels": labels},
                "timestamp": jiff::Timestamp::now().to_string(),
                "window": "15s",
                "containers": [{"name": "app", "usage": {"cpu": "200m"}}],
            }));
            let endpoint = endpoint(format!("10.1.{number}.{}", endpoints.len() + 1));
            endpoints.push(endpoint.in_zone(zone).of_pod(pod).hinted([zone]));
        }
        let moved = |object: Value| object.with("/metadata/namespace", &*namespace);
        services.push(moved(service(&name).distribution("PreferSameZone")));
        slices.push(moved(slice_of(&name, endpoints).by_controller()));
        server = with_pods(server, number, &Fault::Answer(200, pod.to_string()));
    }
    let nodes = ZONES.map(|zone| node(format!("node-{zone}"), zone, 4));
    server
        .with_list("/api/v1/nodes", &nodes)
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &services)
        .with_list("/apis/discovery.k8s.io/v1/endpointslices", &slices)
        .with(METRICS, &raw(&metrics))
}

async fn explain(faults: FixedServer, arguments: &str) -> Output {
    let server = with_cluster(faults).start();
    let port = server.port();
    let line = format!("explain -A -o json --limit 1 --server 127.0.0.1:{port} {arguments}");
    let mut command = crate::program::zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command.args(line.split_whitespace());
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

fn judged(output: &Output) -> usize {
    assert!(output.status.success(), "{}", stderr(output));
    let report: Value = serde_json::from_str(stdout(output)).unwrap();
    let forecasts = &report["safetyNetPreview"]["services"];
    forecasts.as_array().unwrap().len()
}

#[tokio::test]
async fn unreadable_pods_cost_only_their_service_and_the_cause_is_named() {
    for (fault, cause) in [
        (Fault::status(500, "InternalError"), "InternalError (500)"),
        (Fault::status(404, "NotFound"), "has just ended"),
        (Fault::Throttle(0), "(429)"),
    ] {
        let output = explain(failing([1], &fault), "--safety-net").await;
        let warnings = stderr(&output);
        assert_eq!(judged(&output), SERVICES - 1, "{warnings}");
        let names_both = |line: &str| line.contains("team-0/web1") && line.contains(cause);
        assert!(warnings.lines().any(names_both), "{warnings}");
        assert!(!warnings.contains("permission"), "{warnings}");
    }
}

#[tokio::test]
async fn another_pod_stands_in_for_one_that_has_ended() {
    // Each of these Services has lost another of its pods, so the order of reads does not matter.
    let mut server = FixedServer::new();
    for (number, zone) in ZONES.into_iter().enumerate() {
        let path = format!("/api/v1/namespaces/team-0/pods/{}", pod_name(number, zone));
        server = server.with_fault(&path, Fault::status(404, "NotFound"));
    }
    assert_eq!(judged(&explain(server, "--safety-net").await), SERVICES);
}

#[tokio::test]
async fn a_namespace_that_refuses_or_fails_costs_no_other() {
    for (fault, cause) in [
        (Fault::status(403, "Forbidden"), "permission to get pods"),
        (Fault::status(502, "BadGateway"), "(502)"),
    ] {
        let output = explain(failing(0..SERVICES / 2, &fault), "--safety-net").await;
        assert_eq!(judged(&output), SERVICES / 2);
        assert!(stderr(&output).contains(cause), "{}", stderr(&output));
    }
}

#[tokio::test]
async fn a_server_that_is_gone_gets_no_further_reads() {
    // The reads of `team-1` come later, and would succeed.
    let gone = failing(0..SERVICES / 2, &Fault::Throttle(0));
    let output = explain(gone, "--safety-net").await;
    assert_eq!(judged(&output), 0);
    assert!(stderr(&output).contains("(429)"), "{}", stderr(&output));
}

#[tokio::test]
async fn late_metrics_name_the_flag_that_waits_longer() {
    let silent = FixedServer::new().with_fault(METRICS, Fault::Silence);
    let output = explain(silent, "--safety-net --metrics-timeout 1s").await;
    let warnings = stderr(&output);
    assert!(warnings.contains("within 1s"), "{warnings}");
    assert!(warnings.contains("raise --metrics-timeout"), "{warnings}");
}

#[tokio::test]
async fn a_refused_list_names_its_permission_and_only_advice_that_applies() {
    for (arguments, advises_live) in [("", true), ("--safety-net", false)] {
        let refusal = Fault::status(403, "Forbidden");
        let server = FixedServer::new().with_fault("/api/v1/nodes", refusal);
        let output = explain(server, arguments).await;
        assert_eq!(output.status.code(), Some(2));
        let error = stderr(&output);
        assert!(error.contains("permission to list nodes"), "{error}");
        assert_eq!(error.contains("--live"), advises_live, "{error}");
    }
}

#[test]
fn the_refusal_of_kubectl_top_names_the_dump_of_the_manual() {
    let manual = std::fs::read_to_string("docs/cli.md").unwrap();
    let line = manual
        .lines()
        .find(|it| it.starts_with("kubectl get nodes"));
    let (dump, _) = line.unwrap().split_once(" > ").unwrap();
    let top =
        "NAMESPACE   NAME    CPU(cores)   MEMORY(bytes)\nshop        web-1   250m         64Mi\n";
    let output = Folder::with("a", top).run("explain --safety-net -f a");
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains(dump), "{output:?}");
}
