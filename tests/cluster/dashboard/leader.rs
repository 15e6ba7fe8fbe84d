//! `zonewise dashboard`, through real port-forwards.

use std::io::{BufRead as _, BufReader};

use axum::http::Uri;
use axum::response::Html;
use k8s_openapi::api::core::v1::Pod;
use kube::api::DeleteParams;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::support::command::{run, start, wait};
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::wait::eventually;

/// Creates a pod that answers every path with a summary, and claims that it is HTML.
async fn replica(
    ns: &TestNamespace<'_>,
    name: &'static str,
    leader: watch::Receiver<&'static str>,
) {
    let summary = async move |uri: Uri| {
        let leader = *leader.borrow();
        let replica = json!({"name": name, "version": "1.0.0", "leader": name == leader});
        Html(
            json!({"replica": replica, "leader": leader, "echo": format!("{name} got {uri}")})
                .to_string(),
        )
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    ns.replica_pod(name, listener.local_addr().unwrap().port())
        .await;
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(summary)).into_future());
}

/// Repeats a request until the response, with its head, contains `expected`.
async fn answers(port: u16, host: &str, path: &str, expected: &str) -> String {
    let request = format!("GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n");
    eventually(expected, async || {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).await.unwrap();
        if text.contains(expected) {
            Ok(text)
        } else {
            Err(text)
        }
    })
    .await
}

pub async fn dashboard_follows_the_leader() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, "dashboard").await;
    let viewer = format!("--kubeconfig={}", ns.viewer().await.display());
    let arguments = ["dashboard", "--no-open", "--port=0", "-ndashboard", &viewer];
    assert_eq!(run(&arguments).await.code, Some(2));

    let leader = watch::Sender::new("b");
    replica(&ns, "a", leader.subscribe()).await;
    replica(&ns, "b", leader.subscribe()).await;
    let (child, url) = eventually("dashboard prints its address", async || {
        let mut child = start(&arguments);
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        match tokio::task::spawn_blocking(move || lines.next()).await {
            Ok(Some(Ok(url))) => Ok((child, url)),
            _ => Err(wait(child).await.err),
        }
    })
    .await;
    let port = url.strip_prefix("http://127.0.0.1:").unwrap();
    let port = port.trim_end_matches('/').parse().unwrap();
    let path = "/api/v1/summary?x=%2F";
    let shows = |part| answers(port, "localhost", path, part);
    let response = shows("b got /api/v1/summary?x=%2F").await;
    assert!(response.contains("content-type: application/json"));
    answers(port, "evil.test", path, "403 Forbidden").await;
    leader.send_replace("a");
    shows("a got").await;

    let (pods, at_once) = (ns.api::<Pod>(), DeleteParams::default().grace_period(0));
    pods.delete("a", &at_once).await.unwrap();
    shows("b got").await;
    pods.delete("b", &at_once).await.unwrap();
    assert!(shows("has no pod with").await.contains("502 Bad Gateway"));
    answers(port, "localhost", "/", "<title>zonewise</title>").await;
    replica(&ns, "c", leader.subscribe()).await;
    shows("c got").await;

    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::INT).unwrap();
    assert_eq!(wait(child).await.code, Some(0));
}
