//! Tells whether zonewise is uninstalled, so that the cleanup Job may strip.
//!
//! The start of the Job proves nothing: to kubectl or Flux's kustomize-controller, a hook is an
//! ordinary object, which they create at every install and sync.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use zonewise_client::api::{ApiError, call};
use zonewise_client::webhook_configuration::{self, DOMAIN, Kind};

/// Names an object that shows an installation: this Deployment of the client's namespace, or any
/// mutating webhook of zonewise. A slice does not record which installation set its hints.
pub(crate) async fn find_installation(
    client: &Client,
    deployment: &str,
) -> Result<Option<String>, ApiError> {
    let configurations = webhook_configuration::api(client, Kind::Mutating);
    for configuration in call(configurations.list(&ListParams::default())).await? {
        let mut webhooks = configuration.webhooks.iter();
        let is_of_zonewise = webhooks.any(|webhook| webhook.name.ends_with(DOMAIN));
        // After `helm uninstall --cascade=foreground`, deleted objects stay for a moment.
        if is_of_zonewise && configuration.metadata.deletion_timestamp.is_none() {
            let name = configuration.name_any();
            return Ok(Some(format!("MutatingWebhookConfiguration {name}")));
        }
    }

    let deployments = Api::<Deployment>::default_namespaced(client.clone());
    match call(deployments.get(deployment)).await {
        Ok(found) if found.metadata.deletion_timestamp.is_none() => {
            Ok(Some(format!("Deployment {deployment}")))
        }
        Ok(_) | Err(ApiError::NotFound(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether a pod with these labels may still run in the client's namespace.
pub(crate) async fn has_replicas(client: &Client, selector: &str) -> Result<bool, ApiError> {
    let pods = Api::<Pod>::default_namespaced(client.clone());
    let running = ListParams::default()
        .labels(selector)
        .fields("status.phase!=Succeeded,status.phase!=Failed");
    Ok(!call(pods.list(&running)).await?.items.is_empty())
}
