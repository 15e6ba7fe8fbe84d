//! The paths of the status server.

use std::sync::Arc;

use axum::Router;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::Serialize;
use zonewise_client::docs::doc_link;
use zonewise_client::samples::source::SourceError;
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_report::{CapacityReport, PodGroup, ServiceCommands, ServiceReport};

use super::index::PastDecision;
use super::list::ListQuery;
use super::response::{HttpError, JsonResult, json};
use super::state::StatusState;
use super::{guard, savings, summary};
use crate::controller::work_queue::FailingSlice;
use crate::page;

type SharedStatus = State<Arc<StatusState>>;

/// All routes, behind the Host check.
pub fn router(state: Arc<StatusState>) -> Router {
    const NO_PATH: &str = concat!("there is no such path; see ", doc_link!("api.md"));
    let router = page::routes()
        .route("/api/v1/summary", get(summary))
        .route("/api/v1/services", get(services))
        .route("/api/v1/services/{namespace}/{name}", get(service))
        .route("/api/v1/nodes", get(nodes))
        .route("/api/v1/savings", get(savings))
        .fallback(async || HttpError(StatusCode::NOT_FOUND, NO_PATH.into()));
    guard::protect(router.with_state(state))
}

async fn summary(State(state): SharedStatus) -> Response {
    json(summary::summary(&state))
}

async fn nodes(State(state): SharedStatus) -> JsonResult {
    // Until the first index exists, the answer is an error.
    state.synced_index()?;
    Ok(json(CapacityReport::of(&state.cluster)))
}

async fn savings(State(state): SharedStatus) -> JsonResult {
    state.compute(savings::respond).await
}

async fn services(
    State(state): SharedStatus,
    query: Result<Query<ListQuery>, QueryRejection>,
) -> JsonResult {
    let Query(query) = query.map_err(HttpError::bad_request)?;
    if query.is_costly() {
        return state.compute(move |state| query.respond(state)).await;
    }
    query.respond(&state)
}

async fn service(
    State(state): SharedStatus,
    path: Result<Path<(String, String)>, PathRejection>,
) -> JsonResult {
    let Path((namespace, name)) = path.map_err(HttpError::bad_request)?;
    let name = format!("{namespace}/{name}");
    state.compute(move |state| describe(state, &name)).await
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceDetail<'a> {
    generation: i64,
    services: Vec<ServiceReport>,
    pod_groups: Vec<PodGroup>,
    /// Whether the CPU capacity of the busiest pod is a guess.
    capacity_assumed: bool,
    commands: ServiceCommands,
    failing_slices: &'a [FailingSlice],
    without_hints_since: Option<Time>,
    history: &'a [PastDecision],
    timeline: Option<TimelineReport>,
    load_problem: Option<SourceError>,
    input_warnings: Vec<String>,
}

/// Answers with the full records of the Service `namespace/name`, its pods, its past and its
/// failing slices.
fn describe(state: &StatusState, name: &str) -> JsonResult {
    let index = state.synced_index()?;
    let services = state.inputs().records(name)?;
    if services.is_empty() {
        return Err(HttpError(
            StatusCode::NOT_FOUND,
            format!("there is no Service {name}"),
        ));
    }
    // The records come from the cache, so a new Service can have them before it is in the index.
    let indexed = index.get(name).cloned().unwrap_or_default();
    let failing = state.controller.failing.load();
    let cpu = state.controller.loads.cpu.get(name);
    Ok(json(ServiceDetail {
        generation: index.generation,
        services,
        pod_groups: state.inputs().pod_groups(name)?,
        capacity_assumed: cpu.is_some_and(|it| it.basis.is_guess()),
        commands: ServiceCommands::of(name),
        failing_slices: failing.get(name).map_or_default(Vec::as_slice),
        without_hints_since: indexed.without_hints_since.map(Time),
        history: &indexed.history,
        timeline: state.controller.loads.timeline(name),
        load_problem: state.controller.loads.problem_of(name),
        input_warnings: state.input_warnings(name),
    }))
}
