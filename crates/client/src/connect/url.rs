//! The address of a server or proxy, with its password kept apart.
//!
//! kube 5.0 panics on a server without a scheme, and can quote a proxy's password in an error.

use hyper::Uri;
use hyper::header::HeaderValue;
use percent_encoding::percent_decode_str;

use super::credential::secret_header;

/// The message follows the name of the setting.
#[derive(Debug, thiserror::Error)]
pub enum UrlError {
    #[error("must start with {}://", .0.join(":// or "))]
    Scheme(&'static [&'static str]),
    #[error(
        "is not a valid URL; write SCHEME://HOST:PORT, and percent-encode special characters in a password"
    )]
    Invalid,
}

/// A user name and a password.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    pub(crate) name: String,
    pub password: String,
}

impl Login {
    /// The value of an `Authorization` or `Proxy-Authorization` header.
    pub(crate) fn header(&self) -> HeaderValue {
        use base64::prelude::*;
        let Self { name, password } = self;
        let encoded = BASE64_STANDARD.encode(format!("{name}:{password}"));
        secret_header(&format!("Basic {encoded}")).expect("base64 fits a header")
    }
}

#[derive(Clone)]
pub struct Url {
    /// Has a scheme and a host, and is safe to print.
    pub(crate) uri: Uri,
    pub(crate) login: Option<Login>,
    /// False if the text had no scheme, which means `http`.
    pub(crate) has_scheme: bool,
}

impl Url {
    /// Drops a query and a fragment. The error does not quote `text`, where a password can be anywhere if it is invalid.
    pub(crate) fn parse(text: &str, schemes: &'static [&'static str]) -> Result<Self, UrlError> {
        let has_scheme = text.contains("://");
        let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
        let scheme = scheme.to_ascii_lowercase();
        if !schemes.contains(&scheme.as_str()) {
            return Err(UrlError::Scheme(schemes));
        }

        let rest = rest.split(['?', '#']).next().unwrap_or_default();
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (login, host) = match authority.rsplit_once('@') {
            Some((login, host)) => (Some(login), host),
            None => (None, authority),
        };
        let uri: Uri = format!("{scheme}://{host}{path}")
            .parse()
            .map_err(|_| UrlError::Invalid)?;
        let name = uri
            .host()
            .filter(|name| !name.is_empty())
            .ok_or(UrlError::Invalid)?;

        // `Uri` accepts a port that is not a number, and then reports none.
        let has_bad_port = uri.port().is_none() && host.trim_end_matches(':') != name;
        // An `@` after the host is the rest of a password with a `/`, `?` or `#`.
        let has_stray_at = text.matches('@').count() > authority.matches('@').count();
        // As in client-go, an address without a scheme may have no path other than `/`.
        if has_bad_port || has_stray_at || (!has_scheme && path.len() > 1) {
            return Err(UrlError::Invalid);
        }

        let decode = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
        let login = login.map(|login| {
            let (name, password) = login.split_once(':').unwrap_or((login, ""));
            Login {
                name: decode(name),
                password: decode(password),
            }
        });
        Ok(Self {
            uri,
            login,
            has_scheme,
        })
    }

    pub(crate) fn is_https(&self) -> bool {
        self.uri.scheme_str() == Some("https")
    }
}

/// The port of `uri`, or else the default port of its scheme.
pub(super) fn port(uri: &Uri) -> u16 {
    uri.port_u16().unwrap_or(match uri.scheme_str() {
        Some("http") => 80,
        Some("https") => 443,
        // The remaining schemes are those of SOCKS.
        _ => 1080,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Url, UrlError> {
        Url::parse(text, &["http", "https"])
    }

    #[test]
    fn the_login_is_decoded_and_leaves_the_address() {
        let url = parse("HTTPS://corp%5Cann:p@ss%3A1@proxy:3128/k8s?x=1").unwrap();
        assert_eq!(url.uri, "https://proxy:3128/k8s");
        let login = url.login.unwrap();
        assert_eq!((&*login.name, &*login.password), ("corp\\ann", "p@ss:1"));
    }

    #[test]
    fn an_invalid_address_is_refused_without_its_password() {
        for text in [
            "http://ann:hunter2/x@proxy",
            "http://ann:123/hunter2@proxy",
            "http://ann:p@ss/hunter2@proxy",
            "http://ann:123#hunter2@proxy",
            "http://ann:hunter2@proxy:port",
            "http://ann:hunter2@",
            "ann:hunter2@proxy/path",
            "hunter2://proxy",
            "",
        ] {
            let error = parse(text).err().expect(text).to_string();
            assert!(!error.contains("hunter2"), "{error}");
        }
    }
}
