//! Checks whether the cluster's data plane follows zone hints. docs/data-planes.md has the rules and their sources.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{ConfigMap, Container};
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, Client, ResourceExt as _};

use super::report::{Finding, not_checked, ok, warning};
use crate::api::{ApiError, call, for_each};
use crate::cli::values::image_tag;
use crate::docs::doc_url;
use zonewise_core::words;

const CILIUM_CONFIG: &str = "cilium-config";
const SERVICE_TOPOLOGY: &str = "enable-service-topology";

const SOURCES: &str = doc_url!("data-planes.md#data-planes");

/// A DaemonSet and its main container.
struct Agent {
    name: String,
    namespace: String,
    container: Container,
}

impl Agent {
    fn of(daemon_set: DaemonSet) -> Self {
        let name = daemon_set.name_any();
        let pod = daemon_set.spec.and_then(|spec| spec.template.spec);
        let containers = pod.into_iter().flat_map(|pod| pod.containers);
        Self {
            container: containers
                .min_by_key(|it| it.name != name)
                .unwrap_or_default(),
            namespace: daemon_set.metadata.namespace.unwrap_or_default(),
            name,
        }
    }

    /// Major, minor and patch version in the tag of the image.
    fn version(&self) -> Option<[u32; 3]> {
        let tag = image_tag(self.container.image.as_deref()?)?;
        let mut parts = tag.trim_start_matches('v').split(['.', '-', '_']);
        let mut number = || parts.next()?.parse().ok();
        Some([number()?, number()?, number()?])
    }

    fn has_argument(&self, argument: &str) -> bool {
        let lists = self.container.command.iter().chain(&self.container.args);
        lists.flatten().any(|it| it == argument)
    }
}

/// Reports which data plane serves ClusterIPs and whether it follows zone hints.
///
/// zonewise ignores a slice if its `endpointslice.kubernetes.io/managed-by` label is in `ignored_managers`.
pub(super) async fn check(client: &Client, ignored_managers: &[String]) -> Finding {
    let mut daemon_sets = Vec::new();
    let all: Api<DaemonSet> = Api::all(client.clone());
    let listed = for_each(&all, ListParams::default(), |one| {
        daemon_sets.push(Agent::of(one));
    });
    match listed.await {
        Ok(()) => by_daemon_sets(client, &daemon_sets, ignored_managers).await,
        // Every authenticated user can read the list of API groups.
        Err(error) => match call(client.list_api_groups()).await {
            Ok(groups) if groups.groups.iter().any(|g| g.name == "cilium.io") => warning(
                "the API server has the group cilium.io, so Cilium may serve ClusterIPs; DaemonSets can't be listed",
                concat!(
                    "grant list on daemonsets.apps and run the check again: ",
                    doc_url!("check.md#permissions")
                ),
            ),
            _ => not_checked(&error, "list daemonsets.apps"),
        },
    }
}

async fn by_daemon_sets(client: &Client, agents: &[Agent], ignored_managers: &[String]) -> Finding {
    // The prefix also matches kube-proxy-ds and kube-proxy-windows.
    let has_kube_proxy = agents.iter().any(|it| it.name.starts_with("kube-proxy"));
    let finding = match replacement(client, agents, has_kube_proxy).await {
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
    ignored_slices(ignored_managers)
        .into_iter()
        .fold(finding, Finding::and)
}

/// Checks kube-proxy's replacement, such as Cilium. It serves ClusterIPs for pods even if kube-proxy also runs.
async fn replacement(client: &Client, agents: &[Agent], has_kube_proxy: bool) -> Option<Finding> {
    let named = |name: &str| agents.iter().find(|it| it.name == name);
    let unknown = |message: &str| {
        let advice = "measure the traffic between zones before and after you opt a Service in";
        Some(warning(message, format!("{advice}; see {SOURCES}")))
    };
    if let Some(agent) = named("cilium") {
        Some(cilium(client, &agent.namespace, has_kube_proxy).await)
    } else if named("anetd").is_some() {
        unknown(
            "anetd (GKE Dataplane V2) serves ClusterIPs; its documentation does not say whether it follows zone hints",
        )
    } else if named("ovnkube-node").is_some() {
        unknown("OVN-Kubernetes serves ClusterIPs; it is unknown whether it follows zone hints")
    } else if let Some(agent) = named("antrea-agent") {
        Some(antrea(agent))
    } else if named("kube-router").is_some_and(|it| !it.has_argument("--run-service-proxy=false")) {
        Some(warning(
            "kube-router serves ClusterIPs and ignores zone hints",
            format!(
                "run kube-proxy, and kube-router with --run-service-proxy=false; see {SOURCES}"
            ),
        ))
    } else {
        calico(client, named("calico-node")?).await
    }
}

const UNVERSIONED: &str = "may ignore zone hints: its image tag has no version";

fn antrea(agent: &Agent) -> Finding {
    let served = "AntreaProxy serves ClusterIPs for pods and";
    let behavior = match agent.version() {
        Some(version) if version >= [2, 2, 0] => {
            return ok(format!("{served} follows zone hints by default"));
        }
        Some(version) if version >= [1, 12, 0] => {
            "follows zone hints only for Services annotated with Auto"
        }
        Some(_) => "ignores zone hints by default",
        None => UNVERSIONED,
    };
    let advice = format!("run Antrea 2.2 or newer; see {SOURCES}");
    warning(format!("{served} {behavior}"), advice)
}

/// Returns `None` if eBPF is off, because Calico then leaves Services to kube-proxy.
async fn calico(client: &Client, agent: &Agent) -> Option<Finding> {
    let served = "Calico with eBPF serves ClusterIPs and";
    let version = agent.version();
    let follows = version >= Some([3, 31, 5]);
    let behavior = match version {
        Some([3, 31, _]) => "ignores zone hints",
        Some(_) => {
            "follows zone hints only for Services annotated with Auto; a zone without a hint can't reach them"
        }
        None => UNVERSIONED,
    };
    Some(match (uses_ebpf(client, agent).await, follows) {
        (Ok(false), _) => return None,
        (Ok(true), true) => ok(format!("{served} follows zone hints")),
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
    let variable = variables.find(|it| it.name == "FELIX_BPFENABLED");
    if let Some(value) = variable.and_then(|it| it.value.as_deref()) {
        return Ok(value.eq_ignore_ascii_case("true"));
    }
    let kind = GroupVersionKind::gvk("crd.projectcalico.org", "v1", "FelixConfiguration");
    let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&kind));
    let configuration = call(api.get_opt("default")).await?;
    Ok(configuration.is_some_and(|it| it.data["spec"]["bpfEnabled"] == true))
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
    async fn an_unknown_data_plane_is_a_warning() {
        assert_eq!(
            without_config(&["cilium-envoy"]).await,
            warning(
                "no DaemonSet of a known data plane, so it is unknown whether zone hints are followed"
            )
        );
    }

    /// Checks a DaemonSet that runs this container beside kube-proxy. Returns `status: message`.
    async fn beside_kube_proxy(container: Value, felix: (u16, Value)) -> String {
        const FELIX: &str = "/apis/crd.projectcalico.org/v1/felixconfigurations/default";
        let mut list = daemon_sets(&[container["name"].as_str().unwrap(), "kube-proxy"]);
        let containers = json!([{"name": "sidecar", "image": "sidecar:9.9.9"}, container]);
        list.1["items"][0]["spec"] = json!({"template": {"spec": {"containers": containers}}});
        let finding = check_server([(DAEMON_SETS, list), (FELIX, felix)], &[]).await;
        format!("{}: {}", finding.status, finding.message)
    }

    fn felix(ebpf: bool) -> (u16, Value) {
        (200, json!({"metadata": {}, "spec": {"bpfEnabled": ebpf}}))
    }

    #[tokio::test]
    async fn other_data_planes_are_checked_by_version() {
        for (name, tag, start, part) in [
            ("antrea-agent", ":v2.2.0", "ok: Antrea", "follows"),
            ("antrea-agent", ":v2.1.0", "warning: Antrea", "with Auto"),
            ("antrea-agent", ":v1.11.3", "warning: Antrea", "ignores"),
            ("antrea-agent", ":latest", "warning: Antrea", "no version"),
            ("calico-node", ":v3.31.5@sha256:1", "ok: Calico", "follows"),
            ("calico-node", ":v3.31.4-1", "warning: Calico", "ignores"),
            ("calico-node", ":v3.30.9", "warning: Calico", "with Auto"),
            ("calico-node", "@sha256:1", "warning: Calico", "no version"),
            ("kube-router", "", "warning: kube-router", "ignores"),
            ("ovnkube-node", "", "warning: OVN", "unknown"),
        ] {
            let container = json!({"name": name, "image": format!("host:5000/agent{tag}")});
            let line = beside_kube_proxy(container, felix(true)).await;
            assert!(
                line.starts_with(start) && line.contains(part),
                "{tag}: {line}"
            );
        }
    }

    #[tokio::test]
    async fn settings_decide_whether_kube_proxy_is_replaced() {
        let calico = |image| json!({"name": "calico-node", "image": image});
        let by_variable = |value| json!({"name": "calico-node", "env": [{"name": "FELIX_BPFENABLED", "value": value}]});
        let router = json!({"name": "kube-router", "args": ["--run-service-proxy=false"]});
        for (container, felix, start) in [
            (router, not_found(), "ok: kube-proxy,"),
            (calico("node:v3.30.0"), felix(false), "ok: kube-proxy,"),
            (calico("node:v3.30.0"), forbidden(), "warning: Calico may"),
            (calico("node:v3.32.1"), forbidden(), "ok: kube-proxy or"),
            (by_variable("false"), felix(true), "ok: kube-proxy,"),
            (by_variable("true"), felix(false), "warning: Calico with"),
        ] {
            let line = beside_kube_proxy(container, felix).await;
            assert!(line.starts_with(start), "{start}: {line}");
        }
    }

    #[tokio::test]
    async fn slices_that_zonewise_ignores_are_a_warning_where_kube_proxy_reads_them() {
        let mesh = "endpointslice-mesh-controller.cilium.io";
        let on = config_map(&json!({"enable-service-topology": "true"}));
        let check_ignored = async |names: &[&str], managers: &[&str]| {
            let answers = [(DAEMON_SETS, daemon_sets(names)), (CONFIG, on.clone())];
            check_server(answers, managers).await
        };
        for names in [&["kube-proxy"][..], &["kube-proxy", "cilium"]] {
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
        let unknown = check_ignored(&[], &[mesh]).await.message;
        assert!(
            unknown.contains("followed; kube-proxy also reads"),
            "{unknown}"
        );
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
