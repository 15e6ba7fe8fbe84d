//! The end of a Deployment's rollout.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Client;
use kube::api::{Api, ListParams};

use super::objects::SERVICE_NAME;
use super::slices::{endpoints, is_ready};
use super::wait::{MAX_WAIT, while_it_progresses};

/// Waits until the Deployment `app` has only ready pods of its last template, and the Service `app` lists exactly those.
/// Returns the slices. Counting endpoints is not enough: old and new pods together can have the final counts.
pub async fn complete(client: &Client, namespace: &str, app: &str) -> Vec<EndpointSlice> {
    let deployments: Api<Deployment> = Api::namespaced(client.clone(), namespace);
    while_it_progresses(2 * MAX_WAIT, "the Deployment is rolled out", async || {
        let deployment = deployments.get(app).await.map_err(|e| e.to_string())?;
        let status = deployment.status.unwrap_or_default();
        if status.observed_generation != deployment.metadata.generation {
            return Err("its controller has not looked yet".to_owned());
        }
        let all = deployment.spec.and_then(|spec| spec.replicas);
        let counts = [
            status.replicas,
            status.updated_replicas,
            status.ready_replicas,
        ];
        (counts == [all; 3])
            .then_some(())
            .ok_or_else(|| format!("{counts:?}"))
    })
    .await;

    let pods: Api<Pod> = Api::namespaced(client.clone(), namespace);
    let slices: Api<EndpointSlice> = Api::namespaced(client.clone(), namespace);
    let labelled = |key| ListParams::default().labels(&format!("{key}={app}"));
    while_it_progresses(2 * MAX_WAIT, "the slices list all pods", async || {
        let pods = pods.list_metadata(&labelled("app")).await;
        let pods = pods.map_err(|error| error.to_string())?.items;
        let names: BTreeSet<_> = pods.into_iter().map(|pod| pod.metadata.name).collect();
        let slices = slices.list(&labelled(SERVICE_NAME)).await;
        let slices = slices.map_err(|error| error.to_string())?.items;
        let listed: BTreeSet<_> = endpoints(&slices)
            .map(|it| {
                it.target_ref
                    .as_ref()
                    .filter(|_| is_ready(it))?
                    .name
                    .clone()
            })
            .collect();
        (names == listed)
            .then_some(slices)
            .ok_or_else(|| format!("{} pods, {} endpoints", names.len(), listed.len()))
    })
    .await
}
