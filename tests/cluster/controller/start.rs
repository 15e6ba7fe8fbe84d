//! The safe start, beside the real EndpointSlice controller. This cluster has no metrics API.

use std::pin::pin;

use futures::StreamExt as _;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{ListParams, WatchEvent, WatchParams};
use serde_json::json;

use super::env::ControllerEnv;
use crate::support::builders::Build as _;
use crate::support::objects::{deployment, mode, service};
use crate::support::replica::Replica;
use crate::support::wait::eventually;
use crate::support::{rollout, slices};

pub async fn a_service_starts_once_and_the_controller_keeps_the_start() {
    let mut env = ControllerEnv::start([1; 3]).await;
    // With this window, the leader says nothing during the first part of the test.
    let patient = replica(&env, "z-1", "1h");
    env.launch(&patient).await;
    env.leader(&[&patient]).await;

    let version = present_version(&env).await;
    env.create(&service("web", &[mode("zonewise.dev/Overlap")]))
        .await;
    env.create(&deployment("web", 6)).await;
    rollout::complete(&env.client, "default", "web").await;
    eventually("web has a start", async || {
        slices::starting(&env.slices("web").await)
    })
    .await;
    let mut hinted = versions_since(&env, &version).await;
    hinted.retain(|it| slices::serving(it) != [0; 3]);
    assert_ne!(
        hinted,
        [] as [[k8s_openapi::api::discovery::v1::EndpointSlice; 1]; 0]
    );
    for stored in &hinted {
        assert_eq!(slices::starting(stored), Ok(()));
    }
    the_controller_leaves_the_start_alone(&env).await;

    let quick = replica(&env, "z-2", "1s");
    env.launch(&quick).await;
    env.disconnect(&patient);
    patient.stop().await;
    eventually("one Event says why the start waits", async || {
        let events = env.events().await;
        let all = events.values().flatten();
        let waits = all.filter(|(reason, _)| reason == "SpreadStays");
        if waits.count() != 1 {
            return Err(format!("{events:?}"));
        }
        Ok(())
    })
    .await;
    assert_eq!(slices::starting(&env.slices("web").await), Ok(()));

    let by_capacity = json!({}).annotated("zonewise.dev/weights-from", "capacity");
    env.patch::<Service>("web", &by_capacity).await;
    eventually("the Event's remedy ends the start", async || {
        has_usual_plan(&env.slices("web").await)
    })
    .await;

    let version = present_version(&env).await;
    let template = json!({}).annotated("version", "2");
    env.patch::<Deployment>("web", &json!({"spec": {"template": template}}))
        .await;
    rollout::complete(&env.client, "default", "web").await;
    for stored in versions_since(&env, &version).await {
        assert_eq!(has_usual_plan(&stored), Ok(()));
    }
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

fn replica(env: &ControllerEnv, name: &str, window: &str) -> Replica {
    env.replica(name)
        .with("--weights-from", "load")
        .with("--load-window", window)
}

/// Checks that the slice has hints, and stores no spread.
fn has_usual_plan(stored: &[EndpointSlice]) -> Result<(), String> {
    let has_tuning = stored[0].annotations().contains_key("zonewise.dev/tuning");
    if has_tuning || slices::serving(stored) == [0; 3] {
        return Err(slices::describe(stored));
    }
    Ok(())
}

/// The controller sends the slice without hints at each sync. The start survives that, and then the
/// requests end.
async fn the_controller_leaves_the_start_alone(env: &ControllerEnv) {
    let version = present_version(env).await;
    for stored in versions_since(env, &version).await {
        assert_eq!(slices::starting(&stored), Ok(()));
    }

    // The controller can sync once more, a second after its write.
    env.leader_catches_up().await;
    let mark = env.audit().writes();
    env.leader_catches_up().await;
    let mut writes = env.audit().writes_from(mark);
    writes.retain(|write| write.slice().contains("web-"));
    assert_eq!(writes.len(), 0, "{writes:?}");
}

async fn present_version(env: &ControllerEnv) -> String {
    let list = env
        .api::<EndpointSlice>()
        .list(&ListParams::default())
        .await;
    let version = list.expect("slices are listed").metadata.resource_version;
    version.expect("a list has a version")
}

/// All versions of the slice of `web` that were stored after `version`. The last one comes from a
/// label on the Service, which the controller copies to the slice.
async fn versions_since(env: &ControllerEnv, version: &str) -> Vec<[EndpointSlice; 1]> {
    const LABEL: &str = "synced-after";
    env.patch::<Service>("web", &json!({}).labelled(LABEL, version))
        .await;
    let of_web = WatchParams::default().labels("kubernetes.io/service-name=web");
    let events = env.api::<EndpointSlice>().watch(&of_web, version).await;
    let mut events = pin!(events.expect("a watch"));
    let mut versions = Vec::new();
    loop {
        let event = events.next().await.expect("the label reaches the slice");
        if let WatchEvent::Added(slice) | WatchEvent::Modified(slice) = event.expect("an event") {
            let is_last = slice.labels().get(LABEL).is_some_and(|it| it == version);
            versions.push([slice]);
            if is_last {
                return versions;
            }
        }
    }
}
