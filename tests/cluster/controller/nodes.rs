//! Nodes without a zone, new nodes, and many nodes failing at once.

use std::time::Duration;

use serde_json::json;

use super::env::{ControllerEnv, metric_is, names, node_name};
use super::ledger::Ledger;
use crate::support::env::say;
use crate::support::objects::{self, ZONES};
use crate::support::replica::Replica;
use crate::support::unmanaged;
use crate::support::wait::eventually;

const ENABLED: &str = "TopologyAwareHintsEnabled";
const DISABLED: &str = "TopologyAwareHintsDisabled";

pub async fn a_node_loses_its_zone() {
    let mut env = ControllerEnv::start([4; 3]).await;
    let replica = env.replica("z-1").with("--node-grace", "2s");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    let services = names(12);
    // Only zonewise's controller rewrites the slices of Services without pods.
    env.services(&services[..6], [4, 3, 2], 3).await;
    env.services_by_hand(&services[6..], [4, 3, 2]).await;
    env.is_fresh(&services, [16; 3]).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;
    last_event_is(&env, &services, ENABLED).await;
    let before = env.events().await;

    // This node runs none of the pods, so every endpoint keeps its zone.
    let lost = node_name("zone-a", 3);
    env.label_zone(&lost, None).await;
    // Measure from when the node stops counting, to exclude its grace period.
    metric_is(
        &replica,
        "zonewise_nodes",
        &[("state", "Insufficient")],
        1.0,
    )
    .await;
    let took = env.is_unhinted(&services).await;
    say(&format!(
        "         {lost} lost its zone: all stripped after {took:.1?}"
    ));
    last_event_is(&env, &services, DISABLED).await;
    let stripped = [("decision", "Strip"), ("reason", "InsufficientNodeInfo")];
    metric_is(&replica, "zonewise_services", &stripped, 12.0).await;

    env.label_zone(&lost, Some("zone-a")).await;
    let took = env.is_fresh(&services, [16; 3]).await;
    say(&format!(
        "         and it has one again: all hinted after {took:.1?}"
    ));
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    let events = env.events().await;
    let on_node = &events[&lost];
    assert_eq!(on_node.len(), 1, "{on_node:?}");
    assert_eq!(on_node[0].0, "InsufficientNodeInfo");
    for service in &services {
        // A Service may have an Event from before it had enough endpoints.
        let posted = &events[service][before.get(service).map_or(0, Vec::len)..];
        let reasons: Vec<_> = posted.iter().map(|(reason, _)| reason.as_str()).collect();
        // Hints that return within ten minutes reuse the earlier Event.
        assert!(
            [&[DISABLED][..], &[DISABLED, ENABLED]].contains(&&reasons[..]),
            "{service}: {posted:?}"
        );
        assert!(posted[0].1.contains(&lost), "{posted:?}");
    }
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// Waits until the last Event of each Service has this reason.
async fn last_event_is(env: &ControllerEnv, services: &[String], reason: &str) {
    eventually(&format!("{reason} is posted for all"), async || {
        let events = env.events().await;
        let last = |service: &String| Some(&events.get(service)?.last()?.0);
        let missing = services
            .iter()
            .find(|s| last(s).is_none_or(|r| r != reason));
        missing.map_or(Ok(()), |missing| {
            Err(format!("{missing}: {:?}", events.get(missing)))
        })
    })
    .await;
}

pub async fn new_nodes_and_a_freeze() {
    let mut env = ControllerEnv::start([1, 1, 7]).await;
    // These nodes fail later. With them, the zones have 4, 4 and 10.
    env.add_nodes_with([3; 3], 7, &[unmanaged::ready()]).await;
    let _heartbeats = unmanaged::heartbeats(&env.client);
    // No grace period ends during the test.
    let replica = env
        .replica("z-1")
        .with("--node-grace", "10m")
        .with("--drift-debounce", "4s");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    let services = names(6);
    // The nodes that have pods stay Ready.
    env.services(&services, [4, 4, 10], 1).await;
    env.is_fresh(&services, [16, 16, 40]).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    let ledger = Ledger::open(&env.client).await;
    let mark = env.audit().writes();
    twenty_nodes_that_get_their_zones_late(&env, &replica).await;
    metric_is(&replica, "zonewise_nodes", &[("state", "Counted")], 38.0).await;
    let patched = env.patches_from(mark);
    assert_eq!(patched, [], "no slice has drifted");
    assert!(ledger.hints_changed_since(0).is_empty());

    // The freeze begins with the 21st node. In this order, the hints meet the ceiling until then.
    let new = (0..20).rev().map(|number| format!("new-{number}"));
    let old = (7..10).flat_map(|number| ZONES.map(|zone| node_name(zone, number)));
    let gone: Vec<String> = new.chain(old).collect();
    ready(&env, &gone, "False").await;
    metric_is(&replica, "zonewise_frozen", &[], 1.0).await;
    // During a freeze, the leader repairs no witness, so this waits for longer than the debounce for capacity changes.
    tokio::time::sleep(Duration::from_secs(30)).await;
    metric_is(&replica, "zonewise_frozen", &[], 1.0).await;
    let back: Vec<String> = gone.into_iter().rev().collect();
    ready(&env, &back, "True").await;
    metric_is(&replica, "zonewise_frozen", &[], 0.0).await;
    env.is_fresh(&services, [36, 32, 84]).await;
    assert_eq!(env.patches_from(mark), []);
    assert!(ledger.hints_changed_since(0).is_empty());
    let events = env.events().await;
    assert!(
        events.keys().all(|object| services.contains(object)),
        "{events:?}"
    );
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// Adds nodes that are Ready before they get a zone label. The zone proportions stay the same.
async fn twenty_nodes_that_get_their_zones_late(env: &ControllerEnv, replica: &Replica) {
    let name = |number: usize| format!("new-{number}");
    let nodes: Vec<_> = (0..20)
        .map(|number| {
            let network = format!("10.9.{number}.0/24");
            let no_zone = json!({"metadata": {"labels": {"topology.kubernetes.io/zone": null}}});
            let changes = [unmanaged::ready(), no_zone];
            objects::node(&name(number), "", 4, &[&network], &changes)
        })
        .collect();
    env.plane().create_nodes(&nodes).await;
    metric_is(replica, "zonewise_nodes", &[("state", "Settling")], 20.0).await;
    for number in 0..20 {
        // 5, 4 and 11, in an order that keeps the hints under the ceiling: a breach would skip the debounce.
        let zone = match number {
            1 | 5 | 9 | 13 | 17 => ZONES[0],
            3 | 7 | 11 | 15 => ZONES[1],
            _ => ZONES[2],
        };
        env.label_zone(&name(number), Some(zone)).await;
    }
}

/// Sets the Ready condition of these nodes, in their order.
async fn ready(env: &ControllerEnv, nodes: &[String], status: &str) {
    for node in nodes {
        env.node_is_ready(node, status).await;
    }
}
