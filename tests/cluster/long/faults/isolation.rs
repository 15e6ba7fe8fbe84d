//! A fault while a zone is isolated.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, ListParams, Patch, PatchParams};
use serde_json::json;
use tokio::time::sleep;
use zonewise_hints::cluster::metadata::annotations::ISOLATE;

use super::rig::{FAULT, FaultRow, RECONNECT, Rig, reaches, require};
use super::writes::slice;
use crate::certificates::env::{CertEnv, number};
use crate::support::objects::ZONES;
use crate::support::slices::{self, name_of, version_of, zone_hints};
use crate::support::wait::eventually;

const ZONE: &str = ZONES[2];
const ISOLATED: &str = "zonewise_zone_isolated";

/// Long enough for a change of leader.
const ISOLATION: Duration = Duration::from_secs(45);

/// The slice of a Service that no client writes, so only a leader can change it.
const IDLE: &str = "idle-0";

pub async fn leader_lost_in_isolation(env: &CertEnv) -> FaultRow {
    let own = format!("{}/zonewise", env.name);
    let replicas = ["a", "b"].map(|name| env.replica(name).with("--own-service", &own));
    let mut rig = Rig::with(env, replicas, None).await;
    rig.may_fail_open = true;
    rig.max_stale = FAULT;
    // Each replica notices the expiry by itself.
    rig.is_stale = |excess| excess.lag.is_some_and(|lag| lag < RECONNECT);
    env.apply_service("idle").await;
    env.create_slice(&slice("idle", 0, [2, 2, 5])).await;
    idle_serves(&rig, [3; 3]).await;

    let until = isolate(&rig).await;
    for replica in &rig.replicas {
        reaches(replica, ISOLATED, &[("zone", ZONE)], 1.0).await;
    }
    idle_serves(&rig, [2, 2, 5]).await;
    eventually("all slices follow", async || none_lends(env).await).await;
    let isolated = rig.stored(IDLE).await;

    assert!(number(&rig.replicas[1], "zonewise_leader", &[]) < 0.5);
    rig.replicas[0].kill();
    let take_over = async {
        rig.leads(1).await;
        rig.launch(&rig.replicas[0]);
        reaches(&rig.replicas[0], ISOLATED, &[("zone", ZONE)], 1.0).await;
        assert!(
            Instant::now() + RECONNECT < until,
            "the isolation ended first"
        );
    };
    let holds = async {
        loop {
            let (lending, idle) = (none_lends(env).await, rig.stored(IDLE).await);
            if Instant::now() >= until {
                break;
            }
            lending.expect("the isolation holds");
            assert_eq!(version_of(&idle), version_of(&isolated));
            sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::join!(take_over, holds);

    idle_serves(&rig, [3; 3]).await;
    for replica in &rig.replicas {
        eventually("the isolation expires", async || {
            require(number(replica, ISOLATED, &[]) < 0.5, "it goes on")
        })
        .await;
    }
    rig.finish("SIGKILL to the leader during an isolation of 45 s, which holds and then expires")
        .await
}

/// Returns a time just before the expiry.
async fn isolate(rig: &Rig<'_>) -> Instant {
    let until = Instant::now() + ISOLATION;
    let value = format!("{ZONE} until {}", Timestamp::now() + ISOLATION);
    let patch = Patch::Merge(json!({"metadata": {"annotations": {ISOLATE: value}}}));
    let namespaces = Api::<Namespace>::all(rig.env.client.clone());
    let patched = namespaces
        .patch(&rig.env.name, &PatchParams::default(), &patch)
        .await;
    let namespace = patched.expect("the Namespace is patched");
    rig.writer.history.record_isolation(&namespace, until);
    until
}

async fn idle_serves(rig: &Rig<'_>, counts: [usize; 3]) {
    eventually(&format!("the zones get {counts:?} endpoints"), async || {
        slices::exactly(counts)(&[rig.stored(IDLE).await])
    })
    .await;
}

/// Checks that no hint sends another zone's clients into the isolated one.
async fn none_lends(env: &CertEnv) -> Result<(), String> {
    let all = env
        .api::<EndpointSlice>()
        .list(&ListParams::default())
        .await;
    for slice in all.expect("slices are listed") {
        let inside = slice
            .endpoints
            .iter()
            .filter(|it| it.zone.as_deref() == Some(ZONE));
        let is_closed = inside.flat_map(zone_hints).all(|zone| zone == ZONE);
        require(is_closed, &format!("{} lends endpoints", name_of(&slice)))?;
    }
    Ok(())
}
