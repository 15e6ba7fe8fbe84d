//! What commands say about a Service under the safety net, by the state of the installation.

use std::slice::from_ref;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{DEPLOYMENTS, SERVICES, SLICES, deployment, installed, record, run};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::explain::net_state::{LENT, UNEVEN, objects, with_need};

const WEBHOOK: &str = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/z";

const LOADED: [(&str, u32); 6] = [
    ("a", 600),
    ("a", 600),
    ("b", 600),
    ("b", 600),
    ("c", 600),
    ("c", 600),
];

pub(super) fn running(ready: u32, flags: &[&str]) -> FixedServer {
    let flags = [&["--mode=Active"], flags].concat();
    let status = json!({"status": {"readyReplicas": ready}});
    installed(&[deployment("zonewise", "z", &flags).merged(&status)])
}

pub(super) fn with_objects(server: FixedServer, objects: &[Value]) -> FixedServer {
    let [web, slice, rest @ ..] = objects else {
        panic!("a Service and its slice come first");
    };
    let (nodes, samples) = rest.split_at(3);
    let now = json!({"timestamp": Timestamp::now().to_string()});
    let samples: Vec<Value> = samples.iter().map(|it| it.clone().merged(&now)).collect();
    server
        .with_list(SERVICES, from_ref(web))
        .with_list(SLICES, from_ref(slice))
        .with_list("/api/v1/nodes", nodes)
        .with_list("/apis/metrics.k8s.io/v1beta1/pods", &samples)
        .with_list(
            "/apis/metrics.k8s.io/v1beta1/namespaces/shop/pods",
            &samples,
        )
}

/// The reason of an unprotected Service, and else its state.
async fn state(server: FixedServer, objects: &[Value], flags: &str) -> Value {
    let output = run(
        with_objects(server, objects),
        &format!("explain -A -ojson{flags}"),
    )
    .await;
    assert!(output.status.success(), "{}", stderr(&output));
    let mut web = record(&output, "web");
    assert_eq!([&web["mode"], &web["decision"]], ["Active", "Hints"]);
    if web["safetyNet"]["state"] == "Unprotected" {
        return web["safetyNet"]["reason"].take();
    }
    web["safetyNet"]["state"].take()
}

#[tokio::test]
async fn only_an_installation_that_can_act_is_watching() {
    let objects = with_need(objects(&LOADED));
    let unreadable =
        FixedServer::new().with_fault(DEPLOYMENTS, Fault::status(500, "InternalError"));
    for (server, expected) in [
        (running(1, &[]), "Watching"),
        (running(0, &["--mode=Off"]), "ModeOff"),
        (running(1, &["--mode=observe"]), "ModeObserve"),
        (running(0, &[]), "NoReplica"),
        (running(1, &["--webhook-configuration=z"]), "NoWebhook"),
        (FixedServer::new(), "NotInstalled"),
        (running(1, &["--mode=$(MODE)"]), "Unknown"),
        (
            running(1, &["--webhook-configuration=z"])
                .with_fault(WEBHOOK, Fault::status(403, "Forbidden")),
            "Unknown",
        ),
        (unreadable, "Unknown"),
    ] {
        assert_eq!(state(server, &objects, "").await, expected);
    }
    let preview = state(FixedServer::new(), &objects, " --safety-net").await;
    assert_eq!(preview, "Watching");
}

#[tokio::test]
async fn the_state_is_unknown_while_the_need_or_the_help_is_not_stored() {
    for (objects, expected) in [
        (objects(UNEVEN), "Watching"),
        (objects(&LOADED), "Unknown"),
        (with_need(objects(&LOADED[..5])), "Unknown"),
    ] {
        assert_eq!(state(running(1, &[]), &objects, "").await, expected);
    }
}

#[tokio::test]
async fn strip_has_a_command_for_a_borrower_unless_its_pods_have_room() {
    const UNHELPED: &[(&str, u32)] = &[("a", 600), ("a", 600), ("b", 600), ("b", 600), ("c", 1000)];
    for (pods, capacity, finding, commands) in [
        (UNHELPED, Some("1"), "would be busy", 2),
        (&LOADED[..], Some("1"), "will return", 0),
        (LENT, Some("1"), "would be busy", 2),
        (LENT, None, "load is unknown", 2),
        (LENT, Some("2"), "no pod busy", 0),
    ] {
        let mut objects = with_need(objects(pods));
        objects[0] = objects[0]
            .take()
            .annotated("zonewise.dev/cpu-capacity", capacity);
        let output = run(
            with_objects(running(1, &[]), &objects),
            "strip -A --dry-run",
        )
        .await;
        let text = stderr(&output);
        assert!(text.contains(finding), "{text}");
        assert_eq!(text.matches("kubectl patch").count(), commands, "{text}");
        assert_eq!(text.contains("Keep that field"), commands == 0, "{text}");
    }
}

#[tokio::test]
async fn after_an_uninstall_the_stored_measurement_shows_strip_a_borrower() {
    for (mut objects, switch, finding) in [
        (with_need(objects(LENT)), None, Some("would be busy")),
        (
            with_need(objects(LENT)),
            Some("false"),
            Some("load is unknown"),
        ),
        (objects(LENT), None, None),
    ] {
        objects[0] = objects[0]
            .take()
            .annotated("zonewise.dev/safety-net", switch);
        let server = with_objects(FixedServer::new(), &objects);
        let output = run(server, "strip -A --dry-run").await;
        let text = stderr(&output);
        assert_eq!(text.contains("kubectl patch"), finding.is_some(), "{text}");
        assert!(finding.is_none_or(|it| text.contains(it)), "{text}");
    }
}

#[tokio::test]
async fn strip_removes_the_field_of_an_opted_in_service_only_if_a_pod_may_be_busy() {
    const HEURISTIC: &str = "zonewise.dev/heuristic";
    // As in the safe start, each pod serves all zones, so the load shows no zone's demand.
    let starting = |millicores| {
        let pods = ["abc", "abc", "bac", "bac", "cab", "cab"];
        objects(pods.map(|it| (it, millicores)).to_vec().leak())
    };
    let unhinted = |millicores| {
        let mut objects = starting(millicores);
        for endpoint in objects[1]["endpoints"].as_array_mut().unwrap() {
            endpoint["hints"] = Value::Null;
        }
        // No hints can meet this threshold.
        objects[1]["endpoints"].as_array_mut().unwrap().pop();
        objects[0] = objects[0].take().annotated(HEURISTIC, "Auto");
        objects
    };
    let shop = json!({"metadata": {"name": "shop"}}).annotated(HEURISTIC, "Overlap");
    for (objects, is_removed, finding) in [
        (objects(&LOADED), false, "will return"),
        (starting(150), false, "no pod busy"),
        (starting(400), true, "load is unknown"),
        (unhinted(100), false, "no pod busy"),
        (unhinted(400), true, "load is unknown"),
        (objects(LENT), true, "would be busy"),
        (with_need(objects(&LOADED)), false, "will return"),
        (with_need(objects(LENT)), true, "would be busy"),
    ] {
        for is_inherited in [false, true] {
            let mut objects = objects.clone();
            let mut web = objects[0].take();
            web = web.annotated("zonewise.dev/safety-net", Value::Null);
            if !is_inherited && web["metadata"]["annotations"][HEURISTIC].is_null() {
                web = web.annotated(HEURISTIC, "Overlap");
            }
            objects[0] = web;
            let server = FixedServer::new().with_list("/api/v1/namespaces", from_ref(&shop));
            let output = run(with_objects(server, &objects), "strip -A --dry-run").await;
            let text = stderr(&output);
            assert!(text.contains(finding), "{finding} {is_inherited}: {text}");
            assert_eq!(text.contains("kubectl patch"), is_removed, "{text}");
            let stays = stdout(&output).contains("1 slice left to Kubernetes");
            assert_eq!(stays, finding == "will return", "{text}");
        }
    }
}

#[tokio::test]
async fn strip_removes_auto_after_the_field_and_keeps_a_harmless_field() {
    for (pods, removed) in [
        (&LOADED[..], &["topology-mode"][..]),
        (LENT, &["trafficDistribution", "topology-mode"]),
    ] {
        let mut objects = objects(pods);
        objects[0] = objects[0].take().mode("Auto");
        let output = run(
            with_objects(running(1, &[]), &objects),
            "strip -A --dry-run",
        )
        .await;
        let text = stderr(&output);
        let commands: Vec<&str> = text
            .lines()
            .filter(|it| it.starts_with("  kubectl"))
            .collect();
        assert_eq!(commands.len(), removed.len(), "{text}");
        for (command, setting) in commands.iter().zip(removed) {
            assert!(command.contains(&format!("{setting}\":null")), "{text}");
            assert_eq!(command.contains("spec"), *setting == "trafficDistribution");
        }
    }
}
