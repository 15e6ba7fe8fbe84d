//! `zonewise version`, through real port-forwards.

use std::path::Path;

use axum::http::HeaderMap;
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::command::run;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::objects;
use crate::support::port::Port;
use crate::support::wait::eventually;

/// Serves a summary that is larger than the buffers of a port-forward, and returns the port.
async fn serve_summary(version: &'static str, leader: bool) -> u16 {
    let summary = axum::routing::get(async move |headers: HeaderMap| {
        assert_eq!(headers["host"], "localhost");
        let replica = json!({"version": version, "leader": leader});
        json!({"schemaVersion": 1, "padding": "x".repeat(2 << 20), "replica": replica}).to_string()
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let router = axum::Router::new().route("/api/v1/summary", summary);
    tokio::spawn(axum::serve(listener, router).into_future());
    port
}

/// Repeats the command until its output contains `part`.
async fn prints(kubeconfig: &Path, format: &str, part: &str) -> String {
    let kubeconfig = format!("--kubeconfig={}", kubeconfig.display());
    eventually(part, async || {
        let output = run(&[
            "version",
            "--zonewise-namespace=versions",
            &kubeconfig,
            "-o",
            format,
        ])
        .await;
        if output.code == Some(0) && output.out.contains(part) {
            Ok(output.out)
        } else {
            Err(format!("{output:?}"))
        }
    })
    .await
}

pub async fn version_queries_the_ready_replicas() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, "versions").await;
    let viewer = ns.viewer().await;
    prints(&viewer, "table", "namespace versions has no pod with").await;
    let mut pending = objects::pod("pending", "no-such-node", 80);
    pending.metadata.name = Some("pending".into());
    pending.metadata.labels = Some([("app.kubernetes.io/name".into(), "zonewise".into())].into());
    ns.create(&pending).await;
    prints(&viewer, "table", "has no ready replica").await;

    let closed = Port::reserve();
    ns.replica_pod("a", closed.number()).await;
    ns.replica_pod("b", serve_summary("1.0.0", false).await)
        .await;
    ns.replica_pod("c", serve_summary("2.0.0", true).await)
        .await;
    let rows = "Replica:    2.0.0 (c, leader)\nReplica:    1.0.0 (b)\nReplica:    tagged (a, by image tag)\n\
                Note:       pod a does not answer on port 9081: ";
    prints(&viewer, "table", rows).await;
    let report: Value = serde_json::from_str(&prints(&viewer, "json", "2.0.0").await).unwrap();
    let server = env.client.apiserver_version().await.unwrap();
    assert_eq!(report["apiServer"], server.git_version);
    assert_eq!(
        report["replicas"][0],
        json!({"name": "c", "image": "registry.test:5000/zonewise:tagged", "version": "2.0.0", "leader": true})
    );

    for verb in ["get", "create"] {
        let user = ns.pod_reader(verb, &[verb]).await;
        let text = prints(&user, "table", "can't port-forward to pod c: you need").await;
        assert!(text.contains("tagged (c, by image tag)"), "{text}");
        assert!(text.contains("rbac.viewerRole"), "{text}");
    }
    let release = json!({"metadata": {"labels": {"app.kubernetes.io/instance": "other"}}});
    ns.patch::<Pod>("a", &release).await;
    prints(&viewer, "table", "several installations; pass").await;
}
