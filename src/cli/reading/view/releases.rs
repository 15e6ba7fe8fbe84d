//! Which Services belong to the same Helm release, and so can share its values.

use std::collections::BTreeMap;

use serde::Deserialize as _;
use zonewise_files::Input;
use zonewise_hints::cluster::parse::wire::{Namespace, Wire as _};
use zonewise_hints::cluster::split;

/// The wire type of a Namespace has only metadata, so it fits every kind.
pub(super) type MetadataOnly = Namespace<Box<str>>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::cli) struct Release {
    pub namespace: String,
    pub name: String,
}

/// By `namespace/name` of a Service.
#[derive(Debug, Clone, Default)]
pub(in crate::cli) struct Releases(BTreeMap<String, Release>);

impl Releases {
    pub(super) fn of_files(input: &Input) -> Self {
        let mut releases = Self::default();
        for service in input.services() {
            releases.add(&MetadataOnly::deserialize(&*service).unwrap_or_default());
        }
        releases
    }

    pub(super) fn add(&mut self, service: &MetadataOnly) {
        let Some(metadata) = service.metadata() else {
            return;
        };
        // Argo CD only renders a chart, so its Services have just the chart's labels.
        let name = metadata
            .annotation("meta.helm.sh/release-name")
            .or_else(|| metadata.label("app.kubernetes.io/instance"))
            .or_else(|| metadata.label("release"));
        let Some(name) = name.filter(|it| !it.is_empty()) else {
            return;
        };
        let key = service.full_name();
        let namespace = metadata.annotation("meta.helm.sh/release-namespace");
        let release = Release {
            namespace: namespace.unwrap_or(split(&key).0).to_owned(),
            name: name.to_owned(),
        };
        self.0.insert(key, release);
    }

    pub(in crate::cli) fn of(&self, service: &str) -> Option<&Release> {
        self.0.get(service)
    }

    /// The other Services of the release that has `service`.
    pub(in crate::cli) fn others(&self, service: &str) -> Vec<&str> {
        let own = self.of(service);
        let all = self.0.iter();
        let others = all.filter(|(key, release)| *key != service && Some(*release) == own);
        others.map(|(key, _)| key.as_str()).collect()
    }
}
