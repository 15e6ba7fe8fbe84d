//! Checks that the safety net protects the Services that it covers.

use kube::Client;

use super::data_plane::{self, Source};
use super::report::{Finding, ok, warning};
use super::versions::Version;
use crate::replicas::ReplicaError;
use crate::replicas::live::LiveReplica;
use zonewise_client::status_api::list::Detail;
use zonewise_core::internal::{DataPlane, FullRow, NetReports, NetState};
use zonewise_core::report::Filter;

/// `None` if no Service is covered, unless the net `is_on` for the whole cluster.
pub(super) fn check(nets: &NetReports, is_on: bool) -> Option<Finding> {
    let Some(counts) = nets.counts() else {
        if !is_on {
            return None;
        }
        return Some(ok(
            "the safety net covers no Service; it is for those with \
             trafficDistribution PreferSameZone or PreferClose",
        ));
    };
    let mut message = format!("under the safety net: {counts}");
    if nets.in_state(NetState::Unknown).next().is_some() {
        message += "; zonewise explain --live NAME says why a state is unknown";
    }

    let unprotected = || nets.in_state(NetState::Unprotected);
    let Some((first, net)) = unprotected().next() else {
        return Some(ok(message));
    };
    let why = net.message.trim_end_matches('.');
    let remedy = net.remedy.as_deref().unwrap_or_default();
    Some(Finding {
        services: unprotected().map(|(name, _)| name.clone()).collect(),
        ..warning(
            format!("{message}; the first unprotected one is {first}. {why}"),
            remedy,
        )
    })
}

/// A replica does not know the data plane. The check `data-plane` reports a guess that fails.
async fn guess_data_plane(client: &Client, kubelet: Option<Version>) -> DataPlane {
    let guess = data_plane::guess(Source::Cluster(client), async || kubelet).await;
    guess.map(|it| it.data_plane()).unwrap_or_default()
}

/// The states that a replica reports under the guessed data plane. `rows` are its indexed ones.
pub(super) async fn of_replica(
    client: &Client,
    replica: &mut LiveReplica,
    rows: &[FullRow],
    kubelet: Option<Version>,
) -> Result<Option<Finding>, ReplicaError> {
    if replica.summary.safety_net.is_none() {
        return Ok(None);
    }
    replica.data_plane = guess_data_plane(client, kubelet).await;
    if replica.data_plane == DataPlane::default() {
        return Ok(check(&NetReports::of(rows), true));
    }
    let rows: Vec<FullRow> = replica.services(&Filter::default(), Detail::Gains).await?;
    Ok(check(&NetReports::of(&rows), true))
}
