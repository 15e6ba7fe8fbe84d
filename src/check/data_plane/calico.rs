//! Checks whether Calico serves ClusterIPs, and whether its version follows zone hints.

use kube::api::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client};

use super::agent::{Agent, UNVERSIONED};
use crate::check::report::{Finding, not_checked, ok, warning};
use zonewise_client::api::{ApiError, call};
use zonewise_client::docs::doc_url;

/// Returns `None` if eBPF is off, because Calico then leaves Services to kube-proxy.
pub(super) async fn check(client: &Client, agent: &Agent) -> Option<Finding> {
    let served = "Calico with eBPF serves ClusterIPs and";
    let version = agent.version();
    // Versions 3.31.0 to 3.31.4 ignore hints, and older ones need an annotation. docs/data-planes.md has the sources.
    let follows = version.is_some_and(|version| version >= [3, 31, 5]);
    // This describes only the versions that do not follow hints.
    let behavior = match version {
        Some([3, 31, _]) => "ignores zone hints",
        Some(_) => {
            "follows zone hints only for Services with topology-mode: Auto; a zone without a hint can't reach them"
        }
        None => UNVERSIONED,
    };
    Some(match (uses_ebpf(client, agent).await, follows) {
        (Ok(false), _) => return None,
        (Ok(true), true) => ok(format!("{served} follows zone hints")).noting(
            "it needs topology-mode: Auto, whose hints can overload pods while zonewise is down",
        ),
        (Ok(true), false) => warning(
            format!("{served} {behavior}"),
            concat!(
                "run Calico 3.31.5 or newer; see ",
                doc_url!("data-planes.md#calico-with-ebpf")
            ),
        ),
        (Err(_), true) => ok("kube-proxy or Calico with eBPF; both follow zone hints"),
        (Err(error), false) => not_checked(&error, "get the FelixConfiguration default")
            .about("Calico may ignore zone hints if it uses eBPF"),
    })
}

/// Felix's environment takes precedence over its FelixConfiguration.
async fn uses_ebpf(client: &Client, agent: &Agent) -> Result<bool, ApiError> {
    let mut variables = agent.container.env.iter().flatten();
    if let Some(variable) = variables.find(|variable| variable.name == "FELIX_BPFENABLED")
        && let Some(value) = &variable.value
    {
        return Ok(value.eq_ignore_ascii_case("true"));
    }
    let kind = GroupVersionKind::gvk("crd.projectcalico.org", "v1", "FelixConfiguration");
    let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&kind));
    let configuration = call(api.get_opt("default")).await?;
    Ok(configuration.is_some_and(|felix| felix.data["spec"]["bpfEnabled"] == true))
}
