//! The ways to name a caller: as in zonewise's reports, as in kubectl, or as in DNS.

use super::CallersError;
use crate::cluster::parse::selector::{is_dns_label, is_label};

/// What kubectl accepts before the slash for a Service. Each is also a valid name for a Namespace.
const KINDS: [&str; 3] = ["svc", "service", "services"];

/// The Service that a caller's name means.
#[derive(Debug)]
pub(super) struct CallerName {
    /// `namespace/name`.
    pub service: String,
    /// What the name means if `service` does not exist: `shop/front` for `svc/front` in the Namespace `shop`.
    pub fallback: Option<String>,
}

impl CallerName {
    /// Parses `NAME`, `NAMESPACE/NAME`, `svc/NAME` or a DNS name, with an optional scheme and port.
    pub fn parse(text: &str, has_factor: bool, own_namespace: &str) -> Result<Self, CallersError> {
        let unknown = || CallersError::Name(text.to_owned());
        let url = text.split_once("://");
        let address = match url {
            Some((scheme, rest)) => address_of(scheme, rest).ok_or_else(unknown)?,
            None => text,
        };
        let (host, port) = match address.split_once(':') {
            Some((host, port)) => (host, Some(port.parse::<u16>().map_err(|_| unknown())?)),
            None => (address, None),
        };
        let name = Self::of_host(host, own_namespace).ok_or_else(unknown)?;

        // `web:3` may be a slip for `web=3`. Only numbers that are usual for ports count as ports without another sign.
        let may_be_factor = |port: u16| !matches!(port, 80 | 443 | 1024..);
        if url.is_none() && !has_factor && port.is_some_and(may_be_factor) {
            return Err(CallersError::PortOrFactor(text.to_owned()));
        }
        Ok(name)
    }

    /// Parses a name without scheme and port: `PREFIX/NAME`, or else a DNS name.
    fn of_host(host: &str, own_namespace: &str) -> Option<Self> {
        let Some((prefix, name)) = host.split_once('/') else {
            return Self::of_dns(host, own_namespace);
        };
        let prefix = prefix.trim_end();
        let name = name.trim_start();

        // In `svc/front`, the prefix is a Namespace or a kind. `Service/front` can only name a kind, because the name of
        // a Namespace has no capitals.
        let as_namespace = full_name(prefix, name);
        let is_kind = KINDS.iter().any(|kind| kind.eq_ignore_ascii_case(prefix));
        let as_kind = if is_kind {
            full_name(own_namespace, name)
        } else {
            None
        };
        match as_namespace {
            Some(service) => Some(Self {
                service,
                fallback: as_kind,
            }),
            None => Some(Self {
                service: as_kind?,
                fallback: None,
            }),
        }
    }

    /// Any cluster domain may follow `svc`. Other names belong to pods or to hosts outside the cluster.
    fn of_dns(host: &str, own_namespace: &str) -> Option<Self> {
        let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
        let mut labels = host.split('.');
        let name = labels.next()?;
        let namespace = labels.next().unwrap_or(own_namespace);
        let is_service =
            labels.next().is_none_or(|label| label == "svc") && labels.all(is_dns_label);
        if !is_service {
            return None;
        }
        Some(Self {
            service: full_name(namespace, name)?,
            fallback: None,
        })
    }
}

/// The host and port of a URL. `None` for `http://shop/front`, in which `shop` may be a Service or a Namespace.
fn address_of<'a>(scheme: &str, rest: &'a str) -> Option<&'a str> {
    let is_scheme = scheme
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || c == '+');
    // gRPC writes `dns:///front.shop`.
    let rest = rest.trim_start_matches('/');
    let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
    // A dot or a port shows that the address is a host, so its path can't be the name of a Service.
    let is_clear = path.is_empty() || address.contains(['.', ':']);
    if !is_scheme || !is_clear || path.contains(char::is_whitespace) {
        return None;
    }
    Some(address)
}

/// `namespace/name`, if both are valid names.
fn full_name(namespace: &str, name: &str) -> Option<String> {
    if !is_label(namespace) || !is_label(name) {
        return None;
    }
    Some(format!("{namespace}/{name}"))
}
