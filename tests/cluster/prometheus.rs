//! `explain` reaches a real Prometheus through the API server's service proxy.
//!
//! An endpoint can't have a loopback address. So the API server gets an egress proxy, as with Konnectivity, which leads
//! every connection to Prometheus.

use k8s_openapi::api::core::v1::{Pod, Service};
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpStream, UnixListener};

use crate::support::command::run;
use crate::support::objects;
use crate::support::plane::ClientLimits;
use crate::support::plane::Plane;
use crate::support::program::folder;
use crate::support::prometheus::{Prometheus, cadvisor};
use crate::support::wait::eventually;

/// Answers each `CONNECT` with a connection to `port`.
async fn egress_proxy(listener: UnixListener, port: u16) {
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(stream.read_u8().await?);
            }
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
            copy_bidirectional(&mut stream, &mut server).await
        });
    }
}

#[test]
fn a_service_leads_to_prometheus_through_the_api_server() {
    let series = cadvisor("default", "prometheus-0", 1000.0);
    let server = Prometheus::with(&series).prefix("/prom").start();
    crate::run(through_the_api_server(
        &server.expect("Prometheus is installed"),
    ));
}

async fn through_the_api_server(server: &Prometheus) {
    let folder = folder();
    let path = |name: &str| folder.path().join(name);
    tokio::spawn(egress_proxy(
        UnixListener::bind(path("egress")).unwrap(),
        server.port(),
    ));
    let connection =
        json!({"proxyProtocol": "HTTPConnect", "transport": {"uds": {"udsName": path("egress")}}});
    let egress = json!({
        "apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration",
        "egressSelections": [{"name": "cluster", "connection": connection}],
    });
    std::fs::write(path("egress.json"), egress.to_string()).unwrap();
    let flag = format!(
        "--egress-selector-config-file={}",
        path("egress.json").display()
    );
    let plane = Plane::start_with(ClientLimits::Usual, vec![flag]).await;

    let (client, create) = (&plane.client, PostParams::default());
    let node = objects::node("node", "zone-a", 4, &["192.0.2.0/24"], &[]);
    Api::all(client.clone())
        .create(&create, &node)
        .await
        .unwrap();
    let services = Api::<Service>::namespaced(client.clone(), "default");
    services
        .create(&create, &objects::service("prometheus", &[]))
        .await
        .unwrap();
    let mut pod = objects::pod("prometheus", "node", 9090);
    pod.metadata.name = Some("prometheus-0".into());
    let pods = Api::<Pod>::namespaced(client.clone(), "default");
    eventually("the pod is created", async || {
        pods.create(&create, &pod)
            .await
            .map_err(|it| it.to_string())
    })
    .await;

    let admin = format!("--kubeconfig={}", plane.kubeconfig().display());
    let explain = async |url: &str, more: &[&str]| {
        let output = run(&[
            &["explain", "-ojson", &admin, "--prometheus-url", url],
            more,
        ]
        .concat())
        .await;
        assert_eq!(output.code, Some(0), "{output:?}");
        let report: Value = serde_json::from_str(&output.out).unwrap();
        let bytes = report["totals"]["traffic"]["bytesPerSecond"].as_f64();
        bytes.map(f64::round).ok_or(output.err)
    };
    let url = "default/prometheus:80/prom";
    let bytes = eventually("the pod has bytes", async || explain(url, &[]).await).await;
    assert_eq!(
        Ok(bytes),
        explain("default/http:prometheus:http/prom", &[]).await
    );
    assert!((bytes - 1000.0).abs() < 1.0, "{bytes}");

    let file = ["-f", "examples/cluster.yaml"];
    for (url, more, expected) in [
        (url, &file[..], "belongs to"),
        (url, &[file[0], file[1], "--as=nobody"], "services/proxy"),
        ("default/prometheus:80", &[], "prefix"),
        ("default/prometheus:81/prom", &[], "no service port 81"),
        ("default/other:80", &[], "not found"),
    ] {
        let warning = explain(url, more).await.unwrap_err();
        assert!(warning.contains(expected), "{url}: {warning}");
    }
}
