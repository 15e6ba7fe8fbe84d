//! Connects to an API server by kubectl's rules.
//!
//! | file | rule |
//! |---|---|
//! | `kubeconfig` | the format of a kubeconfig, and how several files merge |
//! | `target` | which server and which user the files, the flags or the pod select |
//! | `credentials` | which credential a user has, and when it is fetched again |
//! | `plugin`, `oidc` | credentials from a program, and from an OpenID provider |
//! | `proxy` | whether a proxy is used, and the tunnel through it |
//! | `tls` | trust, client certificates, and what rustls can't do |
//! | `route` | connections, and their time limits |
//! | `transport` | sending a request, and repeating it for a busy server |
//! | `web` | a request to a server that is not an API server |
//!
//! No error of these modules quotes a credential, a plugin's arguments or a line of a kubeconfig.
//!
//! zonewise reads kubeconfigs and builds the HTTP client itself, because kube 5.0 departs from
//! kubectl's rules and quotes credentials in its errors. Each module says what kube lacks. The
//! cases in `tests/cluster/connect` decide whether a library can replace a module.

mod credential;
mod credentials;
mod error;
mod kubeconfig;
mod oidc;
mod plugin;
mod proxy;
mod route;
mod target;
mod tls;
mod transport;
mod url;
pub(crate) mod web;

use std::sync::Arc;
use std::time::Duration;

use hyper::Uri;
use kube::Client;

pub(crate) use self::credential::secret_header;
use self::credentials::Credentials;
pub use self::error::ConnectError;
pub use self::target::Selection;
use self::target::Target;
use self::transport::Transport;
pub use self::url::{Login, Url, UrlError};
use crate::api::{ApiError, call};

/// An API server, with a client that is logged in.
pub struct ApiConnection {
    pub client: Client,
    /// The name of the kubeconfig's context. It is empty if none is selected, as in a pod.
    pub context: String,
    /// The namespace of the kubeconfig context or of the pod.
    pub namespace: String,
    /// Whether this is the pod's own cluster, so that `namespace` is that of the pod.
    pub is_of_pod: bool,
    /// Holds no password.
    pub server: Uri,
    /// Set if this is the pod's own cluster although the user may have meant another. Says why.
    pub doubt: Option<String>,
    transport: Transport,
}

impl ApiConnection {
    /// Fetches the first credential, without a time limit: a plugin may wait for the user to log in.
    ///
    /// A request that meets a busy server is repeated for at most `patience`.
    pub async fn open(selection: &Selection, patience: Duration) -> Result<Self, ConnectError> {
        let target = Target::select(selection)?;
        let credentials = Arc::new(Credentials::of(&target)?);
        let transport = Transport::new(&target, credentials, patience).await?;
        Ok(Self {
            client: transport.client(&target.namespace),
            context: target.context,
            namespace: target.namespace,
            is_of_pod: target.is_of_pod,
            server: target.server.uri,
            doubt: target.doubt,
            transport,
        })
    }

    /// The API server's version, such as `v1.37.2`.
    pub async fn server_version(&self) -> Result<String, VersionError> {
        match call(self.client.apiserver_version()).await {
            Ok(info) => Ok(info.git_version),
            Err(source) => Err(VersionError {
                server: self.server.to_string(),
                source,
            }),
        }
    }

    /// A client with the same credentials, but with its own queue and connections.
    pub fn separate_client(&self) -> Client {
        self.transport.client(&self.namespace)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{server} can't be queried: {source}{}", advice_for(.source))]
pub struct VersionError {
    server: String,
    source: ApiError,
}

/// What to do about a failed call, as the end of a message.
pub fn advice_for(error: &ApiError) -> &'static str {
    match error {
        ApiError::Setup(_) | ApiError::Redirect(_) | ApiError::Forbidden(_) => "",
        ApiError::Status(401, _) => {
            "; the credentials are missing, wrong or expired, so log in again"
        }
        ApiError::Busy { .. } => {
            "; the API server is busy, so try again later or raise --request-timeout"
        }
        _ => "; check that the cluster is up and that --kubeconfig and --context select it",
    }
}
