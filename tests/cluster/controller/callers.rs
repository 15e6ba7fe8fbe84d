//! The leader stores the weights of callers on slices of the EndpointSlice controller and of the mirroring controller.

use std::time::Duration;

use k8s_openapi::api::core::v1::Endpoints;
use kube::ResourceExt as _;
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::CALLERS;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::env::{ControllerEnv, metric_is, node_name};
use super::ledger::Ledger;
use crate::support::endpoint::spread;
use crate::support::objects::{TOPOLOGY_MODE, ZONES, from_json, mode, no_selector, service, slice};
use crate::support::slices;
use crate::support::wait::eventually;

const CALLEES: [&str; 2] = ["web", "mirrored"];

pub async fn weights_follow_the_callers() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let replica = env.replica("z-1").with("--callers-settle", "3s");
    env.launch(&replica).await;
    create_services(&mut env).await;

    let ledger = Ledger::open(&env.client).await;
    move_callers(&mut env).await;
    let updates = ledger.since(0);
    let [web, mirrored] =
        CALLEES.map(|name| updates.iter().filter(|u| u.slice.contains(name)).count());
    assert_eq!([web, mirrored], [1, 1], "{updates:?}");

    env.patch_service("web", &annotation(CALLERS, None)).await;
    env.patch_service("mirrored", &annotation(TOPOLOGY_MODE, None))
        .await;
    has_weights(&env, None).await;
    slices::assert_hinted(&env.slices("web").await, [1, 1, 1]);
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// Each replica has its own Lease, so both store weights, at different times.
pub async fn two_leaders_agree_on_weights() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let first = env.replica("z-1").with("--callers-settle", "2s");
    let second = env.administrator("z-2").with("--callers-settle", "3s");
    let second = second.with("--lease-namespace", "kube-public");
    for replica in [&first, &second] {
        env.launch(replica).await;
        metric_is(replica, "zonewise_leader", &[], 1.0).await;
    }
    create_services(&mut env).await;
    move_callers(&mut env).await;
    assert_eq!(env.webhook_faults().await, Vec::<String>::new());
}

async fn create_services(env: &mut ControllerEnv) {
    env.services(&["web".to_owned()], [1, 1, 1], 1).await;
    create_mirrored(env).await;
    let headless = json!({"spec": {"clusterIP": "None", "ports": null}});
    env.create_services(&[service("front", &[headless])]).await;
    env.pods("front", [2, 1, 0], 1).await;
    env.has_ready("front", 3).await;
    for name in CALLEES {
        env.patch_service(name, &annotation(CALLERS, Some("front")))
            .await;
    }
    has_weights(env, Some("zone-a=2,zone-b=1")).await;
    assert_eq!(named(env, "web").await, [2, 1, 3]);
    no_more_writes(env).await;
}

async fn move_callers(env: &mut ControllerEnv) {
    // The callers arrive in one write. Pods could start further apart than `--callers-settle`.
    let more = slice("front-2", "front", &spread("10.9.1", [0, 3, 0]), &[]);
    env.create_slice(&more).await;
    has_weights(env, Some("zone-a=2,zone-b=4")).await;
    assert_eq!(named(env, "web").await, [1, 2, 3]);
    assert_eq!(named(env, "mirrored").await, [4, 8, 12]);
    no_more_writes(env).await;
    has_weights(env, Some("zone-a=2,zone-b=4")).await;
}

/// How many endpoints name each zone. The Services say `Auto`, so all endpoints name the zone without callers.
async fn named(env: &ControllerEnv, service: &str) -> [usize; 3] {
    let slices = env.slices(service).await;
    let hints = slices::endpoints(&slices).filter_map(|it| it.hints.as_ref()?.for_zones.as_ref());
    let names: Vec<&str> = hints.flatten().map(|zone| zone.name.as_str()).collect();
    ZONES.map(|zone| names.iter().filter(|name| **name == zone).count())
}

async fn no_more_writes(env: &ControllerEnv) {
    eventually("no client writes slices any more", async || {
        let mark = env.audit().writes();
        tokio::time::sleep(Duration::from_secs(4)).await;
        let writes = env.audit().writes() - mark;
        (writes == 0)
            .then_some(())
            .ok_or(format!("{writes} writes"))
    })
    .await;
}

fn annotation(key: &str, value: Option<&str>) -> Value {
    json!({"metadata": {"annotations": {key: value}}})
}

async fn create_mirrored(env: &ControllerEnv) {
    env.create_services(&[service("mirrored", &[no_selector(), mode("Auto")])])
        .await;
    let address =
        |i: usize| json!({"ip": format!("10.9.0.{i}"), "nodeName": node_name(ZONES[i % 3], 0)});
    let addresses: Vec<Value> = (1..=12).map(address).collect();
    let subsets = json!([{"addresses": addresses, "ports": [{"name": "http", "port": 8080}]}]);
    let endpoints = from_json(json!({"metadata": {"name": "mirrored"}, "subsets": subsets}));
    let api: Api<Endpoints> = Api::default_namespaced(env.client.clone());
    let created = api.create(&PostParams::default(), &endpoints).await;
    created.expect("the Endpoints are created");
    env.has_ready("mirrored", 12).await;
}

async fn has_weights(env: &ControllerEnv, expected: Option<&str>) {
    for name in CALLEES {
        eventually(
            &format!("{name} has the weights {expected:?}"),
            async || {
                let slices = env.slices(name).await;
                let value = slices[0].annotations().get(WEIGHTS);
                let weights = value.and_then(|value| value.rsplit(' ').next());
                (weights == expected)
                    .then_some(())
                    .ok_or(format!("{value:?}"))
            },
        )
        .await;
    }
}
