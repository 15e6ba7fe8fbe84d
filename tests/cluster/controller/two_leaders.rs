//! Replicas that lead at once, and a leader that is killed with its zone.

use std::time::Instant;

use serde_json::json;

use super::env::{ControllerEnv, metric_is, names, node_name};
use crate::support::env::say;
use crate::support::objects::{TOPOLOGY_MODE, mode};
use crate::support::wait::eventually;

/// Each replica has its own Lease, so both act as the leader.
pub async fn two_leaders_do_no_harm() {
    let mut env = ControllerEnv::start([3; 3]).await;
    let first = env.replica("z-1").with("--node-grace", "2s");
    let second = env
        .administrator("z-2")
        .with("--node-grace", "2s")
        .with("--lease-namespace", "kube-public");
    env.launch(&first).await;
    env.launch(&second).await;
    for replica in [&first, &second] {
        metric_is(replica, "zonewise_leader", &[], 1.0).await;
    }
    let services = names(6);
    env.services_by_hand(&services, [4, 3, 2]).await;
    env.is_fresh(&services, [12; 3]).await;

    // Both resubmit each slice, and both report the change.
    let lost = node_name("zone-a", 2);
    env.label_zone(&lost, None).await;
    env.is_unhinted(&services).await;
    env.label_zone(&lost, Some("zone-a")).await;
    env.is_fresh(&services, [12; 3]).await;

    // Both remove the hints of an opt-in that was withdrawn.
    let nothing = json!({"metadata": {"annotations": {TOPOLOGY_MODE: null}}});
    for service in &services {
        env.patch_service(service, &nothing).await;
    }
    env.is_unhinted(&services).await;
    for service in &services {
        env.patch_service(service, &mode("Auto")).await;
    }
    env.is_fresh(&services, [12; 3]).await;

    for replica in [&first, &second] {
        metric_is(replica, "zonewise_slices_drifted", &[], 0.0).await;
        metric_is(replica, "zonewise_slices_parked", &[], 0.0).await;
    }
    let events = env.events().await;
    assert_eq!(events[&lost].len(), 1, "{events:?}");
    assert_eq!(env.webhook_faults().await, Vec::<String>::new());
}

/// The other replica saw the change too, and reports it once it leads.
pub async fn a_zone_outage_that_kills_the_leader_is_reported() {
    let mut env = ControllerEnv::start([2; 3]).await;
    let [first, second] = ["z-1", "z-2"].map(|name| env.replica(name).with("--node-grace", "2s"));
    env.launch(&first).await;
    env.leader(&[&first]).await;
    env.launch(&second).await;
    let services = names(1);
    env.services_by_hand(&services, [3, 3, 3]).await;
    env.is_fresh(&services, [8; 3]).await;
    // A replica reports only the changes after its first evaluation.
    metric_is(&second, "zonewise_services", &[("decision", "Hints")], 1.0).await;
    metric_is(&second, "zonewise_slices_drifted", &[], 0.0).await;

    let lost = node_name("zone-a", 0);
    first.kill();
    env.label_zone(&lost, None).await;
    let killed = Instant::now();
    eventually("one Warning appears on the Service", async || {
        let events = env.events().await;
        let reasons = events.get(&services[0]).into_iter().flatten();
        let warnings = reasons.filter(|(reason, _)| reason == "TopologyAwareHintsDisabled");
        match warnings.count() {
            1 => Ok(()),
            count => Err(format!("{count}: {events:?}")),
        }
    })
    .await;
    say(&format!(
        "         the leader was killed with its zone: reported after {:.1?}",
        killed.elapsed()
    ));
}
