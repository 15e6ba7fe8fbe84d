//! Checks whether the cluster's data plane follows zone hints. docs/data-planes.md has the rules and their sources.

mod agent;
mod calico;
mod cilium;
#[cfg(test)]
mod tests;

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::api::ListParams;
use kube::{Api, Client};

use self::agent::{Agent, UNVERSIONED};
use super::api_groups::ApiGroups;
use super::opt_ins::OptIns;
use super::report::{Finding, not_checked, ok, warning};
use zonewise_client::api::for_each;
use zonewise_client::docs::doc_url;
use zonewise_core::words;

const SOURCES: &str = doc_url!("data-planes.md#data-planes");

/// Reports which data plane serves ClusterIPs and whether it follows zone hints.
///
/// zonewise ignores a slice if its `endpointslice.kubernetes.io/managed-by` label is in `ignored_managers`.
pub(super) async fn check(
    client: &Client,
    groups: &ApiGroups,
    opt_ins: &OptIns,
    ignored_managers: &[String],
) -> Finding {
    let mut daemon_sets = Vec::new();
    let all: Api<DaemonSet> = Api::all(client.clone());
    let listed = for_each(&all, ListParams::default(), |one| {
        daemon_sets.push(Agent::of(one));
    });
    match listed.await {
        Ok(()) => by_daemon_sets(client, &daemon_sets, opt_ins, ignored_managers).await,
        Err(_) if groups.has("cilium.io") => warning(
            "the API server has the group cilium.io, so Cilium may serve ClusterIPs; DaemonSets can't be listed",
            concat!(
                "grant list on daemonsets.apps and run the check again: ",
                doc_url!("security.md#check-and-the-helm-test")
            ),
        ),
        Err(error) => not_checked(&error, "list daemonsets.apps"),
    }
}

/// Identifies the data plane by the names of the DaemonSets, and checks it.
async fn by_daemon_sets(
    client: &Client,
    agents: &[Agent],
    opt_ins: &OptIns,
    ignored_managers: &[String],
) -> Finding {
    // The prefix also matches kube-proxy-ds and kube-proxy-windows.
    let has_kube_proxy = agents
        .iter()
        .any(|agent| agent.name.starts_with("kube-proxy"));
    let finding = match replacement(client, agents, has_kube_proxy, opt_ins).await {
        // The warning about ignored slices concerns only kube-proxy.
        Some(finding) if !has_kube_proxy => return finding,
        Some(finding) => finding,
        None if has_kube_proxy => ok("kube-proxy, which follows zone hints"),
        None => warning(
            "no DaemonSet of a known data plane, so it is unknown whether zone hints are followed",
            format!(
                "ignore this if kube-proxy runs as a static pod or inside the node agent, as in k3s; otherwise see {SOURCES}"
            ),
        ),
    };
    if ignored_managers.is_empty() {
        return finding;
    }
    finding.and(ignored_slices(ignored_managers))
}

/// Checks kube-proxy's replacement, such as Cilium. It serves ClusterIPs for pods even if kube-proxy also runs.
async fn replacement(
    client: &Client,
    agents: &[Agent],
    has_kube_proxy: bool,
    opt_ins: &OptIns,
) -> Option<Finding> {
    let named = |name: &str| agents.iter().find(|agent| agent.name == name);
    if let Some(agent) = named("cilium") {
        Some(cilium::check(client, agent, has_kube_proxy, opt_ins).await)
    } else if named("anetd").is_some() {
        Some(warning(
            "anetd (GKE Dataplane V2) serves ClusterIPs; its documentation does not say whether it follows zone hints",
            format!(
                "measure the traffic between zones before and after you opt a Service in; see {SOURCES}"
            ),
        ))
    } else if named("ovnkube-node").is_some() {
        Some(warning(
            "OVN-Kubernetes serves ClusterIPs and ignores zone hints",
            concat!(
                "opt in only Services whose clients use a proxy that follows hints, such as Linkerd; see ",
                doc_url!("data-planes.md#ingress-controllers-and-meshes")
            ),
        ))
    } else if let Some(agent) = named("antrea-agent") {
        Some(antrea(agent))
    } else if let Some(agent) = named("kube-router")
        && !agent.has_argument("--run-service-proxy=false")
    {
        Some(warning(
            "kube-router serves ClusterIPs and ignores zone hints",
            format!(
                "run kube-proxy, and kube-router with --run-service-proxy=false; see {SOURCES}"
            ),
        ))
    } else {
        calico::check(client, named("calico-node")?).await
    }
}

/// Antrea follows hints by default since 1.12, and needs no annotation on the Service since 2.2.
fn antrea(agent: &Agent) -> Finding {
    let served = "AntreaProxy serves ClusterIPs for pods and";
    let behavior = match agent.version() {
        Some(version) if version >= [2, 2, 0] => {
            return ok(format!("{served} follows zone hints by default"));
        }
        Some(version) if version >= [1, 12, 0] => {
            "follows zone hints only for Services with topology-mode: Auto"
        }
        Some(_) => "ignores zone hints by default",
        None => UNVERSIONED,
    };
    let advice = format!("run Antrea 2.2 or newer; see {SOURCES}");
    warning(format!("{served} {behavior}"), advice)
}

/// The warning for slices that zonewise ignores. They get no hints, but kube-proxy still reads them.
fn ignored_slices(managers: &[String]) -> Finding {
    let names = words::short_list(managers);
    warning(
        format!(
            "kube-proxy also reads the slices that zonewise ignores (managed by {names}): it ignores all hints of a \
             Service with ready endpoints in such a slice"
        ),
        "remove --ignored-slice-managers, unless kube-proxy serves no Service with such slices",
    )
}
