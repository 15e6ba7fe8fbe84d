//! The leader stores weights from the load that the real metrics-server reports.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::rbac::v1::ClusterRole;
use kube::ResourceExt as _;
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{CALLERS, HEURISTIC, WEIGHTS_FROM};
use zonewise_hints::cluster::metadata::weights::{StoredWeights, WEIGHTS};

use super::env::{ControllerEnv, metric_is, node_name, number};
use crate::support::objects::{ZONES, service};
use crate::support::plane::Plane;
use crate::support::port_forward::replica_pod;
use crate::support::program::zonewise;
use crate::support::resource_metrics::{PodCpu, ResourceMetrics};
use crate::support::slices;
use crate::support::wait::{eventually, rises_by, within};

/// The zones' demand in percent.
const DEMAND: [u64; 3] = [60, 25, 15];

/// The cores of a pod in each zone under the first hints: 0.35 when idle, and 0.65 more for an average load.
const CORES: [f64; 3] = [1.52, 0.8375, 0.6425];

/// `web` starts from its callers, and `api` from CPU.
const SERVICES: [&str; 2] = ["web", "api"];

pub async fn learned_weights_outlast_their_leader_and_end_with_the_annotation() {
    let mut env = ControllerEnv::on(Plane::start_with_metrics_server().await.into(), [1; 3]).await;
    let [first, second] = ["z-1", "z-2"].map(|name| {
        let replica = env.replica(name).with("--load-window", "2s");
        replica.with("--callers-settle", "1s")
    });
    permit_metrics(&env, "get").await;
    env.launch(&first).await;
    metric_is(&first, "zonewise_leader", &[], 1.0).await;
    env.launch(&second).await;
    create_services(&env).await;

    annotate(&env, WEIGHTS_FROM, Some("load")).await;
    let forbidden = [("cause", "Forbidden")];
    metric_is(&first, "zonewise_load_source_failing", &forbidden, 1.0).await;
    for (name, replica) in [("z-1", &first), ("z-2", &second)] {
        let pod = ["default", name, &node_name(ZONES[0], 0)];
        replica_pod(&env.client, pod, replica.status_port).await;
    }
    check_warns(&env, "Forbidden").await;
    permit_metrics(&env, "list").await;
    // These replace the kubelets that forward ports.
    let kubelets = report_cpu(&env).await;
    within(Duration::from_mins(4), "both have learned", async || {
        let changes = number(&first, "zonewise_load_weight_changes_total", &[]);
        (changes >= 2.0).then_some(()).ok_or(first.end_of_log())
    })
    .await;
    // The counters do not follow the new hints.
    drop(kubelets);
    let learned = stored(&env).await;
    for (name, weights) in SERVICES.into_iter().zip(&learned) {
        let percent = percent(weights.as_ref()).expect("weights are stored");
        let mut errors = percent
            .iter()
            .zip(DEMAND)
            .map(|(it, demand)| it.abs_diff(demand));
        // The loop can only guess the idle CPU. Here it guesses 0.26, so it learns 57, 26 and 17.
        assert!(
            percent.len() == 3 && errors.all(|it| it <= 4),
            "{name}: {percent:?}"
        );
        assert!(serving_first_zone(&env, name).await >= 6, "{name}");
    }
    eventually("leaving the starting weights has an Event", async || {
        let events = env.events().await;
        let changes = events.values().flatten();
        let changes = changes.filter(|(reason, _)| reason == "ZoneWeightsChanged");
        (changes.count() == 2)
            .then_some(())
            .ok_or(format!("{events:?}"))
    })
    .await;

    env.disconnect(&first);
    first.stop().await;
    metric_is(&second, "zonewise_leader", &[], 1.0).await;
    metric_is(&second, "zonewise_load_services", &[], 2.0).await;
    let lists = || {
        env.audit()
            .entries_with("/metrics.k8s.io/v1beta1/namespaces/default/pods")
            .len()
    };
    rises_by("three windows end", 4, lists).await;
    assert_eq!(stored(&env).await, learned);
    for name in SERVICES {
        let drift = env.has_no_drift(&env.slices(name).await).await;
        drift.expect("the new leader plans with the same weights");
    }

    // The third zone's share of the callers rises by 27 points.
    env.pods("front", [0, 0, 2], 1).await;
    eventually("the callers move the learned weights", async || {
        let percent = percent(stored(&env).await[0].as_ref());
        let has_moved = percent.as_ref().and_then(|it| it.last()) > Some(&30);
        has_moved.then_some(()).ok_or(format!("{percent:?}"))
    })
    .await;

    annotate(&env, WEIGHTS_FROM, None).await;
    has_weights(&env, [Some("zone-a=1,zone-b=1,zone-c=3"), None]).await;
    assert!(serving_first_zone(&env, "api").await <= 4);
}

fn percent(weights: Option<&StoredWeights>) -> Option<Vec<u64>> {
    let zones = weights?.zones();
    Some(zones.map(|(_, it)| (it + 500_000) / 1_000_000).collect())
}

async fn create_services(env: &ControllerEnv) {
    let headless = json!({"spec": {"clusterIP": "None", "ports": null}});
    env.create_services(&[service("front", &[headless])]).await;
    env.pods("front", [1; 3], 1).await;
    env.has_ready("front", 3).await;
    env.services(&SERVICES.map(String::from), [4; 3], 1).await;
    annotate(env, HEURISTIC, Some("Overlap")).await;
    let callers = json!({"metadata": {"annotations": {CALLERS: "front"}}});
    env.patch_service("web", &callers).await;
    has_weights(env, [Some("zone-a=1,zone-b=1,zone-c=1"), None]).await;
}

async fn annotate(env: &ControllerEnv, key: &str, value: Option<&str>) {
    for name in SERVICES {
        let patch = json!({"metadata": {"annotations": {key: value}}});
        env.patch_service(name, &patch).await;
    }
}

async fn report_cpu(env: &ControllerEnv) -> Vec<ResourceMetrics> {
    let all = [env.slices("web").await, env.slices("api").await].concat();
    let (started, mut kubelets) = (Timestamp::now(), Vec::new());
    for (zone, cores) in ZONES.into_iter().zip(CORES) {
        let local = slices::endpoints(&all).filter(|it| it.zone.as_deref() == Some(zone));
        let pods = local.filter_map(|it| it.target_ref.clone()?.name);
        let pods: Vec<String> = pods.collect();
        let counters = move || {
            let seconds = cores * Timestamp::now().duration_since(started).as_secs_f64();
            let counters = pods.iter().cloned().map(|name| PodCpu {
                name,
                started,
                seconds,
            });
            counters.collect()
        };
        kubelets.push(ResourceMetrics::serve(&env.client, &node_name(zone, 0), counters).await);
    }
    kubelets
}

async fn permit_metrics(env: &ControllerEnv, verb: &str) {
    let roles: Api<ClusterRole> = Api::all(env.client.clone());
    let mut role = roles.get("zonewise").await.expect("the ClusterRole exists");
    for rule in role.rules.iter_mut().flatten() {
        if rule.api_groups == Some(vec!["metrics.k8s.io".to_owned()]) {
            rule.verbs = vec![verb.to_owned()];
        }
    }
    let replaced = roles
        .replace("zonewise", &PostParams::default(), &role)
        .await;
    replaced.expect("the ClusterRole is replaced");
}

async fn check_warns(env: &ControllerEnv, cause: &str) {
    eventually("check warns about load", async || {
        let mut check = zonewise();
        check.args(["check", "-ndefault", "-ojson", "--kubeconfig"]);
        check.arg(env.plane().kubeconfig());
        let output = tokio::task::spawn_blocking(move || check.output()).await;
        let output = output.expect("no panic").expect("zonewise runs");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let mut lines = report["checks"].as_array().into_iter().flatten();
        let line = lines.find(|line| line["name"] == "load" && line["status"] == "warning");
        let message = line.and_then(|line| line["message"].as_str());
        let named = message.filter(|message| message.contains(cause));
        named.map(drop).ok_or(format!("{report}"))
    })
    .await;
}

async fn stored(env: &ControllerEnv) -> Vec<Option<StoredWeights>> {
    let mut all = Vec::new();
    for name in SERVICES {
        let slices = env.slices(name).await;
        let value = slices[0].annotations().get(WEIGHTS);
        all.push(value.map(|it| StoredWeights::parse(it).expect("a valid value")));
    }
    all
}

async fn has_weights(env: &ControllerEnv, expected: [Option<&str>; 2]) {
    eventually(&format!("the weights are {expected:?}"), async || {
        let all = stored(env).await;
        let weights = all
            .iter()
            .map(|it| it.as_ref()?.as_str().rsplit(' ').next());
        weights.eq(expected).then_some(()).ok_or(format!("{all:?}"))
    })
    .await;
}

async fn serving_first_zone(env: &ControllerEnv, service: &str) -> usize {
    let slices = env.slices(service).await;
    let hints = slices::endpoints(&slices).filter_map(|it| it.hints.as_ref()?.for_zones.as_ref());
    hints.flatten().filter(|zone| zone.name == ZONES[0]).count()
}
