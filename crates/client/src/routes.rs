//! Reads the Ingresses and other routes of a cluster, for the commands and for the leader.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::APIGroup;
use kube::Client;
use kube::api::{ApiResource, GroupVersionKind};
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::facts::signs::routes::{GRANT, ROUTES};

use crate::api::loader::{Listed, list_kind};
use crate::api::{ApiError, call};

/// The backends of all routes that could be read. A kind that is not installed has none.
#[derive(Debug, Default)]
pub struct Routes {
    pub proxied: ProxiedServices,
    /// The kinds, as `plural.group`, that may not be listed in all namespaces.
    pub refused: Vec<String>,
    /// The kinds that no group lets zonewise list. Unlike `refused`, it can have [`GRANT`].
    pub refused_kinds: Vec<&'static str>,
    /// Whether one of those may not be listed in the fallback namespace either.
    pub lacks_fallback: bool,
    /// What could not be listed for another cause.
    pub failed: Vec<(&'static str, ApiError)>,
}

impl Routes {
    /// Lists the routes in all namespaces. After a refusal, it lists those in the `fallback`.
    pub async fn read(client: &Client, fallback: Option<&str>) -> Self {
        let mut routes = Self::default();
        let groups = match call(client.list_api_groups()).await {
            Ok(list) => Some(list.groups),
            Err(error) => {
                routes.note_failure("API groups", error);
                None
            }
        };
        let mut listed_kinds = Vec::new();
        for (kind, group, plural) in ROUTES {
            for version in versions(groups.as_deref(), group) {
                let mut found = ProxiedServices::default();
                let mut add = |route: &Listed| found.add_route(kind, &route.read());
                let version = GroupVersionKind::gvk(group, version, kind);
                let resource = ApiResource::from_gvk_with_plural(&version, plural);
                let mut listed = list_kind(client, &resource, None, &mut add).await;
                let is_refused = listed.as_ref().is_err_and(ApiError::is_refusal);
                if is_refused {
                    routes.refused_kinds.push(kind);
                }
                if is_refused && kind != GRANT {
                    if fallback.is_some() {
                        listed = list_kind(client, &resource, fallback, &mut add).await;
                    }
                    routes.refused.push(format!("{plural}.{group}"));
                    routes.lacks_fallback |= listed.as_ref().is_err_and(ApiError::is_refusal);
                }
                found.knows_grants = kind == GRANT && listed.is_ok();
                routes.proxied.extend(found);
                match listed {
                    // Each kind of the Gateway API has its own versions, and need not be installed.
                    Err(ApiError::NotFound(_)) => continue,
                    Err(error) => routes.note_failure(plural, error),
                    Ok(()) => listed_kinds.push(kind),
                }
                break;
            }
        }
        // Two groups can share a kind, whose deleted routes must not return with an earlier read.
        routes.refused_kinds.retain(|it| !listed_kinds.contains(it));
        routes
    }

    fn note_failure(&mut self, what: &'static str, error: ApiError) {
        if !error.is_refusal() && !matches!(error, ApiError::NotFound(_)) {
            self.failed.push((what, error));
        }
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
