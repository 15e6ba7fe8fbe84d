//! Reads the objects that show the data plane, from a cluster or from files.

use kube::api::{ApiResource, GroupVersionKind};
use kube::{Api, Client};
use serde_json::Value;
use zonewise_files::DataPlaneObjects;

use crate::api::loader::{Listed, list_kind};
use crate::api::{ApiError, call};

#[derive(Clone, Copy)]
pub enum Source<'a> {
    Cluster(&'a Client),
    Files(&'a DataPlaneObjects),
}

/// A kind whose plural is regular.
pub(super) fn kind(group: &str, version: &str, kind: &str) -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind))
}

impl Source<'_> {
    /// The objects in `namespace`, or else in all.
    pub(super) async fn list(
        self,
        kind: &ApiResource,
        namespace: Option<&str>,
    ) -> Result<Vec<Value>, ApiError> {
        match self {
            Self::Files(files) => Ok(files.list(&kind.kind, namespace)),
            Self::Cluster(client) => {
                let mut objects = Vec::new();
                let add = |object: &Listed| objects.push(object.read());
                list_kind(client, kind, namespace, add).await?;
                Ok(objects)
            }
        }
    }

    /// `None` if there is no such object. `namespace` is `None` for a kind without namespaces.
    pub(super) async fn get(
        self,
        kind: &ApiResource,
        namespace: Option<&str>,
        name: &str,
    ) -> Result<Option<Value>, ApiError> {
        let client = match self {
            Self::Cluster(client) => client.clone(),
            Self::Files(files) => {
                let mut objects = files.list(&kind.kind, namespace).into_iter();
                return Ok(objects.find(|object| object["metadata"]["name"] == name));
            }
        };
        let api: Api<Listed> = match namespace {
            Some(namespace) => Api::namespaced_with(client, namespace, kind),
            None => Api::all_with(client, kind),
        };
        match call(api.get(name)).await {
            Ok(object) => Ok(Some(object.read())),
            Err(ApiError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
