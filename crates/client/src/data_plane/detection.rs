//! The guess of the data plane as an input of the picks and of reports.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::Client;
use tokio::time::timeout;
use zonewise_files::{DataPlaneEvidence, Input};
use zonewise_hints::cluster::facts::data_plane::{
    BrokenConnections, DataPlane, IgnoringNodes, Platform,
};
use zonewise_hints::cluster::store::Resource;

use super::{Guess, Source};
use crate::api::ApiError;
use crate::api::loader::{self, Listed};
use crate::versions::{self, Version};

/// The report works without the guess, so it waits no longer than this.
const PATIENCE: Duration = Duration::from_secs(10);
const HASTE: Duration = Duration::from_secs(3);

pub struct Detection(pub Result<Guess, ApiError>);

impl Detection {
    /// Also returns the version of the oldest kubelet.
    pub async fn of_files(input: &mut Input) -> (Self, Option<Version>) {
        let evidence = DataPlaneEvidence::take(input);
        let kubelets = evidence.kubelet_versions.iter();
        let kubelet = kubelets.filter_map(|text| Version::read(text)).min();
        let guess = super::guess(Source::Files(&evidence.objects), async || kubelet).await;
        (Self(guess), kubelet)
    }

    pub async fn of_cluster(
        client: &Client,
        kubelet: impl AsyncFnOnce() -> Option<Version>,
    ) -> Self {
        let guess = super::guess(Source::Cluster(client), kubelet);
        let guess = timeout(PATIENCE, guess).await;
        Self(guess.unwrap_or_else(|_| Err(ApiError::timeout(PATIENCE))))
    }

    /// For a caller that lacks the versions of the nodes. This lists them if the guess needs them.
    pub async fn without_nodes(client: &Client) -> Self {
        let mut listed = Ok(());
        let oldest_kubelet = async || {
            let mut kubelets = BTreeSet::new();
            let add = |node: &Listed| kubelets.extend(versions::kubelet(node));
            listed = loader::list(client, Resource::Nodes, None, add).await;
            kubelets.pop_first()
        };
        let Self(guess) = Self::of_cluster(client, oldest_kubelet).await;
        Self(listed.and(guess))
    }

    /// For a command of an emergency, which can't wait long.
    pub async fn in_haste(client: &Client) -> Self {
        let detection = timeout(HASTE, Self::without_nodes(client)).await;
        detection.unwrap_or_else(|_| Self(Err(ApiError::timeout(HASTE))))
    }

    pub fn unread(&self) -> Option<&ApiError> {
        match &self.0 {
            Ok(guess) => guess.unread.as_ref(),
            Err(ApiError::NotFound(_)) => None,
            Err(error) => Some(error),
        }
    }

    /// The permissions are optional, so a refusal is no failure.
    pub fn has_failed(&self) -> bool {
        self.unread().is_some_and(|error| !error.is_refusal())
    }

    pub fn platform(&self, kubelet: Option<Version>, is_from_files: bool) -> Platform {
        let mut platform = Platform {
            field: self.same_zone_field(kubelet),
            is_from_files,
            ..Platform::default()
        };
        if let Ok(guess) = &self.0 {
            platform.refuses_unnamed_zones = guess.refuses_unnamed_zones;
            platform.broken_connections = guess.broken_connections;
            platform.remedy_for_resets = guess.remedy_for_resets;
            platform.has_cilium_mesh = guess.has_cilium_mesh;
        } else if self.unread().is_some() {
            platform.broken_connections = BrokenConnections::All;
        }
        platform
    }

    /// The value of `trafficDistribution` that keeps traffic in its zone, if there is one. No API
    /// server is older than the oldest `kubelet`. All that know the field accept its older name.
    fn same_zone_field(&self, kubelet: Option<Version>) -> Option<&'static str> {
        // A guess has advice if it found no data plane that it knows.
        let is_kube_proxy = self.0.as_ref().is_ok_and(|guess| {
            !guess.is_replacement && guess.unread.is_none() && guess.finding.advice.is_none()
        });
        match kubelet {
            Some(version) if version < versions::TRAFFIC_DISTRIBUTION => None,
            Some(version) if version >= versions::PREFER_SAME && is_kube_proxy => {
                Some("PreferSameZone")
            }
            _ => Some("PreferClose"),
        }
    }

    pub fn data_plane(&self) -> DataPlane {
        let mut data_plane = self.0.as_ref().map_or_default(Guess::data_plane);
        if self.has_failed() && data_plane.ignoring == IgnoringNodes::None {
            data_plane.ignoring = IgnoringNodes::Unknown;
        }
        data_plane
    }
}
