//! Connections to one server: TCP, the proxy and TLS, with their time limits.
//!
//! kube 5.0's client builder accepts no connector, so it can't use the modules `proxy` and `tls`.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::Uri;
use hyper_rustls::HttpsConnector;
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client as Pool, Error as PoolError};
use hyper_util::rt::TokioExecutor;
use kube::client::Body;
use rustls::sign::CertifiedKey;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceExt as _, service_fn};
use zonewise_hints::words::{for_log, with_causes};

use super::proxy::{self, Proxy, Stream};
use super::tls::{self, TlsError, Trust};
use crate::api::{ApiError, MAX_SILENCE};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const KEEPALIVE: Duration = Duration::from_secs(30);

/// In bytes. A connection keeps the buffer of its longest answer, which by default grows to 400 KB.
/// This also limits the headers of an answer.
const MAX_BUFFER: usize = 64 << 10;

pub(super) type Http =
    Pool<TimeoutConnector<HttpsConnector<BoxCloneSyncService<Uri, Stream, BoxError>>>, Body>;

/// How connections to one server are made.
#[derive(Clone)]
pub(super) struct Route {
    pub(super) trust: Trust,
    pub(super) proxy: Option<Proxy>,
}

impl Route {
    /// An HTTP client with its own connections. As in kubectl, an `https` proxy is verified like the server.
    pub(super) fn client(&self, identity: Option<Arc<CertifiedKey>>) -> Result<Http, TlsError> {
        let mut tcp = HttpConnector::new();
        // The TLS layers pass `https` addresses on to this connector, which refuses them by default.
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_keepalive(Some(KEEPALIVE));
        let tls = self.trust.config(identity)?;

        // There are two layers. The inner one reaches the proxy or the server, and uses TLS only for an `https` proxy.
        // The outer one adds the TLS session with the server.
        let first_hop = self.trust.wrap(tls.clone(), tcp)?;
        let proxy = self.proxy.clone();
        let dial = service_fn(move |server: Uri| -> BoxFuture<'static, _> {
            let first_hop = first_hop.clone();
            let proxy = proxy.clone();
            Box::pin(async move {
                match proxy {
                    Some(proxy) => proxy.tunnel(&server, first_hop).await,
                    None => first_hop.oneshot(proxy::address("http", &server)?).await,
                }
            })
        });
        let mut connector =
            TimeoutConnector::new(self.trust.wrap(tls, BoxCloneSyncService::new(dial))?);

        connector.set_connect_timeout(Some(CONNECT_TIMEOUT));
        // Each request restarts the read timeout, so earlier idle time does not count.
        connector.set_read_timeout(Some(MAX_SILENCE + CONNECT_TIMEOUT));
        connector.set_reset_reader_on_write(true);
        let mut pool = Pool::builder(TokioExecutor::new());
        Ok(pool.http1_max_buf_size(MAX_BUFFER).build(connector))
    }

    /// Classifies a failed request. Of these errors, only `Transport` makes the sender repeat a read.
    pub(super) fn explain(&self, error: &PoolError) -> ApiError {
        let through = match &self.proxy {
            Some(proxy) => format!("through {proxy}: "),
            None => String::new(),
        };
        if let Some(problem) = tls::explain(error) {
            return ApiError::setup(through + &problem);
        }
        // The pool's own message names only the stage that failed, so the text starts with its cause.
        let cause = std::error::Error::source(error).unwrap_or(error);
        let problem = through + &for_log(&with_causes(cause));
        if error.is_connect() {
            ApiError::Unreachable(problem)
        } else {
            ApiError::Transport(problem)
        }
    }
}
