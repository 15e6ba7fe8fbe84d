use std::convert::Infallible;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::{Request, Response};
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use zonewise_client::data_plane::{Source, guess};
use zonewise_client::finding::Status;
use zonewise_files::{DataPlaneEvidence, Input};
use zonewise_hints::cluster::facts::data_plane::IgnoringNodes;

use super::*;
use crate::builders::{self, Build as _};

const SERVICE_TOPOLOGY: &str = "enable-service-topology";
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
    let client = Client::new(service, "default");
    let groups = ApiGroups::read(&client).await;
    let opt_ins = OptIns::new(&client, []);
    let guess = guess(Source::Cluster(&client), async || None).await;
    check(guess, &groups, &opt_ins, &managers, false).await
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

/// The finding about Cilium, which also says how to opt in.
fn with_opt_in((status, message): (Status, String)) -> (Status, String) {
    let opt_in = "Cilium does not read zonewise.dev/heuristic, but needs topology-mode on the Service itself";
    (status, format!("{message}; {opt_in}; {ASK_RECOMMEND}"))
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
    let on = (200, topology("true"));
    assert_eq!(
        with_config(&["cilium"], on.clone()).await,
        with_opt_in(ok(
            "Cilium serves ClusterIPs and follows zone hints: enable-service-topology is \"true\" in the \
            ConfigMap cilium-config in namespace kube-system"
        ))
    );
    assert_eq!(
        with_config(&["kube-proxy", "cilium"], on).await,
        with_opt_in(ok(
            "Cilium runs beside kube-proxy and serves ClusterIPs for pods; both follow zone hints: \
            enable-service-topology is \"true\" in the ConfigMap cilium-config in namespace kube-system"
        ))
    );
    let off = config_map(&json!({"enable-service-topology": "false"}));
    assert_eq!(
        with_config(&["kube-proxy", "cilium"], off).await,
        with_opt_in(warning(
            "Cilium runs beside kube-proxy and serves ClusterIPs for pods, but ignores zone hints: \
             enable-service-topology is \"false\" in the ConfigMap cilium-config in namespace kube-system"
        ))
    );
}

#[tokio::test]
async fn a_config_map_without_the_key_is_service_topology_off() {
    let lacks = with_opt_in(warning(
        "Cilium serves ClusterIPs, but ignores zone hints: the ConfigMap cilium-config in namespace kube-system has no \
         enable-service-topology",
    ));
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
            "set loadBalancer.serviceTopology=true in Cilium's Helm values; so that hints reset no \
             connections, also set the Helm values socketLB.enabled=true,socketLB.hostNamespaceOnly=false \
             unless a service mesh forbids that, then restart the agents: \
             kubectl -n cilium rollout restart daemonset/cilium"
        )
    );
}

#[tokio::test]
async fn a_config_map_that_can_not_be_read_is_named() {
    assert_eq!(
        without_config(&["cilium"]).await,
        with_opt_in(warning(
            "Cilium serves ClusterIPs; there is no ConfigMap cilium-config in namespace kube-system, so it may ignore \
             zone hints"
        ))
    );
    assert_eq!(
        with_config(&["cilium", "kube-proxy"], forbidden()).await,
        with_opt_in(warning(
            "Cilium runs beside kube-proxy and serves ClusterIPs for pods: not checked: needs permission to get the \
             ConfigMap cilium-config in namespace kube-system"
        ))
    );
    assert_eq!(
        with_config(&["cilium"], status(500, "InternalError")).await,
        with_opt_in(warning(
            "Cilium serves ClusterIPs: not checked: scripted: InternalError (500)"
        ))
    );
}

/// The guess for files with these objects.
async fn guess_for(objects: &[Value]) -> Guess {
    let items = [objects, &[builders::service("web")]].concat();
    let list = json!({"kind": "List", "items": items});
    let mut input = Input::parse("cluster.json".as_ref(), &list.to_string()).unwrap();
    let evidence = DataPlaneEvidence::take(&mut input);
    guess(Source::Files(&evidence.objects), async || None)
        .await
        .unwrap()
}

fn agent(name: &str, tag: &str) -> Value {
    let containers = json!([{"name": name, "image": format!("host:5000/{name}:{tag}")}]);
    json!({"kind": "DaemonSet", "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {"template": {"spec": {"containers": containers}}}})
}

fn topology(value: impl Into<Value>) -> Value {
    config_map(&json!({SERVICE_TOPOLOGY: value.into(), "bpf-lb-sock": "true"})).1
}

#[tokio::test]
async fn cilium_resets_connections_unless_pods_use_the_socket_balancer() {
    let replaced = || json!({"kube-proxy-replacement": "true", "bpf-lb-sock": "false"});
    for (settings, resets) in [
        (json!({}), true),
        (json!({"kube-proxy-replacement": "false"}), true),
        (replaced().with("/bpf-lb-sock-hostns-only", "true"), true),
        (replaced(), false),
        (json!({"kube-proxy-replacement": "strict"}), false),
        (json!({"bpf-lb-sock": "true"}), false),
    ] {
        let (_, config) = config_map(&settings.merged(&json!({SERVICE_TOPOLOGY: "true"})));
        for (name, is_managed) in [("cilium", false), ("anetd", true)] {
            let guess = guess_for(&[agent(name, "v1.20.4"), config.clone()]).await;
            assert_eq!(guess.ignoring, IgnoringNodes::None);
            assert_eq!(guess.finding.status == Status::Warning, resets, "{config}");
            let advice = guess.finding.advice.unwrap_or_default();
            assert_eq!(advice.contains("socketLB"), resets && !is_managed);
        }
    }
}

#[tokio::test]
async fn dataplane_v2_is_judged_by_its_config_map() {
    let no_key = config_map(&json!({})).1;
    for (config, status, ignoring) in [
        (topology("true"), Status::Ok, IgnoringNodes::None),
        (topology("false"), Status::Warning, IgnoringNodes::All),
        (no_key, Status::Warning, IgnoringNodes::None),
    ] {
        let kube_proxy = agent("kube-proxy", "v1.34.1");
        let guess = guess_for(&[agent("anetd", "v1.17.8-gke.4"), kube_proxy, config]).await;
        let Finding {
            message, advice, ..
        } = &guess.finding;
        assert_eq!((guess.finding.status, guess.ignoring), (status, ignoring));
        assert!(message.contains("GKE Dataplane V2"), "{message}");
        assert!(!format!("{advice:?}").contains("Helm"), "{advice:?}");
    }
}

#[tokio::test]
async fn the_last_node_config_that_selects_a_node_wins() {
    use IgnoringNodes::{All, None, Some};
    let config = |name: &str, selector: &Value, value: &str| {
        json!({"kind": "CiliumNodeConfig", "metadata": {"name": name, "namespace": "kube-system"},
            "spec": {"nodeSelector": selector, "defaults": {SERVICE_TOPOLOGY: value}}})
    };
    let all = &json!({"matchLabels": {}});
    let pool = &json!({"matchExpressions": [{"key": "pool", "operator": "Exists"}]});
    let elsewhere = config("a", all, "false").with("/metadata/namespace", "shop");
    let unrelated = config("a", all, "").with("/spec/defaults", json!({"debug": "true"}));
    for (base, overrides, expected) in [
        ("true", vec![config("a", all, "false")], All),
        ("false", vec![config("a", all, "True")], None),
        ("true", vec![config("a", pool, "false")], Some),
        ("false", vec![config("a", pool, "true")], Some),
        ("true", vec![config("a", pool, "true")], None),
        ("true", vec![config("a", &Value::Null, "false")], None),
        ("true", vec![elsewhere], None),
        ("true", vec![unrelated], None),
        (
            "true",
            vec![config("b", all, "true"), config("a", pool, "false")],
            None,
        ),
        (
            "true",
            vec![config("b", pool, "false"), config("a", all, "true")],
            Some,
        ),
    ] {
        let cilium = vec![agent("cilium", "v1.17.4"), topology(base)];
        let objects = [cilium, overrides].concat();
        assert_eq!(guess_for(&objects).await.ignoring, expected, "{objects:#?}");
    }
}

#[tokio::test]
async fn node_configs_that_can_not_be_listed_are_only_mentioned() {
    let path = "/apis/cilium.io/v2/namespaces/kube-system/ciliumnodeconfigs";
    let answers = [
        (DAEMON_SETS, daemon_sets(&["cilium"])),
        (CONFIG, (200, topology("true"))),
        (path, forbidden()),
    ];
    let finding = check_server(answers, &[]).await;
    assert_eq!(finding.status, Status::Ok);
    assert!(finding.message.contains("CiliumNodeConfig"), "{finding:?}");
}

#[tokio::test]
async fn a_file_may_have_a_boolean_in_place_of_the_string() {
    let guess = guess_for(&[agent("cilium", "v1.17.4"), topology(true)]).await;
    assert_eq!(guess.finding.status, Status::Ok);
}

#[tokio::test]
async fn the_oldest_kube_proxy_that_runs_on_linux_counts() {
    let status = json!({"observedGeneration": 1, "desiredNumberScheduled": 0});
    let idle = agent("kube-proxy-old", "v1.30.9").with("/status", status);
    for (other, expected) in [
        (agent("kube-proxy-pool", "v1.30.9-eksbuild.3"), true),
        (agent("kube-proxy-windows", "v1.30.9"), false),
        (agent("kube-proxy-pool", "latest"), false),
        (idle, false),
    ] {
        let guess = guess_for(&[agent("kube-proxy", "v1.31.0"), other.clone()]).await;
        assert_eq!(guess.needs.is_some(), expected, "{other}");
    }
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
        ("antrea-agent", ":v2.1.0", "warning: Antrea", "mode: Auto"),
        ("antrea-agent", ":v1.11.3", "warning: Antrea", "ignores"),
        ("antrea-agent", ":latest", "warning: Antrea", "no version"),
        ("calico-node", ":v3.32.0@sha256:1", "ok: Calico", "follows"),
        ("calico-node", ":v3.31.5", "warning: Calico", "open TCP"),
        ("calico-node", ":v3.31.4-1", "warning: Calico", "ignores"),
        ("calico-node", ":v3.30.9", "warning: Calico", "mode: Auto"),
        ("calico-node", "@sha256:1", "warning: Calico", "no version"),
        ("kube-router", "", "warning: kube-router", "ignores"),
        ("ovnkube-node", "", "warning: OVN", "ignores"),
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
        (calico("node:v3.31.7"), felix(false), "ok: kube-proxy,"),
        (calico("node:v3.31.7"), forbidden(), "warning: Calico may"),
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
    let on = (200, topology("true"));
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
