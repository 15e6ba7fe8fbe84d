//! Checks whether the cluster's data plane follows zone hints. docs/data-planes.md has the rules and their sources.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ListParams, ObjectMeta};
use kube::{Api, Client};

use super::report::{Finding, not_checked, ok, warning};
use crate::api::{ApiError, call, for_each};
use zonewise_core::words;

const CILIUM_CONFIG: &str = "cilium-config";
const SERVICE_TOPOLOGY: &str = "enable-service-topology";

/// Reports which data plane serves ClusterIPs and whether it follows zone hints.
///
/// zonewise ignores a slice if its `endpointslice.kubernetes.io/managed-by` label is in `ignored_managers`.
pub(super) async fn check(client: &Client, ignored_managers: &[String]) -> Finding {
    let mut daemon_sets = Vec::new();
    let all: Api<DaemonSet> = Api::all(client.clone());
    let listed = for_each(&all, ListParams::default(), |one| {
        daemon_sets.push(one.metadata);
    });
    match listed.await {
        Ok(()) => by_daemon_sets(client, &daemon_sets, ignored_managers).await,
        // Every authenticated user can read the list of API groups.
        Err(error) => match call(client.list_api_groups()).await {
            Ok(groups) if groups.groups.iter().any(|g| g.name == "cilium.io") => warning(
                "the API server has the group cilium.io, so Cilium may serve ClusterIPs; DaemonSets can't be listed",
                "grant list on daemonsets.apps and run the check again (docs/check.md#permissions)",
            ),
            _ => not_checked(&error, "list daemonsets.apps"),
        },
    }
}

async fn by_daemon_sets(
    client: &Client,
    daemon_sets: &[ObjectMeta],
    ignored_managers: &[String],
) -> Finding {
    let named = |name: &str| {
        let mut all = daemon_sets.iter();
        all.find(|one| one.name.as_deref() == Some(name))
    };
    // The prefix also matches kube-proxy-ds and kube-proxy-windows.
    let mut all = daemon_sets.iter().filter_map(|one| one.name.as_deref());
    let has_kube_proxy = all.any(|name| name.starts_with("kube-proxy"));
    let mut others = vec!["kube-router", "antrea-agent", "ovnkube-node", "calico-node"];
    others.retain(|name| named(name).is_some());
    if let Some(agent) = named("cilium") {
        let namespace = agent.namespace.as_deref().unwrap_or_default();
        let cilium = cilium(client, namespace, has_kube_proxy).await;
        let ignored = ignored_slices(ignored_managers).filter(|_| has_kube_proxy);
        return match ignored {
            Some(ignored) => cilium.and(ignored),
            None => cilium,
        };
    }
    if named("anetd").is_some() {
        return warning(
            "anetd (GKE Dataplane V2) serves ClusterIPs; its documentation does not say whether it follows zone hints",
            "measure the traffic between zones before and after you opt a Service in; see docs/data-planes.md",
        );
    }
    if !has_kube_proxy && !others.is_empty() {
        let others = words::short_list(&others);
        return ok(format!(
            "no DaemonSet of kube-proxy; {others} may serve ClusterIPs: see docs/data-planes.md"
        ));
    }
    ignored_slices(ignored_managers).unwrap_or_else(|| {
        ok(if has_kube_proxy {
            "kube-proxy, which follows zone hints"
        } else {
            "no DaemonSet of a known data plane; kube-proxy also runs as a static pod or inside a node agent"
        })
    })
}

async fn cilium(client: &Client, namespace: &str, has_kube_proxy: bool) -> Finding {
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

/// Warns if zonewise ignores some slices. They get no hints, but kube-proxy still reads them.
fn ignored_slices(managers: &[String]) -> Option<Finding> {
    let names = words::short_list(managers);
    (!managers.is_empty()).then(|| {
        warning(
            format!(
                "kube-proxy also reads the slices that zonewise ignores (managed by {names}): it ignores all hints of a \
                 Service with ready endpoints in such a slice"
            ),
            "remove --ignored-slice-managers, unless kube-proxy serves no Service with such slices",
        )
    })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http_body_util::Full;
    use hyper::body::Bytes;
    use hyper::{Request, Response};
    use kube::Client;
    use kube::client::Body;
    use serde_json::{Value, json};

    use super::*;
    use crate::cli::check::report::Status;

    const DAEMON_SETS: &str = "/apis/apps/v1/daemonsets";
    const CONFIG: &str = "/api/v1/namespaces/kube-system/configmaps/cilium-config";

    fn status(code: u16, reason: &str) -> (u16, Value) {
        let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason,
            "code": code, "message": format!("scripted: {reason}")});
        (code, status)
    }

    fn not_found() -> (u16, Value) {
        status(404, "NotFound")
    }

    fn forbidden() -> (u16, Value) {
        status(403, "Forbidden")
    }

    fn config_map(data: &Value) -> (u16, Value) {
        let metadata = json!({"name": "cilium-config", "namespace": "kube-system"});
        let object =
            json!({"kind": "ConfigMap", "apiVersion": "v1", "metadata": metadata, "data": data});
        (200, object)
    }

    fn daemon_sets(names: &[&str]) -> (u16, Value) {
        let one = |name: &&str| json!({"metadata": {"name": name, "namespace": "kube-system"}});
        let items: Vec<Value> = names.iter().map(one).collect();
        (200, json!({"metadata": {}, "items": items}))
    }

    /// Runs the check against a fake API server that serves these paths and returns 404 for all others.
    async fn check_server<const N: usize>(
        answers: [(&'static str, (u16, Value)); N],
        ignored_managers: &[&str],
    ) -> Finding {
        let service = tower::service_fn(move |request: Request<Body>| {
            let answers = answers.clone();
            async move {
                let path = request.uri().path();
                let found = answers.into_iter().find(|(known, _)| *known == path);
                let (code, body) = found.map_or_else(not_found, |(_, answer)| answer);
                let answer = Response::builder().status(code);
                Ok::<_, Infallible>(answer.body(Full::<Bytes>::from(body.to_string())).unwrap())
            }
        });
        let managers: Vec<String> = ignored_managers.iter().map(ToString::to_string).collect();
        check(&Client::new(service, "default"), &managers).await
    }

    async fn with_config(names: &[&str], config: (u16, Value)) -> (Status, String) {
        let line = check_server([(DAEMON_SETS, daemon_sets(names)), (CONFIG, config)], &[]).await;
        (line.status, line.message)
    }

    async fn without_config(names: &[&str]) -> (Status, String) {
        with_config(names, not_found()).await
    }

    fn ok(message: &str) -> (Status, String) {
        (Status::Ok, message.to_owned())
    }

    fn warning(message: &str) -> (Status, String) {
        (Status::Warning, message.to_owned())
    }

    #[tokio::test]
    async fn kube_proxy_alone_follows_hints_under_any_of_its_names() {
        let follows = ok("kube-proxy, which follows zone hints");
        for names in [
            ["kube-proxy", "calico-node"],
            ["kube-proxy-ds", "kube-proxy-windows"],
            ["cilium-envoy", "kube-proxy"],
        ] {
            assert_eq!(without_config(&names).await, follows, "{names:?}");
        }
    }

    #[tokio::test]
    async fn cilium_follows_hints_only_with_service_topology() {
        let on = config_map(&json!({"enable-service-topology": "true"}));
        assert_eq!(
            with_config(&["cilium"], on.clone()).await,
            ok(
                "Cilium serves ClusterIPs and follows zone hints: enable-service-topology is \"true\" in the \
                ConfigMap cilium-config in namespace kube-system"
            )
        );
        assert_eq!(
            with_config(&["kube-proxy", "cilium"], on).await,
            ok(
                "Cilium runs beside kube-proxy and serves ClusterIPs for pods; both follow zone hints: \
                enable-service-topology is \"true\" in the ConfigMap cilium-config in namespace kube-system"
            )
        );
        let off = config_map(&json!({"enable-service-topology": "false"}));
        assert_eq!(
            with_config(&["kube-proxy", "cilium"], off).await,
            warning(
                "Cilium runs beside kube-proxy and serves ClusterIPs for pods, but ignores zone hints: \
                 enable-service-topology is \"false\" in the ConfigMap cilium-config in namespace kube-system"
            )
        );
    }

    #[tokio::test]
    async fn a_config_map_without_the_key_is_service_topology_off() {
        let lacks = warning(
            "Cilium serves ClusterIPs, but ignores zone hints: the ConfigMap cilium-config in namespace kube-system has no \
             enable-service-topology",
        );
        for data in [json!({"kube-proxy-replacement": "true"}), Value::Null] {
            let line = with_config(&["cilium"], config_map(&data)).await;
            assert_eq!(line, lacks, "{data}");
        }
    }

    #[tokio::test]
    async fn the_remedy_names_the_namespace_of_the_agents() {
        let agent = json!({"metadata": {"name": "cilium", "namespace": "cilium"}});
        let list = (200, json!({"metadata": {}, "items": [agent]}));
        let path = "/api/v1/namespaces/cilium/configmaps/cilium-config";
        let line = check_server([(DAEMON_SETS, list), (path, config_map(&json!({})))], &[]).await;
        assert_eq!(
            line.advice.as_deref(),
            Some(
                "set loadBalancer.serviceTopology=true in Cilium's Helm values, then restart the agents: \
                 kubectl -n cilium rollout restart daemonset/cilium"
            )
        );
    }

    #[tokio::test]
    async fn a_config_map_that_can_not_be_read_is_named() {
        assert_eq!(
            without_config(&["cilium"]).await,
            warning(
                "Cilium serves ClusterIPs; there is no ConfigMap cilium-config in namespace kube-system, so it may ignore \
                 zone hints"
            )
        );
        assert_eq!(
            with_config(&["cilium", "kube-proxy"], forbidden()).await,
            warning(
                "Cilium runs beside kube-proxy and serves ClusterIPs for pods: not checked: needs permission to get the \
                 ConfigMap cilium-config in namespace kube-system"
            )
        );
        assert_eq!(
            with_config(&["cilium"], status(500, "InternalError")).await,
            warning("Cilium serves ClusterIPs: not checked: scripted: InternalError (500)")
        );
    }

    #[tokio::test]
    async fn dataplane_v2_is_a_warning_beside_kube_proxy_too() {
        let unknown = warning(
            "anetd (GKE Dataplane V2) serves ClusterIPs; its documentation does not say whether it follows zone hints",
        );
        assert_eq!(without_config(&["anetd"]).await, unknown);
        assert_eq!(without_config(&["anetd", "kube-proxy"]).await, unknown);
    }

    #[tokio::test]
    async fn another_data_plane_is_named() {
        assert_eq!(
            without_config(&["calico-node", "antrea-agent"]).await,
            ok(
                "no DaemonSet of kube-proxy; antrea-agent, calico-node may serve ClusterIPs: see docs/data-planes.md"
            )
        );
        assert_eq!(
            without_config(&["cilium-envoy"]).await,
            ok(
                "no DaemonSet of a known data plane; kube-proxy also runs as a static pod or inside a node agent"
            )
        );
    }

    #[tokio::test]
    async fn slices_that_zonewise_ignores_are_a_warning_where_kube_proxy_reads_them() {
        let mesh = "endpointslice-mesh-controller.cilium.io";
        let on = config_map(&json!({"enable-service-topology": "true"}));
        let check_ignored = async |names: &[&str], managers: &[&str]| {
            let answers = [(DAEMON_SETS, daemon_sets(names)), (CONFIG, on.clone())];
            check_server(answers, managers).await
        };
        for names in [&["kube-proxy"][..], &["kube-proxy", "cilium"], &[]] {
            let line = check_ignored(names, &[mesh]).await;
            assert_eq!(
                (line.status, line.message.as_str()),
                (
                    Status::Warning,
                    "kube-proxy also reads the slices that zonewise ignores (managed by \
                     endpointslice-mesh-controller.cilium.io): it ignores all hints of a Service with ready endpoints in \
                     such a slice"
                ),
                "{names:?}"
            );
        }
        assert_eq!(check_ignored(&["cilium"], &[mesh]).await.status, Status::Ok);
        let answers = [(DAEMON_SETS, daemon_sets(&["kube-proxy", "cilium"]))];
        let both = check_server(answers, &[mesh]).await;
        for part in [
            "there is no ConfigMap cilium-config",
            "kube-proxy also reads",
        ] {
            assert!(both.message.contains(part), "{}", both.message);
        }
        let advice = both.advice.unwrap();
        for part in [SERVICE_TOPOLOGY, "--ignored-slice-managers"] {
            assert!(advice.contains(part), "{advice}");
        }
        assert_eq!(check_ignored(&["kube-proxy"], &[]).await.status, Status::Ok);
    }

    #[tokio::test]
    async fn without_daemon_sets_the_api_groups_hint_at_cilium() {
        let check_groups = async |groups: Value| {
            let groups = (
                200,
                json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}),
            );
            check_server([(DAEMON_SETS, forbidden()), ("/apis", groups)], &[]).await
        };
        let cilium = json!([{"name": "cilium.io", "versions": []}]);
        let line = check_groups(cilium).await;
        assert_eq!(line.status, Status::Warning);
        assert!(
            line.message.contains("Cilium may serve ClusterIPs"),
            "{}",
            line.message
        );
        let line = check_groups(json!([{"name": "apps", "versions": []}])).await;
        assert_eq!(
            line.message,
            "not checked: needs permission to list daemonsets.apps"
        );
    }
}
