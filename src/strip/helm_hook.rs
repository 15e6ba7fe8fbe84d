//! Tells whether the start of the chart's pre-delete Job means an uninstall.
//!
//! Helm creates the Job only when it removes zonewise, and deletes an older one first. To kubectl or Flux's
//! kustomize-controller, a hook is an ordinary object, which they create at every install and sync.

use k8s_openapi::api::batch::v1::Job;
use kube::{Api, Client, ResourceExt as _};

use zonewise_client::api::{ApiError, call};

/// Whether Helm created this Job of the client's namespace.
pub(crate) async fn is_created_by_helm(client: Client, job: &str) -> Result<bool, ApiError> {
    let jobs = Api::<Job>::default_namespaced(client);
    let job = call(jobs.get(job)).await?;
    let entries = job.managed_fields().iter();
    let mut managers = entries.filter_map(|entry| entry.manager.as_deref());
    Ok(managers.any(runs_hooks))
}

/// Whether a field manager creates a pre-delete hook only at an uninstall.
///
/// The manager is `helm` for Helm 3 and 4, and `helm-controller` for Flux. By default, Helm's library takes the name of its
/// program, such as `terraform-provider-helm`. Zarf makes templates even of plain manifests, so Helm finds their hooks.
///
/// Fleet's `fleetagent` also embeds Helm, but does not qualify. It adds plain manifests and the output of Kustomize in a
/// post-renderer. Up to Fleet 0.14, that runs after Helm 3 has set the hooks aside, so an install creates such a Job.
fn runs_hooks(manager: &str) -> bool {
    manager.contains("helm") || manager == "zarf"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tools_that_never_install_a_hook_may_remove_zonewise() {
        for manager in ["helm", "helm-controller", "terraform-provider-helm", "zarf"] {
            assert!(runs_hooks(manager), "{manager}");
        }
        for manager in ["fleetagent", "kubectl", "argocd-controller", ""] {
            assert!(!runs_hooks(manager), "{manager}");
        }
    }
}
