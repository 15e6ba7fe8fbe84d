//! Checks the target of a webhook's clientConfig: a Service with its endpoints, or a URL.

use std::collections::HashSet;

use http_body_util::BodyExt as _;
use hyper::StatusCode;
use k8s_openapi::api::admissionregistration::v1::ServiceReference;
use k8s_openapi::api::core::v1::Service;
use kube::api::ListParams;
use kube::client::Body;
use kube::{Api, Client, Resource as _};
use zonewise_client::api::{ApiError, call, for_each, objects};
use zonewise_client::finding::{Finding, Outage, failure, not_checked, ok};
use zonewise_client::webhook_configuration::{DEFAULT_PORT, Webhook};
use zonewise_hints::cluster::parse::wire::EndpointSlice;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::webhook::MUTATE_PATH;
use zonewise_hints::words;

use super::configuration::REAPPLY_ADVICE;

/// The advice if the pods of the webhook's Service, which is in `namespace`, do not serve.
pub(super) fn pods_advice(namespace: &str) -> String {
    format!(
        "run kubectl -n {namespace} describe deployments,replicasets,pods, and look for a quota, a pod that can't be \
         scheduled, or an image that can't be pulled; if the pods run, their logs and /readyz say what they wait for"
    )
}

/// The result of requesting the webhook's `/readyz` through the API server's proxy.
pub(super) enum Readyz {
    Ready,
    /// The replica is not ready, or the Service has no ready endpoint. Holds the error message.
    NotReady(String),
    /// The API server can't reach the replica. Holds the error message.
    NotReached(String),
    /// The user lacks permission to get `services/proxy`.
    Forbidden,
}

impl Readyz {
    /// Classifies the response by its sender: the API server reports its own failures as a `Status`, and passes on the
    /// plain text of a replica.
    fn of_response(code: StatusCode, body: &str) -> Self {
        if code.is_success() {
            return Self::Ready;
        }
        let Ok(status) = serde_json::from_str::<kube::core::Status>(body) else {
            let message = ApiError::of_status(code.as_u16(), "", body.trim()).to_string();
            // A replica that is not ready answers `/readyz` with 503.
            if code == StatusCode::SERVICE_UNAVAILABLE {
                return Self::NotReady(message);
            }
            return Self::NotReached(message);
        };
        match ApiError::of_status(code.as_u16(), &status.reason, &status.message) {
            ApiError::Forbidden(_) => Self::Forbidden,
            // The API server has the same code and reason for a failed connection, so only its text tells them apart.
            error if status.message.contains("no endpoints available") => {
                Self::NotReady(error.to_string())
            }
            error => Self::NotReached(error.to_string()),
        }
    }
}

/// Checks the target. Also returns whether it has ready endpoints, if that is known.
pub(super) async fn check(client: &Client, webhook: &Webhook) -> (Finding, Option<bool>) {
    let config = &webhook.client_config;
    match (&config.service, &config.url) {
        (Some(service), _) => check_service(client, service).await,
        (None, Some(url)) => (ok(format!("{url}, which only the probe tests")), None),
        (None, None) => {
            let problem = "clientConfig has neither a service nor a url";
            (failure(problem, REAPPLY_ADVICE), None)
        }
    }
}

/// Requests `/readyz` through the API server's proxy, which does not verify the certificate.
pub(super) async fn readyz(client: &Client, webhook: &Webhook) -> Option<Readyz> {
    let service = webhook.client_config.service.as_ref()?;
    let ServiceReference {
        name, namespace, ..
    } = service;
    let port = service.port.unwrap_or(DEFAULT_PORT.into());
    let services = Service::url_path(&(), Some(namespace));
    let path = format!("{services}/https:{name}:{port}/proxy/readyz");
    let request = hyper::Request::get(path).body(Body::empty()).ok()?;
    let sent = async {
        let (head, body) = client.send(request).await?.into_parts();
        Ok((head.status, body.collect().await?.to_bytes()))
    };
    match call(sent).await {
        Ok((code, body)) => Some(Readyz::of_response(code, &String::from_utf8_lossy(&body))),
        Err(error) => Some(Readyz::NotReached(error.to_string())),
    }
}

/// Checks the Service, its port and path, and its endpoints. Also returns whether one is ready, if that is known.
async fn check_service(client: &Client, reference: &ServiceReference) -> (Finding, Option<bool>) {
    let ServiceReference {
        name, namespace, ..
    } = reference;
    let services: Api<Service> = Api::namespaced(client.clone(), namespace);
    let service = match call(services.get(name)).await {
        Ok(service) => service,
        Err(ApiError::NotFound(_)) => {
            let missing = failure(
                format!("the Service {namespace}/{name} does not exist"),
                "install the chart again, or correct clientConfig.service of the webhook configuration",
            );
            return (missing, Some(false));
        }
        Err(error) => {
            let needs = format!("get the Service {name} in namespace {namespace}");
            return (not_checked(&error, &needs), None);
        }
    };
    if let Some(misdirected) = misdirected(reference, &service) {
        return (misdirected, None);
    }
    match ready_endpoints(client, reference).await {
        Ok(0) => {
            let message = format!("the Service {namespace}/{name} has no ready endpoint");
            let finding = failure(message, pods_advice(namespace));
            (finding.in_outage(Outage::NoReadyPod), Some(false))
        }
        Ok(ready) => {
            let ready = words::count(ready, "ready endpoint");
            let message = format!("the Service {namespace}/{name} has {ready}");
            (ok(message), Some(true))
        }
        Err(error) => {
            let needs = format!("list endpointslices in namespace {namespace}");
            (not_checked(&error, &needs), None)
        }
    }
}

/// Returns a failure if clientConfig has the wrong port or path.
fn misdirected(reference: &ServiceReference, service: &Service) -> Option<Finding> {
    let wanted = reference.port.unwrap_or(DEFAULT_PORT.into());
    let spec = service.spec.iter();
    let ports = spec.flat_map(|spec| spec.ports.iter().flatten());
    let ports: Vec<i32> = ports.map(|port| port.port).collect();
    if !ports.contains(&wanted) {
        return Some(failure(
            format!("clientConfig calls port {wanted} of a Service that has {ports:?}"),
            "set clientConfig.service.port to the Service port that targets the webhook port",
        ));
    }
    let path = reference.path.as_deref().unwrap_or("/");
    if path != MUTATE_PATH {
        return Some(failure(
            format!("clientConfig calls the path {path} instead of /mutate"),
            "set clientConfig.service.path: /mutate",
        ));
    }
    None
}

async fn ready_endpoints(client: &Client, service: &ServiceReference) -> Result<usize, ApiError> {
    let slices = objects::<EndpointSlice<Box<str>>>(client, Some(&service.namespace));
    let labels = format!("{SERVICE_NAME_LABEL}={}", service.name);
    let labelled = ListParams::default().labels(&labels);
    // A dual-stack pod appears in two slices with different addresses, so pods count by their UID if they have one.
    let mut pods: HashSet<String> = HashSet::new();
    for_each(&slices, labelled, |slice| {
        let endpoints = slice.wire.endpoints();
        let ready = endpoints.filter(|endpoint| endpoint.is_ready());
        pods.extend(ready.filter_map(|endpoint| {
            let uid = endpoint.target_ref.get().and_then(|pod| pod.uid.text());
            uid.or_else(|| endpoint.address()).map(str::to_owned)
        }));
    })
    .await?;
    Ok(pods.len())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use zonewise_client::finding::Status;

    use super::*;

    #[test]
    fn a_replica_that_is_not_ready_is_told_apart_from_one_that_is_not_reached() {
        let read =
            |code, body: &str| Readyz::of_response(StatusCode::from_u16(code).unwrap(), body);
        let status = |reason: &str, message: &str| {
            json!({"kind": "Status", "status": "Failure", "reason": reason, "message": message})
                .to_string()
        };
        assert!(matches!(read(200, "ok\n"), Readyz::Ready));
        assert!(matches!(read(503, "any text\n"), Readyz::NotReady(_)));
        assert!(matches!(read(502, "any text\n"), Readyz::NotReached(_)));
        let empty = status("ServiceUnavailable", "no endpoints available for service");
        assert!(matches!(read(503, &empty), Readyz::NotReady(_)));
        let timeout = status("ServiceUnavailable", "dial tcp: i/o timeout");
        assert!(matches!(read(503, &timeout), Readyz::NotReached(_)));
        let forbidden = status("Forbidden", "no access");
        assert!(matches!(read(403, &forbidden), Readyz::Forbidden));
    }

    #[test]
    fn a_wrong_port_or_path_is_reported() {
        let service: Service =
            serde_json::from_value(json!({"spec": {"ports": [{"port": 443}]}})).unwrap();
        let check = |reference| {
            let reference = serde_json::from_value(reference).unwrap();
            misdirected(&reference, &service).map(|line| (line.status, line.message))
        };
        let good = json!({"name": "zonewise", "namespace": "z", "path": "/mutate"});
        assert_eq!(check(good), None);
        let (status, message) =
            check(json!({"name": "zonewise", "namespace": "z", "port": 8443})).unwrap();
        assert_eq!(status, Status::Failure);
        assert!(
            message.contains("calls port 8443") && message.ends_with("has [443]"),
            "{message}"
        );
        let (_, message) = check(json!({"name": "zonewise", "namespace": "z"})).unwrap();
        assert!(message.contains("calls the path /"), "{message}");
    }
}
