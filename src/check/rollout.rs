//! Checks that the Deployment has rolled out. Until then the old replicas answer, so all other checks can pass.

use k8s_openapi::api::apps::v1::Deployment;
use kube::{Api, Client, ResourceExt as _};
use zonewise_client::finding::{Finding, Outage, failed_read, failure, inconclusive, ok, warning};

use super::Options;
use crate::replicas::Installation;
use crate::replicas::installed::{Installed, SearchError};

const ASK_KUBECTL: &str =
    "run kubectl rollout status for zonewise, as a user who may read its Deployment";

/// An unfinished rollout is a failure only with `--wait`, because zonewise still works. `None` if the Deployment is absent or
/// forbidden, and nobody waits for it. If the webhook `has_url`, zonewise may run outside the cluster.
pub(super) async fn check(
    client: &Client,
    options: &Options<'_>,
    found: &Result<Option<Installed>, SearchError>,
    has_url: bool,
) -> Option<Finding> {
    let is_awaited = options.wait.is_some();
    let Installation {
        namespace,
        selector,
    } = &options.search.installation;
    let finding = match found {
        Ok(Some(Installed {
            deployment: Some(deployment),
            ..
        })) => judge(deployment, is_awaited),
        Err(error) if error.is_failed_read() && is_awaited => {
            failure(error.to_string(), ASK_KUBECTL)
        }
        Err(error) if error.is_failed_read() => failed_read(error),
        _ if !is_awaited => return None,
        Err(error) => inconclusive(error, ASK_KUBECTL),
        Ok(Some(pod)) => {
            let installation = Installation {
                namespace: pod.namespace.clone(),
                selector: selector.clone(),
            };
            of_pods(client, &installation).await
        }
        Ok(None) if has_url => without_deployment(),
        Ok(None) => inconclusive(
            format!("found no Deployment with {selector} in namespace {namespace}"),
            "install zonewise, or pass its --namespace and --zonewise-selector",
        ),
    };
    Some(finding)
}

/// The search found only pods. Either their Deployment is forbidden, or something else runs them.
async fn of_pods(client: &Client, installation: &Installation) -> Finding {
    let deployments = Api::<Deployment>::namespaced(client.clone(), &installation.namespace);
    if let Err(error) = installation.list(deployments).await {
        return inconclusive(error.with_remedy("list deployments.apps"), ASK_KUBECTL);
    }
    match installation.ready(client).await {
        Ok(_) => without_deployment(),
        Err(error) => inconclusive(error, "run the check again once a replica is ready"),
    }
}

fn without_deployment() -> Finding {
    warning(
        "not checked: found no Deployment of zonewise",
        "wait for the rollout with the tool that runs zonewise",
    )
}

fn judge(deployment: &Deployment, is_awaited: bool) -> Finding {
    let namespace = deployment.namespace().unwrap_or_default();
    let name = format!("Deployment {namespace}/{}", deployment.name_any());
    let Some(why) = unfinished(deployment) else {
        return ok(format!("{name} has rolled out"));
    };
    let mut message = format!("{name} has not rolled out: {why}");
    let mut advice = format!(
        "run kubectl -n {namespace} describe replicasets,pods, and look for an image that can't be pulled, a quota, or a \
         pod that is not ready"
    );
    match progress_reason(deployment) {
        Some("ProgressDeadlineExceeded") => message.push_str(", and its deadline has passed"),
        Some("DeploymentPaused") => {
            message.push_str(", and it is paused");
            advice = format!(
                "run kubectl -n {namespace} rollout resume deployment/{}",
                deployment.name_any()
            );
        }
        _ => {}
    }
    let finding = if is_awaited {
        failure(message, advice)
    } else {
        warning(message, advice)
    };
    // Waiting for pods does not end a pause.
    if progress_reason(deployment) == Some("DeploymentPaused") {
        return finding;
    }
    finding.in_outage(Outage::Symptom("the Deployment has not rolled out"))
}

fn progress_reason(deployment: &Deployment) -> Option<&str> {
    let conditions = deployment.status.as_ref()?.conditions.as_ref()?;
    let progress = conditions.iter().find(|it| it.type_ == "Progressing")?;
    progress.reason.as_deref()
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
