//! Creates and reads the objects of one namespace, as an administrator.

use std::fmt::Debug;

use futures::{StreamExt as _, TryStreamExt as _};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{Namespace, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use kube::{Client, Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::endpoint::spread;
use super::objects::{SERVICE_NAME, mode, no_selector, service, slice};

/// A kind whose objects are in a namespace.
pub trait Kind:
    Resource<Scope = NamespaceResourceScope, DynamicType = ()>
    + Clone
    + Debug
    + Serialize
    + DeserializeOwned
{
}

impl<K> Kind for K where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
        + Clone
        + Debug
        + Serialize
        + DeserializeOwned
{
}

pub struct Namespaced {
    pub client: Client,
    pub namespace: String,
}

impl Namespaced {
    /// For a namespace that exists.
    pub fn at(client: &Client, namespace: &str) -> Self {
        Self {
            client: client.clone(),
            namespace: namespace.to_owned(),
        }
    }

    /// The objects of a kind in the namespace.
    pub fn api<K: Kind>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Creates an object and returns the stored version.
    pub async fn create<K: Kind>(&self, object: &K) -> K {
        let created = self.api().create(&PostParams::default(), object).await;
        created.unwrap_or_else(|error| panic!("create {object:?}: {error}"))
    }

    /// Applies a merge patch and returns the stored object.
    pub async fn patch<K: Kind>(&self, name: &str, patch: &Value) -> K {
        let (api, parameters) = (self.api::<K>(), PatchParams::default());
        let patched = api.patch(name, &parameters, &Patch::Merge(patch)).await;
        patched.unwrap_or_else(|error| panic!("patch {name} with {patch}: {error}"))
    }

    /// Applies a merge patch to the Namespace itself.
    pub async fn patch_namespace(&self, patch: &Value) {
        let api: Api<Namespace> = Api::all(self.client.clone());
        let (parameters, patch) = (PatchParams::default(), Patch::Merge(patch));
        let patched = api.patch(&self.namespace, &parameters, &patch).await;
        patched.expect("the Namespace is patched");
    }

    /// The stored slices of a Service, sorted by name.
    pub async fn slices(&self, service: &str) -> Vec<EndpointSlice> {
        let of_service = ListParams::default().labels(&format!("{SERVICE_NAME}={service}"));
        let slices = self.api::<EndpointSlice>().list(&of_service).await;
        let mut slices = slices.expect("slices are listed").items;
        slices.sort_by(|a, b| a.metadata.name.cmp(&b.metadata.name));
        slices
    }

    /// The `slice` with its Service as the owner, if that exists. The webhook leaves any other new
    /// slice to the leader.
    async fn owned(&self, slice: &EndpointSlice) -> EndpointSlice {
        let mut slice = slice.clone();
        if let Some(name) = slice.labels().get(SERVICE_NAME)
            && let Ok(service) = self.api::<Service>().get(name).await
        {
            slice.owner_references_mut().extend(service.owner_ref(&()));
        }
        slice
    }

    /// Creates a slice that its Service owns, and returns the stored version.
    pub async fn create_slice(&self, slice: &EndpointSlice) -> EndpointSlice {
        self.create(&self.owned(slice).await).await
    }

    /// Like [`Self::create_slice`], as a dry run.
    pub async fn dry_run(&self, slice: &EndpointSlice) -> EndpointSlice {
        let slice = &self.owned(slice).await;
        let dry = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let created = self.api().create(&dry, slice).await;
        created.unwrap_or_else(|error| panic!("dry run of {slice:?}: {error}"))
    }

    /// Creates an Auto Service for hand-written slices, unless it exists.
    pub async fn apply_service(&self, name: &str) {
        let service = Patch::Apply(service(name, &[no_selector(), mode("Auto")]));
        let parameters = PatchParams::apply("zonewise-tests").force();
        let applied = self
            .api::<Service>()
            .patch(name, &parameters, &service)
            .await;
        applied.expect("the Service is applied");
    }

    /// Returns the dry run of a slice that the webhook would hint. The Service `probe` stays.
    pub async fn probe(&self) -> EndpointSlice {
        self.apply_service("probe").await;
        let endpoints = spread("10.9.0", [9, 9, 9]);
        self.dry_run(&slice("probe", "probe", &endpoints, &[]))
            .await
    }
}

/// Creates a namespace with these labels unless it exists.
pub async fn create_namespace(client: &Client, name: &str, labels: Value) -> Namespaced {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}});
    let api: Api<Namespace> = Api::all(client.clone());
    let parameters = PatchParams::apply("zonewise-tests");
    let applied = api.patch(name, &parameters, &Patch::Apply(namespace)).await;
    applied.expect("the namespace is created");
    Namespaced::at(client, name)
}

/// Creates many objects, several at a time.
pub async fn create_all<K>(api: &Api<K>, objects: &[K])
where
    K: Clone + Debug + Serialize + DeserializeOwned,
{
    const AT_ONCE: usize = 16;
    let parameters = PostParams::default();
    let created = futures::stream::iter(objects)
        .map(|object| api.create(&parameters, object))
        .buffer_unordered(AT_ONCE);
    let created = created.try_for_each(|_| async { Ok(()) }).await;
    created.expect("the objects are created");
}
