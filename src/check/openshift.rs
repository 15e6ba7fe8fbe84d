//! Checks that OpenShift lets the replicas change hints.
//!
//! OpenShift refuses a write that changes the endpoints of a slice with pod addresses, unless the user may create
//! `endpointslices/restricted`. It compares the endpoints after the webhook has set their hints.

use std::collections::BTreeSet;

use k8s_openapi::api::authorization::v1::{ResourceAttributes, SubjectAccessReview};
use k8s_openapi::api::core::v1::Pod;
use kube::api::PostParams;
use kube::{Api, Client};

use super::api_groups::ApiGroups;
use crate::replicas::Installation;
use zonewise_client::api::{ApiError, call};
use zonewise_client::finding::{Finding, ok, warning};

const NEEDS: &str = "OpenShift requires permission to create endpointslices/restricted";

/// Returns `None` on other platforms. The check's own permissions are optional, so their absence is no warning.
pub(super) async fn check(
    client: &Client,
    groups: &ApiGroups,
    installation: &Installation,
) -> Option<Finding> {
    if !groups.has("security.openshift.io") {
        return None;
    }
    match check_replicas(client, installation).await {
        Ok(finding) => Some(finding),
        Err(error) => {
            let finding = ok(format!("{NEEDS}; not checked: {error}"));
            Some(finding.lacking("the permissions of the replicas", Some(&error)))
        }
    }
}

/// Checks the permission for each ServiceAccount that a pod of the installation uses.
async fn check_replicas(client: &Client, installation: &Installation) -> Result<Finding, ApiError> {
    let Installation {
        namespace,
        selector,
    } = installation;
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    let pods = installation.list(api).await?.into_iter();
    let accounts: BTreeSet<_> = pods
        .filter_map(|pod| pod.spec?.service_account_name)
        .collect();
    if accounts.is_empty() {
        return Ok(ok(format!(
            "{NEEDS}; not checked: no pod with {selector} in namespace {namespace}"
        )));
    }
    for account in accounts {
        let may =
            async |verb, subresource| may(client, namespace, &account, verb, subresource).await;
        // Without its controller, zonewise writes no slices.
        if may("patch", None).await? && !may("create", Some("restricted")).await? {
            return Ok(warning(
                format!(
                    "{NEEDS}, which the ServiceAccount {account} lacks, so zonewise can't repair or remove hints"
                ),
                "set rbac.openShift=true in the chart's values, or add that rule to zonewise's ClusterRole",
            ));
        }
    }
    Ok(ok(format!(
        "{NEEDS}; each replica that patches slices has it"
    )))
}

/// Whether the ServiceAccount has a permission for the slices of all namespaces.
async fn may(
    client: &Client,
    namespace: &str,
    account: &str,
    verb: &str,
    subresource: Option<&str>,
) -> Result<bool, ApiError> {
    let mut review = SubjectAccessReview::default();
    review.spec.user = Some(format!("system:serviceaccount:{namespace}:{account}"));

    // The API server does not look up the user's groups, so the review names those of every ServiceAccount.
    review.spec.groups = Some(vec![
        "system:authenticated".to_owned(),
        "system:serviceaccounts".to_owned(),
        format!("system:serviceaccounts:{namespace}"),
    ]);
    review.spec.resource_attributes = Some(ResourceAttributes {
        verb: Some(verb.to_owned()),
        group: Some("discovery.k8s.io".to_owned()),
        resource: Some("endpointslices".to_owned()),
        subresource: subresource.map(str::to_owned),
        ..ResourceAttributes::default()
    });
    let reviews: Api<SubjectAccessReview> = Api::all(client.clone());
    let review = call(reviews.create(&PostParams::default(), &review)).await?;
    Ok(review.status.is_some_and(|status| status.allowed))
}
