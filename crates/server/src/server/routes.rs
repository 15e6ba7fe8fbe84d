//! The routes and handlers of the webhook server.

use std::fmt::Write as _;
use std::time::Duration;

use axum::Router;
use axum::extract::{Query, RawQuery, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde::Deserialize;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::Resource;
use zonewise_hints::webhook::{MUTATE_PATH, VALIDATE_PATH};

use super::answer::{self, WebhookKind};
use super::app::App;
use super::clients;
use super::request::RequestError;

pub(crate) fn webhook(app: App) -> Router {
    let mutate = |app, parameters, request| serve(WebhookKind::Mutate, app, parameters, request);
    let validate =
        |app, parameters, request| serve(WebhookKind::Validate, app, parameters, request);
    Router::new()
        .route(MUTATE_PATH, post(mutate))
        .route(VALIDATE_PATH, post(validate))
        .route("/healthz", get(healthz))
        .route("/readyz", get(readyz))
        .fallback(not_found)
        .with_state(app)
}

pub(crate) async fn healthz() -> &'static str {
    "ok\n"
}

/// Ready means that the caches are synced, the certificate is trusted, and shutdown has not begun.
///
/// The chart probes `?exclude=terminating`, which passes while a deleted pod drains. Kubernetes has already taken that pod
/// out of its Service, and the kubelet posts a Warning for every failed probe. A pod that stops without being deleted, as in
/// an eviction by the kubelet, leaves its Service only by failing the probe.
pub(crate) async fn readyz(State(app): State<App>, RawQuery(query): RawQuery) -> Response {
    if query.as_deref() == Some("exclude=terminating") && is_terminating(&app) {
        return "terminating\n".into_response();
    }
    if app.readiness.is_shutting_down() {
        return (StatusCode::SERVICE_UNAVAILABLE, "shutting down\n").into_response();
    }

    let waiting: Vec<&str> = Resource::ALL
        .into_iter()
        .filter(|resource| !app.cluster.has_synced(*resource))
        .map(Resource::as_str)
        .collect();
    let mut text = String::new();
    if !waiting.is_empty() {
        let _ = writeln!(text, "waiting for the first list of {}", waiting.join(", "));
    }
    if let Some(what) = app.readiness.waits_for() {
        let _ = writeln!(text, "waiting for {what}");
    }
    if text.is_empty() {
        return "ok\n".into_response();
    }
    (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
}

/// Whether the slices of zonewise's own Service list this replica's pod as terminating.
fn is_terminating(app: &App) -> bool {
    let own_service = app.settings.own_service.as_deref();
    let Some(service) = own_service.and_then(|name| app.cluster.service(name)) else {
        return false;
    };
    let pod = PodId::of(&app.settings.replica);
    let mut endpoints = service
        .slices
        .iter()
        .flat_map(|slice| slice.endpoints.iter());
    endpoints.any(|endpoint| endpoint.pod == Some(pod) && endpoint.terminating)
}

async fn not_found() -> (StatusCode, &'static str) {
    (
        StatusCode::NOT_FOUND,
        "not found; the paths are /mutate, /validate, /healthz and /readyz\n",
    )
}

/// The query parameters that the API server adds to the webhook's URL.
#[derive(Debug, Deserialize)]
struct Parameters {
    timeout: Option<String>,
}

impl Parameters {
    /// How long the API server waits: the value of `?timeout=`, or its default of 10 s.
    fn client_timeout(&self) -> Duration {
        if let Some(text) = &self.timeout
            && let Ok(signed) = text.parse::<jiff::SignedDuration>()
            && signed.is_positive()
        {
            return signed.unsigned_abs();
        }
        Duration::from_secs(10)
    }
}

const JSON: HeaderValue = HeaderValue::from_static("application/json");

async fn serve(
    webhook: WebhookKind,
    State(app): State<App>,
    Query(parameters): Query<Parameters>,
    request: Request,
) -> Response {
    if let Err(refused) = clients::admit(request.extensions()) {
        return refuse(&app, RequestError::ClientAuth(refused));
    }
    let deadline = app.bodies.deadline(parameters.client_timeout());
    match answer::answer(&app, webhook, request, deadline).await {
        Ok(answer) => ([(header::CONTENT_TYPE, JSON)], answer).into_response(),
        Err(refused) => refuse(&app, refused),
    }
}

fn refuse(app: &App, refused: RequestError) -> Response {
    app.metrics.count_rejected_request(refused.limit());
    tracing::debug!(status = %refused.status(), "refused: {}", refused.to_string().trim_end());
    refused.into_response()
}
