//! Finds out whether an installation can isolate a zone.

use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::join_all;
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};
use serde::Deserialize;
use zonewise_client::api::{ApiError, call};
use zonewise_client::status_api::summary::ReplicaIdentity;

use crate::replicas::{Installation, ReplicaPod, other_version};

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

/// Fails if a replica says that it can't isolate. A replica that does not answer is no obstacle.
/// Returns a warning if none answers, or if one has another version.
pub(crate) async fn check_replicas(
    client: &Client,
    installation: &Installation,
) -> Result<Option<String>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Summary {
        replica: ReplicaIdentity,
        can_isolate: bool,
    }
    let unchecked =
        |why: &str| format!("not checked whether the replicas can isolate a zone: {why}");
    let ask = async |pod: ReplicaPod| {
        let summary = pod.json::<Summary>("/api/v1/summary");
        let summary = tokio::time::timeout(ANSWER_TIMEOUT, summary)
            .await
            .ok()?
            .ok()?;
        Some((pod.name, summary))
    };
    let pods = match installation.ready(client).await {
        Ok(pods) => pods,
        Err(error) => return Ok(Some(unchecked(&error.to_string()))),
    };
    let answers = join_all(pods.into_iter().map(ask)).await;
    let answers: Vec<_> = answers.into_iter().flatten().collect();
    if answers.is_empty() {
        return Ok(Some(unchecked("none answers")));
    }
    if let Some((name, _)) = answers.iter().find(|(_, summary)| !summary.can_isolate) {
        bail!(
            "pod {name} does not know its own Namespace, so it ignores an isolation; pass \
             --own-service to zonewise serve, as the chart does"
        );
    }
    let mut versions = answers.iter();
    let other = versions.find_map(|(name, summary)| other_version(name, &summary.replica));
    Ok(other.map(|(problem, advice)| format!("{problem}; {advice}")))
}
