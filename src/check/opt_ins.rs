//! Lists what other programs see of the opted-in Services.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::Client;
use tokio::sync::OnceCell;
use zonewise_client::api::{ApiError, loader};
use zonewise_hints::cluster::store::{Cluster, Resource, ServiceState, Writer};

/// The advice for Services that need a setting. New hints can reset connections or fill a pod, and
/// only `recommend` checks both.
pub(super) const ASK_RECOMMEND: &str =
    "run zonewise recommend, which names the change for each Service where it is safe";

/// The opted-in Services. Few clusters need their settings, so they are listed on first use.
pub(super) struct OptIns {
    client: Client,
    /// `namespace/name`.
    names: BTreeSet<String>,
    /// Those in which Auto hints a pod behind a node port only for other zones.
    pub lending: Vec<String>,
    settings: OnceCell<Result<Arc<Cluster>, ApiError>>,
}

impl OptIns {
    pub(super) fn new(client: &Client, names: impl IntoIterator<Item = String>) -> Self {
        Self {
            client: client.clone(),
            names: names.into_iter().collect(),
            lending: Vec::new(),
            settings: OnceCell::new(),
        }
    }

    /// The sorted names of the Services whose settings match.
    pub(super) async fn matching(
        &self,
        matches: impl Fn(&ServiceState) -> bool,
    ) -> Result<Vec<String>, &ApiError> {
        if self.names.is_empty() {
            return Ok(Vec::new());
        }
        let listed = self.settings.get_or_init(|| services(&self.client));
        let cluster = listed.await.as_ref()?;
        let matching = self
            .names
            .iter()
            .filter(|name| cluster.service(name).is_some_and(|state| matches(&state)));
        Ok(matching.cloned().collect())
    }
}

async fn services(client: &Client) -> Result<Arc<Cluster>, ApiError> {
    let mut writer = Writer::default();
    loader::load(client, &mut writer, Resource::Services, None, |_| {}).await?;
    Ok(writer.cluster())
}
