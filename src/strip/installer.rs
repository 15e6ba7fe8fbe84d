//! Tells whether the start of the chart's pre-delete Job means an uninstall.
//!
//! Helm, also within Flux, and Argo CD create the Job only when they remove zonewise. To any other tool, a hook is an
//! ordinary object, which it creates at every install and sync. zonewise's own Service shows which tool installed it.

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::{Api, Client, ResourceExt as _};
use serde_json::Value;

use zonewise_client::api::{ApiError, call};

/// The annotations that Helm and Argo CD add to what they install. A rendered manifest has neither.
const MARKS: [&str; 2] = [
    "meta.helm.sh/release-name",
    "argocd.argoproj.io/tracking-id",
];

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Whether only tools that know hooks have installed `own_service`, which is `namespace/name`.
pub(crate) async fn knows_hooks(client: Client, own_service: &str) -> Result<bool, ApiError> {
    let (namespace, name) = own_service.split_once('/').unwrap_or_default();
    let services = Api::<Service>::namespaced(client, namespace);
    let service = match call(services.get(name)).await {
        Ok(service) => service,
        // A tool that applies objects in parallel may not have created it yet.
        Err(ApiError::NotFound(_)) => return Ok(false),
        Err(error) => return Err(error),
    };

    let annotations = service.annotations();
    let is_marked = MARKS.iter().any(|mark| annotations.contains_key(*mark));
    // The mark stays if someone moves from Helm to rendered manifests.
    let is_taken_over = service.managed_fields().iter().any(applied_without_mark);
    Ok(is_marked && !is_taken_over)
}

/// Whether this field manager applied the Service's manifest, on the client or on the server, and added no mark.
fn applied_without_mark(manager: &ManagedFieldsEntry) -> bool {
    let fields = manager.fields_v1.as_ref().map_or(&Value::Null, |it| &it.0);
    let annotations = &fields["f:metadata"]["f:annotations"];
    let owns = |annotation: &str| annotations.get(format!("f:{annotation}")).is_some();

    let is_server_side = manager.operation.as_deref() == Some("Apply");
    let owns_selector = fields["f:spec"].get("f:selector").is_some();
    let has_applied = owns(LAST_APPLIED) || (is_server_side && owns_selector);
    has_applied && !MARKS.into_iter().any(owns)
}
