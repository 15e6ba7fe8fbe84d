//! Services with only a trafficDistribution, after an upgrade from the old default, after a Namespace annotation is
//! removed, and in mode `Off`.

use std::time::{Duration, Instant};

use serde_json::json;

use super::env::{ControllerEnv, metric_is};
use crate::support::endpoint::uneven;
use crate::support::env::say;
use crate::support::objects::{TOPOLOGY_MODE, mode, no_selector, service, slice, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

const SERVICES: [&str; 2] = ["near", "close"];

pub async fn hints_do_not_outlive_the_opt_in() {
    let mut env = ControllerEnv::start([2; 3]).await;
    let old = env.replica("z-1").with("--traffic-distribution", "Overlap");
    env.launch(&old).await;
    env.leader(&[&old]).await;
    let by_hand = service("by-hand", &[traffic("PreferSameZone"), no_selector()]);
    let services = [
        service(SERVICES[0], &[traffic("PreferSameZone")]),
        service(SERVICES[1], &[traffic("PreferClose")]),
        by_hand,
    ];
    env.create_services(&services).await;
    env.create_slice(&slice("by-hand", "by-hand", &uneven(), &[]))
        .await;
    for name in SERVICES {
        env.pods(name, [4, 4, 1], 2).await;
    }
    are_hinted(&env, [3, 3, 3]).await;
    // If the slice reached the webhook before its Service did, the leader resubmits it.
    eventually("the hand-written slice is hinted", async || {
        slices::exactly([3, 3, 3])(&env.slices("by-hand").await)
    })
    .await;

    // As in a rolling update, the new replica starts before the old one stops.
    let new = env.replica("z-2").without("--traffic-distribution");
    env.launch(&new).await;
    old.stop().await;
    let took = are_hinted(&env, [4, 4, 1]).await;
    say(&format!(
        "         upgraded: Kubernetes' own hints after {took:.1?}"
    ));
    let left = [("decision", "Untouched"), ("reason", "LeftToKubernetes")];
    metric_is(&new, "zonewise_services", &left, 3.0).await;
    metric_is(&new, "zonewise_slices_drifted", &[], 0.0).await;

    // The safety net would come before the Namespace's Overlap.
    let without_net = json!({"metadata": {"annotations": {"zonewise.dev/safety-net": "false"}}});
    env.patch_namespace(&without_net).await;
    env.patch_namespace(&mode("zonewise.dev/Overlap")).await;
    are_hinted(&env, [3, 3, 3]).await;
    let nothing = json!({"metadata": {"annotations": {TOPOLOGY_MODE: null}}});
    env.patch_namespace(&nothing).await;
    let took = are_hinted(&env, [4, 4, 1]).await;
    say(&format!(
        "         the Namespace's annotation is removed: Kubernetes' own hints after {took:.1?}"
    ));
    // Kubernetes' controller does not write this one.
    slices::assert_hinted(&env.slices("by-hand").await, [3, 3, 3]);

    metric_is(&new, "zonewise_slices_drifted", &[], 0.0).await;
    let mark = env.audit().writes();
    env.leader_catches_up().await;
    assert_eq!(env.patches_from(mark), []);
    are_hinted(&env, [4, 4, 1]).await;
}

pub async fn a_service_in_mode_off_returns_to_the_hints_of_kubernetes() {
    let mut env = ControllerEnv::start([2; 3]).await;
    let replica = env.replica("z-1");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    env.patch_namespace(&mode("zonewise.dev/Overlap")).await;
    let services = SERVICES.map(|name| service(name, &[traffic("PreferSameZone")]));
    env.create_services(&services).await;
    for name in SERVICES {
        env.pods(name, [4, 4, 1], 2).await;
    }
    are_hinted(&env, [3, 3, 3]).await;

    for (value, counts) in [(Some("Off"), [4, 4, 1]), (None, [3, 3, 3])] {
        let annotation = json!({"metadata": {"annotations": {"zonewise.dev/mode": value}}});
        for name in SERVICES {
            env.patch_service(name, &annotation).await;
        }
        are_hinted(&env, counts).await;
        metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;
        let mark = env.audit().writes();
        env.leader_catches_up().await;
        assert_eq!(env.patches_from(mark), []);
    }
}

/// Waits until both Services have `counts` hints per zone. Returns the elapsed time.
async fn are_hinted(env: &ControllerEnv, counts: [usize; 3]) -> Duration {
    let started = Instant::now();
    let what = format!("both are hinted {counts:?}");
    eventually(&what, async || {
        for name in SERVICES {
            let stored = env.slices(name).await;
            if let Err(found) = slices::exactly(counts)(&stored) {
                return Err(format!("{name}: {found}\n{}", slices::describe(&stored)));
            }
        }
        Ok(())
    })
    .await;
    started.elapsed()
}
