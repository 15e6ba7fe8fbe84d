//! An incident: hints overload a pod, and the engineer on call follows the first line of `explain`.

use std::process::Command;

use jiff::Timestamp;
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::api::{Api, ListParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{CPU_CAPACITY, HEURISTIC, WEIGHTS_FROM};

use crate::chart::helm::output_of;
use crate::controller::env::{ControllerEnv, node_name};
use crate::support::command::run;
use crate::support::metrics_api::MetricsApi;
use crate::support::objects::ZONES;
use crate::support::port_forward::replica_pod;
use crate::support::wait::eventually;
use crate::support::{plane, slices};

/// The millicores that the clients of each zone cause. Six pods can take 200 each.
const DEMAND: [usize; 3] = [392, 80, 80];

pub async fn the_command_of_the_verdict_evens_hints_that_overload_a_pod() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let leader = env.replica("z-1").with("--load-window", "1s");
    let leader = leader.with("--measure-load", "true");
    env.launch(&leader).await;
    let pod = ["default", "z-1", &node_name(ZONES[0], 0)];
    replica_pod(&env.client, pod, leader.status_port).await;
    env.services(&["web".to_owned()], [2; 3], 1).await;
    let _metrics = report_cpu(&env).await;
    // With weights by capacity, the load loop does not end the overload by itself.
    let annotations = json!({HEURISTIC: "Overlap", WEIGHTS_FROM: "capacity", CPU_CAPACITY: "200m"});
    env.patch_service("web", &json!({"metadata": {"annotations": annotations}}))
        .await;
    until_served_by(&env, 2).await;

    let report = until_verdict(&env, "Hints overload a pod. The busiest pod uses 98%").await;
    assert_eq!(slices::serving(&env.slices("web").await), [2; 3]);
    paste(&env, &first_command(&report));

    until_served_by(&env, 6).await;
    until_verdict(&env, "All is well.").await;
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// Each zone's demand goes in equal parts to the pods that serve the zone.
async fn report_cpu(env: &ControllerEnv) -> MetricsApi {
    let api: Api<EndpointSlice> = Api::namespaced(env.client.clone(), "default");
    let items = move || {
        let api = api.clone();
        async move {
            let of_web = ListParams::default().labels("kubernetes.io/service-name=web");
            let stored = api.list(&of_web).await.map(|it| it.items);
            let stored = stored.unwrap_or_default();
            let item = |endpoint: &Endpoint| {
                let name = endpoint.target_ref.as_ref().map(|it| &it.name);
                let cpu = format!("{}m", millicores(endpoint, &stored));
                json!({
                    "metadata": {"name": name, "namespace": "default"},
                    "timestamp": Timestamp::now().to_string(), "window": "250ms",
                    "containers": [{"name": "main", "usage": {"cpu": cpu}}],
                })
            };
            let items: Value = slices::endpoints(&stored).map(item).collect();
            items.to_string()
        }
    };
    MetricsApi::serve(&env.client, "v1", "default", items).await
}

fn millicores(endpoint: &Endpoint, stored: &[EndpointSlice]) -> usize {
    let mut total = 0;
    for (zone, serving) in slices::serving(stored).into_iter().enumerate() {
        if serving == 0 {
            total += DEMAND[zone] / slices::ready_count(stored);
        } else if slices::zone_hints(endpoint).contains(&ZONES[zone]) {
            total += DEMAND[zone] / serving;
        }
    }
    total
}

async fn until_served_by(env: &ControllerEnv, pods: usize) {
    eventually(&format!("{pods} pods serve each zone"), async || {
        let stored = env.slices("web").await;
        if slices::serving(&stored) == [pods; 3] {
            return Ok(());
        }
        Err(slices::describe(&stored))
    })
    .await;
}

/// Returns the report that begins with the `verdict`.
async fn until_verdict(env: &ControllerEnv, verdict: &str) -> String {
    let kubeconfig = format!("--kubeconfig={}", env.plane().kubeconfig().display());
    let place = "--zonewise-namespace=default";
    eventually(&format!("explain begins with {verdict}"), async || {
        let output = run(&["explain", "--live", "default/web", place, &kubeconfig]).await;
        if output.out.starts_with(&format!("default/web: {verdict}")) {
            return Ok(output.out);
        }
        Err(format!("{}{}", output.out, output.err))
    })
    .await
}

/// The first command of kubectl, with the lines that continue it.
fn first_command(report: &str) -> String {
    let mut command = String::new();
    for line in report
        .lines()
        .skip_while(|it| !it.starts_with("  kubectl "))
    {
        command = format!("{command}{line}\n");
        if !line.ends_with('\\') {
            return command;
        }
    }
    panic!("the report has no command:\n{report}");
}

fn paste(env: &ControllerEnv, command: &str) {
    let script = format!("kubectl() {{ \"$0\" kubectl \"$@\"; }}\n{command}");
    let mut shell = Command::new("sh");
    shell.args(["-ec", &script]).arg(plane::program());
    shell.env("KUBECONFIG", env.plane().kubeconfig());
    output_of(&shell.output().unwrap()).unwrap();
}
