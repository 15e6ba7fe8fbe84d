//! Selects the Services of a report.

use std::net::SocketAddr;
use std::sync::Arc;

use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::records::slice::Address;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;

/// Each word of a search can cost a pass over all endpoints, so later words are ignored.
const MAX_WORDS: usize = 8;

/// The shortest part of a pod's name that finds it. The random end of many names contains `db`.
const MIN_PART: usize = 3;

/// Which Services to report. All conditions must hold.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only these Services, each as `name` or `namespace/name`. Empty selects all.
    pub names: Vec<String>,
    /// Only Services that each word finds, in any case. A word is a part of `namespace/name`, the
    /// DNS name, a pod's address, or a part of a pod's name.
    pub text: Option<String>,
    /// Only Services with matching labels.
    pub selector: Option<Selector>,
    /// Only rows with a problem.
    pub problems: bool,
}

impl Filter {
    /// Checks the conditions that need no decision. `service` is `namespace/name`.
    pub fn selects(&self, cluster: &Cluster, service: &str) -> bool {
        let (namespace, name) = split(service);
        let is_named = |wanted: &String| wanted == name || wanted == service;
        let is_found = |text: &String| {
            let mut words = text.split_whitespace().take(MAX_WORDS);
            words.all(|word| finds(cluster, service, &word.to_lowercase()))
        };
        let has_labels = |selector| cluster.service_matches(service, selector);
        self.namespace.as_ref().is_none_or(|only| only == namespace)
            && (self.names.is_empty() || self.names.iter().any(is_named))
            && self.text.as_ref().is_none_or(is_found)
            && self.selector.as_ref().is_none_or(has_labels)
    }

    /// Whether it can select a part of a Namespace.
    pub(crate) fn is_partial(&self) -> bool {
        !self.names.is_empty() || self.selector.is_some() || self.text.is_some()
    }

    /// Selects the whole Namespace of the selected Services, or all if they have several.
    pub(crate) fn widened(&self, cluster: &Cluster) -> Self {
        let services = self.services(cluster);
        let mut namespaces: Vec<&str> = services.iter().map(|it| split(it).0).collect();
        namespaces.dedup();
        match namespaces[..] {
            [only] if self.is_partial() => Self {
                namespace: Some(only.to_owned()),
                ..Self::default()
            },
            [_, _, ..] if self.is_partial() => Self::default(),
            _ => self.clone(),
        }
    }

    /// The sorted `namespace/name` of the Services that it [selects](Self::selects).
    pub fn services(&self, cluster: &Cluster) -> Vec<Arc<str>> {
        let mut names = cluster.service_names();
        names.retain(|name| self.selects(cluster, name));
        names
    }
}

/// Whether a lowercase `word` of a search finds the Service `namespace/name`.
fn finds(cluster: &Cluster, service: &str, word: &str) -> bool {
    // kubectl names a Service like this.
    let name = word.strip_prefix("svc/").or(word.strip_prefix("service/"));
    service.to_lowercase().contains(word)
        || name == Some(split(service).1)
        || is_dns_name(service, word)
        || has_address(cluster, service, word)
        || has_pod(cluster, service, word)
}

/// Accepts `web.shop.svc.cluster.local` and `web.shop:80`, and `web.sh` while someone types.
fn is_dns_name(service: &str, word: &str) -> bool {
    let (namespace, name) = split(service);
    let Some((first, rest)) = word.split_once('.') else {
        return false;
    };
    let is_in_namespace = match rest.split_once(['.', ':']) {
        Some((second, _)) => second == namespace,
        None => namespace.starts_with(rest),
    };
    first == name && is_in_namespace
}

/// Accepts a port too, as in the log of a client.
fn has_address(cluster: &Cluster, service: &str, word: &str) -> bool {
    let with_port = word.parse::<SocketAddr>().map(|it| it.ip());
    let Ok(ip) = with_port.or_else(|_| word.parse()) else {
        return false;
    };
    let wanted = Address::of(&ip.to_string());
    let state = cluster.service(service).unwrap_or_default();
    let mut endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
    endpoints.any(|endpoint| endpoint.address == wanted)
}

fn has_pod(cluster: &Cluster, service: &str, word: &str) -> bool {
    let part = match word.split_once('/') {
        None => word,
        Some((prefix, part)) if prefix == "pod" || prefix == split(service).0 => part,
        Some(_) => return false,
    };
    let is_found = |name: &String| name == part || (part.len() >= MIN_PART && name.contains(part));
    cluster.pod_names(service).iter().any(is_found)
}
