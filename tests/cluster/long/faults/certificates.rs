//! Faults of the certificates and the webhook configuration.

use std::collections::BTreeMap;

use tokio::time::sleep;
use zonewise_server::controller::certificates::contents::CA_KEY;

use super::rig::{FAULT, FaultRow, RECONNECT, Rig, delete_all, reaches};
use super::writes::slice;
use crate::certificates::env::{CertEnv, data, number};
use crate::certificates::repair::{corrupt, unrelated_data};
use crate::support::endpoint::With as _;

pub async fn certificates_rotated(env: &CertEnv) -> FaultRow {
    const RENEWALS: &str = "zonewise_certificate_renewals_total";
    let replicas = ["a", "b"].map(|name| {
        env.replica(name)
            .with("--certificate-lifetime", "15s")
            .with("--ca-lifetime", "45s")
    });
    let rig = Rig::with(env, replicas, None).await;
    let (first, renewed) = (
        secret(env).await,
        [("usage", "serving"), ("result", "renewed")],
    );
    let before = number(&rig.replicas[0], RENEWALS, &renewed);
    reaches(&rig.replicas[0], RENEWALS, &renewed, before + 5.0).await;
    assert!(secret(env).await[CA_KEY] != first[CA_KEY]);
    rig.finish("five new certificates and a new CA").await
}

async fn secret(env: &CertEnv) -> BTreeMap<String, Vec<u8>> {
    data(&env.secret().await.expect("a Secret"))
}

pub async fn secret_emptied(env: &CertEnv) -> FaultRow {
    let rig = Rig::start(env).await;
    let first = secret(env).await;
    corrupt(env, BTreeMap::clear).await;
    let row = rig.finish("all keys are removed").await;
    assert!(secret(env).await[CA_KEY] != first[CA_KEY]);
    row
}

pub async fn secret_replaced(env: &CertEnv) -> FaultRow {
    replace(
        Rig::start(env).await,
        &unrelated_data(),
        "an unrelated CA takes over",
    )
    .await
}

pub async fn secret_restored(env: &CertEnv) -> FaultRow {
    let rig = Rig::start(env).await;
    let backup = secret(env).await;
    corrupt(env, |data| *data = unrelated_data()).await;
    env.is_healthy(&rig.replicas.each_ref()).await;
    sleep(RECONNECT).await;
    replace(rig, &backup, "an earlier CA takes over").await
}

async fn replace(rig: Rig<'_>, other: &BTreeMap<String, Vec<u8>>, fault: &str) -> FaultRow {
    let env = rig.env;
    assert!(secret(env).await[CA_KEY] != other[CA_KEY]);
    corrupt(env, |data| data.clone_from(other)).await;
    let row = rig.finish(fault).await;
    assert!(secret(env).await[CA_KEY] == other[CA_KEY]);
    row
}

/// Also proves that the history detects hints above the ceiling.
pub async fn configuration_deleted(env: &CertEnv) -> FaultRow {
    const SERVICE: &str = "own-hints";
    let mut rig = Rig::start(env).await;
    rig.may_fail_open = true;
    rig.is_stale = |excess| excess.service == SERVICE;
    env.apply_service(SERVICE).await;
    env.create_slice(&slice(SERVICE, 0, [4; 3])).await;
    delete_all(env.mutating()).await;
    sleep(FAULT / 2).await;
    // A client removes two endpoints and keeps the other hints.
    let mut kept = slice(SERVICE, 0, [4, 4, 2]);
    for endpoint in &mut kept.endpoints {
        *endpoint = endpoint.clone().hinted_only(endpoint.zone.as_deref());
    }
    rig.writer.replace(&kept).await;
    assert!(rig.writer.history.evaluate().above.contains_key(SERVICE));
    sleep(FAULT / 2).await;
    env.install_mutating(rig.proxy.port).await;
    rig.finish("a client stores outdated hints meanwhile; applied again without a CA bundle")
        .await
}
