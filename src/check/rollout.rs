//! Checks that the Deployment has rolled out. Until then the old replicas answer, so all other checks can pass.

use k8s_openapi::api::apps::v1::Deployment;
use kube::{Client, ResourceExt as _};

use super::report::{Finding, Outage, failure, ok, warning};
use crate::replicas::installed::{Installed, Search, SearchError};

const ASK_KUBECTL: &str =
    "run kubectl rollout status for zonewise, as a user who may read its Deployment";

/// An unfinished rollout is a failure only if it `is_awaited`, because zonewise still works. `None` if no Deployment is read, and
/// nobody waits for it.
pub(super) async fn check(client: &Client, search: &Search, is_awaited: bool) -> Option<Finding> {
    let unread = match search.run(client).await {
        Ok(Some(Installed {
            deployment: Some(deployment),
            ..
        })) => return Some(judge(&deployment, is_awaited)),
        Ok(_) => warning(
            "not checked: found no Deployment of zonewise that you may read",
            ASK_KUBECTL,
        ),
        Err(error) => failed_search(&error),
    };
    if !is_awaited {
        return None;
    }
    Some(unread)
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

/// An error that may pass is a failure, so that the wait goes on.
fn failed_search(error: &SearchError) -> Finding {
    match error {
        SearchError::Elsewhere(error) => failed_search(error),
        SearchError::ListAll(_) | SearchError::Instead(_) | SearchError::List { .. } => {
            failure(error.to_string(), ASK_KUBECTL)
        }
        SearchError::Forbidden(_) | SearchError::Several { .. } => {
            warning(format!("not checked: {error}"), ASK_KUBECTL)
        }
    }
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
