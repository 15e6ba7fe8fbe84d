//! Which credential a user has, and when it is fetched again.
//!
//! kube 5.0 prefers a token to a token file, and fails on a newline at the end of that file. It
//! does not fetch a credential again after a 401.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hyper::header::HeaderValue;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::Mutex;
use tokio::task::JoinError;
use tower::BoxError;

use super::credential::{Credential, InvalidToken, bearer};
use super::kubeconfig::{ContentError, User, content, is_set};
use super::oidc::{Oidc, OidcError};
use super::plugin::{ExecError, Plugin, PluginError};
use super::target::Target;
use super::tls::{self, TlsError};
use super::url::Login;

/// How long the content of a token file is used. The kubelet replaces a pod's token minutes before it expires.
const TOKEN_FILE_PERIOD: SignedDuration = SignedDuration::from_secs(50);

/// Why a user has no credential.
#[derive(Debug, thiserror::Error)]
#[error("{label}: {source}")]
pub struct CredentialsError {
    label: String,
    source: UserError,
}

#[derive(Debug, thiserror::Error)]
enum UserError {
    #[error("it has both a token and a password; remove one")]
    TokenAndPassword,
    #[error("it has both exec and auth-provider; remove one")]
    ExecAndProvider,
    #[error("it has a client certificate, but no client-key")]
    NoKey,
    #[error("token file {path}: {source}")]
    TokenFile { path: PathBuf, source: BoxError },
    #[error(transparent)]
    Token(#[from] InvalidToken),
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Exec(#[from] ExecError),
    #[error(transparent)]
    Plugin(#[from] PluginError),
    #[error(transparent)]
    Oidc(#[from] OidcError),
    #[error(transparent)]
    Task(JoinError),
}

/// Where the part of a credential that can change comes from.
enum Source {
    Nowhere,
    TokenFile(PathBuf),
    Plugin(Plugin),
    Oidc(Oidc),
}

/// A user's credential, which all clients of the process share.
pub(super) struct Credentials {
    /// Starts each error message.
    label: String,
    source: Source,
    /// The lock is held during a fetch, so concurrent requests cause one fetch.
    last: Mutex<Credential>,
}

impl Credentials {
    pub(super) fn of(target: &Target) -> Result<Self, CredentialsError> {
        let label = match &*target.user.name {
            "" => "the credentials".to_owned(),
            name => format!("kubeconfig user {name:?}"),
        };
        let (source, mut first) = choose(target).map_err(|source| CredentialsError {
            label: label.clone(),
            source,
        })?;

        // The credential starts as expired, so that the first use asks the source.
        first.expires = Some(Timestamp::MIN);
        let last = Mutex::new(first);
        Ok(Self {
            label,
            source,
            last,
        })
    }

    /// The current credential. A fetch goes on if the caller times out, so that a slow plugin does not start twice.
    pub(super) async fn current(self: &Arc<Self>) -> Result<Credential, CredentialsError> {
        // The usual case needs no task. If the lock is taken, a fetch may be running, and the task below waits for it.
        if let Ok(last) = self.last.try_lock()
            && last.is_current()
        {
            return Ok(last.clone());
        }

        let this = self.clone();
        let fetched = tokio::spawn(async move {
            let mut last = this.last.lock().await;
            if !last.is_current() {
                *last = this.source.fetch(&last).await?;
            }
            Ok(last.clone())
        });
        let fetched = fetched
            .await
            .unwrap_or_else(|error| Err(UserError::Task(error)));
        fetched.map_err(|source| CredentialsError {
            label: self.label.clone(),
            source,
        })
    }

    /// Reports that the API server answered 401, so that the next request fetches the credential again.
    pub(super) async fn reject(&self, used: &Credential) {
        let mut last = self.last.lock().await;

        // Another request may have replaced the rejected credential already.
        if last.authorization == used.authorization && last.has_certificate_of(used) {
            last.expires = Some(Timestamp::MIN);
        }
    }
}

/// Chooses as client-go does: a token, password or certificate in the kubeconfig keeps a plugin from running, and a token
/// file wins over a token.
fn choose(target: &Target) -> Result<(Source, Credential), UserError> {
    let user = &target.user.value;
    let has_password = !(user.username.is_empty() && user.password.is_empty());
    if has_password && (!user.token.is_empty() || is_set(&user.token_file)) {
        return Err(UserError::TokenAndPassword);
    }
    if user.exec.is_some() && user.auth_provider.is_some() {
        return Err(UserError::ExecAndProvider);
    }

    // These two fail for invalid settings, even if another credential wins below.
    let plugin = match &user.exec {
        Some(exec) => Some(Plugin::new(exec, target)?),
        None => None,
    };
    let pair = certificate_and_key(user)?;

    let mut first = Credential::default();
    // A login in the server's URL replaces the user's credentials, and is sent even without TLS.
    if let Some(login) = &target.server.login {
        first.authorization = Some(login.header());
        return Ok((Source::Nowhere, first));
    }
    // The kubeconfig's credentials never travel without TLS.
    if !target.server.is_https() {
        return Ok((Source::Nowhere, first));
    }

    if let Some((chain, key)) = pair {
        first.certificate = Some(tls::identity(&chain, &key)?);
    }
    if !user.token.is_empty() {
        first.authorization = Some(bearer(&user.token)?);
    } else if !user.username.is_empty() {
        let login = Login {
            name: user.username.clone(),
            password: user.password.clone(),
        };
        first.authorization = Some(login.header());
    }

    let source = if is_set(&user.token_file) {
        Source::TokenFile(user.token_file.clone())
    } else if first.authorization.is_some() {
        Source::Nowhere
    } else if let Some(plugin) = plugin
        && first.certificate.is_none()
    {
        Source::Plugin(plugin)
    } else if let Some(provider) = &user.auth_provider {
        Source::Oidc(Oidc::new(provider, &target.user)?)
    } else {
        Source::Nowhere
    };
    Ok((source, first))
}

type PemPair = (Vec<u8>, Vec<u8>);

fn certificate_and_key(user: &User) -> Result<Option<PemPair>, UserError> {
    let Some(chain) = content(
        "client-certificate",
        &user.client_certificate,
        &user.client_certificate_data,
    )?
    else {
        return Ok(None);
    };
    let key = content("client-key", &user.client_key, &user.client_key_data)?;
    Ok(Some((chain, key.ok_or(UserError::NoKey)?)))
}

impl Source {
    /// Renews the part of `last` that comes from this source. Only a plugin can replace the client certificate.
    async fn fetch(&self, last: &Credential) -> Result<Credential, UserError> {
        let (authorization, expires) = match self {
            Self::Plugin(plugin) => return Ok(plugin.run().await?),
            Self::Nowhere => (last.authorization.clone(), None),
            Self::TokenFile(path) => {
                let token = match read_token(path) {
                    Ok(token) => token,
                    // As in client-go, the last token stays in use while the file can't be read.
                    Err(problem) => last.authorization.clone().ok_or(problem)?,
                };
                (Some(token), Some(Timestamp::now() + TOKEN_FILE_PERIOD))
            }
            Self::Oidc(oidc) => {
                let (token, expires) = oidc.id_token().await?;
                (Some(bearer(&token)?), Some(expires))
            }
        };
        Ok(Credential {
            authorization,
            certificate: last.certificate.clone(),
            expires,
        })
    }
}

fn read_token(path: &Path) -> Result<HeaderValue, UserError> {
    let read = || match std::fs::read_to_string(path)?.trim() {
        "" => Err("it is empty".into()),
        token => Ok(bearer(token)?),
    };
    let path = path.to_owned();
    read().map_err(|source| UserError::TokenFile { path, source })
}
