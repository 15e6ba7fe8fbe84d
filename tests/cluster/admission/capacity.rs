//! Zone capacity, and which nodes count towards it.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::{Value, json};

use super::{EQUAL, UNEVEN_PODS};
use crate::support::namespace::TestNamespace;
use crate::support::objects::{UNMANAGED, deployment, node};
use crate::support::slices::{
    assert_guaranteed, assert_hinted, assert_unhinted, endpoints, ready_count,
};

/// Pod CIDRs for nodes that a test adds.
const NETWORK: [&str; 3] = ["10.200.0.0/16", "10.201.0.0/16", "10.202.0.0/16"];

fn no_zone() -> Value {
    json!({"metadata": {"labels": {"topology.kubernetes.io/zone": null}}})
}

pub async fn equal_zones(ns: &TestNamespace<'_>) {
    ns.auto("web").await;
    let before = ns.answers("Hints", "");
    ns.pods("web", &UNEVEN_PODS).await;
    assert_hinted(&ns.slices_with_ready("web", 9).await, [3, 3, 3]);
    assert!(ns.answers("Hints", "") > before);
    ns.logged("web", "Hints", "").await;
    assert_hinted(&ns.rewrite("web", None).await, [3, 3, 3]);
}

pub async fn uneven_zones(ns: &TestNamespace<'_>) {
    let big = node("big-a", "zone-a", 8, &NETWORK[..1], &[]);
    ns.env.add_node(&big).await;
    ns.env.capacity_is([12, 4, 4]).await;
    ns.auto("web").await;
    ns.create(&deployment("web", 10)).await;
    assert_guaranteed(&ns.slices_with_ready("web", 10).await, [12, 4, 4]);
    assert_hinted(&ns.rewrite("web", None).await, [6, 2, 2]);
}

pub async fn fewer_endpoints_than_zones(ns: &TestNamespace<'_>) {
    ns.auto("web").await;
    ns.create(&deployment("web", 6)).await;
    assert_hinted(&ns.slices_with_ready("web", 6).await, [2, 2, 2]);
    let two = json!({"spec": {"replicas": 2}});
    ns.patch::<Deployment>("web", &two).await;
    let two = |slices: &[EndpointSlice]| endpoints(slices).count() == 2 && ready_count(slices) == 2;
    assert_unhinted(&ns.slices_once("web", "two endpoints", two).await);
    let reason = "InsufficientNumberOfEndpoints";
    let logged = ns.logged("web", "Strip", reason).await.message;
    let numbers = logged
        .split(' ')
        .filter_map(|word| word.parse::<u32>().ok());
    assert_eq!(numbers.take(2).collect::<Vec<_>>(), [2, 3], "{logged}");
    assert_unhinted(&ns.rewrite("web", Some("zone-a")).await);
}

pub async fn node_without_zone(ns: &TestNamespace<'_>) {
    ns.auto("web").await;
    ns.pods("web", &[("node-a", 2), ("node-b", 2), ("node-c", 2)])
        .await;
    assert_hinted(&ns.slices_with_ready("web", 6).await, [2, 2, 2]);

    let stray = node("stray", "", 4, &NETWORK[..1], &[no_zone()]);
    ns.env.add_node(&stray).await;
    ns.env.knows_nodes(7).await;
    assert_unhinted(&ns.rewrite("web", Some("zone-a")).await);
    let logged = ns.logged("web", "Strip", "InsufficientNodeInfo").await;
    for name in ["stray", "topology.kubernetes.io/zone"] {
        assert!(logged.message.contains(name), "{}", logged.message);
    }

    ns.env.remove_added_nodes().await;
    assert_hinted(&ns.rewrite("web", None).await, [2, 2, 2]);
}

pub async fn nodes_left_out(ns: &TestNamespace<'_>) {
    let env = ns.env;
    let role = |name: &str| {
        let label = format!("node-role.kubernetes.io/{name}");
        json!({"metadata": {"labels": {label: ""}}})
    };
    let not_ready = json!({
        "metadata": {"labels": {UNMANAGED: ""}},
        "status": {"conditions": [{"type": "Ready", "status": "False"}]},
    });
    let extra = [
        (
            "control-plane",
            "zone-a",
            vec![role("control-plane"), no_zone()],
        ),
        ("master", "zone-b", vec![role("master")]),
        ("lost", "zone-c", vec![not_ready]),
    ];
    for ((name, zone, changes), network) in extra.into_iter().zip(NETWORK) {
        let large = node(name, zone, 64, &[network], &changes);
        env.add_node(&large).await;
    }
    env.knows_nodes(9).await;
    env.capacity_is(EQUAL).await;
    ns.auto("web").await;
    ns.pods("web", &UNEVEN_PODS).await;
    assert_hinted(&ns.slices_with_ready("web", 9).await, [3, 3, 3]);
    assert_hinted(&ns.rewrite("web", None).await, [3, 3, 3]);
}
