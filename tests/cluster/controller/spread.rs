//! `zonewise.dev/spread` comes and goes, on a Namespace and on a Service. No pod changes, so only the leader can apply it.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::env::{ControllerEnv, metric_is};
use crate::support::env::say;
use crate::support::objects::{mode, service, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

const SERVICES: [&str; 3] = ["auto", "near", "overlap"];

fn spread(value: Option<&str>) -> Value {
    json!({"metadata": {"annotations": {"zonewise.dev/spread": value}}})
}

pub async fn the_leader_applies_and_ends_a_spread() {
    let mut env = ControllerEnv::start([2; 3]).await;
    let replica = env.replica("z-1");
    let replica = replica.with("--traffic-distribution", "PreferZone");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    let services = [
        service("auto", &[mode("Auto")]),
        service("near", &[traffic("PreferSameZone")]),
        service("overlap", &[mode("zonewise.dev/Overlap")]),
    ];
    env.create_services(&services).await;
    for name in SERVICES {
        env.pods(name, [2; 3], 2).await;
    }
    are_served_by(&env, [2, 2, 2]).await;

    env.patch_namespace(&spread(Some("100%"))).await;
    let took = are_served_by(&env, [6, 6, 6]).await;
    say(&format!("         a spread of 100%: even after {took:.1?}"));
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    env.patch_service("overlap", &spread(Some("66%"))).await;
    env.patch_namespace(&spread(None)).await;
    are_served_by(&env, [2, 2, 4]).await;
    env.patch_service("overlap", &spread(None)).await;
    are_served_by(&env, [2, 2, 2]).await;
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// Waits until so many pods of each of [`SERVICES`] serve each zone. Returns the elapsed time.
async fn are_served_by(env: &ControllerEnv, pods: [usize; 3]) -> Duration {
    let started = Instant::now();
    eventually(&format!("{pods:?} pods serve each zone"), async || {
        for (name, pods) in SERVICES.into_iter().zip(pods) {
            let stored = env.slices(name).await;
            let mut named: Vec<&str> = slices::endpoints(&stored)
                .flat_map(slices::zone_hints)
                .collect();
            named.sort_unstable();
            let serving: Vec<usize> = named.chunk_by(|a, b| a == b).map(<[_]>::len).collect();
            if serving != [pods; 3] {
                return Err(format!("{name}: {}", slices::describe(&stored)));
            }
        }
        Ok(())
    })
    .await;
    started.elapsed()
}
