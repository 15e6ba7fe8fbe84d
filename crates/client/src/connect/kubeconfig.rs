//! The format of a kubeconfig, and how several files merge. As in client-go, an empty field counts as unset.
//!
//! kube 5.0's `Kubeconfig` quotes the file's lines in its errors, and those can hold a token. It
//! also refuses a repeated key, and lets an empty `current-context` hide that of a later file.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use base64::prelude::*;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::DuplicateKeyPolicy;

/// Why a document can't be read. It leaves out the parsers' errors, because they may quote a credential.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it is not valid YAML{}", .line.map_or_default(|line| format!(" at line {line}")))]
    Syntax { line: Option<u64> },
    #[error("it is not a YAML or JSON object")]
    NotAnObject,
    #[error("{field} must be {expected}")]
    WrongType {
        field: String,
        expected: &'static str,
    },
    #[error("it must have kind Config and apiVersion v1")]
    WrongKind,
    #[error("it defines the {noun} {name:?} twice")]
    Duplicate { noun: &'static str, name: String },
}

/// Why a field that names a file, or has its content, can't be read.
#[derive(Debug, thiserror::Error)]
pub enum ContentError {
    #[error("it has both {0} and {0}-data; remove one")]
    Both(&'static str),
    #[error("{field} {path}: {source}")]
    File {
        field: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    #[error("{0}-data is not base64")]
    NotBase64(&'static str),
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Kubeconfig {
    #[serde(rename = "apiVersion")]
    api_version: String,
    kind: String,
    pub(super) current_context: String,
    pub(super) contexts: Vec<Named<Context>>,
    pub(super) clusters: Vec<Named<Cluster>>,
    pub(super) users: Vec<Named<User>>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Named<T> {
    pub(super) name: String,
    #[serde(
        alias = "context",
        alias = "cluster",
        alias = "user",
        alias = "extension"
    )]
    pub(super) value: T,
}

/// The first entry of that name, so the first file wins.
pub(super) fn find<'a, T>(entries: &'a [Named<T>], name: &str) -> Option<&'a T> {
    let entry = entries.iter().find(|entry| entry.name == name);
    entry.map(|entry| &entry.value)
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Context {
    pub(super) cluster: String,
    pub(super) user: String,
    pub(super) namespace: String,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Cluster {
    pub(super) server: String,
    pub(super) tls_server_name: String,
    pub(super) insecure_skip_tls_verify: bool,
    pub(super) certificate_authority: PathBuf,
    pub(super) certificate_authority_data: String,
    pub(super) proxy_url: String,
    pub(super) disable_compression: bool,
    pub(super) extensions: Vec<Named<Value>>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct User {
    pub(super) client_certificate: PathBuf,
    pub(super) client_certificate_data: String,
    pub(super) client_key: PathBuf,
    pub(super) client_key_data: String,
    pub(super) token: String,
    #[serde(rename = "tokenFile")]
    pub(super) token_file: PathBuf,
    pub(super) username: String,
    pub(super) password: String,
    pub(super) r#as: String,
    pub(super) as_uid: String,
    pub(super) as_groups: Vec<String>,
    pub(super) as_user_extra: BTreeMap<String, Vec<String>>,
    pub(super) auth_provider: Option<AuthProvider>,
    pub(super) exec: Option<Exec>,
    /// The kubeconfig that defines the user.
    #[serde(skip)]
    pub(super) file: PathBuf,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct AuthProvider {
    pub(super) name: String,
    pub(super) config: BTreeMap<String, String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Exec {
    pub(super) api_version: String,
    pub(super) command: PathBuf,
    pub(super) args: Vec<String>,
    pub(super) env: Vec<Named<String>>,
    pub(super) install_hint: String,
    pub(super) interactive_mode: String,
    pub(super) provide_cluster_info: bool,
}

impl Kubeconfig {
    /// Parses the content of `file`. Relative paths in it start at the file's folder.
    pub(super) fn parse(bytes: &[u8], file: &Path) -> Result<Self, FormatError> {
        let mut config: Self = typed(document(bytes)?)?;
        if !matches!(&*config.kind, "" | "Config") || !matches!(&*config.api_version, "" | "v1") {
            return Err(FormatError::WrongKind);
        }
        unique(&config.contexts, "context")?;
        unique(&config.clusters, "cluster")?;
        unique(&config.users, "user")?;

        let file = std::path::absolute(file)?;
        let resolve = |path: &mut PathBuf| {
            if is_set(path)
                && let Some(folder) = file.parent()
            {
                *path = folder.join(&*path);
            }
        };
        for cluster in &mut config.clusters {
            resolve(&mut cluster.value.certificate_authority);
        }
        for Named { value: user, .. } in &mut config.users {
            resolve(&mut user.client_certificate);
            resolve(&mut user.client_key);
            resolve(&mut user.token_file);
            // A bare name is looked up in `PATH`.
            if let Some(exec) = &mut user.exec
                && exec.command.components().count() > 1
            {
                resolve(&mut exec.command);
            }
            // A refreshed OIDC token is written back to the file that defines the user.
            user.file.clone_from(&file);
        }
        Ok(config)
    }

    /// Adds what a later file defines. Entries do not merge field by field: see [`find`].
    pub(super) fn append(&mut self, later: Self) {
        if self.current_context.is_empty() {
            self.current_context = later.current_context;
        }
        self.contexts.extend(later.contexts);
        self.clusters.extend(later.clusters);
        self.users.extend(later.users);
    }
}

fn unique<T>(entries: &[Named<T>], noun: &'static str) -> Result<(), FormatError> {
    let mut names = BTreeSet::new();
    for entry in entries {
        let is_new = names.insert(&entry.name);
        if !is_new {
            let name = entry.name.clone();
            return Err(FormatError::Duplicate { noun, name });
        }
    }
    Ok(())
}

pub(super) fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

/// The first document of a JSON or YAML text. Of two equal keys the last wins, as in client-go.
pub(super) fn document(mut bytes: &[u8]) -> Result<Value, FormatError> {
    let options = serde_saphyr::options! {
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        strict_indentation: false,
    };
    let first = serde_saphyr::read_with_options(&mut bytes, options).next();
    first.unwrap_or(Ok(Value::Null)).map_err(|error| {
        let line = error.location().map(|at| at.line());
        FormatError::Syntax { line }
    })
}

/// Reads a document as `T`, with `null` for unset.
pub(super) fn typed<T: DeserializeOwned + Default>(mut document: Value) -> Result<T, FormatError> {
    fn drop_nulls(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.retain(|_, field| !field.is_null());
                fields.values_mut().for_each(drop_nulls);
            }
            Value::Array(items) => items.iter_mut().for_each(drop_nulls),
            _ => {}
        }
    }
    match document {
        Value::Null => return Ok(T::default()),
        Value::Object(_) => drop_nulls(&mut document),
        _ => return Err(FormatError::NotAnObject),
    }
    serde_path_to_error::deserialize(document).map_err(|error| {
        // serde names the expected type only in its message. That starts with the value, which may be a credential, so
        // only its end is used.
        let message = error.inner().to_string();
        let expected = match message.rsplit_once(", expected ").map(|(_, end)| end) {
            Some("a string" | "path string") => "text; put it in quotes",
            Some("a boolean") => "true or false, without quotes",
            Some("a sequence") => "a list",
            _ => "an object",
        };
        let field = error.path().to_string();
        FormatError::WrongType { field, expected }
    })
}

/// The bytes that the kubeconfig gives as the file `field`, or as base64 in `field-data`.
pub(super) fn content(
    field: &'static str,
    file: &Path,
    data: &str,
) -> Result<Option<Vec<u8>>, ContentError> {
    match (is_set(file), !data.is_empty()) {
        (false, false) => Ok(None),
        (true, true) => Err(ContentError::Both(field)),
        (true, false) => std::fs::read(file)
            .map(Some)
            .map_err(|source| ContentError::File {
                field,
                path: file.into(),
                source,
            }),
        (false, true) => BASE64_STANDARD
            .decode(data.replace(['\r', '\n'], ""))
            .map(Some)
            .map_err(|_| ContentError::NotBase64(field)),
    }
}
