//! Checks Cilium's setting for zone hints, its version, and whether it sees the opt-ins.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};

use super::agent::Agent;
use crate::check::opt_ins::{ANNOTATE, OptIns, Standard};
use crate::check::report::count_and_list;
use crate::check::report::{Finding, not_checked, ok, warning};
use zonewise_client::api::{ApiError, call};
use zonewise_client::docs::doc_url;

const CILIUM_CONFIG: &str = "cilium-config";
pub(super) const SERVICE_TOPOLOGY: &str = "enable-service-topology";

/// The only version that does not fall back to all endpoints if no hint names a client's zone.
const WITHOUT_FALLBACK: [u32; 3] = [1, 18, 0];

/// From this version, Cilium follows hints only if the Service asks for them in a way that Kubernetes defines.
const READS_SERVICES: [u32; 2] = [1, 18];

/// From this version, `PreferSameZone` is such a way.
const READS_PREFER_SAME_ZONE: [u32; 2] = [1, 20];

pub(super) async fn check(
    client: &Client,
    agent: &Agent,
    has_kube_proxy: bool,
    opt_ins: &OptIns,
) -> Finding {
    let version = agent.version();
    let mut finding = setting(client, &agent.namespace, has_kube_proxy).await;
    if version == Some(WITHOUT_FALLBACK) {
        // Comes first, because the advice for the setting would cause the outage.
        let outage = warning(
            "where Cilium 1.18.0 follows zone hints, it refuses connections from a zone that no hint names",
            concat!(
                "upgrade Cilium to 1.18.1 or newer before you enable hints or opt a Service in; see ",
                doc_url!("data-planes.md#cilium")
            ),
        );
        finding = outage.and(finding);
    } else if version.is_none() && agent.container.image.is_some() {
        finding = finding.noting("its image tag has no version, so check that it is not 1.18.0");
    }

    // An unknown version counts as a new one.
    let minor = version.map(|[major, minor, _]| [major, minor]);
    let is_at_least = |first| minor.is_none_or(|minor| minor >= first);
    if !is_at_least(READS_SERVICES) {
        return finding;
    }
    let is_unseen = |service: &Standard| match service.traffic_distribution.as_deref() {
        Some("PreferClose") => false,
        Some("PreferSameZone") if is_at_least(READS_PREFER_SAME_ZONE) => false,
        _ => !service.is_annotated,
    };
    match opt_ins.matching(is_unseen).await {
        Ok(unseen) if unseen.is_empty() => finding.noting(&format!(
            "Cilium does not read zonewise.dev/heuristic, so to opt in, {ANNOTATE}"
        )),
        Ok(unseen) => finding.and(warning(
            format!(
                "Cilium does not see the opt-in, and so ignores the hints, of {}",
                count_and_list(&unseen)
            ),
            ANNOTATE,
        )),
        Err(_) => finding
            .noting("Services can't be listed, so it is unknown whether Cilium sees each opt-in"),
    }
}

/// Checks that Cilium's ConfigMap turns on `enable-service-topology`.
async fn setting(client: &Client, namespace: &str, has_kube_proxy: bool) -> Finding {
    let config = format!("ConfigMap {CILIUM_CONFIG} in namespace {namespace}");
    let (served, follows) = if has_kube_proxy {
        let served = "Cilium runs beside kube-proxy and serves ClusterIPs for pods";
        (served, "; both follow")
    } else {
        ("Cilium serves ClusterIPs", " and follows")
    };
    let config_maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let data = match call(config_maps.get(CILIUM_CONFIG)).await {
        Ok(found) => found.data.unwrap_or_default(),
        Err(ApiError::NotFound(_)) => {
            return warning(
                format!("{served}; there is no {config}, so it may ignore zone hints"),
                format!("check that the agents run with --{SERVICE_TOPOLOGY}"),
            );
        }
        Err(error) => return not_checked(&error, &format!("get the {config}")).about(served),
    };
    let found = match data.get(SERVICE_TOPOLOGY).map(String::as_str) {
        Some("true") => {
            let because = format!("{SERVICE_TOPOLOGY} is \"true\" in the {config}");
            return ok(format!("{served}{follows} zone hints: {because}"));
        }
        Some(value) => format!("{SERVICE_TOPOLOGY} is {value:?} in the {config}"),
        None => format!("the {config} has no {SERVICE_TOPOLOGY}"),
    };
    warning(
        format!("{served}, but ignores zone hints: {found}"),
        format!(
            "set loadBalancer.serviceTopology=true in Cilium's Helm values, then restart the agents: kubectl -n {namespace} \
             rollout restart daemonset/cilium"
        ),
    )
}
