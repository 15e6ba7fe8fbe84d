//! Builds `/api/v1/savings`.

use std::sync::Arc;
use std::time::Instant;

use axum::http::StatusCode;
use zonewise_report::SavingReport;

use super::response::{HttpError, JsonResult, json};
use super::state::StatusState;
use super::traffic::SavingsAnswer;

/// The forecast plans every skipped Service, and the page asks after each change. So an answer is
/// used again for this multiple of the time that it took. Its generation shows that it is old.
const REUSE_FACTOR: u32 = 20;

pub(super) fn respond(state: &StatusState) -> JsonResult {
    Ok(json(&*answer(state)?))
}

pub(super) fn answer(state: &StatusState) -> Result<Arc<SavingsAnswer>, HttpError> {
    let index = state.synced_index()?;
    if state.controller.is_follower() {
        let why = "only the leader knows the savings; zonewise dashboard connects to it";
        return Err(HttpError(StatusCode::NOT_FOUND, why.to_owned()));
    }
    let began = Instant::now();
    if let Some(answer) = state.savings.load_full()
        && began < answer.expires
    {
        return Ok(answer);
    }

    let read = state.saving_history.load_full();
    let history = read.as_deref().and_then(|it| it.as_ref().ok());
    let services = index.services.iter();
    let services: Vec<_> = services
        .map(|it| (&*it.rows, it.credit(&state.controller)))
        .collect();
    let report = state
        .inputs()
        .with_survey(|survey| SavingReport::of_replica(&survey, &services, history));
    let answer = Arc::new(SavingsAnswer {
        generation: index.generation,
        report,
        past_problem: read.as_deref().and_then(|it| it.as_ref().err().cloned()),
        expires: Instant::now() + began.elapsed() * REUSE_FACTOR,
    });
    state.savings.store(Some(answer.clone()));
    Ok(answer)
}
