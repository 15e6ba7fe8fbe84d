//! Rapid changes of nodes and slices.

use std::time::{Duration, Instant};

use futures::future::join_all;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{DeleteParams, Patch, PatchParams};
use tokio::time::{interval, sleep};

use super::rig::{FAULT, FaultRow, Rig, readiness, require};
use super::writes::slice;
use crate::certificates::env::{CertEnv, number};
use crate::support::objects::ZONES;
use crate::support::slices;
use crate::support::wait::eventually;

pub async fn nodes_flapping(env: &CertEnv) -> FaultRow {
    let rig = Rig::start(env).await;
    // Only the leader can update this Service.
    env.apply_service("idle").await;
    env.create_slice(&slice("idle", 0, [6; 3])).await;
    for zone in &ZONES[..2] {
        rig.add_node(&format!("flapping-{zone}"), zone, readiness(false))
            .await;
    }
    let mut nodes = [1_u32; 3];
    for index in [0, 1].repeat(6) {
        sleep(Duration::from_secs(2)).await;
        nodes[index] = 3 - nodes[index];
        let (name, patch) = (
            format!("flapping-{}", ZONES[index]),
            Patch::Merge(readiness(nodes[index] == 2)),
        );
        let node = rig
            .nodes()
            .patch_status(&name, &PatchParams::default(), &patch)
            .await;
        rig.writer
            .history
            .record_capacity(&node.expect("the node is patched"), nodes.map(u64::from));
        for replica in &rig.replicas {
            eventually("the replica counts the Ready nodes", async || {
                let counted = number(replica, "zonewise_nodes", &[("state", "Counted")]);
                require(
                    (counted - f64::from(nodes.iter().sum::<u32>())).abs() < 0.5,
                    &format!("it counts {counted}"),
                )
            })
            .await;
        }
    }
    rig.finish("a zone's CPU doubles or halves every 2 s, 12 times")
        .await
}

pub async fn slice_deleted(env: &CertEnv) -> FaultRow {
    let mut rig = Rig::start(env).await;
    rig.is_stale = |excess| excess.is_deletion;
    rig.max_stale = FAULT;
    let services = [1, 2, 3, 4, 5].map(|number| format!("shrinking-{number}"));
    for service in &services {
        env.apply_service(service).await;
        for (index, shape) in [[7, 1, 1], [0, 6, 6]].into_iter().enumerate() {
            env.create_slice(&slice(service, index, shape)).await;
        }
    }
    for (service, before) in services.iter().zip(0..) {
        let (kept, deleted) = (format!("{service}-0"), format!("{service}-1"));
        let serves = async |counts| slices::exactly(counts)(&[rig.stored(&kept).await]);
        eventually("each endpoint serves its own zone", async || {
            slices::exactly([0, 6, 6])(&[rig.stored(&deleted).await])?;
            serves([7, 1, 1]).await
        })
        .await;
        let slices = env.api::<EndpointSlice>();
        let deleted = slices.delete(&deleted, &DeleteParams::default()).await;
        deleted.expect("the slice is deleted");
        eventually("the leader repairs the breach", async || {
            let excesses = rig.writer.history.evaluate().excesses;
            let seen = excesses.iter().filter(|it| it.is_deletion).count();
            require(seen > before, "the deletion caused no breach")?;
            serves([3; 3]).await
        })
        .await;
    }
    rig.finish(
        "five Services lose a slice, which puts two endpoints of each 200 % above the average",
    )
    .await
}

pub async fn write_burst(env: &CertEnv) -> FaultRow {
    const SERVICE: &str = "burst";
    const SLICES: usize = 8;
    const ROUNDS: usize = 2500;
    let rig = Rig::start(env).await;
    env.apply_service(SERVICE).await;
    let (began, writer) = (Instant::now(), &rig.writer);
    let write = async |index| {
        let mut slice = slice(SERVICE, index, [2, 1, 1]);
        env.create(&slice.clone()).await;
        let mut pace = interval(Duration::from_millis(23));
        for round in 0..ROUNDS {
            pace.tick().await;
            slice.endpoints[round % 4].addresses =
                vec![format!("10.7.{index}.{}", 1 + round % 250)];
            writer.replace(&slice).await;
        }
    };
    join_all((0..SLICES).map(write)).await;
    let seconds = began.elapsed().as_secs();
    assert!(writer.history.evaluate().versions >= SLICES * ROUNDS);
    rig.finish(&format!(
        "20,000 writes to 8 slices of one Service in {seconds} s"
    ))
    .await
}
