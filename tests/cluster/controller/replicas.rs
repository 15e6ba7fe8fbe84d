//! Failover between two replicas while the leader is resubmitting slices.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::env::{ControllerEnv, metric_is, names, node_name};
use crate::support::env::say;
use crate::support::proxy::Proxy;
use crate::support::replica::Replica;
use crate::support::wait::eventually;

pub async fn leaders_come_and_go() {
    let mut env = ControllerEnv::start([3; 3]).await;
    let services = names(8);
    let api_port = env.plane().port;
    let link = Proxy::to(api_port);
    let successor = env.replica("z-1");
    // These repair one slice and then wait for 1,000 s, so they are sure to end before their work is done.
    let stalling = |replica: Replica| replica.with("--drift-qps", "0.001");
    let to_kill = stalling(env.replica("z-2"));
    let to_cut_off = stalling(env.replica_via("z-3", link.port));
    env.launch(&successor).await;
    env.leader(&[&successor]).await;
    // The EndpointSlice controller does not manage these slices.
    env.services_by_hand(&services, [7, 7, 7]).await;
    env.is_fresh(&services, [12; 3]).await;
    has_events(&env, &services, &[ENABLED]).await;

    hand_over(&mut env, &successor, &to_kill, "Hints").await;
    let (mark, lost) = (env.audit().writes(), node_name("zone-a", 2));
    env.label_zone(&lost, None).await;
    has_patched(&env, mark, "z-2").await;
    to_kill.kill();
    let killed = Instant::now();
    env.leader(&[&successor]).await;
    let led = killed.elapsed();
    env.is_unhinted(&services).await;
    say(&format!(
        "         the leader was killed: another leads after {led:.1?}, and all is repaired after {:.1?}",
        killed.elapsed()
    ));
    assert_each_by_one_of_two(&env, mark);
    has_events(&env, &services, &[ENABLED, DISABLED]).await;

    hand_over(&mut env, &successor, &to_cut_off, "Strip").await;
    let mark = env.audit().writes();
    env.label_zone(&lost, Some("zone-a")).await;
    has_patched(&env, mark, "z-3").await;
    // The replica's cache is stale from now on, so the API server must stop calling it.
    env.disconnect(&to_cut_off);
    link.black_hole(Some(api_port));
    link.break_connections(api_port);
    let cut = Instant::now();
    env.leader(&[&successor]).await;
    let led = cut.elapsed();
    metric_is(&to_cut_off, "zonewise_leader", &[], 0.0).await;
    env.is_fresh(&services, [12; 3]).await;
    say(&format!(
        "         the leader was cut off: another leads after {led:.1?}, and all is repaired after {:.1?}",
        cut.elapsed()
    ));
    assert_each_by_one_of_two(&env, mark);
    has_events(&env, &services, &[ENABLED, DISABLED]).await;
    assert_eq!(env.events().await[&lost].len(), 1);

    link.black_hole(None);
    at_rest(&[&successor, &to_cut_off]).await;
    metric_is(&successor, "zonewise_leader", &[], 1.0).await;
    metric_is(&to_cut_off, "zonewise_leader", &[], 0.0).await;
}

/// Starts `next` and makes it the leader. `leader` restarts as its follower. All eight Services have this `decision`.
async fn hand_over(env: &mut ControllerEnv, leader: &Replica, next: &Replica, decision: &str) {
    env.launch(next).await;
    leader.stop().await;
    env.leader(&[next]).await;
    leader.start().await;
    // A replica reports only the changes after its first evaluation.
    for replica in [leader, next] {
        metric_is(replica, "zonewise_services", &[("decision", decision)], 8.0).await;
    }
    at_rest(&[leader, next]).await;
    metric_is(leader, "zonewise_leader", &[], 0.0).await;
}

const ENABLED: &str = "TopologyAwareHintsEnabled";
const DISABLED: &str = "TopologyAwareHintsDisabled";

async fn at_rest(replicas: &[&Replica]) {
    for replica in replicas {
        metric_is(replica, "zonewise_slices_drifted", &[], 0.0).await;
        metric_is(replica, "zonewise_slices_parked", &[], 0.0).await;
    }
}

async fn has_patched(env: &ControllerEnv, mark: usize, name: &str) {
    eventually(&format!("{name} has patched a slice"), async || {
        let patches = env.patches_from(mark);
        let has_patched = patches.iter().any(|(by, _)| by == name);
        has_patched
            .then_some(())
            .ok_or_else(|| format!("{patches:?}"))
    })
    .await;
}

/// Asserts that both replicas patched slices, and never the same slice.
fn assert_each_by_one_of_two(env: &ControllerEnv, mark: usize) {
    let mut patched: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (by, slice) in env.patches_from(mark) {
        patched.entry(slice).or_default().insert(by);
    }
    assert!(patched.values().all(|by| by.len() == 1), "{patched:?}");
    let replicas: BTreeSet<_> = patched.values().flatten().collect();
    assert_eq!(replicas.len(), 2, "{patched:?}");
}

/// Waits until each Service has Events with these reasons. Hints that return reuse the earlier Event, or get a new one
/// after ten minutes.
async fn has_events(env: &ControllerEnv, services: &[String], reasons: &[&str]) {
    eventually("all have their Events", async || {
        let events = env.events().await;
        for service in services {
            let posted = events.get(service).into_iter().flatten();
            let posted: Vec<_> = posted.map(|(reason, _)| reason.as_str()).collect();
            let rest = posted.strip_prefix(reasons);
            if rest.is_none_or(|rest| !matches!(rest, [] | [ENABLED])) {
                return Err(format!("{service}: {posted:?}"));
            }
        }
        Ok(())
    })
    .await;
}
