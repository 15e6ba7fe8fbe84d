//! The exit status of `check`, `strip` and `isolate` when a read fails.

use std::process::Output;

use serde_json::{Value, json};

use super::{run_on, version};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::{Build as _, endpoint, hints, service, slice};
use crate::isolate::with_sample;

const WEBHOOKS: &str = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations";
const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/zonewise/deployments";
const DAEMON_SETS: &str = "/apis/apps/v1/daemonsets";
const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/zonewise/leases/zonewise";
const PODS: &str = "/api/v1/namespaces/zonewise/pods";
const SERVICES: &str = "/api/v1/services";
const SLICES: &str = "/apis/discovery.k8s.io/v1/endpointslices";

fn forbidding(path: &str) -> FixedServer {
    FixedServer::new().with_fault(path, Fault::status(403, "Forbidden"))
}

fn failing(path: &str) -> FixedServer {
    FixedServer::new().with_fault(path, Fault::status(500, "InternalError"))
}

/// Adds the Service `web`, whose only endpoint has a hint.
fn with_hint(server: FixedServer, web: Value) -> FixedServer {
    let mut endpoint = endpoint("10.0.0.1").in_zone("zone-a");
    endpoint["hints"] = hints(["zone-b"]);
    let slice = slice("web-1", "web", [endpoint]).by_controller();
    server
        .with_list(SERVICES, &[web])
        .with_list(SLICES, &[slice])
}

/// For the paths that `server` lacks, zonewise has rolled out, and its webhook configuration is forbidden.
async fn assert_exit(server: FixedServer, line: &str, code: i32) -> Output {
    let deployment = json!({"metadata": {"namespace": "zonewise", "name": "zonewise"},
        "status": {"replicas": 1, "updatedReplicas": 1, "availableReplicas": 1}});
    let forbidden = || Fault::status(403, "Forbidden");
    let server = server
        .with("/version", &version())
        .with_fault(WEBHOOKS, forbidden())
        .with_fault(&format!("{WEBHOOKS}/zonewise"), forbidden())
        .with_fault(
            "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
            forbidden(),
        )
        .with_list(DEPLOYMENTS, &[deployment])
        .with_list(DAEMON_SETS, &[])
        .with_list(PODS, &[])
        .with_list(SLICES, &[]);
    let args: Vec<&str> = line.split(' ').collect();
    let output = run_on(with_sample(server), &args).await;
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    output
}

#[tokio::test]
async fn a_failed_read_exits_with_2_and_a_missing_permission_with_0() {
    let common = [
        "/apis",
        "/api/v1/nodes",
        SERVICES,
        SLICES,
        DAEMON_SETS,
        WEBHOOKS,
    ];
    for (line, more) in [
        ("check --pre", &[][..]),
        ("check -nzonewise", &[DEPLOYMENTS, PODS, LEASE]),
    ] {
        for path in common.iter().chain(more) {
            assert_exit(failing(path), line, 2).await;
            assert_exit(forbidding(path), line, 0).await;
        }
    }
}

#[tokio::test]
async fn the_refusal_of_a_proxy_counts_as_a_missing_permission() {
    for path in [DAEMON_SETS, DEPLOYMENTS, LEASE] {
        let server = FixedServer::new().with_fault(path, Fault::Answer(403, "denied".into()));
        assert_exit(server, "check -nzonewise", 0).await;
    }
    let server = FixedServer::new()
        .with_fault(SERVICES, Fault::Answer(403, "denied".into()))
        .with_list("/api/v1/namespaces/shop/services", &[service("web")]);
    assert_exit(server, "explain -nshop", 0).await;
}

#[tokio::test]
async fn a_wait_succeeds_only_if_it_saw_the_rollout() {
    let line = "check -nzonewise --wait=1s";
    let pods = [json!({"metadata": {"namespace": "zonewise", "name": "z"}})];
    let absent = || FixedServer::new().with_list(DEPLOYMENTS, &[]);
    assert_exit(FixedServer::new(), "check -nzonewise --wait", 0).await;
    for server in [
        forbidding(DEPLOYMENTS),
        forbidding(DEPLOYMENTS).with_list(PODS, &pods),
        absent(),
        absent().with_list(PODS, &pods),
    ] {
        let output = assert_exit(server, line, 2).await;
        assert!(stderr(&output).contains("  rollout: not checked"));
    }
    assert_exit(failing(DEPLOYMENTS), line, 1).await;
    assert_exit(absent(), "check -nzonewise --wait=0s", 2).await;
}

#[tokio::test]
async fn a_wait_ends_although_a_request_hangs() {
    let hang = async |path| {
        let server = FixedServer::new().with_fault(path, Fault::Silence);
        assert_exit(server, "check -nzonewise --wait=1s --request-timeout=0", 2).await
    };
    let (_, _, last) = tokio::join!(hang("/version"), hang(DEPLOYMENTS), hang(LEASE));
    assert!(stdout(&last).contains("has rolled out"), "{last:?}");
}

#[tokio::test]
async fn hints_are_outdated_only_by_the_settings_of_the_installation() {
    for (server, code) in [(FixedServer::new(), 0), (forbidding(DEPLOYMENTS), 2)] {
        let server = with_hint(server, service("web").mode("Auto"));
        let output = assert_exit(server, "check -nzonewise", code).await;
        assert_eq!(stdout(&output).contains("outdated"), code == 0);
    }
}

#[tokio::test]
async fn strip_admits_that_remaining_hints_may_have_an_unread_opt_in() {
    let line = "strip -A --yes";
    let hinted = |server| with_hint(server, service("web"));
    assert_exit(failing(DEPLOYMENTS), line, 0).await;
    assert_exit(hinted(failing(DEPLOYMENTS)), line, 2).await;
    assert_exit(hinted(forbidding(DEPLOYMENTS)), line, 0).await;
    let output = assert_exit(hinted(forbidding("/api/v1/namespaces")), line, 0).await;
    assert!(stderr(&output).contains("annotations of Namespaces"));
}

#[tokio::test]
async fn isolate_goes_on_after_a_failed_read_and_admits_it() {
    let unlisted = |server: FixedServer| server.with_fault(PODS, Fault::status(403, "Forbidden"));
    for line in [
        "isolate",
        "isolate zone-c --dry-run",
        "isolate zone-c --yes",
    ] {
        assert_exit(unlisted(forbidding(DEPLOYMENTS)), line, 0).await;
        let output = assert_exit(unlisted(failing(DEPLOYMENTS)), line, 2).await;
        assert!(!stdout(&output).is_empty(), "{output:?}");
        assert_eq!(
            stderr(&output).contains("not checked"),
            line.ends_with("--yes")
        );
    }
}
