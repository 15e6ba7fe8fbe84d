//! What an API server and an installation change.

use super::*;
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::dumps::raw;

const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/zonewise/deployments";

pub(super) fn serving(workloads: &[Workload]) -> FixedServer {
    let objects: Vec<Value> = workloads.iter().flat_map(Workload::objects).collect();
    serving_objects(&objects)
}

pub(super) fn serving_objects(objects: &[Value]) -> FixedServer {
    let of_kind = |kind: &str| {
        objects
            .iter()
            .filter(|it| it["kind"] == kind)
            .cloned()
            .collect::<Vec<_>>()
    };
    let now = jiff::Timestamp::now().to_string();
    let metrics = of_kind("PodMetrics").into_iter();
    let metrics: Vec<_> = metrics.map(|it| it.with("/timestamp", &*now)).collect();
    let mut all_nodes = of_kind("Node");
    if all_nodes.is_empty() {
        all_nodes.extend(nodes(EQUAL_ZONES));
    }
    let mut server = FixedServer::new()
        .with_list("/api/v1/nodes", &all_nodes)
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &of_kind("Service"))
        .with_list(
            "/apis/discovery.k8s.io/v1/endpointslices",
            &of_kind("EndpointSlice"),
        )
        .with("/apis/metrics.k8s.io/v1beta1/pods", &raw(&metrics))
        .with(
            "/apis/metrics.k8s.io/v1beta1/namespaces/shop/pods",
            &raw(&metrics),
        );
    for pod in of_kind("Pod") {
        let [namespace, name] =
            ["namespace", "name"].map(|key| pod["metadata"][key].as_str().unwrap());
        server = server.with(&format!("/api/v1/namespaces/{namespace}/pods/{name}"), &pod);
    }
    server
}

pub(super) fn installed_with(server: FixedServer, flags: &[&str], ready: u32) -> FixedServer {
    server.with_list(DEPLOYMENTS, &[deployment(flags, ready)])
}

fn deployment(flags: &[&str], ready: u32) -> Value {
    let arguments = [&["serve"], flags].concat();
    let container = json!({"name": "zonewise", "args": arguments});
    json!({
        "metadata": {"namespace": "zonewise", "name": "zonewise"},
        "status": {"readyReplicas": ready},
        "spec": {"selector": {}, "template": {"spec": {"containers": [container]}}},
    })
}

async fn run(server: FixedServer, format: &str) -> std::process::Output {
    let server = server.start();
    let mut command = crate::program::zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command.args(["recommend", "-o", format, "--server"]);
    command.arg(format!("127.0.0.1:{}", server.port()));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

async fn ask(server: FixedServer, format: &str) -> String {
    let output = run(server, format).await;
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output).to_owned()
}

pub(super) async fn ask_json(server: FixedServer) -> Value {
    serde_json::from_str(&ask(server, "json").await).unwrap()
}

/// Beyond 50 Services, a plain report reads no pods.
#[tokio::test]
async fn all_namespaces_of_a_large_cluster_are_covered_without_an_installation() {
    let workloads: Vec<_> = (0..51).map(|it| loaded(&format!("team{it}/web"))).collect();
    let report = ask_json(serving(&workloads)).await;
    assert_eq!(report["totals"]["actions"], json!({"Overlap": 51}));
}

#[tokio::test]
async fn an_unknown_setting_asks_for_no_flag_that_the_command_lacks() {
    let server = serving(&[quiet("shop/web")]);
    let server = installed_with(server, &["--weights-from=$(SOURCE)"], 1);
    let output = run(server, "json").await;
    let warning = stderr(&output);
    assert!(warning.contains("default of --weights-from"), "{warning}");
}

#[tokio::test]
async fn the_report_links_to_the_installation_only_if_that_is_missing() {
    let server = || serving(&[quiet("shop/web")]);
    let missing = ask(server().with_list(DEPLOYMENTS, &[]), "table").await;
    assert!(missing.contains("docs/installation.md"), "{missing}");
    let installed = ask(installed_with(server(), &[], 1), "table").await;
    assert!(!installed.contains("install"), "{installed}");
}

#[tokio::test]
async fn every_output_says_if_zonewise_can_not_act() {
    let opted_out = quiet("shop/web").annotated(TOPOLOGY_MODE, "Disabled");
    for (web, flag, ready, remedy) in [
        (
            quiet("shop/web"),
            "--mode=Active",
            0,
            Some("zonewise check"),
        ),
        (opted_out, "--mode=Active", 0, Some("zonewise check")),
        (quiet("shop/web"), "--mode=Off", 1, Some("mode=Active")),
        (quiet("shop/web"), "--mode=Observe", 1, Some("mode=Active")),
        (
            quiet("shop/web"),
            "--measure-load=false",
            1,
            Some("measureLoad=true"),
        ),
        (quiet("shop/web"), "--mode=Active", 1, None),
    ] {
        for format in ["table", "json", "kubectl", "kustomize"] {
            let server = serving(std::slice::from_ref(&web));
            let output = run(installed_with(server, &[flag], ready), format).await;
            let mut text = stdout(&output).replace('\n', " ");
            // A script without changes has no heading.
            if text.contains("There is nothing to change") {
                text += stderr(&output);
            }
            match remedy {
                Some(remedy) => assert!(text.contains(remedy), "{flag} {format}: {text}"),
                None => assert!(!text.contains("can't change hints"), "{format}: {text}"),
            }
        }
    }
}

#[tokio::test]
async fn the_actions_follow_the_settings_of_the_installation() {
    let workloads = [
        loaded("shop/large"),
        quiet("shop/local").in_same_zone(),
        quiet("shop/web"),
    ];
    let with = |flags| ask_json(installed_with(serving(&workloads), flags, 1));
    let net = with(&["--safety-net", "--weights-from=load"]).await;
    assert_eq!(
        outcomes(&net),
        "large=Overlap, local=fine as it is, web=Overlap"
    );
    // Without a safe start, a candidate gets the field. The net is on already.
    let unstarted = with(&["--safety-net"]).await;
    let change = json!({"trafficDistribution": "PreferClose"});
    assert_eq!(unstarted["services"][2]["change"], change);

    // Without a controller, there is neither a net nor a safe start.
    let alone = with(&["--controller=false"]).await;
    assert_eq!(
        outcomes(&alone),
        "large=no safe start, local=the net can't protect it, web=no safe start"
    );
    assert_eq!(steps(&alone["services"][0]["inZone"]), ["33"; 3]);
}

#[tokio::test]
async fn the_safe_start_is_assumed_only_before_the_installation() {
    const NO_START: &str = "web=no safe start";
    let server = || serving(&[loaded("shop/web")]);
    let with = |flags| installed_with(server(), flags, 1);
    for (server, expected, names_version) in [
        (server().with_list(DEPLOYMENTS, &[]), "web=Overlap", true),
        (with(&["--weights-from=load"]), "web=Overlap", false),
        (
            with(&["--weights-from=load", "--safe-start=false"]),
            NO_START,
            false,
        ),
        (with(&["--weights-from=capacity"]), NO_START, false),
        (
            with(&["--weights-from=later", "--safe-start"]),
            NO_START,
            false,
        ),
    ] {
        let report = ask_json(server).await;
        assert_eq!(outcomes(&report), expected, "{report}");
        let caveats = report["caveats"].to_string();
        assert_eq!(
            caveats.contains("0.4.0 or newer"),
            names_version,
            "{report}"
        );
    }
}

#[tokio::test]
async fn each_heading_names_the_version_that_an_assumed_safe_start_needs() {
    for format in ["kubectl", "kustomize", "values"] {
        let server = || serving(&[loaded("shop/web")]);
        let missing = ask(server().with_list(DEPLOYMENTS, &[]), format).await;
        assert!(missing.contains("0.4.0 or newer"), "{missing}");
        let installed = installed_with(server(), &["--weights-from=load"], 1);
        let installed = ask(installed, format).await;
        assert!(installed.contains("zonewise.dev/Overlap"), "{installed}");
        assert!(!installed.contains("0.4.0 or newer"), "{installed}");
    }
}

#[tokio::test]
async fn an_unknown_data_plane_is_a_caveat_and_stops_only_the_action_for_grpc() {
    let failure = json!({"kind": "Status", "status": "Failure", "code": 400}).to_string();
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    let rpc = Workload::new("shop/rpc", TWO_EACH, 50).merged(&grpc);
    let server = serving(&[loaded("shop/large"), quiet("shop/web"), rpc]);
    let server = server.with_fault("/apis/apps/v1/daemonsets", Fault::Answer(400, failure));
    let report = ask_json(server).await;
    assert_eq!(
        outcomes(&report),
        "large=Overlap, web=Overlap, rpc=open connections"
    );
    let caveat = report["caveats"][0].as_str().unwrap();
    assert!(caveat.contains("data plane is unknown"), "{caveat}");
    let message = report["services"][2]["message"].as_str().unwrap();
    assert!(message.contains("list DaemonSets"), "{message}");
    assert!(message.contains("docs/connections.md"), "{message}");
}

#[tokio::test]
async fn a_refused_list_names_no_flag_of_another_command() {
    let refusal =
        json!({"kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403});
    let fault = Fault::Answer(403, refusal.to_string());
    let output = run(
        FixedServer::new().with_fault("/api/v1/nodes", fault),
        "table",
    )
    .await;
    assert_eq!(output.status.code(), Some(2));
    let error = stderr(&output);
    assert!(error.contains("-f") && !error.contains("--live"), "{error}");
}

#[tokio::test]
async fn unknown_settings_are_a_caveat() {
    let server = installed_with(serving(&[quiet("shop/web")]), &["--weights-from=later"], 1);
    let caveats = ask_json(server).await["caveats"].to_string();
    assert!(caveats.contains("the chart's defaults"), "{caveats}");
}
