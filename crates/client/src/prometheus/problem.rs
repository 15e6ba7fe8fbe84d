//! What can go wrong with a query, each with its cause and remedy.

use std::path::PathBuf;

use hyper::StatusCode;
use tower::BoxError;
use zonewise_hints::words::{for_log, printable};

use super::Prometheus;
use super::query::{Query, Subject};
use crate::api::ApiError;
use crate::connect::web::WebError;
use crate::duration::HumanDuration;
use crate::samples::source::{Cause, SourceError};

/// In a tuple variant, a `String` is the server's own text. It may repeat a credential, so messages use [`Context::quote`].
pub(super) enum Problem {
    File {
        flag: &'static str,
        path: Option<PathBuf>,
        source: BoxError,
    },
    Web(WebError),
    ApiServer(ApiError),
    Timeout,
    ExpectsTls,
    Refused(StatusCode),
    Redirect(String),
    Page,
    NoSuchPath(StatusCode),
    NotTheApi,
    Overloaded(StatusCode, String),
    Status(StatusCode, String),
    QueryTooLong,
    BadQuery(String),
    Limit(String),
    TooLarge,
    NotAVector(String),
    Empty,
    /// Every series is excluded by an interface, such as this one.
    Interface(String),
    Partial(String),
    Values {
        count: usize,
        total: usize,
        example: String,
    },
    Labels {
        count: usize,
        total: usize,
        required: Vec<String>,
        found: Vec<String>,
    },
}

const CHECK_URL: &str =
    "check --prometheus-url, and that the server is running and can be reached from here";
const CHECK_PREFIX: &str = "end --prometheus-url with the server's path prefix, such as /prometheus for Mimir or \
                            /select/0/prometheus for a VictoriaMetrics cluster";
const PASS_LOGIN: &str = "if a login proxy is in front of it, pass --prometheus-token-file, or use NAMESPACE/SERVICE:PORT";

/// The parts of a message that are the same for all problems.
struct Context<'a> {
    prometheus: &'a Prometheus,
    query: &'a Query,
    secrets: &'a [String],
}

impl Problem {
    /// A server may repeat a request's credentials in its answer, so `secrets` are removed from its text.
    pub(super) fn explain(
        &self,
        prometheus: &Prometheus,
        query: &Query,
        secrets: &[String],
    ) -> SourceError {
        let context = Context {
            prometheus,
            query,
            secrets,
        };
        let error = context.describe(self);
        SourceError {
            message: printable(&error.message),
            ..error
        }
    }
}

impl Context<'_> {
    #[expect(clippy::too_many_lines, reason = "it is one table")]
    fn describe(&self, problem: &Problem) -> SourceError {
        use Cause::{Absent, Failed, Forbidden, Partial, Slow};
        let server = format!("Prometheus at {}", self.prometheus.address());
        let (query, ask_less) = match (self.query.flag, self.query.subject) {
            (Some(flag), _) => (
                flag,
                format!("let {flag} read fewer series or a shorter range"),
            ),
            (None, Subject::Bytes) => (
                "the query for the pods' bytes",
                "shorten --prometheus-window, select fewer pods with --prometheus-match".into(),
            ),
            (None, Subject::Peaks) => (
                "the query for the daily peaks",
                "select fewer pods with -n or --prometheus-match".into(),
            ),
            (None, Subject::Savings) => (
                "the query for the past saving",
                "select one cluster with --prometheus-match".into(),
            ),
        };

        // That flag does not replace the query for the peaks, and is an error beside the kubelets.
        let or_replace = match self.query.subject {
            Subject::Bytes => ", or pass --traffic-query",
            Subject::Peaks | Subject::Savings => "",
        };
        // An answer is still of use if only some of its series are not.
        let severity = |count, total| if count < total { Partial } else { Failed };
        let (cause, message, remedy) = match problem {
            Problem::File { flag, path, source } => {
                let path = path.as_ref().map(|path| format!(" {}", path.display()));
                let message = format!("{flag}{} can't be used: {source}", path.unwrap_or_default());
                (Failed, message, "correct the path or the file".into())
            }
            Problem::Web(error) => return web(&server, error),
            Problem::ApiServer(error) => return self.api_server(error),
            Problem::Timeout => (
                Slow,
                format!("{server} is slow: no answer within {}", HumanDuration(self.prometheus.timeout)),
                format!("{ask_less}, or raise --prometheus-timeout"),
            ),
            Problem::ExpectsTls => (
                Failed,
                format!("{server} expects TLS"),
                match self.prometheus.api_server {
                    Some(_) => "write --prometheus-url as NAMESPACE/https:SERVICE:PORT".into(),
                    None => "start --prometheus-url with https://".into(),
                },
            ),
            Problem::Refused(status) => (
                Forbidden,
                format!("{server} refuses access ({status})"),
                match self.prometheus.api_server {
                    Some(_) => "the API server forwards no credentials, so use a URL for a server that needs them; for a \
                                tenant, pass --prometheus-header",
                    None => "check --prometheus-token-file, or --prometheus-username and --prometheus-password-file; for a \
                             tenant, pass --prometheus-header 'X-Scope-OrgID: NAME'",
                }
                .into(),
            ),
            Problem::Redirect(location) => (
                Failed,
                format!("{server} redirects to {}, and zonewise follows no redirect", self.quote(without_secrets(location))),
                format!("pass the final address as --prometheus-url; {PASS_LOGIN}"),
            ),
            Problem::Page => (
                Failed,
                format!("{server} answers with an HTML page, not with data"),
                format!("check the path of --prometheus-url; {PASS_LOGIN}"),
            ),
            Problem::NoSuchPath(status) => {
                (Absent, format!("{server} has no /api/v1/query ({status})"), CHECK_PREFIX.into())
            }
            Problem::NotTheApi => (
                Failed,
                format!("the answer of {server} is not in the format of the query API"),
                "check the host, port and path of --prometheus-url".into(),
            ),
            Problem::Overloaded(status, text) => (
                Slow,
                format!("{server} is slow or busy ({status}){}", self.after_colon(text)),
                format!("{ask_less}, or try again later"),
            ),
            Problem::Status(status, text) => (
                if matches!(status.as_u16(), 502 | 503) { Absent } else { Failed },
                format!("{server} fails ({status}){}", self.after_colon(text)),
                "see the log of the server, or of the proxy in front of it".into(),
            ),
            Problem::QueryTooLong => (
                Failed,
                format!("{query} is too long for a request to {server}"),
                format!("shorten {}", self.query.flag.unwrap_or("--prometheus-match")),
            ),
            Problem::BadQuery(text) => (
                Failed,
                format!("{server} rejects {query}{}", self.after_colon(text)),
                match self.query.flag {
                    Some(flag) => format!("correct {flag}"),
                    None if self.query.has_matchers => "correct --prometheus-match".into(),
                    None => format!("see the server's log{or_replace}"),
                },
            ),
            Problem::Limit(text) => (
                Failed,
                format!("{query} exceeds a limit of {server}{}", self.after_colon(text)),
                format!("{ask_less}, or raise the server's limit"),
            ),
            Problem::TooLarge => (
                Failed,
                format!("the answer of {server} is larger than {} bytes", self.prometheus.max_response_bytes),
                "let the query return fewer series, or raise --prometheus-max-response-bytes".into(),
            ),
            Problem::NotAVector(kind) => (
                Failed,
                format!("{query} returns a {}, not an instant vector", self.quote(kind)),
                "let it return one value for each series, as sum by (...) (rate(...)) does".into(),
            ),
            Problem::Empty => {
                let (message, remedy) = match self.query.flag {
                    Some(flag) => (format!("{server} has no series for {flag}"), "check its metric and label names"),
                    None => (
                        format!("{server} has no recent rate of the pods' container_network_receive_bytes_total and container_network_transmit_bytes_total"),
                        "let it scrape the kubelets' /metrics/cadvisor, or pass --traffic-query",
                    ),
                };
                let matchers = if self.query.has_matchers { "check --prometheus-match; " } else { "" };
                (Failed, message, format!("{matchers}{remedy}"))
            }
            Problem::Interface(name) => (
                Failed,
                format!("the pods' counters in {server} have only interfaces of tunnels or of the host network, such as {}", self.quote(name)),
                "pass --traffic-query".into(),
            ),
            Problem::Partial(text) => (
                Partial,
                format!("the answer of {server} is partial{}", self.after_colon(text)),
                "check the stores behind it".into(),
            ),
            Problem::Values { count, total, example } => (
                severity(count, total),
                format!("{count} of {total} series of {query} have no usable value, such as {}", self.quote(example)),
                "a value must be finite and not negative; look for a division by zero or a subtraction".into(),
            ),
            Problem::Labels { count, total, required, found } => (
                severity(count, total),
                format!(
                    "{count} of {total} series of {query} lack one of the labels {}; the first has {}",
                    required.join(", "),
                    if found.is_empty() { "none".into() } else { self.quote(&found.join(", ")) },
                ),
                match self.query.flag {
                    Some(_) => format!("use sum by ({}), and label_replace to rename a label", required.join(", ")),
                    None => format!("keep the kubelet's labels when scraping (honor_labels){or_replace}"),
                },
            ),
        };
        SourceError {
            cause,
            message,
            remedy,
        }
    }

    /// Explains a failure of the API server's service proxy.
    fn api_server(&self, error: &ApiError) -> SourceError {
        let (cause, remedy) = match error {
            ApiError::Forbidden(_) => (
                Cause::Forbidden,
                "grant get on services/proxy in that namespace, or pass a URL",
            ),
            ApiError::NotFound(_) => (
                Cause::Absent,
                "check NAMESPACE/SERVICE:PORT with kubectl get services -A",
            ),
            ApiError::Redirect(_) => {
                let message = format!("Prometheus at {} redirects", self.prometheus.address());
                return SourceError::new(Cause::Failed, message, CHECK_PREFIX);
            }
            ApiError::Busy { .. } => (Cause::Slow, "try again later"),
            _ => (
                Cause::Absent,
                "check the port and that the Service has ready pods, or use kubectl port-forward and pass a URL",
            ),
        };
        let address = self.prometheus.address();
        let error = self.quote(&error.to_string());
        let message =
            format!("Prometheus at {address} can't be reached through the API server: {error}");
        SourceError::new(cause, message, remedy)
    }

    /// Makes the server's text safe for a message.
    fn quote(&self, text: &str) -> String {
        let mut secrets: Vec<&String> = self
            .secrets
            .iter()
            .filter(|secret| !secret.is_empty())
            .collect();
        // One secret can be a part of another, so the longest is replaced first.
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let mut text = text.to_owned();
        for secret in secrets {
            text = redact(&text, secret);
        }
        for_log(&text)
    }

    fn after_colon(&self, text: &str) -> String {
        match text {
            "" => String::new(),
            text => format!(": {}", self.quote(text)),
        }
    }
}

/// A short secret may be a part of other words and numbers by chance, so it is replaced only where it stands alone.
fn redact(text: &str, secret: &str) -> String {
    // From eight bytes on, a match by chance is unlikely.
    if secret.len() >= 8 {
        return text.replace(secret, "***");
    }
    let mut redacted = String::new();
    let mut end = 0;
    for (start, _) in text.match_indices(secret) {
        let before = &text[..start];
        let after = &text[start + secret.len()..];
        if !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric) {
            redacted = redacted + &text[end..start] + "***";
            end = start + secret.len();
        }
    }
    redacted + &text[end..]
}

/// Explains a request to a URL that got no response.
fn web(server: &str, error: &WebError) -> SourceError {
    let (cause, message, remedy) = match error {
        WebError::Proxy(problem) => (
            Cause::Failed,
            problem.to_string(),
            "correct or unset the variable",
        ),
        WebError::Untrusted(problem) => (
            Cause::Failed,
            format!("the certificate of {server} can't be verified: {problem}"),
            "pass its CA as --prometheus-ca-file, and use a host name that the certificate has",
        ),
        WebError::CaAsServer => (
            Cause::Failed,
            format!(
                "the certificate of {server} is a CA certificate, which zonewise's TLS library refuses"
            ),
            "give the server a certificate with CA:FALSE",
        ),
        WebError::NotTls => (
            Cause::Failed,
            format!("{server} does not use TLS"),
            "start --prometheus-url with http://",
        ),
        WebError::Connection(problem) => (
            Cause::Absent,
            format!("{server} can't be reached: {problem}"),
            CHECK_URL,
        ),
    };
    SourceError::new(cause, message, remedy)
}

/// The host and path of a URL. Its login and its parameters may hold credentials.
fn without_secrets(url: &str) -> &str {
    let url = url.split(['?', '#']).next().unwrap_or_default();
    url.rsplit('@').next().unwrap_or_default()
}
