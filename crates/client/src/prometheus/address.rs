//! Where the query API is.

use hyper::http::uri::{Authority, InvalidUri};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use zonewise_hints::cluster::parse::selector::is_label;

use crate::connect::{Login, Url, UrlError};

const QUERY_PATH: &str = "/api/v1/query";

/// The message follows the name of the flag.
#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    #[error(transparent)]
    Url(#[from] UrlError),
    #[error(
        "is neither a URL nor a Service; write it like http://localhost:9090 or monitoring/prometheus:9090"
    )]
    NotAService,
    #[error("has a character that a URL can't have; percent-encode it")]
    Character(#[from] InvalidUri),
}

#[derive(Clone)]
pub struct Address {
    /// Has neither a login nor parameters.
    shown: String,
    /// The URL of the query API, or its path on the API server.
    endpoint: String,
    /// As in the URL, such as Thanos' `partial_response=false`. One may be a token.
    parameters: Vec<String>,
    /// For a Service, its URL inside the cluster.
    in_cluster: Option<String>,
}

impl Address {
    /// Reads a URL or `NAMESPACE/[SCHEME:]SERVICE:PORT[/PATH]`. The error does not quote `text`.
    pub fn parse(text: &str) -> Result<(Self, Option<Login>), AddressError> {
        let text = text.trim();
        let without_fragment = text.split('#').next().unwrap_or_default();
        let (base, parameters) = without_fragment
            .split_once('?')
            .unwrap_or((without_fragment, ""));
        let parameters = parameters
            .split('&')
            .filter(|pair| is_forwarded(pair))
            .map(str::to_owned)
            .collect();

        // The start of a URL, such as `http:` or `host:9090`, is not a valid name for a namespace.
        let (address, login) = match base.split_once('/') {
            Some((namespace, rest)) if is_label(namespace) => {
                (Self::of_service(namespace, rest, parameters)?, None)
            }
            _ => {
                // Go's tools also take HOST:PORT/PATH.
                let scheme = if base.contains("://") { "" } else { "http://" };
                let url = Url::parse(&format!("{scheme}{text}"), &["http", "https"])?;
                (Self::of_url(&url, parameters), url.login)
            }
        };

        // The parameters and a Service's path have not been checked for invalid characters yet.
        address.with([]).parse::<hyper::Uri>()?;
        Ok((address, login))
    }

    fn of_url(url: &Url, parameters: Vec<String>) -> Self {
        let scheme = url.uri.scheme_str().unwrap_or_default();
        let authority = url.uri.authority().map_or("", Authority::as_str);
        let shown = format!("{scheme}://{authority}{}", prefix(url.uri.path()));
        Self {
            endpoint: format!("{shown}{QUERY_PATH}"),
            shown,
            parameters,
            in_cluster: None,
        }
    }

    /// Reads `[SCHEME:]SERVICE:PORT[/PATH]` in `rest`, for the API server's service proxy.
    fn of_service(
        namespace: &str,
        rest: &str,
        parameters: Vec<String>,
    ) -> Result<Self, AddressError> {
        let (target, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (scheme, name, port) = match target.split(':').collect::<Vec<_>>()[..] {
            [scheme @ ("http" | "https"), name, port] => (scheme, name, port),
            [name, port] => ("http", name, port),
            _ => return Err(AddressError::NotAService),
        };
        // An `@` may end a password, which messages would then show. A `..` could leave the Service's proxy path.
        let is_plain = !path.contains('@') && !path.split('/').any(|part| part == "..");
        if !is_label(name) || !is_label(port) || !is_plain {
            return Err(AddressError::NotAService);
        }

        let prefix = prefix(path);
        Ok(Self {
            shown: format!("{namespace}/{target}{prefix}"),
            endpoint: format!(
                "/api/v1/namespaces/{namespace}/services/{target}/proxy{prefix}{QUERY_PATH}"
            ),
            parameters,
            in_cluster: Some(format!("{scheme}://{name}.{namespace}.svc:{port}{prefix}")),
        })
    }

    pub(super) fn shown(&self) -> &str {
        &self.shown
    }

    /// If this is a Service, the URL at which pods reach it.
    pub fn in_cluster(&self) -> Option<&str> {
        self.in_cluster.as_deref()
    }

    /// The values of the parameters that are long enough to be a token.
    pub(super) fn secrets(&self) -> impl Iterator<Item = String> {
        let values = self
            .parameters
            .iter()
            .filter_map(|pair| Some(pair.split_once('=')?.1));
        let values = values.filter(|value| value.len() > "false".len());

        // A server may repeat a value as it was sent, or decoded.
        values.flat_map(|value| {
            [
                value.into(),
                percent_decode_str(value).decode_utf8_lossy().into(),
            ]
        })
    }

    /// The target of a request with these further parameters.
    pub(super) fn with<'a>(&self, more: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
        const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'.').remove(b'-');
        let more = more.into_iter();
        let more =
            more.map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, RESERVED)));
        let all: Vec<String> = self.parameters.iter().cloned().chain(more).collect();
        format!("{}?{}", self.endpoint, all.join("&"))
    }
}

/// Whether a `name=value` pair of the address is sent with each query.
fn is_forwarded(pair: &str) -> bool {
    let name = pair.split('=').next().unwrap_or_default();
    // An address that was copied from a browser has the state of the page's graphs, as in `g0.expr`.
    if let Some(graph) = name.strip_prefix('g')
        && let Some((number, _)) = graph.split_once('.')
        && number.parse::<u8>().is_ok()
    {
        return false;
    }
    // zonewise sets these parameters itself.
    !matches!(name, "" | "query" | "time" | "timeout")
}

/// The part of `path` before the API's own, or before that of a page whose address was copied from a browser.
fn prefix(path: &str) -> &str {
    let path = path.trim_end_matches('/');
    let mut endings = [QUERY_PATH, "/api/v1", "/graph", "/query"].into_iter();
    let prefix = endings.find_map(|ending| path.strip_suffix(ending));
    prefix.unwrap_or(path).trim_end_matches('/')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_leads_to_the_query_api() {
        const PROXY: &str = "/api/v1/namespaces/mon/services";
        for (text, base, parameters) in [
            ("http://p:9090", "http://p:9090", ""),
            ("http://p/graph?g0.expr=up&g0.tab=1", "http://p", ""),
            ("http://p/x/query", "http://p/x", ""),
            ("http://p/query/api/v1", "http://p/query", ""),
            ("localhost:9090", "http://localhost:9090", ""),
            ("p.test:9090/x/", "http://p.test:9090/x", ""),
            ("https://ann:pw@p/a/b/api/v1/", "https://p/a/b", ""),
            (
                "http://[::1]:1/api/v1/query?query=up&dedup=true#x",
                "http://[::1]:1",
                "dedup=true&",
            ),
            ("mon/p:web", &format!("{PROXY}/p:web/proxy"), ""),
            (
                "mon/https:p:9090/x/api/v1?a=b",
                &format!("{PROXY}/https:p:9090/proxy/x"),
                "a=b&",
            ),
        ] {
            let target = Address::parse(text).expect(text).0.with([("query", "a+b")]);
            assert_eq!(
                target,
                format!("{base}/api/v1/query?{parameters}query=a%2Bb")
            );
        }
    }

    #[test]
    fn neither_an_address_nor_its_error_shows_a_credential() {
        for text in [
            "https://ann:hunter2@p",
            "ann:hunter2@p:9090",
            "http://p?token=hunter2",
        ] {
            assert!(
                !Address::parse(text)
                    .expect(text)
                    .0
                    .shown
                    .contains("hunter2")
            );
        }
        for text in [
            "http://ann:hunter2/x@p",
            "http://ann:1?hunter2@p",
            "ann/hunter2:1/x@p",
            "ftp://ann:hunter2@p",
            "http://p?a=hunter2 b",
            "mon/hunter2",
            "mon/p:1/../hunter2",
        ] {
            let error = Address::parse(text).err().expect(text).to_string();
            assert!(!error.contains("hunter2"), "{error}");
        }
    }
}
