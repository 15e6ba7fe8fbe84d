//! Small, hand-written cases.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::process::Stdio;

use serde_json::{Value, json};

use super::cases::{Case, Endpoint, Port, Slice};
use super::{Tally, check, ready};
use crate::support::builders::{self, Build as _, endpoint};
use crate::support::kube_proxy::{self, KubeProxy, Node};

fn port(name: &'static str, number: i64) -> Port {
    Port {
        name: Some(name),
        protocol: None,
        number: Some(number),
    }
}

fn slice(ports: &[Port], endpoints: &[Endpoint]) -> Slice {
    Slice {
        ports: Some(ports.to_vec()),
        endpoints: endpoints.to_vec(),
    }
}

fn nodes() -> Vec<Node> {
    ["zone-a", "zone-b", "zone-c", "zone-d"]
        .map(|zone| Node::new(&format!("node-in-{zone}"), zone))
        .to_vec()
}

#[test]
fn a_zone_uses_its_hinted_endpoints_or_all_if_it_has_none() {
    let case = Case {
        nodes: nodes(),
        slices: vec![slice(
            &[port("http", 80)],
            &[
                Endpoint::new("10.0.0.1").for_zones(&["zone-a", "zone-b"]),
                Endpoint::new("10.0.0.2").for_zones(&["zone-b", "zone-c"]),
            ],
        )],
    };
    let used = KubeProxy::start().used_by_zone(&case.nodes, &case.slices_json());
    let addresses = |zone: &str| -> BTreeSet<&str> { used[zone].iter().map(|a| &**a).collect() };
    assert_eq!(addresses("zone-a"), ["10.0.0.1"].into());
    assert_eq!(addresses("zone-b"), ["10.0.0.1", "10.0.0.2"].into());
    assert_eq!(addresses("zone-c"), ["10.0.0.2"].into());
    assert_eq!(addresses("zone-d"), ["10.0.0.1", "10.0.0.2"].into());
}

// === The smallest cases that showed a bug ===

/// Checks a case. Returns how many ready endpoints kube-proxy uses per port in a zone without hints.
fn checked(slices: &[Slice]) -> BTreeMap<String, usize> {
    let case = Case {
        nodes: nodes(),
        slices: slices.to_vec(),
    };
    let mut kube_proxy = KubeProxy::start();
    check(&case, &mut kube_proxy, &Tally::default()).expect("all agree");
    let uses = kube_proxy.uses(&case.nodes, &case.slices_json());
    let on_first = uses
        .into_iter()
        .filter(|theirs| theirs.node == case.nodes[0].name);
    on_first
        .map(|theirs| (theirs.port.clone(), ready(&theirs).len()))
        .collect()
}

fn counts<const N: usize>(counts: [(&str, usize); N]) -> BTreeMap<String, usize> {
    counts.map(|(port, count)| (port.to_owned(), count)).into()
}

/// A terminating pod of a Service with `publishNotReadyAddresses`.
fn terminating(address: &str) -> Endpoint {
    let mut endpoint = Endpoint::new(address);
    endpoint.conditions.terminating = Some(true);
    endpoint
}

fn unready(address: &str) -> Endpoint {
    let mut endpoint = Endpoint::new(address);
    endpoint.conditions.ready = Some(false);
    endpoint
}

#[test]
fn an_address_counts_twice_only_behind_the_port_with_two_numbers() {
    let pod = Endpoint::new("10.0.0.1");
    let slices = [
        slice(
            &[port("http", 80), port("grpc", 90)],
            std::slice::from_ref(&pod),
        ),
        slice(&[port("http", 80), port("grpc", 91)], &[pod]),
    ];
    assert_eq!(checked(&slices), counts([("http", 1), ("grpc", 2)]));
}

#[test]
fn slices_with_other_numbers_are_linked_by_a_third_that_shares_a_port_with_each() {
    let pod = Endpoint::new("10.0.0.1");
    let slices = [
        slice(&[port("http", 80)], &[]),
        slice(
            &[port("http", 8080), port("grpc", 90)],
            std::slice::from_ref(&pod),
        ),
        slice(&[port("grpc", 90)], &[pod]),
    ];
    assert_eq!(checked(&slices), counts([("http", 1), ("grpc", 1)]));
}

#[test]
fn a_pod_hides_a_terminating_duplicate_only_behind_its_own_ports() {
    let slices = [
        slice(&[port("http", 80)], &[unready("10.0.0.1")]),
        slice(
            &[port("http", 80), port("grpc", 90)],
            &[terminating("10.0.0.1")],
        ),
    ];
    assert_eq!(checked(&slices), counts([("http", 0), ("grpc", 1)]));
}

#[test]
fn a_report_ignores_hidden_duplicates_in_any_slice() {
    let http = [port("http", 80)];
    let other = Endpoint::new("10.0.0.2").for_zones(&["zone-a"]);
    let slices = [
        slice(&http, &[terminating("10.0.0.1"), other]),
        slice(&http, &[unready("10.0.0.1")]),
    ];
    assert_eq!(checked(&slices), counts([("http", 1)]));
}

// === Errors of the helper program ===

/// The program's error message for this input.
fn error_for(input: &str) -> String {
    let mut child = kube_proxy::command()
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts");
    let mut stdin = child.stdin.take().expect("standard input is piped");
    // The program may exit before it reads all input.
    let _ = stdin.write_all(input.as_bytes());
    drop(stdin);
    let output = child.wait_with_output().expect("the program ends");
    assert_eq!(output.status.code(), Some(1), "{input}");
    String::from_utf8(output.stderr).expect("UTF-8")
}

#[test]
fn invalid_input_fails_with_a_message() {
    let web = |endpoints: &[Value]| builders::slice("web-1", "web", endpoints.to_vec());
    let ask = |slices: Value| json!({"nodes": nodes(), "slices": slices}).to_string();
    let zones = (0..9).map(|i| format!("zone-{i}"));
    let wrong = [
        ("no JSON".to_owned(), "question 1: invalid character"),
        (
            json!({"nodes": [], "slices": []}).to_string(),
            "a node and a slice",
        ),
        (json!({"pods": []}).to_string(), "unknown field \"pods\""),
        (
            json!({"nodes": [{}], "slices": [web(&[])]}).to_string(),
            "a node has no name",
        ),
        (ask(json!([null])), "a slice is null"),
        (
            ask(json!([web(&[]), web(&[])])),
            "two slices have the name \"web-1\"",
        ),
        (
            ask(json!([web(&[]), builders::slice("api-1", "api", [])])),
            "slice \"api-1\" is not of the Service shop/web",
        ),
        (
            ask(json!([web(&[]).with("/metadata/labels", json!({}))])),
            "no label kubernetes.io/service-name",
        ),
        (
            ask(json!([web(&[endpoint("10.0.0.300")])])),
            "endpoints[0].addresses[0]: Invalid value",
        ),
        (
            ask(json!([web(&[endpoint("10.0.0.1").hinted(zones)])])),
            "forZones: Too many",
        ),
    ];
    for (input, expected) in wrong {
        let error_for = error_for(&input);
        let is_one_line = error_for.trim_end().lines().count() == 1;
        assert!(
            is_one_line && error_for.contains(expected),
            "{input}: {error_for}"
        );
    }
}
