//! Finds out whether an installation can isolate a zone.

use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::join_all;
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};
use serde::Deserialize;

use crate::replicas::{Installation, ReplicaPod};
use zonewise_client::api::{ApiError, call};

/// A replica in the failing zone may never answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Fails if the namespace has neither a pod of zonewise nor its Lease. It passes if either can't be read.
pub(crate) async fn check_running(
    client: &Client,
    installation: &Installation,
    lease: &str,
) -> Result<()> {
    let Installation {
        namespace,
        selector,
    } = installation;
    let pods = installation.pods(client).await;
    let has_no_pod = pods.is_ok_and(|pods| pods.is_empty());
    if !has_no_pod {
        return Ok(());
    }
    // The selector may be wrong, or the pods may run elsewhere. So the check fails only if the Lease is missing too.
    let leases: Api<Lease> = Api::namespaced(client.clone(), namespace);
    match call(leases.get(lease)).await {
        Err(ApiError::NotFound(_)) => bail!(
            "zonewise does not run in namespace {namespace}: it has no pod with {selector}, and no Lease {lease}; pass \
             --zonewise-namespace or --zonewise-selector"
        ),
        _ => Ok(()),
    }
}

/// Fails if a replica says that it can't isolate. A replica that does not answer is no obstacle. If none
/// answers, returns why.
pub(crate) async fn check_replicas(
    client: &Client,
    installation: &Installation,
) -> Result<Option<String>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Summary {
        can_isolate: Option<bool>,
    }
    let check = async |pod: ReplicaPod| {
        let answer =
            tokio::time::timeout(ANSWER_TIMEOUT, pod.json::<Summary>("/api/v1/summary")).await;
        let name = &pod.name;
        let Ok(Ok(summary)) = answer else {
            return Ok(false);
        };
        match summary.can_isolate {
            Some(true) => Ok(true),
            Some(false) => bail!(
                "pod {name} does not know its own Namespace, so it ignores an isolation; pass --own-service to \
                 zonewise serve, as the chart does"
            ),
            None => bail!(
                "pod {name} runs a release that can't isolate a zone ({}); upgrade zonewise first",
                pod.image
            ),
        }
    };
    let pods = match installation.ready(client).await {
        Ok(pods) => pods,
        Err(error) => return Ok(Some(error.to_string())),
    };
    let mut has_answer = false;
    for answered in join_all(pods.into_iter().map(check)).await {
        has_answer |= answered?;
    }
    if has_answer {
        return Ok(None);
    }
    Ok(Some("none answers".to_owned()))
}
