//! Serves one HTTP/1.1 connection, with a timeout for each stage.
//!
//! hyper's read timeout also closes idle connections, and a request sent at that moment fails without a retry. So this
//! module closes a connection only:
//! - after a response with `Connection: close`,
//! - when it has been idle for so long that any API server would have closed it, or
//! - when a request does not finish in time.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderValue, Request, header};
use hyper::body::Incoming;
use hyper::server::conn::http1::Connection;
use hyper::service::HttpService;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;
use tower::ServiceExt as _;

use super::body::SharedBody;
use super::clients::ClientAuth;
use super::drain::{Drain, Phase};
use super::pool::Peer;

#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// From the accepted connection to the end of its TLS handshake.
    pub handshake: Duration,
    /// The wait for the first request, after any handshake.
    pub first_request: Duration,
    /// From the first byte of a request to the last byte of its response.
    pub request: Duration,
    /// Between a response and the next request. At least 120 s, because Go's client keeps idle connections for 90 s.
    pub idle: Duration,
    /// The maximum age of a connection. After that, the next response closes it.
    pub age: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// No bytes have arrived yet.
    New,
    /// A request is in progress.
    Busy,
    /// hyper has the response but has not flushed it yet.
    Answered,
    /// The latest response is flushed.
    Idle,
}

/// The stage and when it began, shared by one connection's stream, request handler and timeout check.
#[derive(Debug)]
struct Progress {
    timeouts: Timeouts,
    peer: Arc<Peer>,
    opened: Instant,
    stage: Mutex<(Stage, Instant)>,
}

impl Progress {
    fn new(timeouts: Timeouts, peer: Arc<Peer>) -> Self {
        let opened = Instant::now();
        Self {
            timeouts,
            peer,
            opened,
            stage: Mutex::new((Stage::New, opened)),
        }
    }

    fn stage(&self) -> MutexGuard<'_, (Stage, Instant)> {
        self.stage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves to `stage` if the current stage is one of `from`.
    fn enter(&self, stage: Stage, from: &[Stage]) {
        let mut current = self.stage();
        if from.contains(&current.0) {
            *current = (stage, Instant::now());
            self.peer.record_progress();
        }
    }

    /// Whether closing now may cut off a client that has only just connected.
    fn is_new(&self) -> bool {
        let (stage, since) = *self.stage();
        stage == Stage::New && since.elapsed() < JUST_CONNECTED
    }

    /// Whether the next response must close the connection.
    fn is_old(&self) -> bool {
        self.opened.elapsed() > self.timeouts.age
    }

    /// Returns the `limit` metric label of the timeout that has expired, if any.
    fn overdue(&self) -> Option<&'static str> {
        let (stage, since) = *self.stage();
        let (max, limit) = match stage {
            Stage::New => (self.timeouts.first_request, "first-request-time"),
            Stage::Busy | Stage::Answered => (self.timeouts.request, "request-time"),
            Stage::Idle => (self.timeouts.idle, "idle-time"),
        };
        if since.elapsed() > max {
            Some(limit)
        } else {
            None
        }
    }
}

/// A stream that updates the connection's stage on reads and flushes.
struct TrackedStream<S> {
    stream: S,
    progress: Arc<Progress>,
}

impl<S: AsyncRead + Unpin> AsyncRead for TrackedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if buf.filled().len() > before {
            self.progress.enter(Stage::Busy, &[Stage::New, Stage::Idle]);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TrackedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.progress.enter(Stage::Idle, &[Stage::Answered]);
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

/// How often a connection's timeouts are checked.
const TICK: Duration = Duration::from_millis(500);

/// Serves a connection until it ends. If a timeout ends it, calls `on_timeout` with the `limit` label. `client` is
/// `None` if client authentication is off.
pub(super) async fn serve<S>(
    stream: S,
    peer: Arc<Peer>,
    router: Router,
    timeouts: Timeouts,
    drain: Drain,
    client: Option<ClientAuth>,
    on_timeout: impl FnOnce(&'static str),
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let progress = Arc::new(Progress::new(timeouts, peer));
    let mut tick = tokio::time::interval(TICK);
    let mut phase = drain.clone();
    let mut closing = false;
    let stream = TrackedStream {
        stream,
        progress: progress.clone(),
    };
    let connection = connection(stream, router, progress.clone(), drain, client);
    let mut connection = std::pin::pin!(connection);

    loop {
        tokio::select! {
            result = connection.as_mut() => {
                if let Err(error) = result {
                    tracing::debug!(%error, "connection ended");
                }
                return;
            }
            _ = tick.tick() => {
                if let Some(limit) = progress.overdue() {
                    return on_timeout(limit);
                }
            }
            () = phase.reaches(Phase::Closing), if !closing => closing = true,
        }

        if closing && !progress.is_new() {
            // hyper finishes the request in progress, then closes the connection.
            connection.as_mut().graceful_shutdown();
        }
    }
}

type HttpResult = Result<axum::response::Response, Infallible>;

/// Builds hyper's connection. Each request gets the peer and the result of client authentication as extensions.
fn connection<S: AsyncRead + AsyncWrite + Unpin + 'static>(
    stream: TrackedStream<S>,
    router: Router,
    progress: Arc<Progress>,
    drain: Drain,
    client: Option<ClientAuth>,
) -> Connection<
    TokioIo<TrackedStream<S>>,
    impl HttpService<
        Incoming,
        ResBody = Body,
        Error = Infallible,
        Future = impl Future<Output = HttpResult>,
    >,
> {
    let service = hyper::service::service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(progress.peer.clone());
        if let Some(client) = &client {
            request.extensions_mut().insert(client.clone());
        }
        answer(request, router.clone(), progress.clone(), drain.clone())
    });
    // hyper's read timeout would also close idle connections, so `serve` checks the timeouts itself.
    let mut builder = hyper::server::conn::http1::Builder::new();
    builder
        .header_read_timeout(None)
        .max_buf_size(MAX_HEAD_BYTES);
    builder.serve_connection(TokioIo::new(stream), service)
}

/// At shutdown, a connection younger than this may still send its first request.
const JUST_CONNECTED: Duration = Duration::from_secs(1);

/// Limits the request line and the headers.
const MAX_HEAD_BYTES: usize = 64 * 1024;

/// Routes one request, and asks the client to close the connection if it should not be used again.
async fn answer(
    request: Request<Incoming>,
    router: Router,
    progress: Arc<Progress>,
    drain: Drain,
) -> HttpResult {
    // The first byte normally starts the request timer, but a pipelined request may have been read earlier.
    progress.enter(Stage::Busy, &[Stage::New, Stage::Answered, Stage::Idle]);
    let request = request.map(SharedBody::new);
    let body = request.body().clone();
    let mut response = router.oneshot(request.map(Body::new)).await?;

    let reusable = body.discard().await;
    if !reusable || drain.is_draining() || progress.is_old() {
        response
            .headers_mut()
            .insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    progress.enter(Stage::Answered, &[Stage::Busy]);
    Ok(response)
}
