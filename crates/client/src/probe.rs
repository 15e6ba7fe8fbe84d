//! Sends a probe: a dry run that shows whether the API server calls the webhook.

use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::Request;
use hyper::header::WARNING;
use kube::Client;
use kube::client::Body;
use kube::core::Status;
use zonewise_hints::webhook::probe;
use zonewise_hints::webhook::probe::Responder;

use crate::api::{ApiError, call_within};

/// A new value for the probe's label.
pub fn nonce() -> String {
    format!("{:016x}", fastrand::u64(..))
}

/// Sends the dry run of a slice whose label has the `nonce`. Returns `None` if it succeeds without
/// an answer from the webhook.
pub async fn responder(
    client: &Client,
    dry_run: Request<Vec<u8>>,
    nonce: &str,
    timeout: Duration,
) -> Result<Option<Responder>, ApiError> {
    let sent = async {
        let (head, body) = client.send(dry_run.map(Body::from)).await?.into_parts();
        Ok((head, body.collect().await?.to_bytes()))
    };
    let (head, body) = call_within(timeout, sent).await?;
    // Other warnings may contain non-ASCII characters, which `to_str` rejects.
    let mut warnings = head.headers.get_all(WARNING).iter();
    let responder =
        warnings.find_map(|it| probe::read(&String::from_utf8_lossy(it.as_bytes()), nonce));
    // A denial that follows the webhook still has its warning.
    if responder.is_none() && !head.status.is_success() {
        let status: Status = serde_json::from_slice(&body).unwrap_or_default();
        let code = head.status.as_u16();
        return Err(ApiError::of_status(code, &status.reason, &status.message));
    }
    Ok(responder)
}
