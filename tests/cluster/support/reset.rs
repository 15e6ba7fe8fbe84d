//! Empties a control plane for the next test, which takes far less CPU than starting another.

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};

use super::wait::eventually;

/// What tests create outside their own namespaces, owners first. The selectors spare Kubernetes' own objects.
const COLLECTIONS: [&str; 23] = [
    "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings",
    "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies",
    "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
    "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
    "/apis/apiregistration.k8s.io/v1/apiservices?labelSelector=!kube-aggregator.kubernetes.io/automanaged",
    "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings?labelSelector=!kubernetes.io/bootstrapping",
    "/apis/rbac.authorization.k8s.io/v1/clusterroles?labelSelector=!kubernetes.io/bootstrapping",
    "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings",
    "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles",
    "/apis/apps/v1/namespaces/default/deployments",
    "/apis/apps/v1/namespaces/default/replicasets",
    "/api/v1/namespaces/default/services?fieldSelector=metadata.name!=kubernetes",
    "/api/v1/namespaces/kube-system/services",
    "/api/v1/namespaces/default/endpoints?fieldSelector=metadata.name!=kubernetes",
    "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?fieldSelector=metadata.name!=kubernetes",
    "/api/v1/namespaces/default/pods?gracePeriodSeconds=0",
    "/apis/kwok.x-k8s.io/v1alpha1/namespaces/default/portforwards",
    "/api/v1/nodes",
    "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases",
    "/apis/coordination.k8s.io/v1/namespaces/kube-public/leases",
    "/apis/coordination.k8s.io/v1/namespaces/default/leases",
    "/api/v1/namespaces/kube-system/events",
    "/api/v1/namespaces/default/events",
];

/// Deletes [`COLLECTIONS`], the test's namespaces, and the annotations of the namespace `default`.
pub async fn delete_leftovers(client: &Client) {
    let namespaces: Api<Namespace> = Api::all(client.clone());
    // A controller may create an object again before it notices that the owner is gone.
    eventually("a round of deletions finds nothing", async || {
        let mut found = 0;
        for path in COLLECTIONS {
            found += delete_collection(client, path).await?;
        }
        if found > 0 {
            return Err(format!("it found {found} objects"));
        }
        Ok(())
    })
    .await;

    let patch = Patch::Merge(json!({"metadata": {"annotations": null}}));
    let patched = namespaces
        .patch("default", &PatchParams::default(), &patch)
        .await;
    patched.expect("the Namespace is patched");

    eventually("the test's namespaces are gone", async || {
        let all = namespaces.list(&ListParams::default()).await;
        let all = all.map_err(|error| error.to_string())?;
        let mut left: Vec<String> = all.iter().map(Namespace::name_any).collect();
        left.retain(|name| name != "default" && !name.starts_with("kube-"));
        for name in &left {
            // This fails if the namespace has just gone. The next round shows whether it stays.
            let _ = namespaces.delete(name, &DeleteParams::default()).await;
            // Without their nodes, pods would never finish terminating.
            let pods = format!("/api/v1/namespaces/{name}/pods?gracePeriodSeconds=0");
            delete_collection(client, &pods).await?;
        }
        if !left.is_empty() {
            return Err(format!("{left:?} are left"));
        }
        Ok(())
    })
    .await;
}

/// Returns the number of deleted objects.
async fn delete_collection(client: &Client, path: &str) -> Result<usize, String> {
    let request = hyper::Request::delete(path).body(Vec::new());
    let deleted = client
        .request::<Value>(request.expect("a valid path"))
        .await;
    let deleted = deleted.map_err(|error| format!("{path}: {error}"))?;
    Ok(deleted["items"].as_array().map_or(0, Vec::len))
}
