//! `zonewise version`, through real port-forwards.

use std::path::Path;

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use zonewise_hints::VERSION;

use crate::support::command::run;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::port::Port;
use crate::support::wait::eventually;
use crate::support::{http, objects};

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
    let follower = env
        .another_replica("follower")
        .with("--controller", "false");
    follower.start().await;
    ns.replica_pod("b", follower.status_port).await;
    ns.replica_pod("c", env.replica.status_port).await;
    let rows = format!(
        "Replica:    {VERSION} (c, leader)\nReplica:    {VERSION} (b)\nReplica:    tagged (a, by image tag)\n\
         Note:       pod a does not answer on port 9081: "
    );
    prints(&viewer, "table", &rows).await;
    eventually("the port-forwards leave no connection open", async || {
        let (_, text) = http::get(follower.metrics_port, "/metrics")?;
        text.contains("zonewise_open_connections{server=\"status\"} 0\n")
            .then_some(())
            .ok_or(text)
    })
    .await;
    eventually("the summary names the leader", async || {
        let (_, text) = http::get(env.replica.status_port, "/api/v1/summary")?;
        let summary: Value = serde_json::from_str(&text).unwrap();
        (summary["leader"].is_string() && summary["leader"] == summary["replica"]["name"])
            .then_some(())
            .ok_or(text)
    })
    .await;
    let report: Value =
        serde_json::from_str(&prints(&viewer, "json", r#""leader": true"#).await).unwrap();
    let server = env.client.apiserver_version().await.unwrap();
    assert_eq!(report["apiServer"], server.git_version);
    assert_eq!(
        report["replicas"][0],
        json!({"name": "c", "image": "registry.test:5000/zonewise:tagged", "version": VERSION, "leader": true})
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
