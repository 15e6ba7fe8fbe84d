//! The API groups of the cluster. They show what is installed, and every authenticated user can read them.

use kube::Client;

use zonewise_client::api::call;

pub(super) struct ApiGroups(Vec<String>);

impl ApiGroups {
    /// Empty if the call fails.
    pub(super) async fn read(client: &Client) -> Self {
        let list = call(client.list_api_groups()).await.unwrap_or_default();
        Self(list.groups.into_iter().map(|group| group.name).collect())
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|group| group == name)
    }
}
