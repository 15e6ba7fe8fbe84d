//! The API groups of the cluster. They show what is installed, and every authenticated user can read them.

use kube::Client;

use zonewise_client::api::{ApiError, call};

pub(super) struct ApiGroups(Result<Vec<String>, ApiError>);

impl ApiGroups {
    pub(super) async fn read(client: &Client) -> Self {
        let list = call(client.list_api_groups()).await;
        Self(list.map(|list| list.groups.into_iter().map(|group| group.name).collect()))
    }

    pub(super) fn error(&self) -> Option<&ApiError> {
        self.0.as_ref().err()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.iter().flatten().any(|group| group == name)
    }
}
