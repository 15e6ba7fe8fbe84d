//! Lists a cluster for a command. It holds one page of JSON at a time, and stores only what decisions need.

use std::borrow::Cow;

use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{ApiResource, ListParams, ObjectMeta};
use kube::core::DynamicResourceScope;
use kube::{Api, Client};
use serde::de::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use zonewise_hints::cluster::parse::wire::Namespace;
use zonewise_hints::cluster::store::{Resource, Writer};

use super::{ApiError, WireObject, for_each};

/// Replaces the store's objects of one resource with those in `namespace`, or in the whole cluster. `each` sees the
/// whole objects. After a failure, the store has the objects that were listed until then.
pub async fn load(
    client: &Client,
    writer: &mut Writer,
    resource: Resource,
    namespace: Option<&str>,
    mut each: impl FnMut(&Listed),
) -> Result<(), ApiError> {
    let now = Timestamp::now();
    writer.begin(resource);
    let listed = list(client, resource, namespace, |object| {
        match resource {
            Resource::Nodes => writer.apply_node(&object.read(), now),
            Resource::Namespaces => writer.apply_namespace(&object.read()),
            Resource::Services => writer.apply_service(&object.read()),
            Resource::EndpointSlices => writer.apply_slice(&object.read()),
        }
        each(object);
    });
    let listed = listed.await;
    writer.finish(resource, Timestamp::now());
    listed
}

/// Like [`load`], without a store.
pub async fn list(
    client: &Client,
    resource: Resource,
    namespace: Option<&str>,
    each: impl FnMut(&Listed),
) -> Result<(), ApiError> {
    let kind = match resource {
        Resource::Nodes => ApiResource::erase::<core::Node>(&()),
        Resource::Namespaces => ApiResource::erase::<core::Namespace>(&()),
        Resource::Services => ApiResource::erase::<core::Service>(&()),
        Resource::EndpointSlices => ApiResource::erase::<EndpointSlice>(&()),
    };
    list_kind(client, &kind, namespace, each).await
}

/// Like [`list`], for any kind.
pub async fn list_kind(
    client: &Client,
    kind: &ApiResource,
    namespace: Option<&str>,
    mut each: impl FnMut(&Listed),
) -> Result<(), ApiError> {
    let api: Api<Listed> = match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, kind),
        None => Api::all_with(client.clone(), kind),
    };
    for_each(&api, ListParams::default(), |object| each(&object)).await
}

/// An item of a list, as text. A tree of values would take ten times the memory.
#[derive(Debug, Clone)]
pub struct Listed {
    metadata: ObjectMeta,
    json: Box<RawValue>,
}

impl Listed {
    /// The fields that `T` has, or its default if the object does not fit.
    pub fn read<'a, T: Deserialize<'a> + Default>(&'a self) -> T {
        serde_json::from_str(self.json.get()).unwrap_or_default()
    }
}

impl<'de> Deserialize<'de> for Listed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        // This wire type has only metadata, so it fits every kind.
        let named = serde_json::from_str::<WireObject<Namespace<Box<str>>>>(json.get());
        let metadata = named.map_err(serde::de::Error::custom)?.metadata;
        Ok(Self { metadata, json })
    }
}

impl kube::Resource for Listed {
    type DynamicType = ApiResource;
    type Scope = DynamicResourceScope;

    fn kind(resource: &ApiResource) -> Cow<'_, str> {
        resource.kind.as_str().into()
    }

    fn group(resource: &ApiResource) -> Cow<'_, str> {
        resource.group.as_str().into()
    }

    fn version(resource: &ApiResource) -> Cow<'_, str> {
        resource.version.as_str().into()
    }

    fn plural(resource: &ApiResource) -> Cow<'_, str> {
        resource.plural.as_str().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}
