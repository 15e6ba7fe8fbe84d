//! Reads the Ingresses and other routes of a cluster. They are optional, so a list that fails only leaves out its caveats.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::APIGroup;
use kube::Client;
use kube::api::{ApiResource, GroupVersionKind};
use zonewise_client::api::loader::{Listed, list_kind};
use zonewise_client::api::{ApiError, call};
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::facts::signs::routes::ROUTES;

/// The backends of the routes in all namespaces. If the user may not list those, those in `namespace`.
/// Also returns whether routes of the selection were refused. `is_only` says that `namespace` has
/// all selected Services.
pub(super) async fn read(
    client: &Client,
    namespace: &str,
    is_only: bool,
) -> (ProxiedServices, bool) {
    let mut is_refused = false;
    let mut proxied = ProxiedServices::default();
    let groups = call(client.list_api_groups()).await;
    let groups = groups.inspect_err(|error| warn("API groups", error));
    let groups = groups.ok().map(|list| list.groups);
    for (kind, group, plural) in ROUTES {
        let mut add = |route: &Listed| proxied.add_route(kind, &route.read());
        for version in versions(groups.as_deref(), group) {
            let version = GroupVersionKind::gvk(group, version, kind);
            let resource = ApiResource::from_gvk_with_plural(&version, plural);
            let mut listed = list_kind(client, &resource, None, &mut add).await;
            if listed.as_ref().is_err_and(ApiError::is_refusal) {
                listed = list_kind(client, &resource, Some(namespace), &mut add).await;
                is_refused |= !is_only || listed.as_ref().is_err_and(ApiError::is_refusal);
            }
            match listed {
                // Each kind of the Gateway API has its own versions, and need not be installed.
                Err(ApiError::NotFound(_)) => continue,
                Err(error) => warn(plural, &error),
                Ok(()) => {}
            }
            break;
        }
    }
    (proxied, is_refused)
}

fn warn(plural: &str, error: &ApiError) {
    if !error.is_refusal() && !matches!(error, ApiError::NotFound(_)) {
        crate::cli::support::warn(&format!(
            "the gains of the routes' backends may be too high, because listing {plural} failed: {error}"
        ));
    }
}

/// The versions of an API group, the preferred one first. If the cluster's `groups` are unknown, only `v1` is tried.
fn versions<'a>(groups: Option<&'a [APIGroup]>, name: &str) -> Vec<&'a str> {
    let Some(groups) = groups else {
        return vec!["v1"];
    };
    let named = groups.iter().filter(|group| group.name == name);
    let versions = named.flat_map(|group| &group.versions);
    versions.map(|version| &*version.version).collect()
}
