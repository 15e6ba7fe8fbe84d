//! Checks that apply only before an installation.

use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview};
use kube::api::PostParams;
use kube::{Api, Client};
use zonewise_client::api::call;
use zonewise_client::finding::{Finding, failure, not_checked, ok, warning};
use zonewise_client::webhook_configuration::Kind;
use zonewise_hints::words;

use super::configuration;

/// What Helm creates with the chart's default values, as `resource.group`. Helm stores the release in a Secret.
const NAMESPACED: [&str; 7] = [
    "deployments.apps",
    "poddisruptionbudgets.policy",
    "rolebindings.rbac.authorization.k8s.io",
    "roles.rbac.authorization.k8s.io",
    "secrets",
    "serviceaccounts",
    "services",
];

const CLUSTER_SCOPED: [&str; 4] = [
    "clusterrolebindings.rbac.authorization.k8s.io",
    "clusterroles.rbac.authorization.k8s.io",
    "mutatingwebhookconfigurations.admissionregistration.k8s.io",
    "validatingwebhookconfigurations.admissionregistration.k8s.io",
];

/// A chart value omits these.
const POLICY: [&str; 2] = [
    "validatingadmissionpolicies.admissionregistration.k8s.io",
    "validatingadmissionpolicybindings.admissionregistration.k8s.io",
];

/// Checks that the user may create the chart's objects.
pub(super) async fn permissions(client: &Client, namespace: &str) -> Finding {
    let reviews: Api<SelfSubjectAccessReview> = Api::all(client.clone());
    let mut denied = Vec::new();
    let mut denies_policy = false;
    for name in CLUSTER_SCOPED.into_iter().chain(NAMESPACED).chain(POLICY) {
        let (resource, group) = name.split_once('.').unwrap_or((name, ""));
        let mut review = SelfSubjectAccessReview::default();
        review.spec.resource_attributes = Some(ResourceAttributes {
            verb: Some("create".to_owned()),
            group: Some(group.to_owned()),
            resource: Some(resource.to_owned()),
            namespace: if NAMESPACED.contains(&name) {
                Some(namespace.to_owned())
            } else {
                None
            },
            ..ResourceAttributes::default()
        });
        match call(reviews.create(&PostParams::default(), &review)).await {
            Ok(review) if review.status.as_ref().is_some_and(|status| status.allowed) => {}
            Ok(_) if POLICY.contains(&name) => denies_policy = true,
            Ok(_) => denied.push(resource),
            Err(error) => return not_checked(&error, "create selfsubjectaccessreviews"),
        }
    }
    let purpose = format!("for an installation in namespace {namespace}");
    if denied.is_empty() && denies_policy {
        return warning(
            "you may not create the chart's ValidatingAdmissionPolicy or its binding",
            "install as a cluster administrator, or set the chart value \
             certificates.selfManaged.admissionPolicy=false; with that value, or with other \
             certificates, ignore this warning",
        );
    }
    if denied.is_empty() {
        return ok(format!("you may create the objects {purpose}"));
    }
    failure(
        format!("you may not create {} {purpose}", denied.join(", ")),
        "install as a cluster administrator, and check that --namespace is correct",
    )
}

/// Reports the webhooks that already mutate slices.
pub(super) async fn webhooks(client: &Client) -> Finding {
    let all = match configuration::list(client, Kind::Mutating).await {
        Ok(all) => all,
        Err(error) => return not_checked(&error, "list mutatingwebhookconfigurations"),
    };
    let mut others = Vec::new();
    for one in &all {
        if configuration::has_zonewise_webhook(one) {
            return warning(
                format!(
                    "zonewise is already installed: see the MutatingWebhookConfiguration {}",
                    one.name()
                ),
                "upgrade that installation, or separate the two with namespace selectors",
            );
        }
        if one.webhooks.iter().any(configuration::covers_slices) {
            others.push(one.name());
        }
    }
    if others.is_empty() {
        return ok("no webhook mutates EndpointSlices");
    }
    warning(
        format!(
            "webhooks of {} can change hints",
            words::short_list(&others)
        ),
        "if they set hints, exclude the Services that you opt in from their rules or selectors",
    )
}
