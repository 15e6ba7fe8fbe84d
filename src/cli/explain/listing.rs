//! Lists the cluster, and keeps those parts of the objects that the output needs.

use serde_json::{Value, json};

use super::invalid;
use crate::cli::Failure;
use crate::cli::connect::{ApiConnection, list_failure};
use zonewise_client::api::loader::{Listed, load};
use zonewise_core::cluster::files::Objects;
use zonewise_core::cluster::sampling::SteadySlice;
use zonewise_core::cluster::signs::ProxiedServices;
use zonewise_core::cluster::slice::SERVICE_NAME_LABEL;
use zonewise_core::cluster::store::{Cluster, Resource, Writer};
use zonewise_core::cluster::wire::{Namespace, Wire as _};
use zonewise_core::planner::capacity::ZONE_LABEL;
use zonewise_core::report::Filter;

/// What the store does not keep.
#[derive(Default)]
pub(super) struct Listing {
    /// The Nodes with an empty zone label, the Namespaces, the metadata of Services with topology annotations, and the
    /// slices that the output shows.
    pub objects: Objects,
    pub steady: Vec<SteadySlice>,
    pub proxied: ProxiedServices,
}

impl Listing {
    /// Once the Services are listed, `shown` selects those whose slices the output shows.
    pub(super) async fn read(
        connection: &ApiConnection,
        writer: &mut Writer,
        shown: impl Fn(&Cluster) -> Option<Filter>,
    ) -> Result<Self, Failure> {
        let (mut listing, cluster) = (Self::default(), writer.cluster());
        for resource in Resource::ALL {
            let filter = (resource == Resource::EndpointSlices).then(|| shown(&cluster));
            let filter = filter.flatten();
            let is_shown =
                |name: &str| filter.as_ref().is_some_and(|it| it.selects(&cluster, name));
            let keep = |object: &Listed| listing.keep(resource, object, is_shown);
            let listed = load(&connection.client, writer, resource, None, keep).await;
            listed.map_err(|error| list_failure(connection, resource.as_str(), &error))?;
        }
        Ok(listing)
    }

    fn keep(&mut self, resource: Resource, object: &Listed, is_shown: impl Fn(&str) -> bool) {
        let head = || object.read::<Namespace<Box<str>>>();
        match resource {
            Resource::Nodes => {
                let head = head();
                if head.metadata().and_then(|it| it.label(ZONE_LABEL)) == Some("") {
                    let metadata = json!({"name": head.full_name(), "labels": {ZONE_LABEL: ""}});
                    self.objects.nodes.push(json!({"metadata": metadata}));
                }
            }
            Resource::Namespaces => self.objects.namespaces.push(head()),
            Resource::Services => {
                self.objects.services.extend(topology_metadata(&head()));
                self.proxied.add_service(&object.read());
            }
            Resource::EndpointSlices => {
                let mut slice: Value = object.read();
                self.steady.extend(SteadySlice::read(&slice));
                let metadata = &slice["metadata"];
                let namespace = metadata["namespace"].as_str().unwrap_or_default();
                let service = metadata["labels"][SERVICE_NAME_LABEL].as_str();
                // Only this list has the slices without a Service.
                let service = service.filter(|name| !name.is_empty());
                if slice.is_object()
                    && service.is_none_or(|name| is_shown(&format!("{namespace}/{name}")))
                {
                    // List items lack these keys, which a printed slice needs.
                    slice["apiVersion"] = "discovery.k8s.io/v1".into();
                    slice["kind"] = "EndpointSlice".into();
                    self.objects.slices.push(slice);
                }
            }
        }
    }
}

/// A Service with only its name and its topology annotations. `None` if it has no such annotation.
fn topology_metadata(service: &Namespace<Box<str>>) -> Option<Value> {
    let metadata = service.metadata()?;
    let annotations = metadata.annotations.get()?.iter();
    let annotations = annotations.filter(|(key, _)| invalid::is_about_topology(key));
    let annotations = annotations.map(|(key, value)| (key.to_owned(), json!(value)));
    let annotations: serde_json::Map<_, _> = annotations.collect();
    let (namespace, name) = (metadata.namespace.text(), metadata.name.text());
    (!annotations.is_empty()).then(
        || json!({"metadata": {"namespace": namespace, "name": name, "annotations": annotations}}),
    )
}
