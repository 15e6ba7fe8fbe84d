//! Checks that the Deployment has rolled out. Until then the old replicas answer, so all other checks can pass.

use k8s_openapi::api::apps::v1::Deployment;
use kube::{Client, ResourceExt as _};

use super::report::{Finding, failure, ok, warning};
use crate::replicas::installed::Search;

/// `None` if no Deployment is found. An unfinished rollout is a failure only if it `is_awaited`, because zonewise still works.
pub(super) async fn check(client: &Client, search: &Search, is_awaited: bool) -> Option<Finding> {
    let deployment = search.run(client).await.ok()??.deployment?;
    let namespace = deployment.namespace().unwrap_or_default();
    let name = format!("Deployment {namespace}/{}", deployment.name_any());
    let Some(why) = unfinished(&deployment) else {
        return Some(ok(format!("{name} has rolled out")));
    };
    let message = format!("{name} has not rolled out: {why}");
    let advice = format!(
        "run kubectl -n {namespace} describe replicasets,pods, and look for an image that can't be pulled, a quota, or a \
         pod that is not ready"
    );
    if is_awaited {
        Some(failure(message, advice))
    } else {
        Some(warning(message, advice))
    }
}

/// What the rollout waits for, by the rule of `kubectl rollout status`.
fn unfinished(deployment: &Deployment) -> Option<String> {
    let status = deployment.status.clone().unwrap_or_default();
    let spec = deployment.spec.as_ref();
    let wanted = spec.and_then(|spec| spec.replicas).unwrap_or(1);
    let all = status.replicas.unwrap_or(0);
    let updated = status.updated_replicas.unwrap_or(0);
    let available = status.available_replicas.unwrap_or(0);

    if status.observed_generation < deployment.metadata.generation {
        Some("Kubernetes has not seen its latest change".to_owned())
    } else if updated < wanted {
        Some(format!("{updated} of {wanted} replicas are updated"))
    } else if all > updated {
        Some(format!("{} of {all} replicas are old", all - updated))
    } else if available < updated {
        Some(format!("{available} of {updated} replicas are available"))
    } else {
        None
    }
}
