//! ID tokens from an OpenID provider: the `auth-provider` entry of a kubeconfig user.
//!
//! A provider may accept each refresh token only once. So the kubeconfig is the only store: new tokens are written to it
//! under kubectl's lock, and it is read again before each refresh.
//!
//! kube 5.0 keeps refreshed tokens only in memory. It also ignores `idp-certificate-authority`, and
//! uses no proxy to reach the provider.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::prelude::*;
use http_body_util::{BodyExt as _, Limited};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, StatusCode, Uri};
use jiff::Timestamp;
use kube::client::Body;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::time::{sleep, timeout};
use tower::BoxError;
use zonewise_hints::words::for_log;

use super::kubeconfig::{self, AuthProvider, ContentError, FormatError, Named, User, content};
use super::proxy::{Proxy, ProxyError};
use super::route::Route;
use super::tls::{TlsError, Trust};
use super::url::Login;
use crate::api::ApiError;

/// A token that expires within this many seconds is refreshed.
const MARGIN_SECONDS: f64 = 10.0;
const PROVIDER_TIMEOUT: Duration = Duration::from_secs(30);
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum OidcError {
    #[error("Kubernetes has no auth-provider {name:?}; use {instead}")]
    UnknownProvider { name: String, instead: &'static str },
    #[error("its auth-provider has no {0}")]
    MissingSetting(&'static str),
    #[error("the id-token is not a JSON Web Token")]
    MalformedToken,
    /// The other variants are its causes.
    #[error("its OIDC id-token has expired and can't be refreshed: {0}")]
    Refresh(#[source] Box<Self>),
    #[error("there is no refresh-token; log in again")]
    NoRefreshToken,
    #[error("kubeconfig {path}: {source}")]
    File { path: PathBuf, source: FileError },
    #[error("the provider's address is not a valid URL")]
    Address(#[source] hyper::http::Error),
    #[error(transparent)]
    Authority(#[from] ContentError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("{host}: {source}")]
    Request { host: String, source: BoxError },
    #[error("{issuer} names no token endpoint ({status}); check idp-issuer-url")]
    NoEndpoint { issuer: String, status: StatusCode },
    #[error("the provider answers {status} {code}; log in again")]
    Refused { status: StatusCode, code: String },
    #[error("the provider sent no id_token; log in again with the scope openid")]
    NoIdToken,
}

pub(super) struct Oidc {
    file: PathBuf,
    user: String,
    /// As first read. The tokens in it may be outdated.
    config: BTreeMap<String, String>,
}

impl Oidc {
    /// Accepts only the provider `oidc`. For any other, the error names the plugin to use instead.
    pub(super) fn new(provider: &AuthProvider, user: &Named<User>) -> Result<Self, OidcError> {
        let instead = match &*provider.name {
            "oidc" => None,
            "gcp" => Some("the credential plugin gke-gcloud-auth-plugin"),
            "azure" => Some("the credential plugin kubelogin"),
            _ => Some("a credential plugin (exec)"),
        };
        if let Some(instead) = instead {
            let name = provider.name.clone();
            return Err(OidcError::UnknownProvider { name, instead });
        }
        let oidc = Self {
            file: user.value.file.clone(),
            user: user.name.clone(),
            config: provider.config.clone(),
        };
        for key in ["idp-issuer-url", "client-id"] {
            if oidc.setting(key).is_empty() {
                return Err(OidcError::MissingSetting(key));
            }
        }
        Ok(oidc)
    }

    fn setting(&self, key: &str) -> &str {
        self.config.get(key).map_or("", String::as_str)
    }

    /// A valid ID token, and the time at which to ask again.
    pub(super) async fn id_token(&self) -> Result<(String, Timestamp), OidcError> {
        if let Some(valid) = if_valid(self.setting("id-token"))? {
            return Ok(valid);
        }
        let refreshed = self.refresh().await;
        refreshed.map_err(|error| OidcError::Refresh(error.into()))
    }

    /// Exchanges the refresh token for new tokens, and saves them in the kubeconfig.
    async fn refresh(&self) -> Result<(String, Timestamp), OidcError> {
        if self.setting("refresh-token").is_empty() {
            return Err(OidcError::NoRefreshToken);
        }

        // This comes before the lock, because a user who gives up on an unreachable provider would leave the lock behind.
        let endpoint = self.token_endpoint().await?;
        let in_file = |source| OidcError::File {
            path: self.file.clone(),
            source,
        };

        let mut file = LockedFile::open(&self.file).await.map_err(in_file)?;
        let mut document = file.read().map_err(in_file)?;
        let config = self
            .config_in(&mut document)
            .ok_or_else(|| in_file(FileError::UserIsGone))?;

        // Another process may have refreshed the token since this one read the file.
        if let Some(valid) = if_valid(text(config, "id-token"))? {
            return Ok(valid);
        }

        let tokens = self
            .redeem(&endpoint, text(config, "refresh-token"))
            .await?;
        for (key, field) in [("id-token", "id_token"), ("refresh-token", "refresh_token")] {
            // A provider need not send a new refresh token (RFC 6749, 6). The stored one then stays.
            if !text(&tokens, field).is_empty() {
                config[key] = tokens[field].clone();
            }
        }

        // The old refresh token may be spent, so the new one is saved even if there is no ID token.
        file.write(&document).map_err(in_file)?;
        match text(&tokens, "id_token") {
            "" => Err(OidcError::NoIdToken),
            token => Ok((token.to_owned(), refresh_time(token)?)),
        }
    }

    fn config_in<'a>(&self, document: &'a mut Value) -> Option<&'a mut Value> {
        let mut users = document.get_mut("users")?.as_array_mut()?.iter_mut();
        let user = users.find(|user| text(user, "name") == self.user)?;
        user.pointer_mut("/user/auth-provider/config")
            .filter(|config| config.is_object())
    }

    async fn token_endpoint(&self) -> Result<String, OidcError> {
        let issuer = self.setting("idp-issuer-url").trim_end_matches('/');
        let request = Request::get(format!("{issuer}/.well-known/openid-configuration"));
        let (status, metadata) = self.send(request, String::new()).await?;
        match text(&metadata, "token_endpoint") {
            "" => Err(OidcError::NoEndpoint {
                issuer: issuer.to_owned(),
                status,
            }),
            endpoint => Ok(endpoint.to_owned()),
        }
    }

    /// Providers take the client's secret either in a header or in the form (RFC 6749, 2.3.1), so this tries both.
    async fn redeem(&self, endpoint: &str, refresh_token: &str) -> Result<Value, OidcError> {
        const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
            .remove(b'-')
            .remove(b'_')
            .remove(b'.')
            .remove(b'~');
        let encode = |text| utf8_percent_encode(text, RESERVED).to_string();
        let post =
            || Request::post(endpoint).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let client = Login {
            name: encode(self.setting("client-id")),
            password: encode(self.setting("client-secret")),
        };
        let mut form = format!(
            "grant_type=refresh_token&refresh_token={}",
            encode(refresh_token)
        );

        let with_header = post().header(AUTHORIZATION, client.header());
        let (status, answer) = self.send(with_header, form.clone()).await?;
        if status.is_success() {
            return Ok(answer);
        }

        form = form + "&client_id=" + &client.name;
        if !client.password.is_empty() {
            form = form + "&client_secret=" + &client.password;
        }
        let (status, answer) = self.send(post(), form).await?;
        if status.is_success() {
            return Ok(answer);
        }
        // `error` is a fixed code. Some providers repeat the token in `error_description`.
        let code = for_log(text(&answer, "error"));
        Err(OidcError::Refused { status, code })
    }

    /// Sends one request to the provider. An answer that is not JSON becomes `null`.
    async fn send(
        &self,
        request: hyper::http::request::Builder,
        body: String,
    ) -> Result<(StatusCode, Value), OidcError> {
        let request = request.body(Body::from(body.into_bytes()));
        let request = request.map_err(OidcError::Address)?;
        let uri: Uri = request.uri().clone();

        // Here the inline certificate wins over the file. For a cluster, having both is an error.
        let field = "idp-certificate-authority";
        let data = self.setting("idp-certificate-authority-data");
        let file = if data.is_empty() {
            self.setting(field)
        } else {
            ""
        };
        let authority = content(field, Path::new(file), data)?;
        let route = Route {
            trust: Trust::new(authority.as_deref())?,
            proxy: Proxy::from_environment(&uri)?,
        };
        let http = route.client(None)?;

        let exchange = async {
            let response = http
                .request(request)
                .await
                .map_err(|error| route.explain(&error))?;
            let (head, body) = response.into_parts();
            let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await;
            let body = body?.to_bytes();
            Ok((
                head.status,
                serde_json::from_slice(&body).unwrap_or_default(),
            ))
        };
        let answer = timeout(PROVIDER_TIMEOUT, exchange).await;
        let answer = answer.unwrap_or_else(|_| Err(ApiError::timeout(PROVIDER_TIMEOUT).into()));
        let host = uri.host().unwrap_or_default().to_owned();
        answer.map_err(|source| OidcError::Request { host, source })
    }
}

fn text<'a>(object: &'a Value, key: &str) -> &'a str {
    object[key].as_str().unwrap_or_default()
}

/// The token and its refresh time. `None` if the token is empty, or that time has come.
fn if_valid(token: &str) -> Result<Option<(String, Timestamp)>, OidcError> {
    if token.is_empty() {
        return Ok(None);
    }
    let end = refresh_time(token)?;
    if Timestamp::now() < end {
        Ok(Some((token.to_owned(), end)))
    } else {
        Ok(None)
    }
}

/// The token's expiry, less the margin. A token without an expiry counts as expired.
fn refresh_time(token: &str) -> Result<Timestamp, OidcError> {
    // A JSON Web Token is `header.claims.signature`.
    let parts: Vec<&str> = token.split('.').collect();
    let [_, claims, _] = parts[..] else {
        return Err(OidcError::MalformedToken);
    };
    let claims = BASE64_URL_SAFE_NO_PAD
        .decode(claims)
        .map_err(|_| OidcError::MalformedToken)?;
    let claims: Value = serde_json::from_slice(&claims).map_err(|_| OidcError::MalformedToken)?;

    let expiry = claims["exp"].as_f64().unwrap_or_default();
    let since_epoch = Duration::try_from_secs_f64(expiry - MARGIN_SECONDS);
    let time = Timestamp::UNIX_EPOCH.checked_add(since_epoch.unwrap_or_default());
    Ok(time.unwrap_or(Timestamp::MAX))
}

/// Why the tokens can't be exchanged in the kubeconfig.
#[derive(Debug, thiserror::Error)]
pub(super) enum FileError {
    #[error("the new tokens could not be saved: {0}")]
    Unwritable(#[source] io::Error),
    #[error("it is locked; delete {0} if no kubectl is running")]
    Locked(PathBuf),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error("the user is gone")]
    UserIsGone,
}

/// A kubeconfig that is open for writing, with the file `NAME.lock` beside it.
struct LockedFile {
    file: File,
    _lock: tempfile::TempPath,
}

impl LockedFile {
    /// Opens the file first, so that no refresh token is spent if its successor can't be saved. Then waits for the lock.
    async fn open(path: &Path) -> Result<Self, FileError> {
        let file = File::options()
            .read(true)
            .write(true)
            .open(path)
            .map_err(FileError::Unwritable)?;
        let lock = path.with_added_extension("lock");
        let created = timeout(LOCK_TIMEOUT, async {
            loop {
                match File::create_new(&lock) {
                    Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                        sleep(Duration::from_millis(50)).await;
                    }
                    created => return created,
                }
            }
        });
        match created.await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return Err(FileError::Unwritable(error)),
            Err(_) => return Err(FileError::Locked(lock)),
        }

        // A `TempPath` deletes its file when it is dropped, which releases the lock.
        let lock = tempfile::TempPath::try_from_path(lock).map_err(FileError::Unwritable)?;
        Ok(Self { file, _lock: lock })
    }

    fn read(&mut self) -> Result<Value, FileError> {
        let mut bytes = Vec::new();
        io::Read::read_to_end(&mut self.file, &mut bytes)?;
        Ok(kubeconfig::document(&bytes)?)
    }

    /// Writes in place, which keeps the file's owner, mode and links. As with kubectl, comments are lost.
    fn write(&mut self, document: &Value) -> Result<(), FileError> {
        let text = serde_saphyr::to_string(document).map_err(io::Error::other)?;
        io::Seek::rewind(&mut self.file)?;
        self.file.write_all(text.as_bytes())?;
        Ok(self.file.set_len(text.len() as u64)?)
    }
}
