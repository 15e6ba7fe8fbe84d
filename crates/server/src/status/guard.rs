//! Stops other websites from reading the local status server through the user's browser.

use std::net::IpAddr;

use axum::Router;
use axum::extract::Request;
use axum::http::uri::Authority;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};

use super::response::HttpError;

/// Default response headers. A handler can override them.
const HEADERS: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    (
        "content-security-policy",
        "default-src 'none'; frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

/// Checks the Host header and the method, and adds security headers. Add all routes first.
pub fn protect(router: Router) -> Router {
    router.layer(from_fn(guard))
}

/// Refuses a foreign Host header and any method but GET and HEAD. Every response gets the default headers.
async fn guard(request: Request, next: Next) -> Response {
    let is_host_allowed = request.headers().get(header::HOST).is_some_and(is_allowed);
    let mut response = if !is_host_allowed {
        let message = "the Host header must be localhost or an IP address";
        HttpError(StatusCode::FORBIDDEN, message.into()).into_response()
    } else if matches!(*request.method(), Method::GET | Method::HEAD) {
        next.run(request).await
    } else {
        let error = HttpError(
            StatusCode::METHOD_NOT_ALLOWED,
            "this server is read-only; use GET".into(),
        );
        ([(header::ALLOW, "GET, HEAD")], error).into_response()
    };

    for (name, value) in HEADERS {
        let entry = response.headers_mut().entry(name);
        entry.or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Allows only `localhost` and IP addresses. A hostile site could point its own name at 127.0.0.1 (DNS rebinding).
fn is_allowed(host: &HeaderValue) -> bool {
    Authority::try_from(host.as_bytes()).is_ok_and(|authority| {
        let host = authority.host().trim_matches(['[', ']']);
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok()
    })
}
