//! `check` for an installation that is stopped, or whose pods never start.

use serde_json::{Value, json};

use super::{cluster, finding_with, run_on};
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::{Build as _, endpoint, hints, node, service, slice};

const CONFIGURATIONS: &str = "/apis/admissionregistration.k8s.io/v1";

const OVERLAP: &str = "zonewise.dev/Overlap";

/// The zones that the hints of two endpoints name. The endpoints are in the zones `a` and `b`.
type Hints = [&'static [&'static str]; 2];
const NONE: Hints = [&[], &[]];
pub(super) const OWN: Hints = [&["a"], &["b"]];
const SHARED: Hints = [&["a", "b"], &["b"]];
const SWAPPED: Hints = [&["b"], &["a"]];

/// A cluster with two zones and this Service `shop/web`.
pub(super) fn shop(web: Value, [first, second]: Hints) -> FixedServer {
    let endpoint = |(address, zone, named): (&str, &str, &[&str])| {
        let mut endpoint = endpoint(address).in_zone(zone);
        if !named.is_empty() {
            endpoint["hints"] = hints(named.iter().copied());
        }
        endpoint
    };
    let endpoints = [("10.0.0.1", "a", first), ("10.0.0.2", "b", second)].map(endpoint);
    cluster(&["kube-proxy"])
        .with_list("/api/v1/nodes", &[node("a", "a", 4), node("b", "b", 4)])
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &[web])
        .with_list(
            "/apis/discovery.k8s.io/v1/endpointslices",
            &[slice("web-1", "web", endpoints).by_controller()],
        )
}

#[tokio::test]
async fn after_a_stop_hints_that_remain_are_the_warning() {
    let mode = |value| service("web").mode(value);
    let close = || mode(OVERLAP).distribution("PreferClose");
    for flags in [&[][..], &["--mode=Off"]] {
        // Kubernetes replaces the hints of the last two only at its next sync.
        for (web, hints) in [
            (mode(OVERLAP), OWN),
            (mode("Auto"), SHARED),
            (close(), SWAPPED),
        ] {
            let line = finding_with(shop(web, hints), "drift", flags).await;
            assert_eq!(line["status"], "warning", "{flags:?} {hints:?}: {line:#}");
            assert_eq!(line["services"], json!(["shop/web"]));
            assert!(line["advice"].to_string().contains("zonewise strip"));
        }

        // After a strip, a slice has no hints, those of Kubernetes, or those of another author.
        for (web, hints, is_certain) in [
            (mode(OVERLAP), NONE, true),
            (mode("Auto"), OWN, false),
            (mode("example.com/other"), SHARED, false),
        ] {
            let line = finding_with(shop(web, hints), "drift", flags).await;
            assert_eq!(line["status"], "ok", "{flags:?} {hints:?}: {line:#}");
            let message = line["message"].to_string();
            assert_eq!(message.contains("no traffic"), is_certain, "{message}");
        }
    }
}

#[tokio::test]
async fn after_a_stop_nothing_says_to_wait_for_a_leader() {
    let output = run_on(shop(service("web").mode(OVERLAP), NONE), &["check"]).await;
    let text = stdout(&output);
    assert!(
        !text.contains("wait") && !text.contains("outdated"),
        "{text}"
    );
}

#[tokio::test]
async fn the_way_out_keeps_a_traffic_distribution_whatever_opts_the_service_in() {
    let own = service("web")
        .distribution("PreferSameZone")
        .annotated("zonewise.dev/zone-weights", "a=9,b=1");
    let safety_net = "--traffic-distribution=Overlap";
    for web in [own.clone(), own.mode(OVERLAP)] {
        let line = finding_with(shop(web.clone(), SHARED), "fallback", &[safety_net]).await;
        assert_eq!(line["status"], "warning", "{line:#}");
        let advice = line["advice"].as_str().unwrap();
        assert!(!advice.contains("remove"), "{line:#}");

        let output = run_on(shop(web, OWN), &["strip", "-A", "--dry-run", safety_net]).await;
        let text = stderr(&output);
        assert!(!text.contains("kubectl patch"), "{text}");
        assert!(text.contains("Keep that field"), "{text}");
    }
}

/// An installation whose pods never started.
fn without_pods() -> FixedServer {
    let configuration = |path: &str| {
        let service = json!({"namespace": "zonewise", "name": "zonewise", "path": path});
        let rule = json!({"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
            "resources": ["endpointslices"]});
        json!({"metadata": {"name": "zonewise"}, "webhooks": [{
            "name": "endpointslices.zonewise.dev", "clientConfig": {"service": service}, "rules": [rule],
            "admissionReviewVersions": ["v1"], "failurePolicy": "Ignore", "sideEffects": "None", "timeoutSeconds": 1,
            "matchConditions": [{"name": "a", "expression": "'kubernetes.io/service-name' in object.metadata.labels"}],
        }]})
    };
    let deployment = json!({"metadata": {"namespace": "zonewise", "name": "zonewise"},
        "spec": {"selector": {}, "template": {"spec": {"containers": [{"name": "zonewise", "args": ["serve"]}]}}}});
    let own = json!({"metadata": {"name": "zonewise"}, "spec": {"ports": [{"port": 443}]}});
    let mutating = format!("{CONFIGURATIONS}/mutatingwebhookconfigurations");
    let validating = format!("{CONFIGURATIONS}/validatingwebhookconfigurations");
    shop(service("web").mode(OVERLAP), NONE)
        .with_list(&mutating, &[configuration("/mutate")])
        .with_list(&validating, &[configuration("/validate")])
        .with_list(
            "/apis/apps/v1/namespaces/zonewise/deployments",
            &[deployment],
        )
        .with("/api/v1/namespaces/zonewise/services/zonewise", &own)
        .with_list("/api/v1/namespaces/zonewise/pods", &[])
        // This also accepts the probe's dry run.
        .with_list(
            "/apis/discovery.k8s.io/v1/namespaces/zonewise/endpointslices",
            &[],
        )
}

#[tokio::test]
async fn pods_that_never_start_are_one_failure_that_is_printed_once() {
    let arguments = ["check", "-nzonewise", "--wait=1s"];
    let as_json = [&arguments[..], &["-ojson"]].concat();
    let (table, json) = tokio::join!(
        run_on(without_pods(), &arguments),
        run_on(without_pods(), &as_json)
    );

    let report: Value = serde_json::from_str(stdout(&json)).unwrap();
    let lines = report["checks"].as_array().unwrap();
    let failures: Vec<&Value> = lines
        .iter()
        .filter(|it| it["status"] == "failure")
        .collect();
    assert_eq!(failures.len(), 1, "{failures:#?}");
    assert_eq!(failures[0]["name"], "webhook-service");
    // Pods that never start have no logs.
    let advice = failures[0]["advice"].as_str().unwrap();
    for remedy in ["describe deployments,replicasets,pods", "cainjector"] {
        assert!(advice.contains(remedy), "{remedy} in {advice}");
    }
    let message = failures[0]["message"].as_str().unwrap();
    for symptom in [
        "ca-bundle",
        "probe",
        "validating-webhook",
        "rollout",
        "replicas",
        "drift",
        "lease",
    ] {
        assert!(message.contains(symptom), "{symptom} in {message}");
        let line = lines
            .iter()
            .find(|it| it["name"] == symptom)
            .expect(symptom);
        assert_eq!(line["status"], "warning", "{line:#}");
        assert_eq!(line["advice"], "see webhook-service");
    }

    assert_eq!(table.status.code(), Some(1));
    assert!(stdout(&table).ends_with("0 warnings, 1 failure\n"));
    assert!(stderr(&table).ends_with("error: 1 check failed\n  webhook-service\n"));
}
