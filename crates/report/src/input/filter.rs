//! Selects the Services of a report.

use std::sync::Arc;

use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;

/// Which Services to report. All conditions must hold.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only these Services, each as `name` or `namespace/name`. Empty selects all.
    pub names: Vec<String>,
    /// Only Services whose `namespace/name` contains this text, in any case.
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
        let contains = |text: &String| service.to_lowercase().contains(&text.to_lowercase());
        let has_labels = |selector| cluster.service_matches(service, selector);
        self.namespace.as_ref().is_none_or(|only| only == namespace)
            && (self.names.is_empty() || self.names.iter().any(is_named))
            && self.text.as_ref().is_none_or(contains)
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
