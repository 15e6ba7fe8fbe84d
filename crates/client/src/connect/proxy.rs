//! Whether a connection uses a proxy, by the rules of Go's `httpproxy`, and the tunnel through it.
//!
//! kube 5.3 keeps its rules for `NO_PROXY` private, so they can't serve Prometheus or an OIDC
//! issuer. It refuses an empty entry, and sends no SOCKS5 login. hyper-util's `Matcher` has no
//! rules for ports, `*.` or loopback.

use std::future::ready;
use std::io;
use std::net::IpAddr;

use hyper::Uri;
use hyper_rustls::{HttpsConnector, MaybeHttpsStream};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::rt::TokioIo;
use ipnet::IpNet;
use tokio::net::TcpStream;
use tower::{BoxError, ServiceExt as _, service_fn};

use super::url::{Url, UrlError, port};

/// `origin` is the setting that names the proxy.
#[derive(Debug, thiserror::Error)]
pub enum ProxyError {
    #[error("{origin} {source}")]
    Url {
        origin: &'static str,
        source: UrlError,
    },
    #[error("{origin} has no scheme; start it with http://, https:// or socks5://")]
    NoScheme { origin: &'static str },
}

/// A connection to the server, or to a proxy that passes all bytes on to the server.
pub(super) type Stream = MaybeHttpsStream<TokioIo<TcpStream>>;

#[derive(Clone)]
pub(super) struct Proxy {
    url: Url,
    /// The setting that names the proxy.
    origin: &'static str,
}

impl Proxy {
    /// `proxy_url` is the kubeconfig's. `NO_PROXY` does not apply to it.
    pub(super) fn choose(proxy_url: &str, server: &Uri) -> Result<Option<Self>, ProxyError> {
        if proxy_url.is_empty() {
            return Self::from_environment(server);
        }
        let origin = "the kubeconfig's proxy-url";
        let url = Url::parse(proxy_url, &["http", "https", "socks5"])
            .map_err(|source| ProxyError::Url { origin, source })?;
        if !url.has_scheme {
            return Err(ProxyError::NoScheme { origin });
        }
        Ok(Some(Self { url, origin }))
    }

    /// The proxy that the variable for the server's scheme names. `None` if it is unset, or the server needs no proxy.
    pub(super) fn from_environment(server: &Uri) -> Result<Option<Self>, ProxyError> {
        let names = match server.scheme_str() {
            Some("https") => ["HTTPS_PROXY", "https_proxy"],
            _ => ["HTTP_PROXY", "http_proxy"],
        };
        let Some((origin, text)) = variable(names) else {
            return Ok(None);
        };
        let (_, no_proxy) = variable(["NO_PROXY", "no_proxy"]).unwrap_or_default();
        if is_direct(server, &no_proxy) {
            return Ok(None);
        }
        let url = Url::parse(&text, &["http", "https", "socks5", "socks5h"])
            .map_err(|source| ProxyError::Url { origin, source })?;
        Ok(Some(Self { url, origin }))
    }

    /// Opens a tunnel to `server`. The proxy resolves the server's name.
    pub(super) async fn tunnel(
        self,
        server: &Uri,
        connector: HttpsConnector<HttpConnector>,
    ) -> Result<Stream, BoxError> {
        // The connector knows only these two schemes. To a SOCKS proxy it connects with plain TCP, as for `http`.
        let scheme = if self.url.is_https() { "https" } else { "http" };
        let proxy = address(scheme, &self.url.uri)?;
        // The tunnel needs only the host and the port. The caller adds TLS with the server.
        let server = address("http", server)?;

        // Connects first, because hyper-util's SOCKS error would hide why that failed.
        let mut stream = Some(connector.oneshot(proxy.clone()).await?);
        // The tunnel takes a connector, so this one hands out the open connection, once.
        let connected = service_fn(move |_| {
            ready(
                stream
                    .take()
                    .ok_or_else(|| io::Error::other("the connection is in use")),
            )
        });

        let is_http_proxy = matches!(self.url.uri.scheme_str(), Some("http" | "https"));
        if is_http_proxy {
            let mut tunnel = Tunnel::new(proxy, connected);
            if let Some(login) = self.url.login {
                tunnel = tunnel.with_auth(login.header());
            }
            return Ok(tunnel.oneshot(server).await?);
        }
        let mut socks = SocksV5::new(proxy, connected);
        if let Some(login) = self.url.login {
            socks = socks.with_auth(login.name, login.password);
        }
        Ok(socks.oneshot(server).await?)
    }

    pub(super) fn is_https(&self) -> bool {
        self.url.is_https()
    }
}

impl std::fmt::Display for Proxy {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let uri = self.url.uri.to_string();
        write!(
            formatter,
            "the proxy {} ({})",
            uri.trim_end_matches('/'),
            self.origin
        )
    }
}

/// The host of `uri` with an explicit port, for a connector that treats it as `scheme`.
pub(super) fn address(scheme: &str, uri: &Uri) -> Result<Uri, BoxError> {
    let host = uri.host().unwrap_or_default();
    Ok(format!("{scheme}://{host}:{}", port(uri)).parse()?)
}

/// The first of these variables that is not empty, and its value.
fn variable(names: [&'static str; 2]) -> Option<(&'static str, String)> {
    for name in names {
        if let Ok(value) = std::env::var(name)
            && !value.is_empty()
        {
            return Some((name, value));
        }
    }
    None
}

/// Whether `server` is on loopback or matches an entry of `no_proxy`.
///
/// An entry is `*`, a CIDR range, or an address or domain with an optional port. `corp.test` matches itself and its
/// subdomains; `.corp.test` and `*.corp.test` match only the subdomains.
fn is_direct(server: &Uri, no_proxy: &str) -> bool {
    let ip_of = |text: &str| {
        text.trim_matches(['[', ']'])
            .parse::<IpAddr>()
            .ok()
            .map(|ip| ip.to_canonical())
    };
    let host = server.host().unwrap_or_default().to_ascii_lowercase();
    let ip = ip_of(&host);
    let matches = |entry: &str| {
        if let Ok(range) = entry.parse::<IpNet>() {
            return ip.is_some_and(|ip| range.contains(&ip));
        }

        // The colons of an IPv6 address without brackets do not start a port.
        let (name, only_port) = match entry.rsplit_once(':') {
            Some((name, port)) if name.ends_with(']') || !name.contains(':') => (name, port),
            _ => (entry, ""),
        };
        let domain = if name.starts_with("*.") {
            &name[1..]
        } else {
            name
        };
        let is_host = match ip {
            Some(_) => ip_of(name) == ip,
            None if domain.starts_with('.') => host.ends_with(domain),
            None => !domain.is_empty() && (host == domain || host.ends_with(&format!(".{domain}"))),
        };
        entry == "*" || (is_host && (only_port.is_empty() || only_port == port(server).to_string()))
    };

    let no_proxy = no_proxy.to_ascii_lowercase();
    host == "localhost"
        || ip.is_some_and(|ip| ip.is_loopback())
        || no_proxy.split(',').map(str::trim).any(matches)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_is_matched_against_the_server() {
        for (server, no_proxy, direct) in [
            ("https://api.corp.test", "", false),
            ("https://api.corp.test", "other.test, CORP.test", true),
            ("https://corp.test", "corp.test", true),
            ("https://corp.test", ".corp.test,*.corp.test", false),
            ("https://api.corp.test", "*.corp.test", true),
            ("https://notcorp.test", "corp.test,,", false),
            ("https://api.corp.test", "corp.test:443", true),
            ("https://api.corp.test:6443", "corp.test:443", false),
            ("https://api.corp.test", "a.test, *", true),
            ("https://10.96.0.1", "10.96.0.0/12", true),
            ("https://10.96.0.1", "10.0.0.0/12,0.1,.1", false),
            ("https://10.96.0.1:6443", "10.96.0.1:6443", true),
            ("https://[fd00::1]:6443", "fd00::1", true),
            ("https://[fd00::1]:6443", "[fd00::1]:443", false),
            ("https://[fd00::1]:6443", "fd00::/8", true),
            ("https://localhost:6443", "", true),
            ("https://127.0.0.2", "", true),
            ("https://[::1]", "", true),
        ] {
            let found = is_direct(&server.parse().unwrap(), no_proxy);
            assert_eq!(found, direct, "{server} with {no_proxy}");
        }
    }
}
