//! Lists the cluster, and keeps those parts of the objects that the output needs.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1 as core;
use kube::api::ApiResource;
use kube::{Api, Client};
use serde_json::{Value, json};
use zonewise_client::api::loader::{Listed, load};
use zonewise_client::api::{ApiError, call};
use zonewise_client::versions::{Version, kubelet};
use zonewise_files::{Objects, Retention, is_read_by_lists};
use zonewise_hints::cluster::parse::wire::Wire as _;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::cluster::store::{Resource, Writer};
use zonewise_hints::cluster::usage::sampling::SteadySlice;
use zonewise_hints::planner::capacity::ZONE_LABEL;

use super::Request;
use super::refusals::Refusals;
use super::releases::{MetadataOnly, Releases};
use super::zones::SeenZones;
use crate::cli::flags::connect::{ApiConnection, list_failure};
use crate::cli::reading::invalid;
use crate::cli::support::Failure;

/// What the store does not keep.
#[derive(Default)]
pub(super) struct Listing {
    /// The Nodes with an empty zone label, the Namespaces, and the slices that the output shows. Unless the retention is
    /// [`Retention::Rows`], also the metadata of Services with topology annotations.
    pub objects: Objects,
    pub steady: Vec<SteadySlice>,
    pub nodes: Vec<String>,
    pub kubelets: BTreeSet<Version>,
    pub refusals: Refusals,
    pub releases: Releases,
}

impl Listing {
    /// What the user may not list in the whole cluster is read in `namespace`, if all selected
    /// Services are in one.
    pub(super) async fn read(
        connection: &ApiConnection,
        namespace: Option<&str>,
        writer: &mut Writer,
        request: &Request<'_>,
    ) -> Result<Self, Failure> {
        let mut listing = Self::default();
        let cluster = writer.cluster();
        let retention = request.retention;
        let mut zones = SeenZones::default();
        for resource in Resource::ALL {
            // A list keeps no whole slice in memory. If the filter is invalid, the command says so
            // later.
            let mut filter = None;
            if resource == Resource::EndpointSlices && request.shows_slices {
                let default = Some(connection.namespace.clone());
                let known = cluster.service_names();
                filter = request.selection.filter(default, Some(&known)).ok();
            }
            let is_shown = |name: &str| {
                filter
                    .as_ref()
                    .is_some_and(|filter| filter.selects(&cluster, name))
            };
            let client = &connection.client;
            let collects_zones =
                resource == Resource::EndpointSlices && listing.refusals.hides_nodes();
            let mut keep = |object: &Listed| {
                if collects_zones {
                    zones.add(object.read());
                }
                listing.keep(resource, object, retention, is_shown);
            };
            let mut listed = load(client, writer, resource, None, &mut keep).await;
            if let Some(namespace) = namespace
                && !(resource == Resource::Nodes && request.needs_nodes)
                && listed.as_ref().is_err_and(ApiError::is_refusal)
            {
                listed = match resource {
                    Resource::Nodes => Ok(()),
                    Resource::Namespaces => listing.get_namespace(client, writer, namespace).await,
                    Resource::Services | Resource::EndpointSlices => {
                        load(client, writer, resource, Some(namespace), keep).await
                    }
                };
                namespace.clone_into(&mut listing.refusals.namespace);
                listing.refusals.lists.push(resource);
            }
            listed.map_err(|error| list_failure(connection, resource.as_str(), &error))?;
        }
        if listing.refusals.hides_nodes() {
            zones.store(writer);
        }
        Ok(listing)
    }

    /// A RoleBinding can't allow a list of Namespaces, but it can allow a `get` of its own.
    async fn get_namespace(
        &mut self,
        client: &Client,
        writer: &mut Writer,
        name: &str,
    ) -> Result<(), ApiError> {
        let kind = ApiResource::erase::<core::Namespace>(&());
        let namespaces = Api::<Listed>::all_with(client.clone(), &kind);
        match call(namespaces.get(name)).await {
            Ok(object) => {
                let namespace = object.read();
                writer.apply_namespace(&namespace);
                self.objects.namespaces.push(namespace);
            }
            Err(error) if error.is_refusal() => self.refusals.lacks_namespace = true,
            // The report says that it has no Services.
            Err(ApiError::NotFound(_)) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn keep(
        &mut self,
        resource: Resource,
        object: &Listed,
        retention: Retention,
        is_shown: impl Fn(&str) -> bool,
    ) {
        match resource {
            Resource::Nodes => {
                self.kubelets.extend(kubelet(object));
                self.keep_node(&object.read());
            }
            Resource::Namespaces => self.objects.namespaces.push(object.read()),
            Resource::Services if retention == Retention::Rows => {}
            Resource::Services => {
                let service = object.read();
                self.releases.add(&service);
                self.objects.services.extend(topology_metadata(&service));
            }
            Resource::EndpointSlices => self.keep_slice(object.read(), is_shown),
        }
    }

    fn keep_node(&mut self, node: &MetadataOnly) {
        self.nodes.push(node.full_name());
        let zone = node.metadata().and_then(|it| it.label(ZONE_LABEL));
        let node = json!({"metadata": {"name": node.full_name(), "labels": {ZONE_LABEL: zone}}});
        if is_read_by_lists(Resource::Nodes, &node) {
            self.objects.nodes.push(node);
        }
    }

    fn keep_slice(&mut self, mut slice: Value, is_shown: impl Fn(&str) -> bool) {
        self.steady.extend(SteadySlice::read(&slice));
        // Setting a key below would panic on an array or a scalar.
        if !slice.is_object() {
            return;
        }

        let metadata = &slice["metadata"];
        let namespace = metadata["namespace"].as_str().unwrap_or_default();
        let service = metadata["labels"][SERVICE_NAME_LABEL]
            .as_str()
            .unwrap_or_default();
        if is_read_by_lists(Resource::EndpointSlices, &slice)
            || is_shown(&format!("{namespace}/{service}"))
        {
            // List items lack these keys, which a printed slice needs.
            slice["apiVersion"] = "discovery.k8s.io/v1".into();
            slice["kind"] = "EndpointSlice".into();
            self.objects.slices.push(slice);
        }
    }
}

/// A Service with only its name and its topology annotations. `None` if it has no such annotation.
fn topology_metadata(service: &MetadataOnly) -> Option<Value> {
    let metadata = service.metadata()?;
    let mut annotations = serde_json::Map::new();
    for (key, value) in metadata.annotations.get()?.iter() {
        if invalid::is_about_topology(key) {
            annotations.insert(key.to_owned(), json!(value));
        }
    }
    if annotations.is_empty() {
        return None;
    }
    let namespace = metadata.namespace.text();
    let name = metadata.name.text();
    Some(json!({"metadata": {"namespace": namespace, "name": name, "annotations": annotations}}))
}
