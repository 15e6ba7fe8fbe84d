//! Replicas that lead at once, and a leader that is killed with its zone.

use std::time::{Duration, Instant};

use serde_json::json;

use super::stage::{Stage, metric_is, names, node_name};
use crate::support::objects::{TOPOLOGY_MODE, mode};
use crate::support::wait::within;
use crate::support::world::say;

/// Each replica has its own Lease, so both act as the leader.
pub async fn two_leaders_do_no_harm() {
    let mut stage = Stage::start([3; 3]).await;
    let first = stage.replica("z-1").with("--node-grace", "2s");
    let second = stage
        .administrator("z-2")
        .with("--node-grace", "2s")
        .with("--lease-namespace", "kube-public");
    stage.enter(&first).await;
    stage.enter(&second).await;
    for replica in [&first, &second] {
        metric_is(replica, "zonewise_leader", &[], 1.0).await;
    }
    let services = names(6);
    stage.services_by_hand(&services, [4, 3, 2]).await;
    stage.is_fresh(&services, [12; 3]).await;

    // Both resubmit each slice, and both report the change.
    let lost = node_name("zone-a", 2);
    stage.label_zone(&lost, None).await;
    stage.is_bare(&services).await;
    stage.label_zone(&lost, Some("zone-a")).await;
    stage.is_fresh(&services, [12; 3]).await;

    // Both remove the hints of an opt-in that was withdrawn.
    let nothing = json!({"metadata": {"annotations": {TOPOLOGY_MODE: null}}});
    for service in &services {
        stage.patch_service(service, &nothing).await;
    }
    stage.is_bare(&services).await;
    for service in &services {
        stage.patch_service(service, &mode("Auto")).await;
    }
    stage.is_fresh(&services, [12; 3]).await;

    for replica in [&first, &second] {
        metric_is(replica, "zonewise_slices_drifted", &[], 0.0).await;
        metric_is(replica, "zonewise_slices_parked", &[], 0.0).await;
    }
    let events = stage.events().await;
    assert_eq!(events[&lost].len(), 1, "{events:?}");
    assert_eq!(stage.webhook_complaints().await, Vec::<String>::new());
}

/// The other replica saw the change too, and reports it once it leads.
pub async fn a_leader_that_goes_with_its_zone_is_reported() {
    let mut stage = Stage::start([2; 3]).await;
    let [first, second] = ["z-1", "z-2"].map(|name| stage.replica(name).with("--node-grace", "2s"));
    stage.enter(&first).await;
    stage.leader(&[&first]).await;
    stage.enter(&second).await;
    let services = names(1);
    stage.services_by_hand(&services, [3, 3, 3]).await;
    stage.is_fresh(&services, [8; 3]).await;
    metric_is(&second, "zonewise_slices_drifted", &[], 0.0).await;

    let lost = node_name("zone-a", 0);
    first.kill();
    stage.label_zone(&lost, None).await;
    let killed = Instant::now();
    let limit = Duration::from_secs(30);
    within(limit, "one Warning appears on the Service", async || {
        let events = stage.events().await;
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
