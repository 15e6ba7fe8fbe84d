//! Reads the Ingresses and HTTPRoutes of a cluster. They are optional, so a list that fails only leaves out its doubts.

use kube::Client;
use kube::api::{ApiResource, GroupVersionKind};

use zonewise_client::api::ApiError;
use zonewise_client::api::loader::{Listed, list_kind};
use zonewise_core::cluster::signs::{ProxiedServices, ROUTES};

/// Adds the backends of the routes in all namespaces. If the user may not list those, adds those in `namespace`.
pub(super) async fn read(client: &Client, namespace: &str, proxied: &mut ProxiedServices) {
    for (kind, group, plural) in ROUTES {
        let version = GroupVersionKind::gvk(group, "v1", kind);
        let resource = ApiResource::from_gvk_with_plural(&version, plural);
        let mut add = |route: &Listed| proxied.add_route(kind, &route.read());
        let mut listed = list_kind(client, &resource, None, &mut add).await;
        if matches!(listed, Err(ApiError::Forbidden(_))) {
            listed = list_kind(client, &resource, Some(namespace), &mut add).await;
        }
        match listed {
            // A cluster without the Gateway API has no HTTPRoutes.
            Ok(()) | Err(ApiError::NotFound(_) | ApiError::Forbidden(_)) => {}
            Err(error) => crate::cli::warn(&format!(
                "the gains of their backends may be too high, because listing {plural} failed: {error}"
            )),
        }
    }
}
