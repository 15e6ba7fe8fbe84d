//! Sends a request to the API server, and repeats it for a busy server.
//!
//! kube 5.0's `RetryPolicy` has no deadline, accepts a `Retry-After` of hours, and does not repeat
//! a read whose connection broke.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use http_body_util::{BodyExt as _, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{AUTHORIZATION, HeaderValue, RETRY_AFTER, USER_AGENT};
use hyper::{Method, Request, Response, StatusCode, Uri};
use kube::Client;
use kube::client::middleware::{BaseUriLayer, ExtraHeadersLayer};
use kube::client::{Body, ConfigExt as _};
use kube::core::Status;
use tokio::time::{Instant, sleep};
use tower::{BoxError, ServiceBuilder};
use tower_http::decompression::DecompressionLayer;
use zonewise_hints::VERSION;
use zonewise_hints::words::for_log;

use super::credential::Credential;
use super::credentials::Credentials;
use super::error::ConnectError;
use super::proxy::Proxy;
use super::route::{Http, Route};
use super::target::Target;
use super::tls::{TlsError, Trust};
use crate::api::ApiError;

/// How often a request is repeated, and the delay if the server names none. Both are client-go's.
const MAX_RETRIES: u32 = 10;
const DEFAULT_DELAY: Duration = Duration::from_secs(1);

/// A longer `Retry-After` is ignored: API servers ask for at most 32 s, and a proxy must not stop a replica for hours.
const MAX_RETRY_AFTER: Duration = Duration::from_mins(1);

const MAX_ERROR_BYTES: usize = 64 << 10;

/// All that is needed to build a client.
#[derive(Clone)]
pub(super) struct Transport {
    route: Route,
    credentials: Arc<Credentials>,
    server: BaseUriLayer,
    headers: ExtraHeadersLayer,
    gzip: bool,
    has_scheme: bool,
    patience: Duration,
}

impl Transport {
    pub(super) async fn new(
        target: &Target,
        credentials: Arc<Credentials>,
        patience: Duration,
    ) -> Result<Self, ConnectError> {
        let proxy = Proxy::choose(&target.cluster.proxy_url, &target.server.uri)?;
        // An `https` proxy is verified like the server, so it needs CAs even if the server speaks plain HTTP.
        let uses_tls = target.server.is_https() || proxy.as_ref().is_some_and(Proxy::is_https);
        let trust = if uses_tls {
            Trust::of(target)?
        } else {
            Trust::none()
        };
        let route = Route { trust, proxy };
        let headers = headers(target)?;

        // This client is only a test: wrong settings end the command here, rather than fail each request.
        let credential = credentials.current().await?;
        route.client(credential.certificate)?;
        Ok(Self {
            route,
            credentials,
            server: BaseUriLayer::new(target.server.uri.clone()),
            headers,
            gzip: !target.cluster.disable_compression,
            has_scheme: target.server.has_scheme,
            patience,
        })
    }

    pub(super) fn client(&self, namespace: &str) -> Client {
        let sender = Arc::new(Sender {
            transport: self.clone(),
            pool: Mutex::default(),
        });
        let service = ServiceBuilder::new()
            .layer(self.server.clone())
            .layer(DecompressionLayer::new().gzip(self.gzip))
            .layer(self.headers.clone())
            .service_fn(move |request| sender.clone().send(request));
        Client::new(service, namespace)
    }
}

pub(super) fn user_agent() -> HeaderValue {
    use std::env::consts::{ARCH, OS};
    HeaderValue::try_from(format!("zonewise/{VERSION} ({OS}/{ARCH})")).expect("it is ASCII")
}

/// The User-Agent, which audit logs show, and the headers for impersonation.
fn headers(target: &Target) -> Result<ExtraHeadersLayer, ConnectError> {
    let user = &target.user.value;
    let mut config = kube::Config::new(Uri::default());
    config.headers.push((USER_AGENT, user_agent()));
    if !user.r#as.is_empty() {
        config.auth_info.impersonate = Some(user.r#as.clone());
    }
    if !user.as_uid.is_empty() {
        config.auth_info.impersonate_uid = Some(user.as_uid.clone());
    }
    config.auth_info.impersonate_groups = Some(user.as_groups.clone());
    config.auth_info.impersonate_user_extra =
        Some(user.as_user_extra.clone().into_iter().collect());
    let layer = config.extra_headers_layer();
    layer.map_err(|_| ConnectError::Impersonation)
}

struct Sender {
    transport: Transport,
    /// The connections, and the credential whose certificate they present.
    pool: Mutex<Option<(Credential, Http)>>,
}

impl Sender {
    async fn send(self: Arc<Self>, request: Request<Body>) -> Result<Response<Incoming>, BoxError> {
        // A stream can be sent only once, so the body is read into memory.
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head, body.collect_bytes().await?);

        let began = Instant::now();
        let mut retries = 0;
        loop {
            let error = match self.attempt(request.clone()).await {
                Ok(response) => return Ok(response),
                Err(error) => error,
            };
            let delay = match &error {
                ApiError::Busy { retry_after, .. } => retry_after.unwrap_or(DEFAULT_DELAY),
                // The connection broke. A write may have taken effect all the same, so only a read is repeated.
                ApiError::Transport(_) if request.method() == Method::GET => DEFAULT_DELAY,
                _ => return Err(error.into()),
            };
            retries += 1;
            if retries > MAX_RETRIES || began.elapsed() + delay >= self.transport.patience {
                return Err(error.into());
            }
            sleep(delay).await;
        }
    }

    /// Sends the request once. A refusal by the API server is a response, unless it is a redirect or the server is busy.
    async fn attempt(&self, request: Request<Bytes>) -> Result<Response<Incoming>, ApiError> {
        let Transport {
            route, credentials, ..
        } = &self.transport;
        let credential = credentials.current().await.map_err(ApiError::setup)?;
        let mut request = request.map(Body::from);
        if let Some(authorization) = &credential.authorization {
            request
                .headers_mut()
                .insert(AUTHORIZATION, authorization.clone());
        }
        let http = self.pool(&credential).map_err(ApiError::setup)?;
        let response = http.request(request).await;
        let response = response.map_err(|error| route.explain(&error))?;

        let status = response.status();
        if status == StatusCode::UNAUTHORIZED {
            credentials.reject(&credential).await;
        }
        if status.is_redirection() {
            return Err(ApiError::Redirect(status));
        }
        // This is how Go answers plain HTTP on a TLS port.
        if status == StatusCode::BAD_REQUEST
            && response.version() == hyper::Version::HTTP_10
            && !self.transport.has_scheme
        {
            return Err(ApiError::setup(
                "the server expects TLS, but its address has no scheme; start it with https://",
            ));
        }

        // As in client-go, a server error is worth repeating only if the server names a delay.
        let retry_after = retry_after(&response);
        if status == StatusCode::TOO_MANY_REQUESTS
            || (status.is_server_error() && retry_after.is_some())
        {
            return Err(ApiError::Busy {
                code: status.as_u16(),
                message: message(response).await.into(),
                retry_after,
            });
        }
        Ok(response)
    }

    /// A connection presents its certificate only in the handshake, so a new certificate needs new connections.
    fn pool(&self, credential: &Credential) -> Result<Http, TlsError> {
        let mut pool = self.pool.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((used, http)) = &*pool
            && used.has_certificate_of(credential)
        {
            return Ok(http.clone());
        }
        let http = self
            .transport
            .route
            .client(credential.certificate.clone())?;
        *pool = Some((credential.clone(), http.clone()));
        Ok(http)
    }
}

/// The delay that the server asks for, if it is a number of seconds within the limit.
fn retry_after(response: &Response<Incoming>) -> Option<Duration> {
    let header = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    let delay = Duration::from_secs(header.parse().ok()?);
    if delay > MAX_RETRY_AFTER {
        return None;
    }
    Some(delay)
}

/// API Priority and Fairness answers in plain text, and other parts of the API server with a `Status`.
async fn message(response: Response<Incoming>) -> String {
    let body = Limited::new(response.into_body(), MAX_ERROR_BYTES)
        .collect()
        .await;
    let body = body.map_or_default(http_body_util::Collected::to_bytes);
    match serde_json::from_slice::<Status>(&body) {
        Ok(status) => for_log(&status.message),
        Err(_) => for_log(String::from_utf8_lossy(&body).trim()),
    }
}
