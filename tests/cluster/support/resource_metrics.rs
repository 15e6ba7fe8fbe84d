//! A kubelet's `/metrics/resource`, which metrics-server scrapes.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use axum_server::Handle;
use axum_server::tls_rustls::RustlsConfig;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Node;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

/// metrics-server scrapes only nodes with this label.
const SCRAPED: &str = "zonewise.test/scraped";

/// The CPU counter of a running pod.
pub struct PodCpu {
    pub name: String,
    pub started: Timestamp,
    /// metrics-server leaves out a pod whose counter is 0.
    pub seconds: f64,
}

/// Serves on loopback until it is dropped.
pub struct ResourceMetrics {
    _server: HttpsServer,
}

impl ResourceMetrics {
    /// Makes metrics-server scrape `node`. Each scrape calls `pods`, which are in the namespace `default`.
    pub async fn serve(
        client: &Client,
        node: &str,
        pods: impl Fn() -> Vec<PodCpu> + Send + Sync + 'static,
    ) -> Self {
        Self::serve_in(client, node, "default", pods).await
    }

    /// Like [`Self::serve`], for the pods of another namespace.
    pub async fn serve_in(
        client: &Client,
        node: &str,
        namespace: &str,
        pods: impl Fn() -> Vec<PodCpu> + Send + Sync + 'static,
    ) -> Self {
        let (pods, namespace) = (Arc::new(pods), namespace.to_owned());
        let scrape = move || std::future::ready(exposition(&namespace, &pods()));
        let router = Router::new().route("/metrics/resource", get(scrape));
        let (port, server) = serve_https(router).await;

        let patch = Patch::Strategic(json!({
            "metadata": {"labels": {SCRAPED: ""}},
            "status": {
                "addresses": [{"type": "InternalDNS", "address": "localhost"}],
                "daemonEndpoints": {"kubeletEndpoint": {"Port": port}},
            },
        }));
        let nodes: Api<Node> = Api::all(client.clone());
        let patched = nodes
            .patch_status(node, &PatchParams::default(), &patch)
            .await;
        patched.expect("the node is patched");
        Self { _server: server }
    }
}

/// Ends with all its connections when it is dropped. metrics-server keeps its connection open, and
/// would go on scraping a server that has only stopped listening.
pub struct HttpsServer(Handle<SocketAddr>);

impl Drop for HttpsServer {
    fn drop(&mut self) {
        self.0.shutdown();
    }
}

/// Serves on a loopback port, with a certificate that nobody trusts.
pub async fn serve_https(router: Router) -> (u16, HttpsServer) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    listener.set_nonblocking(true).expect("a socket option");
    let port = listener.local_addr().expect("an address").port();
    let bundle = zonewise_client::certs::generate(&["localhost".to_owned()], time::Duration::DAY);
    let bundle = bundle.expect("a certificate");
    let tls = RustlsConfig::from_pem(bundle.certificate.into(), bundle.key.into()).await;
    let server = axum_server::from_tcp_rustls(listener, tls.expect("the key fits"));
    let handle = Handle::new();
    let server = server.expect("a runtime").handle(handle.clone());
    tokio::spawn(server.serve(router.into_make_service()));
    (port, HttpsServer(handle))
}

/// The counters as a kubelet prints them.
pub fn exposition(namespace: &str, pods: &[PodCpu]) -> String {
    pods.iter().map(|pod| series(namespace, pod)).collect()
}

fn series(namespace: &str, pod: &PodCpu) -> String {
    let labels = format!(
        r#"{{container="app",namespace="{namespace}",pod="{}"}}"#,
        pod.name
    );
    let (seconds, started) = (pod.seconds, pod.started.as_second());
    let now = Timestamp::now().as_millisecond();
    format!(
        "container_cpu_usage_seconds_total{labels} {seconds} {now}\n\
         container_memory_working_set_bytes{labels} 1048576 {now}\n\
         container_start_time_seconds{labels} {started} {now}\n"
    )
}
