//! The states of the safety net during a rescue, while the webhook is unreachable and after the
//! emergency stop. Each zone's clients need 1.2 cores, and a pod has one.

pub mod undo;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use k8s_openapi::api::events::v1::Event;
use kube::api::{DeleteParams, ListParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_test_support::http;

use super::emergency::{commands, install, run};
use super::env::{InstallEnv, SHOP, json_of};
use super::hints::{add_pods, are_hinted};
use super::pods::roll_out;
use crate::support::builders::Build as _;
use crate::support::metrics_api::MetricsApi;
use crate::support::namespaced::Namespaced;
use crate::support::objects::{ZONES, service, traffic};
use crate::support::slices;
use crate::support::wait::{eventually, rises_by};

const DEMAND: f64 = 1.2;

/// The name of each ready pod, and the cores that it needs under the stored hints.
fn loads(stored: &[EndpointSlice]) -> Vec<(String, f64)> {
    let ready = slices::endpoints(stored).filter(|it| slices::is_ready(it));
    let mut pods: Vec<(&Endpoint, f64)> = ready.map(|it| (it, 0.0)).collect();
    for zone in ZONES {
        let is_named = |pod: &Endpoint| slices::zone_hints(pod).contains(&zone);
        let uses_all = !pods.iter().any(|(pod, _)| is_named(pod));
        let used = pods.iter_mut().filter(|(pod, _)| uses_all || is_named(pod));
        let used: Vec<_> = used.collect();
        let each = DEMAND / f64::from(u8::try_from(used.len()).unwrap());
        for (_, cores) in used {
            *cores += each;
        }
    }
    let pods = pods.into_iter();
    pods.map(|(pod, cores)| (name_of(pod), cores)).collect()
}

fn name_of(pod: &Endpoint) -> String {
    pod.target_ref.clone().unwrap().name.unwrap()
}

/// `lists` counts how often the metrics are listed.
async fn serve_metrics(env: &InstallEnv, lists: Arc<AtomicUsize>) -> MetricsApi {
    let client = env.client.clone();
    let items = move || {
        lists.fetch_add(1, Ordering::Relaxed);
        let shop = Namespaced::at(&client, SHOP);
        async move {
            let mut items = Vec::new();
            for (pod, cores) in loads(&shop.slices("web").await) {
                items.push(json!({
                    "metadata": {"name": pod, "namespace": SHOP},
                    "timestamp": Timestamp::now().to_string(),
                    "window": "200ms",
                    "containers": [{"name": "app", "usage": {"cpu": format!("{:.3}", cores.min(1.0))}}],
                }));
            }
            json!(items).to_string()
        }
    };
    MetricsApi::serve(&env.client, "v1beta1", SHOP, items).await
}

/// Waits until the leader's series with this name and these labels is above zero.
async fn leader_counts(env: &InstallEnv, series: &str) {
    eventually(series, async || {
        let metrics = env.pods.running()[0].metrics()?;
        let value = metrics.lines().find_map(|line| line.strip_prefix(series));
        match value.map(|it| it.trim().parse::<f64>()) {
            Some(Ok(value)) if value > 0.0 => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

async fn leader_says(env: &InstallEnv, state: &str) {
    leader_counts(
        env,
        &format!("zonewise_safety_net_services{{state=\"{state}\"}}"),
    )
    .await;
}

async fn leader_names(env: &InstallEnv, reason: &str) {
    eventually("the leader names the cause", async || {
        let (_, record) = http::get(
            env.pods.running()[0].status_port,
            "/api/v1/services/shop/web",
        )?;
        let record: Value = serde_json::from_str(&record).expect("it is JSON");
        let net = &record["services"][0]["safetyNet"];
        if net["reason"] != reason {
            return Err(net.to_string());
        }
        Ok(())
    })
    .await;
}

async fn explain_says(env: &InstallEnv, state: &str, reason: Option<&str>) {
    eventually(&format!("explain says {state}"), async || {
        let report = run(env, &["(zonewise explain shop/web -o json 2>/dev/null)"]).await;
        let report: Value = serde_json::from_str(&report).expect("it is JSON");
        let net = &report["services"][0]["safetyNet"];
        if net["state"] != state || net["reason"] != json!(reason) {
            return Err(net.to_string());
        }
        Ok(())
    })
    .await;
}

async fn has_full_pod(env: &InstallEnv, expected: bool) {
    eventually(&format!("a pod is full: {expected}"), async || {
        let loads = loads(&env.slices("web").await);
        if loads.iter().any(|(_, cores)| *cores > 1.0) != expected {
            return Err(format!("{loads:?}"));
        }
        Ok(())
    })
    .await;
}

async fn notes(env: &InstallEnv, reason: &str) -> Vec<String> {
    let events = env.api::<Event>().list(&ListParams::default()).await;
    let events = events.expect("Events are listed").into_iter();
    let events = events.filter(|it| it.reason.as_deref() == Some(reason));
    events.filter_map(|it| it.note).collect()
}

async fn a_lost_pod_is_rescued(env: &InstallEnv) {
    leader_says(env, "Watching").await;
    explain_says(env, "Watching", None).await;
    let stored = env.slices("web").await;
    assert!(json_of(&stored).to_string().contains(TUNING));

    let lost = slices::endpoints(&stored).find(|it| it.zone.as_deref() == Some("zone-c"));
    let at_once = DeleteParams::default().grace_period(0);
    let deleted = env
        .api::<Pod>()
        .delete(&name_of(lost.unwrap()), &at_once)
        .await;
    deleted.expect("the pod is deleted");
    let note = eventually("the rescue has an Event", async || {
        let note = notes(env, "BorrowingStarted").await.pop();
        note.ok_or_else(|| "none".to_owned())
    })
    .await;
    assert!(
        note.contains("zone-c has") && note.contains("120%"),
        "{note}"
    );
}

async fn an_unreachable_webhook_ends_the_protection_but_not_the_rescue(
    env: &InstallEnv,
    lists: &AtomicUsize,
) {
    // The certificate is not valid for this name, so each call fails at once.
    env.call(&env.url().replace("127.0.0.1", "localhost")).await;
    add_pods(env, "web", "node-a", 1).await;
    has_full_pod(env, true).await;
    leader_says(env, "Unprotected").await;
    leader_names(env, "RepairsFail").await;
    // The first write can go uncounted, because no repair had failed before it.
    add_pods(env, "web", "node-a", 1).await;
    leader_counts(env, "zonewise_bypassed_writes_total").await;
    explain_says(env, "Unknown", None).await;
    // Ten windows without a borrowing would end the rescue. The leader lists at most seven times in each.
    for _ in 0..11 {
        rises_by("the leader lists", 7, || lists.load(Ordering::Relaxed)).await;
    }
    assert_eq!(notes(env, "BorrowingEnded").await, [""; 0]);

    env.call(&env.url()).await;
    add_pods(env, "web", "node-b", 1).await;
    leader_says(env, "Borrowing").await;
    assert_eq!(notes(env, "BorrowingStarted").await.len(), 1);
}

async fn the_stop_fills_no_pod_and_claims_no_protection(env: &mut InstallEnv) {
    let [preview, stop] = commands("incident.md", "Stop in an emergency");
    let advice = run(env, &preview).await;
    assert!(!advice.contains("Keep that field"), "{advice}");
    let printed = advice
        .lines()
        .filter_map(|line| Some(&line[line.find("kubectl patch")?..]));
    let [remove, restore] = printed.collect::<Vec<_>>()[..] else {
        panic!("{advice}");
    };
    run(env, &[remove]).await;
    run(env, &stop).await;
    env.pods.end();
    env.pods.ended().await;
    eventually("all pods share the traffic", async || {
        slices::unhinted(&env.slices("web").await)
    })
    .await;

    run(env, &[restore]).await;
    let web = env.api::<Service>().get("web").await.expect("it exists");
    assert_eq!(json_of(&web)["spec"]["trafficDistribution"], "PreferClose");
    has_full_pod(env, true).await;
    explain_says(env, "Unprotected", Some("ModeOff")).await;
    let checked = run(env, &["(zonewise check --namespace zonewise || true)"]).await;
    assert!(checked.contains("1 unprotected"), "{checked}");
}

/// Installs the chart with the safety net, and creates `shop/web` with two pods in each zone.
async fn cover_a_service(env: &mut InstallEnv, timeout_seconds: u8) {
    let values = json!({
        "replicaCount": 1,
        "loadWindowSeconds": 1,
        "shutdownDelaySeconds": 0,
        "webhook": {"timeoutSeconds": timeout_seconds},
    });
    install(env, &values);
    for node in ["node-a", "node-b", "node-c"] {
        add_pods(env, "web", node, 2).await;
    }
    let own = traffic("PreferClose").annotated("zonewise.dev/cpu-capacity", "1");
    env.create(&service("web", &[own])).await;
    are_hinted(env, "web", [2, 2, 2]).await;
    roll_out(env).await;
}

pub async fn the_states_stay_true_without_a_webhook_and_after_the_stop() {
    let mut env = InstallEnv::start().await;
    let lists = Arc::new(AtomicUsize::new(0));
    let _metrics = serve_metrics(&env, lists.clone()).await;
    cover_a_service(&mut env, 20).await;

    a_lost_pod_is_rescued(&env).await;
    an_unreachable_webhook_ends_the_protection_but_not_the_rescue(&env, &lists).await;
    the_stop_fills_no_pod_and_claims_no_protection(&mut env).await;
}
