//! JSON responses and errors.

use std::fmt::Display;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use zonewise_report::SCHEMA_VERSION;

pub(super) type JsonResult = Result<Response, HttpError>;

/// Responds with the fields of `body` and a `schemaVersion`.
pub(super) fn json(body: impl Serialize) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Versioned<T> {
        schema_version: u32,
        #[serde(flatten)]
        body: T,
    }
    let body = serde_json::to_vec(&Versioned {
        schema_version: SCHEMA_VERSION,
        body,
    });
    let body = body.expect("each body is an object with text keys");
    ([(header::CONTENT_TYPE, "application/json")], body).into_response()
}

/// An HTTP status, and the message for the response's `error` field.
#[derive(Debug)]
pub struct HttpError(pub StatusCode, pub String);

impl HttpError {
    pub(super) fn bad_request(problem: impl Display) -> Self {
        Self(
            StatusCode::BAD_REQUEST,
            format!("invalid request: {problem}"),
        )
    }

    pub(super) fn unavailable(why: &str) -> Self {
        Self(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("{why}; try again in a few seconds"),
        )
    }

    pub(super) fn internal(error: impl Display) -> Self {
        Self(
            StatusCode::INTERNAL_SERVER_ERROR,
            format!("{error}; this is a bug, see the replica's log"),
        )
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        (self.0, json(serde_json::json!({"error": self.1}))).into_response()
    }
}
