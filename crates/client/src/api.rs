//! Calls to the API server, with timeouts and a common error type. Also lets kube's `Api` use zonewise's wire
//! types, which mirror Kubernetes' JSON.

mod list;
pub mod loader;
mod progress;

use std::borrow::Cow;
use std::error::Error;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use hyper::StatusCode;
use kube::api::ObjectMeta;
use kube::core::{DynamicResourceScope, Resource};
use kube::{Api, Client};
use serde::de::{Deserialize, Deserializer};
use tokio::time::{Instant, sleep, timeout};
use tower::BoxError;
use zonewise_hints::cluster::parse::wire::{Metadata, Wire};
use zonewise_hints::words::{for_log, with_causes};

pub use self::list::{Pager, for_each};
pub use self::progress::Progress;
use crate::duration::HumanDuration;

/// The timeout for reading or writing one object. A leader's last write must end before its Lease expires: the renew
/// deadline (10 s) plus this timeout must stay below 15 s.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(4);

pub const PAGE_TIMEOUT: Duration = Duration::from_mins(1);

/// The longest time for which a response may send nothing. A quiet watch comes closest.
pub const MAX_SILENCE: Duration = Duration::from_secs(125);

/// The HTTP status for an expired resourceVersion or continue token.
pub const GONE: u16 = 410;

static REQUEST_TIMEOUT: OnceLock<Duration> = OnceLock::new();

/// Replaces [`CALL_TIMEOUT`] and [`PAGE_TIMEOUT`] in this process, for `--request-timeout`. A leader must not do so.
pub fn set_request_timeout(limit: Duration) {
    REQUEST_TIMEOUT.get_or_init(|| limit);
}

pub(crate) fn request_timeout_or(default: Duration) -> Duration {
    REQUEST_TIMEOUT.get().copied().unwrap_or(default)
}

/// The delays between retries, as in client-go's Reflector: they double from 0.8 s to 30 s, plus up to 100% jitter.
/// The delay resets after two minutes without a retry.
#[derive(Debug, Default)]
pub struct Backoff {
    /// The remaining delays, and when the last wait began.
    last: Option<(ExponentialBackoff, Instant)>,
}

impl Backoff {
    pub async fn wait(&mut self) {
        self.wait_at_least(Duration::ZERO).await;
    }

    pub async fn wait_at_least(&mut self, least: Duration) {
        let builder = ExponentialBuilder::new()
            .with_min_delay(Duration::from_millis(800))
            .with_max_delay(Duration::from_secs(30))
            .with_jitter()
            .without_max_times();
        let mut delays = match self.last.take() {
            Some((delays, began)) if began.elapsed() < Duration::from_mins(2) => delays,
            _ => builder.build(),
        };
        let delay = delays.next().expect("the number of retries has no limit");
        self.last = Some((delays, Instant::now()));
        sleep(delay.max(least)).await;
    }
}

/// Why a call to the API server failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ApiError {
    /// No such object, namespace or resource.
    #[error("{0} (404)")]
    NotFound(String),
    /// The object has another version or exists already.
    #[error("{0} (409)")]
    Conflict(String),
    /// The object or patch is invalid, or a JSON patch's `test` failed.
    #[error("{0} (422)")]
    Invalid(String),
    /// The client lacks the permission.
    #[error("{0} (403)")]
    Forbidden(String),
    /// The server asks the client to try again: status 429, or a 5xx status with `Retry-After`.
    #[error("{message} ({code})")]
    Busy {
        code: u16,
        message: Box<str>,
        retry_after: Option<Duration>,
    },
    /// Any other HTTP status.
    #[error("{1} ({0})")]
    Status(u16, String),
    /// The response is missing or can't be parsed.
    #[error("{0}")]
    Transport(String),
    /// No connection could be made.
    #[error("{0}")]
    Unreachable(String),
    /// The credentials or the TLS settings do not work. The message has the remedy.
    #[error(transparent)]
    Setup(Arc<dyn Error + Send + Sync>),
    #[error(
        "the server redirects ({0}), and zonewise follows no redirect; pass the final address as --server"
    )]
    Redirect(StatusCode),
}

impl From<kube::Error> for ApiError {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) => {
                Self::of_status(status.code, &status.reason, &status.message)
            }

            // kube boxes the errors of `connect::transport`, which already have this type.
            kube::Error::Service(cause) => match cause.downcast::<Self>() {
                Ok(error) => *error,
                Err(cause) => Self::Transport(for_log(&with_causes(&*cause))),
            },
            error => Self::Transport(for_log(&with_causes(&error))),
        }
    }
}

impl ApiError {
    /// Converts a Kubernetes `Status` to an error.
    pub fn of_status(code: u16, reason: &str, message: &str) -> Self {
        let message = for_log(message);
        match code {
            // kube reads any JSON object as a `Status`, and then drops the code of the response.
            0 => Self::Transport(format!(
                "a proxy answered for the API server with the error {message:?}"
            )),
            // A proxy's 403 lacks this reason, and RBAC can't fix it.
            403 if reason == "Forbidden" => Self::Forbidden(message),
            404 => Self::NotFound(message),
            409 => Self::Conflict(message),
            422 => Self::Invalid(message),
            429 => Self::Busy {
                code,
                message: message.into(),
                retry_after: None,
            },
            code => Self::Status(code, message),
        }
    }

    /// Whether RBAC or a proxy before the API server refuses the call. Another attempt would not help.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Forbidden(_) | Self::Status(403, _))
    }

    pub(crate) fn setup(cause: impl Into<BoxError>) -> Self {
        Self::Setup(cause.into().into())
    }

    pub fn timeout(limit: Duration) -> Self {
        Self::Transport(format!("no answer within {}", HumanDuration(limit)))
    }

    /// The error message, with a remedy if one is known. `needs` names the permission that the call requires.
    pub fn with_remedy(&self, needs: &str) -> String {
        match self {
            Self::Forbidden(_) => format!("{self}; zonewise needs permission to {needs}"),
            Self::Transport(_) | Self::Unreachable(_) => format!(
                "{self}; check that the API server is healthy and can be reached from here (NetworkPolicy, firewall)"
            ),
            _ => self.to_string(),
        }
    }
}

/// Waits for one call, at most [`CALL_TIMEOUT`].
pub async fn call<T>(call: impl Future<Output = kube::Result<T>>) -> Result<T, ApiError> {
    call_within(request_timeout_or(CALL_TIMEOUT), call).await
}

/// Waits for one call, at most `limit`.
pub async fn call_within<T>(
    limit: Duration,
    call: impl Future<Output = kube::Result<T>>,
) -> Result<T, ApiError> {
    match timeout(limit, call).await {
        Ok(answer) => Ok(answer?),
        Err(_) => Err(ApiError::timeout(limit)),
    }
}

/// Returns the `Api` for a kind. `None` selects all namespaces.
pub fn objects<W: Wire>(client: &Client, namespace: Option<&str>) -> Api<WireObject<W>> {
    match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &()),
        None => Api::all(client.clone()),
    }
}

/// A wire type, plus the metadata that kube's `Api` requires. Works with both `Api::all` and
/// `Api::namespaced_with`.
#[derive(Debug, Clone)]
pub struct WireObject<W> {
    /// Only the name, the namespace and the resourceVersion, which identify the object and resume a watch. The labels and
    /// annotations are in `wire`.
    pub metadata: ObjectMeta,
    pub wire: W,
}

impl<'de, W: Wire + Deserialize<'de>> Deserialize<'de> for WireObject<W> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let wire = W::deserialize(deserializer)?;
        let text = |field: fn(&Metadata<W::Text>) -> Option<&str>| {
            wire.metadata().and_then(field).map(str::to_owned)
        };
        let metadata = ObjectMeta {
            name: text(|m| m.name.text()),
            namespace: text(|m| m.namespace.text()),
            resource_version: text(|m| m.resource_version.text()),
            ..ObjectMeta::default()
        };
        Ok(Self { metadata, wire })
    }
}

impl<W: Wire> Resource for WireObject<W> {
    type DynamicType = ();
    type Scope = DynamicResourceScope;

    fn kind((): &()) -> Cow<'_, str> {
        W::KIND.into()
    }

    fn group((): &()) -> Cow<'_, str> {
        W::GROUP.into()
    }

    fn version((): &()) -> Cow<'_, str> {
        W::VERSION.into()
    }

    fn plural((): &()) -> Cow<'_, str> {
        W::PLURAL.into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_by_kubernetes_is_a_missing_permission() {
        let message = |reason: &str| {
            ApiError::of_status(403, reason, "access denied").with_remedy("get pods")
        };
        assert_eq!(
            message("Forbidden"),
            "access denied (403); zonewise needs permission to get pods"
        );
        // kube sets this reason if the response is not a Status.
        assert_eq!(message("Failed to parse error data"), "access denied (403)");
    }

    #[test]
    fn an_error_in_other_json_names_a_proxy_instead_of_code_0() {
        let status = serde_json::from_str(r#"{"message": "denied"}"#).unwrap();
        assert_eq!(
            ApiError::from(kube::Error::Api(status)).to_string(),
            r#"a proxy answered for the API server with the error "denied""#
        );
    }

    #[test]
    fn a_call_without_an_answer_advises_on_the_connection() {
        let message = ApiError::timeout(CALL_TIMEOUT).with_remedy("get pods");
        assert!(
            message.contains("can be reached") && !message.contains("permission"),
            "{message}"
        );
    }
}
