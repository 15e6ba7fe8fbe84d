//! The headers and credentials of a query. Files are read for each query, so they can be rotated.

use std::io::{self, Cursor, Read as _};
use std::path::{Path, PathBuf};

use hyper::HeaderMap;
use hyper::header::{AUTHORIZATION, HeaderName, HeaderValue};
use tower::BoxError;

use super::problem::Problem;
use crate::connect::{Login, secret_header, web};

/// Enough for a bundle of all public CAs.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The message follows the name of the place that has the text.
#[derive(Debug, thiserror::Error)]
#[error("is not a header; write it like X-Scope-OrgID: tenant")]
pub struct InvalidHeader;

#[derive(Debug, thiserror::Error)]
#[error("line {number} {source}")]
struct InvalidLine {
    number: usize,
    source: InvalidHeader,
}

#[derive(Clone, Default)]
pub struct Access {
    pub headers: Vec<(HeaderName, HeaderValue)>,
    pub header_file: Option<PathBuf>,
    pub authorization: Option<Authorization>,
    pub ca_file: Option<PathBuf>,
}

#[derive(Clone)]
pub enum Authorization {
    TokenFile(PathBuf),
    PasswordFile { user: String, file: PathBuf },
    Login(Login),
}

/// Reads `Name: value` or `Name=value`. The error does not quote `text`.
pub fn header(text: &str) -> Result<(HeaderName, HeaderValue), InvalidHeader> {
    let (name, value) = text.split_once([':', '=']).ok_or(InvalidHeader)?;
    let name = name.trim().parse().map_err(|_| InvalidHeader)?;
    let value = secret_header(value.trim()).map_err(|_| InvalidHeader)?;
    Ok((name, value))
}

impl Access {
    /// The headers, and the texts in them that no message may repeat.
    pub(super) fn headers(&self) -> Result<(HeaderMap, Vec<String>), Problem> {
        let mut headers: HeaderMap = self.headers.iter().cloned().collect();
        let mut secrets = Vec::new();
        if let Some(file) = &self.header_file {
            let parse = |text: &str| Ok(header_lines(text)?);
            headers.extend(read("--prometheus-header-file", file, parse)?);
        }
        if let Some(authorization) = &self.authorization {
            let (value, secret) = authorization.read()?;
            headers.insert(AUTHORIZATION, value);
            secrets.push(secret);
        }
        for (name, value) in &headers {
            if !self.is_public(name, value)
                && let Ok(value) = value.to_str()
            {
                // The last word leaves out a scheme such as `Bearer`.
                let last_word = value.rsplit(' ').next().unwrap_or_default();
                secrets.push(last_word.to_owned());
            }
        }
        Ok((headers, secrets))
    }

    /// Whether a header comes from the command line and is no credential: it names a tenant, or is too short for one.
    fn is_public(&self, name: &HeaderName, value: &HeaderValue) -> bool {
        let is_tenant = name == "x-scope-orgid" || name.as_str().ends_with("tenant");
        let is_argument = self
            .headers
            .iter()
            .any(|(given_name, given_value)| given_name == name && given_value == value);
        // A value of up to five bytes, such as `false`, is taken for a setting. `Address::secrets` has the same limit.
        is_argument && (is_tenant || value.len() < 6)
    }

    /// The CA certificates, in PEM.
    pub(super) fn authority(&self) -> Result<Option<Vec<u8>>, Problem> {
        let Some(file) = &self.ca_file else {
            return Ok(None);
        };
        read("--prometheus-ca-file", file, |text| {
            web::check_authority(text.as_bytes())?;
            Ok(Some(text.into()))
        })
    }
}

impl Authorization {
    /// The header's value, and the token or password.
    fn read(&self) -> Result<(HeaderValue, String), Problem> {
        let basic = |login: Login| (login.header(), login.password);
        match self {
            Self::Login(login) => Ok(basic(login.clone())),
            Self::TokenFile(file) => read("--prometheus-token-file", file, |text| {
                // The file may hold the whole value of the header, with its scheme.
                let token = text.trim().trim_start_matches("Bearer ");
                Ok((secret_header(&format!("Bearer {token}"))?, token.to_owned()))
            }),
            Self::PasswordFile { user, file } => read("--prometheus-password-file", file, |text| {
                // A password may start or end with a space, so only the line break is removed.
                Ok(basic(Login {
                    name: user.clone(),
                    password: text.trim_end_matches(['\r', '\n']).to_owned(),
                }))
            }),
        }
    }
}

fn header_lines(text: &str) -> Result<HeaderMap, InvalidLine> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|(number, line)| header(line).map_err(|source| InvalidLine { number, source }))
        .collect()
}

/// The error leaves out the path if no such file exists: it may be the secret itself.
fn read<T>(
    flag: &'static str,
    path: &Path,
    parse: impl FnOnce(&str) -> Result<T, BoxError>,
) -> Result<T, Problem> {
    let parsed = text_of(path).and_then(|text| parse(&text));
    parsed.map_err(|source| Problem::File {
        flag,
        path: if path.exists() {
            Some(path.to_owned())
        } else {
            None
        },
        source,
    })
}

/// Editors on Windows start a file with a byte order mark, and PowerShell writes UTF-16.
fn text_of(path: &Path) -> Result<String, BoxError> {
    let mut bytes = Vec::new();
    let file = std::fs::File::open(path)?;
    // One byte more than the limit shows that the file exceeds it.
    let length = file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if length as u64 > MAX_FILE_BYTES {
        return Err("it is larger than 1 MiB".into());
    }

    let text = io::read_to_string(zonewise_files::to_utf8(Cursor::new(bytes)));
    let text = text.map_err(|_| "it is not text")?;
    if text.trim().is_empty() {
        return Err("it is empty".into());
    }
    Ok(text)
}
