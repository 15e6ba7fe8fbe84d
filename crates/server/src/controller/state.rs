//! The controller's state, as the status API shows it.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use kube::Client;
use tokio::sync::Notify;
use zonewise_client::status_api::summary::PickingSummary;
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::picks::Sightings;
use zonewise_hints::planner::reason::Skip;

use super::calls::{self, CONFIGURATION_PERIOD};
use super::lease::Leadership;
use super::load::store::LoadStore;
use super::work_queue::FailingSlices;

#[derive(Debug, Default)]
pub(crate) struct ControllerState {
    /// Unset if no controller runs.
    pub leadership: OnceLock<Leadership>,
    /// The webhook's rules and selectors; empty if unknown.
    pub scopes: Arc<ArcSwap<Vec<Scope>>>,
    pub failing: ArcSwap<FailingSlices>,
    pub loads: Arc<LoadStore>,
    pub picking: ArcSwap<Picking>,
}

/// What a leader has read beside its cache, and its picks. The default knows nothing.
#[derive(Debug, Clone, Default)]
pub(crate) struct Picking {
    pub sightings: Arc<Sightings>,
    /// The Services for which the leader has looked for traffic that may bypass their hints.
    pub examined: BTreeSet<Arc<str>>,
    /// Whether a list of routes was refused.
    pub lacks_routes: bool,
    pub data_plane: DataPlane,
    pub platform: Platform,
    /// Why each Service without a place gets none. Most of their slices don't store that.
    pub reasons: HashMap<Arc<str>, Skip>,
    pub summary: Option<PickingSummary>,
}

impl ControllerState {
    /// False if no controller runs.
    pub(crate) fn is_leader(&self) -> bool {
        self.leadership.get().is_some_and(Leadership::is_leader)
    }

    /// False if no controller runs.
    pub(crate) fn is_follower(&self) -> bool {
        self.leadership.get().is_some_and(|it| !it.is_leader())
    }

    /// Signals a change of `scopes`, `failing` or `loads` to one waiter.
    pub(crate) fn changed(&self) -> &Notify {
        &self.loads.changed
    }

    pub(super) fn set_scopes(&self, scopes: Vec<Scope>) {
        self.set(&self.scopes, scopes);
    }

    pub(super) fn set_failing(&self, failing: FailingSlices) {
        self.set(&self.failing, failing);
    }

    /// Shows the `picking` to the status API, which builds the rows that it changes again.
    pub(crate) fn set_picking(&self, cluster: &Cluster, picking: Picking) {
        let new = Arc::new(picking);
        let old = self.picking.swap(new.clone());
        let affects_all = old.data_plane != new.data_plane
            || old.platform != new.platform
            || old.sightings.proxied != new.sightings.proxied;
        for name in cluster.service_names() {
            let [before, after] = [&old, &new].map(|picking| {
                let pods = picking.sightings.pods.get(&name);
                let signs = pods.map_or_default(|it| &*it.signs);
                let probes = pods.map(|it| &it.probes);
                let is_examined = picking.examined.contains(&name);
                (picking.reasons.get(&name), signs, probes, is_examined)
            });
            if affects_all || before != after {
                cluster.changes().note_advice(&name);
            }
        }
    }

    fn set<T: PartialEq>(&self, field: &ArcSwap<T>, value: T) {
        if **field.load() != value {
            field.store(Arc::new(value));
            self.changed().notify_one();
        }
    }

    /// Keeps `scopes` current in a replica without a controller.
    pub(crate) async fn poll_scopes(self: Arc<Self>, client: Client, configuration: String) {
        loop {
            match calls::configuration(&client, &configuration).await {
                Ok(read) => self.set_scopes(read.scopes),
                Err(error) => {
                    tracing::debug!(configuration, %error, "reading the webhook's selectors failed");
                }
            }
            tokio::time::sleep(CONFIGURATION_PERIOD).await;
        }
    }
}
