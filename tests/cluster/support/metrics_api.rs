//! `metrics.k8s.io` behind the API server, for tests that compute the pods' CPU themselves.

use axum::Router;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::kube_aggregator::pkg::apis::apiregistration::v1::APIService;
use kube::Client;
use kube::api::{Api, PostParams};
use serde_json::json;

use super::builders::{Build as _, service};
use super::objects::from_json;
use super::resource_metrics::{HttpsServer, serve_https};
use super::wait::eventually;

/// Serves on loopback until it is dropped.
pub struct MetricsApi {
    _server: HttpsServer,
}

impl MetricsApi {
    /// Registers one version. Each list of the pods in `namespace` or in the whole cluster calls
    /// `items` for a JSON array of PodMetrics. Other namespaces have an empty list, as with
    /// metrics-server. A 404 would say that the whole API is missing.
    pub async fn serve<Items: Future<Output = String> + Send>(
        client: &Client,
        version: &str,
        namespace: &str,
        items: impl Fn() -> Items + Clone + Send + Sync + 'static,
    ) -> Self {
        let answer = |text: String| ([(CONTENT_TYPE, "application/json")], text);
        let name = format!("metrics.k8s.io/{version}");
        let (group, pods) = (
            format!("/apis/{name}"),
            format!("/apis/{name}/namespaces/{namespace}/pods"),
        );
        let resources = json!({"kind": "APIResourceList", "groupVersion": name, "resources": []});
        let discovery = move || std::future::ready(answer(resources.to_string()));
        let empty = json!({"kind": "PodMetricsList", "apiVersion": name, "items": []});
        let no_pods = move || std::future::ready(answer(empty.to_string()));
        let list = move || async move {
            let items = items().await;
            answer(format!(
                r#"{{"kind":"PodMetricsList","apiVersion":"{name}","items":{items}}}"#
            ))
        };
        let router = Router::new().route(&group, get(discovery));
        let router = router.route(&format!("{group}/pods"), get(list.clone()));
        let router = router.route(&format!("{group}/namespaces/{{other}}/pods"), get(no_pods));
        let (port, server) = serve_https(router.route(&pods, get(list))).await;
        register(client, version, port).await;
        eventually("the API server forwards to the metrics API", async || {
            let request = hyper::Request::get(&group).body(Vec::new());
            let answer = client.request_text(request.expect("a request")).await;
            answer.map_err(|error| error.to_string())
        })
        .await;
        Self { _server: server }
    }
}

async fn register(client: &Client, version: &str, port: u16) {
    let spec = json!({"type": "ExternalName", "externalName": "localhost"});
    let service = service("metrics").in_namespace("kube-system");
    let service: Service = from_json(service.with("/spec", spec));
    let group: APIService = from_json(json!({
        "metadata": {"name": format!("{version}.metrics.k8s.io")},
        "spec": {
            "group": "metrics.k8s.io", "version": version, "groupPriorityMinimum": 100, "versionPriority": 100,
            "insecureSkipTLSVerify": true, "service": {"namespace": "kube-system", "name": "metrics", "port": port},
        },
    }));
    let parameters = PostParams::default();
    let (services, groups) = (
        Api::namespaced(client.clone(), "kube-system"),
        Api::all(client.clone()),
    );
    services
        .create(&parameters, &service)
        .await
        .expect("the Service is created");
    groups
        .create(&parameters, &group)
        .await
        .expect("the APIService is created");
}
