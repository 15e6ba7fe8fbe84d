//! Faults of the sources of load. A Service with learned weights must keep them and its hints.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams, PostParams};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tokio::time::{Instant, sleep_until};
use zonewise_hints::cluster::metadata::annotations::WEIGHTS_FROM;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::rig::{FAULT, FaultRow, Rig, reaches, require};
use crate::certificates::env::{CertEnv, number};
use crate::support::endpoint::spread;
use crate::support::objects::{self, ZONES, from_json};
use crate::support::plane::{ClientLimits, Plane};
use crate::support::prometheus::{Prometheus, Series};
use crate::support::replica::Replica;
use crate::support::resource_metrics::{PodCpu, ResourceMetrics};
use crate::support::slices::{node_hints, zone_hints};
use crate::support::wait::{eventually, within};

const SERVICE: &str = "learned";

/// The hints for these weights differ from those for the capacity.
const LEARNED: &str = "2026-01-01T00:00:00Z zone-a=60,zone-b=20,zone-c=20";
const SERVING: [usize; 3] = [6, 2, 2];

/// The sorted hints for the learned weights. zone-b and zone-c share pods, to stay within the bound.
const LEARNED_HINTS: [&[&str]; 10] = [
    &["zone-a"],
    &["zone-a"],
    &["zone-a"],
    &["zone-a"],
    &["zone-a"],
    &["zone-a"],
    &["zone-b"],
    &["zone-b", "zone-c"],
    &["zone-b", "zone-c"],
    &["zone-b", "zone-c"],
];

const FAILING: &str = "zonewise_load_source_failing";

pub async fn metrics_api_killed(shared: &CertEnv) -> FaultRow {
    let flags = vec!["--metrics-server".to_owned()];
    let plane = Plane::launch(ClientLimits::NoControllers, flags).await;
    let env = &CertEnv::on(Arc::new(plane), &shared.name).await;
    env.permit_metrics().await;
    let rig = start(env, |replica| replica).await;
    for name in pods() {
        run_pod(env, name).await;
    }
    let started = Timestamp::now();
    let counters = move || {
        let seconds = 0.1 * Timestamp::now().duration_since(started).as_secs_f64();
        pods()
            .map(|name| PodCpu {
                name,
                started,
                seconds,
            })
            .collect()
    };
    let _kubelet = ResourceMetrics::serve_in(&env.client, ZONES[0], &env.name, counters).await;
    let kill = || {
        env.plane().restart("metrics-server", Signal::KILL, FAULT);
    };
    survive(
        rig,
        "SIGKILL to metrics-server, started after 10 s",
        kill,
        || (),
    )
    .await
}

pub async fn prometheus_stopped(env: &CertEnv) -> FaultRow {
    let gauge = |pod: String| {
        Series::gauge(
            "requests",
            &[("namespace", &env.name), ("pod", &pod)],
            100.0,
        )
    };
    let series: Vec<_> = pods().map(gauge).collect();
    let server = Prometheus::with(&series).start();
    let server = server.expect("install Prometheus; on Debian: apt-get install prometheus");
    let source = |replica: Replica| {
        replica
            .with("--prometheus-url", server.url())
            .with("--prometheus-timeout", "2s")
            .with("--load-query", "requests * time()")
    };
    let rig = start(env, source).await;
    let pid = Pid::from_raw(server.pid().cast_signed()).expect("a process");
    let send = |signal| move || kill_process(pid, signal).expect("Prometheus runs");
    let fault = "SIGSTOP to the Prometheus of `--load-query`";
    survive(rig, fault, send(Signal::STOP), send(Signal::CONT)).await
}

fn pods() -> impl Iterator<Item = String> {
    (0..10).map(|number| format!("{SERVICE}-{number}"))
}

/// metrics-server reports only Pods that are running.
async fn run_pod(env: &CertEnv, name: String) {
    let (api, mut pod) = (env.api::<Pod>(), objects::pod(SERVICE, ZONES[0], 8080));
    pod.metadata.name = Some(name.clone());
    eventually("the namespace has a ServiceAccount", async || {
        let created = api.create(&PostParams::default(), &pod).await;
        created.map_err(|error| error.to_string())
    })
    .await;
    let running = Patch::Merge(json!({"status": {"phase": "Running"}}));
    let patched = api
        .patch_status(&name, &PatchParams::default(), &running)
        .await;
    patched.expect("the Pod runs");
}

/// A fault lasts ten windows, and five would change the weights.
async fn start(env: &CertEnv, source: impl Fn(Replica) -> Replica) -> Rig<'_> {
    let replicas = ["a", "b"].map(|name| source(env.replica(name).with("--load-window", "1s")));
    let rig = Rig::with(env, replicas, None).await;
    let changes = [
        objects::no_selector(),
        objects::mode("zonewise.dev/Overlap"),
        json!({"metadata": {"annotations": {WEIGHTS_FROM: "load"}}}),
    ];
    env.create(&objects::service(SERVICE, &changes)).await;
    let mut endpoints = spread("10.8.0", SERVING);
    for (endpoint, name) in endpoints.iter_mut().zip(pods()) {
        endpoint.target_ref = from_json(json!({"kind": "Pod", "name": name}));
    }
    let weights = json!({"metadata": {"annotations": {WEIGHTS: LEARNED}}});
    env.create(&objects::slice(SERVICE, SERVICE, &endpoints, &[weights]))
        .await;
    rig
}

async fn survive(
    rig: Rig<'_>,
    fault: &str,
    fail: impl FnOnce(),
    restore: impl FnOnce(),
) -> FaultRow {
    let leader = &rig.replicas[0];
    is_measured(leader).await;
    let before = rig.stored(SERVICE).await;
    let mut hints: Vec<_> = before.endpoints.iter().map(zone_hints).collect();
    hints.sort();
    assert_eq!(hints, LEARNED_HINTS);
    for endpoint in &before.endpoints {
        assert_eq!(node_hints(endpoint), [] as [&str; 0]);
    }

    let end = Instant::now() + FAULT;
    fail();
    reaches(leader, FAILING, &[], 1.0).await;
    assert!(measured(leader) < 0.5, "old samples count");
    sleep_until(end).await;
    restore();
    let restored = Instant::now();
    is_measured(leader).await;
    let seconds = restored.elapsed().as_secs();
    assert_eq!(rig.stored(SERVICE).await, before);
    rig.finish(&format!(
        "{fault}: learned weights stay, and load is measured {seconds} s later"
    ))
    .await
}

fn measured(leader: &Replica) -> f64 {
    number(leader, "zonewise_load_services", &[("result", "Measured")])
}

async fn is_measured(leader: &Replica) {
    within(Duration::from_mins(2), "the leader measures", async || {
        let works = measured(leader) > 0.5 && number(leader, FAILING, &[]) < 0.5;
        require(works, &leader.end_of_log())
    })
    .await;
}
