//! Tells whether the start of the chart's pre-delete Job means an uninstall.
//!
//! Helm creates the Job only when it removes zonewise, and deletes an older one first. To kubectl or Flux's
//! kustomize-controller, a hook is an ordinary object, which they create at every install and sync.

use k8s_openapi::api::batch::v1::Job;
use kube::{Api, Client, ResourceExt as _};

use zonewise_client::api::{ApiError, call};

/// Whether Helm created this Job of the client's namespace.
///
/// The field manager is `helm` for Helm 3 and 4, and `helm-controller` for Flux. By default, Helm's library takes the name
/// of its program, such as `terraform-provider-helm`.
pub(crate) async fn is_created_by_helm(client: Client, job: &str) -> Result<bool, ApiError> {
    let jobs = Api::<Job>::default_namespaced(client);
    let job = call(jobs.get(job)).await?;
    let entries = job.managed_fields().iter();
    let mut managers = entries.filter_map(|entry| entry.manager.as_deref());
    Ok(managers.any(|manager| manager.contains("helm")))
}
