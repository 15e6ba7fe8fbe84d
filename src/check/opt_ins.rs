//! What other programs see of the opted-in Services. They read Kubernetes' settings on the Service itself, but not
//! `zonewise.dev/heuristic`, the Namespace or zonewise's flags.

use std::collections::{BTreeMap, HashSet};

use kube::Client;
use kube::api::ListParams;
use tokio::sync::OnceCell;

use zonewise_client::api::{ApiError, for_each, objects};
use zonewise_core::cluster::annotations::{TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE};
use zonewise_core::cluster::wire::{Service, Wire as _};

/// The advice for Services whose opt-in a data plane does not see. Cilium and kube-proxy 1.30 accept any value but `Disabled`,
/// and Kubernetes writes no hints for this one.
pub(super) const ANNOTATE: &str =
    "annotate each Service with service.kubernetes.io/topology-mode: zonewise.dev/Overlap";

/// The topology settings of a Service that Kubernetes defines.
pub(super) struct Standard {
    /// Whether the topology annotation that takes precedence has any value but `Disabled`.
    pub is_annotated: bool,
    /// Whether `topology-mode` is `Auto`.
    pub is_auto: bool,
    pub traffic_distribution: Option<String>,
}

impl Standard {
    fn of(service: &Service<Box<str>>) -> Self {
        let annotation = |key| service.metadata()?.annotation(key);
        let mode = annotation(TOPOLOGY_MODE);

        // In Kubernetes, the deprecated annotation takes precedence.
        let effective = annotation(TOPOLOGY_AWARE_HINTS).or(mode);
        let field = service
            .spec
            .get()
            .and_then(|spec| spec.traffic_distribution.text());
        Self {
            is_annotated: !matches!(effective, None | Some("" | "Disabled" | "disabled")),
            is_auto: matches!(mode, Some("Auto" | "auto")),
            traffic_distribution: field.map(str::to_owned),
        }
    }
}

/// The opted-in Services. Few clusters need their settings, so they are listed on first use.
pub(super) struct OptIns {
    client: Client,
    /// `namespace/name`.
    names: HashSet<String>,
    settings: OnceCell<Result<BTreeMap<String, Standard>, ApiError>>,
}

impl OptIns {
    pub(super) fn new(client: &Client, names: impl IntoIterator<Item = String>) -> Self {
        Self {
            client: client.clone(),
            names: names.into_iter().collect(),
            settings: OnceCell::new(),
        }
    }

    /// The sorted names of the Services whose settings match.
    pub(super) async fn matching(
        &self,
        matches: impl Fn(&Standard) -> bool,
    ) -> Result<Vec<String>, &ApiError> {
        let settings = self.settings.get_or_init(|| self.list()).await.as_ref()?;
        let matching = settings.iter().filter(|(_, service)| matches(service));
        Ok(matching.map(|(name, _)| name.clone()).collect())
    }

    async fn list(&self) -> Result<BTreeMap<String, Standard>, ApiError> {
        let mut settings = BTreeMap::new();
        if self.names.is_empty() {
            return Ok(settings);
        }
        let services = objects::<Service<Box<str>>>(&self.client, None);
        let listed = for_each(&services, ListParams::default(), |service| {
            let namespace = service.metadata.namespace.unwrap_or_default();
            let name = format!("{namespace}/{}", service.metadata.name.unwrap_or_default());
            if self.names.contains(&name) {
                settings.insert(name, Standard::of(&service.wire));
            }
        });
        listed.await?;
        Ok(settings)
    }
}
