//! Switches an installation off, so that stripped hints do not return.

use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::apps::v1::Deployment;
use kube::Client;
use kube::api::{Api, ApiResource, DeleteParams, DynamicObject, Patch, PatchParams};
use serde_json::json;

use zonewise_client::api::{ApiError, call};

/// Deletes both webhook configurations, and scales the Deployment to 0. Either is enough, so every step runs even after
/// a failure. `report` gets each step and its result.
pub(crate) async fn switch_off(
    client: Client,
    configuration: &str,
    deployment: &str,
    mut report: impl FnMut(&str, Result<(), ApiError>),
) {
    for resource in [
        ApiResource::erase::<MutatingWebhookConfiguration>(&()),
        ApiResource::erase::<ValidatingWebhookConfiguration>(&()),
    ] {
        let configurations = Api::<DynamicObject>::all_with(client.clone(), &resource);
        let deleted = call(configurations.delete(configuration, &DeleteParams::default())).await;
        let step = format!("delete {} {configuration}", resource.kind);
        report(&step, deleted.map(drop));
    }
    let deployments = Api::<Deployment>::default_namespaced(client);
    let zero = Patch::Merge(json!({"spec": {"replicas": 0}}));
    let scaled = call(deployments.patch_scale(deployment, &PatchParams::default(), &zero)).await;
    report(
        &format!("scale Deployment {deployment} to 0"),
        scaled.map(drop),
    );
}
