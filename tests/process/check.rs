//! `zonewise check` against clusters whose data planes differ.

mod guess;
mod net_state;
mod outage;
mod platforms;
mod unread;

use std::process::Output;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{kubeconfig, replace, run, stderr, stdout};

const CONFIG: &str = "/api/v1/namespaces/kube-system/configmaps/cilium-config";

pub fn version() -> Value {
    json!({"major": "1", "minor": "34", "gitVersion": "v1.34.1", "gitCommit": "", "gitTreeState": "",
        "buildDate": "", "goVersion": "", "compiler": "", "platform": ""})
}

/// A cluster with these DaemonSets in kube-system, and nothing else that `check` reads.
fn cluster(daemon_sets: &[&str]) -> FixedServer {
    let one = |name: &&str| json!({"metadata": {"name": name, "namespace": "kube-system"}});
    let items: Vec<Value> = daemon_sets.iter().map(one).collect();
    FixedServer::new()
        .with("/version", &version())
        .with_list("/apis/apps/v1/daemonsets", &items)
}

/// Returns one result of `zonewise check -o json`, or null if the report omits it.
async fn finding(server: FixedServer, name: &str) -> Value {
    finding_with(server, name, &[]).await
}

/// Runs the command against `server`.
pub async fn run_on(server: FixedServer, arguments: &[&str]) -> Output {
    let server = server.start();
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("kubeconfig");
    replace(&file, kubeconfig(server.port()).to_string());
    let file = file.display().to_string();
    let arguments = [arguments, &["--kubeconfig", &file]].concat();
    let arguments: Vec<String> = arguments.into_iter().map(str::to_owned).collect();
    let output = tokio::task::spawn_blocking(move || run(&arguments));
    output.await.unwrap()
}

async fn finding_with(server: FixedServer, name: &str, flags: &[&str]) -> Value {
    let output = run_on(server, &[&["check", "-o", "json"], flags].concat()).await;
    let report: Value = serde_json::from_str(stdout(&output))
        .unwrap_or_else(|error| panic!("{error}: {}", stderr(&output)));
    let lines = report["checks"].as_array().unwrap();
    let line = lines.iter().find(|line| line["name"] == name);
    line.cloned().unwrap_or_default()
}

async fn data_plane(server: FixedServer) -> Value {
    finding(server, "data-plane").await
}

#[tokio::test]
async fn an_installation_in_another_namespace_needs_its_lease_and_a_replica() {
    let deployment = json!({"metadata": {"namespace": "infra", "name": "zonewise"},
        "spec": {"selector": {}, "template": {"spec": {"containers": [{"name": "zonewise", "args": ["serve"]}]}}}});
    for name in ["lease", "replicas"] {
        let server = cluster(&[])
            .with_list(
                "/apis/apps/v1/deployments",
                std::slice::from_ref(&deployment),
            )
            .with_list("/api/v1/namespaces/infra/pods", &[]);
        let line = finding(server, name).await;
        assert_eq!(line["status"], "warning", "{line}");
        assert!(
            line["message"].to_string().contains("namespace infra"),
            "{line}"
        );
    }
}

#[tokio::test]
async fn replicas_are_not_ok_after_an_uninstall() {
    let server = cluster(&[]).with_list("/api/v1/namespaces/zonewise/pods", &[]);
    let line = finding_with(server, "replicas", &["-nzonewise"]).await;
    assert_eq!(line["status"], "warning", "{line}");
}

#[tokio::test]
async fn a_rollout_that_does_not_finish_fails_the_wait() {
    let wait = &["--wait=1s"][..];
    for ([generation, all, updated, available], flags, expected) in [
        ([2, 2, 2, 2], wait, "ok"),
        // The new image can't be pulled, and the old replicas still answer.
        ([2, 3, 1, 2], wait, "failure"),
        ([2, 3, 1, 2], &[][..], "warning"),
        ([1, 2, 2, 2], wait, "failure"),
        ([2, 3, 2, 2], wait, "failure"),
        ([2, 2, 2, 1], wait, "failure"),
    ] {
        let deployment = json!({
            "metadata": {"namespace": "infra", "name": "zonewise", "generation": 2},
            "spec": {"replicas": 2, "selector": {}, "template": {}},
            "status": {"observedGeneration": generation, "replicas": all, "updatedReplicas": updated,
                "availableReplicas": available},
        });
        let server = cluster(&[]).with_list("/apis/apps/v1/deployments", &[deployment]);
        let line = finding_with(server, "rollout", flags).await;
        assert_eq!(line["status"], expected, "{line}");
    }
}

#[tokio::test]
async fn a_rollout_that_stands_still_says_why() {
    for (reason, expected) in [
        ("ProgressDeadlineExceeded", "deadline"),
        ("DeploymentPaused", "rollout resume"),
    ] {
        let deployment = json!({
            "metadata": {"namespace": "infra", "name": "zonewise"},
            "status": {"conditions": [{"type": "Progressing", "status": "False", "reason": reason}]},
        });
        let server = cluster(&[]).with_list("/apis/apps/v1/deployments", &[deployment]);
        let line = finding(server, "rollout").await;
        assert!(line.to_string().contains(expected), "{line}");
    }
}

#[tokio::test]
async fn a_wait_does_not_take_an_unread_deployment_for_a_finished_rollout() {
    let path = "/apis/apps/v1/namespaces/infra/deployments";
    for (code, reason, expected) in [
        (500, "InternalError", "failure"),
        (403, "Forbidden", "warning"),
        (404, "NotFound", "warning"),
    ] {
        let server = cluster(&[]).with_fault(path, Fault::status(code, reason));
        let namespace = json!({"metadata": {"name": "infra"}});
        let server = server.with("/api/v1/namespaces/infra", &namespace);
        let line = finding_with(server, "rollout", &["--wait=1s", "-ninfra"]).await;
        assert_eq!(line["status"], expected, "{line}");
    }
}

#[tokio::test]
async fn cilium_beside_kube_proxy_is_a_warning_until_its_service_topology_is_on() {
    let planes = ["kube-proxy", "cilium", "cilium-envoy"];
    let config = |value: &str| {
        json!({"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "cilium-config"},
            "data": {"enable-service-topology": value, "bpf-lb-sock": "true"}})
    };
    let line = data_plane(cluster(&planes).with(CONFIG, &config("false"))).await;
    let message = &line["message"];
    let advice = &line["advice"];
    assert_eq!(
        line,
        json!({
            "name": "data-plane",
            "status": "warning",
            "message": message,
            "advice": advice,
            "docs": "docs/troubleshooting.md#check-data-plane",
        })
    );
    for (text, value) in [
        (message, "kube-proxy"),
        (message, "enable-service-topology"),
        (message, "\"false\""),
        (advice, "loadBalancer.serviceTopology=true"),
        (advice, "-n kube-system"),
    ] {
        assert!(text.as_str().unwrap().contains(value), "{value} in {text}");
    }
    let line = data_plane(cluster(&planes).with(CONFIG, &config("true"))).await;
    assert_eq!(line["status"], "ok", "{line:#}");
}
