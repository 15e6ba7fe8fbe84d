//! Reads request bodies within size, memory and time limits, and defines the errors for rejected requests.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt as _;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use zonewise_hints::webhook::review::BadReview;

use super::budget::{self, MemoryBudget, Reservation};
use super::clients::ClientError;
use super::pool::{Peer, PoolFull};

#[derive(Debug, Clone)]
pub struct BodyLimits {
    max: usize,
    timeout: Duration,
    budget: MemoryBudget,
    /// Limits how many large bodies are processed at once.
    pub(super) permits: Arc<Semaphore>,
}

impl BodyLimits {
    /// `max` limits the bytes of one body, and `in_flight` the bytes of all bodies and responses together.
    pub fn new(max: usize, in_flight: usize, timeout: Duration) -> Self {
        // Large bodies may use half of the CPUs, so that other requests are not starved.
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            max,
            timeout,
            budget: MemoryBudget::new(in_flight, max),
            permits: Arc::new(Semaphore::new(processors.div_ceil(2))),
        }
    }

    /// Returns the deadline of a request that starts now.
    pub(crate) fn deadline(&self, client_timeout: Duration) -> Instant {
        // Adding a huge timeout to an `Instant` would overflow.
        const MAX_TIMEOUT: Duration = Duration::from_hours(24);
        Instant::now() + client_timeout.min(self.timeout).min(MAX_TIMEOUT)
    }

    /// Reads a body and reserves memory for it.
    pub(super) async fn read(
        &self,
        request: Request,
        deadline: Instant,
    ) -> Result<(Bytes, Reservation), RequestError> {
        let length = content_length(&request)?;
        if length > self.max {
            return Err(RequestError::TooLarge {
                length,
                max: self.max,
            });
        }

        let peer = request.extensions().get::<Arc<Peer>>().cloned();
        let mut memory = self.budget.reserve(&peer.unwrap_or_default(), length);
        let body = collect(request.into_body(), length, &mut memory);
        match tokio::time::timeout_at(deadline, body).await {
            Ok(body) => Ok((body?, memory)),
            Err(_) => Err(RequestError::TooSlow),
        }
    }
}

fn content_length(request: &Request) -> Result<usize, RequestError> {
    let header = request
        .headers()
        .get(header::CONTENT_LENGTH)
        .ok_or(RequestError::NoLength)?;
    let text = header.to_str().map_err(|_| RequestError::NoLength)?;
    text.parse().map_err(|_| RequestError::NoLength)
}

/// Reads a body of `length` bytes. It reserves memory as the bytes arrive, because a client can announce more than it sends.
async fn collect(
    body: Body,
    length: usize,
    memory: &mut Reservation,
) -> Result<Bytes, RequestError> {
    let mut stream = body.into_data_stream();
    let mut bytes = Vec::new();
    while let Some(chunk) = stream.next().await {
        let chunk = chunk.map_err(RequestError::Broken)?;
        // A body that arrives in one piece needs no copy.
        if chunk.len() == length {
            memory.resize(length)?;
            return Ok(chunk);
        }
        grow(&mut bytes, chunk.len(), length, memory)?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes.into())
}

/// Grows the buffer to fit a chunk. Spare capacity is proportional to the bytes received so far.
fn grow(
    bytes: &mut Vec<u8>,
    chunk: usize,
    length: usize,
    memory: &mut Reservation,
) -> Result<(), PoolFull> {
    /// The buffer grows fourfold up to this size, which covers a review of 1,000 endpoints.
    const FAST_GROWTH: usize = 1 << 20;
    let needed = bytes.len() + chunk;
    if needed <= bytes.capacity() {
        return Ok(());
    }

    // Example: for a body of 5 MiB, a first chunk of 16 KiB reserves 64 KiB. Above 1 MiB, the capacity doubles.
    let ahead = (4 * needed).min(FAST_GROWTH).max(2 * bytes.capacity());
    let capacity = ahead.min(length).max(needed);
    memory.resize(capacity)?;
    bytes.reserve_exact(capacity - bytes.len());
    Ok(())
}

/// Why a request is not answered with a review.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("{0}\n")]
    BadReview(#[from] BadReview),
    #[error("the body has {length} bytes, but the limit is {max}; see --max-body-bytes\n")]
    TooLarge { length: usize, max: usize },
    #[error("Content-Length is required; every API server sends it\n")]
    NoLength,
    #[error("other requests and responses have used up --max-in-flight-bytes; try again\n")]
    Busy,
    #[error("timed out reading the body\n")]
    TooSlow,
    #[error("the deadline passed before the review finished; try again\n")]
    Overdue,
    #[error("reading the body failed: {0}\n")]
    Broken(#[source] axum::Error),
    #[error("{0}\n")]
    ClientAuth(#[source] ClientError),
    #[error("internal error; see the log\n")]
    Panicked,
}

impl From<PoolFull> for RequestError {
    fn from(PoolFull: PoolFull) -> Self {
        Self::Busy
    }
}

impl RequestError {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::BadReview(_) | Self::Broken(_) => StatusCode::BAD_REQUEST,
            Self::ClientAuth(_) => StatusCode::FORBIDDEN,
            Self::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::NoLength => StatusCode::LENGTH_REQUIRED,
            Self::Busy => StatusCode::SERVICE_UNAVAILABLE,
            Self::TooSlow => StatusCode::REQUEST_TIMEOUT,
            Self::Overdue => StatusCode::GATEWAY_TIMEOUT,
            Self::Panicked => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// The value of the `limit` label in metrics.
    pub(super) fn limit(&self) -> &'static str {
        match self {
            Self::BadReview(_) => "review",
            Self::ClientAuth(_) => "client-certificate",
            Self::TooLarge { .. } => "body-bytes",
            Self::NoLength => "content-length",
            Self::Busy => budget::LIMIT,
            Self::TooSlow => "body-time",
            Self::Overdue => "deadline",
            Self::Broken(_) => "broken-body",
            Self::Panicked => "panic",
        }
    }
}

impl IntoResponse for RequestError {
    fn into_response(self) -> Response {
        (self.status(), self.to_string()).into_response()
    }
}
