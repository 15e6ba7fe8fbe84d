//! Starts the leader election and the controller, which writes to the cluster.

use std::sync::Arc;

use kube::Client;
use prometheus_client::registry::Registry;
use zonewise_client::connect::ApiConnection;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::SampleSource;
use zonewise_client::webhook_configuration::ConfigurationName;
use zonewise_hints::cluster::store::Cluster;

use super::tasks::{ELECTION, Tasks};
use crate::controller::data_plane::DataPlaneReader;
use crate::controller::drift::{self, DriftDeps, DriftSettings};
use crate::controller::events::{self, Events};
use crate::controller::lease::{Elector, Leadership, LeaseSettings};
use crate::controller::load::metrics::LoadCollector;
use crate::controller::load::{LoadLoop, LoadSettings};
use crate::controller::metrics::ControllerMetrics;
use crate::controller::owner::OwnerDeployment;
use crate::controller::picker::Picker;
use crate::server::drain::{Drain, Phase};
use crate::status::StatusState;
use crate::thread::on_runtime;
use crate::watch::wait_for_sync;

pub struct ControllerConfig {
    pub connection: ApiConnection,
    /// If false, the replica only reads the selectors of the webhook configuration.
    pub is_enabled: bool,
    /// The namespace of the lease and of the certificate Secret.
    pub namespace: String,
    pub lease_name: String,
    /// The owner of the objects that zonewise creates.
    pub owner: Option<OwnerDeployment>,
    /// The webhook configurations that call zonewise.
    pub configurations: Vec<ConfigurationName>,
    pub drift: DriftSettings,
    pub load: LoadSettings,
    pub load_source: Box<dyn SampleSource>,
}

/// What the certificate task shares with a running controller.
pub(super) struct Controller {
    pub client: Client,
    pub leadership: Leadership,
    pub namespace: String,
    pub owner: Option<OwnerDeployment>,
    pub configurations: Vec<ConfigurationName>,
}

impl ControllerConfig {
    /// Returns `None` if the controller is not enabled.
    pub(super) fn start(
        self,
        status: &Arc<StatusState>,
        drain: &Drain,
        registry: &mut Registry,
        tasks: &mut Tasks,
    ) -> Option<Controller> {
        let client = self.connection.client.clone();
        if !self.is_enabled {
            // The status API still needs the selectors, to show which Services they exclude.
            if let Some(name) = self.drift.webhook_configuration {
                let reader = status.controller.clone().poll_scopes(client, name);
                tasks.spawn("the selector reader", reader);
            }
            return None;
        }

        let replica = &status.settings.replica;
        let lease = LeaseSettings {
            owner: self.owner.clone(),
            ..LeaseSettings::new(&self.namespace, &self.lease_name, replica)
        };
        // The elector has its own connections, so that a renewal of the Lease does not queue behind other calls.
        let elector = Elector::new(self.connection.separate_client(), lease);
        let leadership = elector.leadership();
        status
            .controller
            .leadership
            .get_or_init(|| leadership.clone());

        let events = Events::new(client.clone(), replica, events::POST_INTERVAL, registry);
        let drift = DriftDeps {
            cluster: status.cluster.clone(),
            decisions: status.settings.clone(),
            state: status.controller.clone(),
            settings: self.drift,
            client: client.clone(),
            leadership: leadership.clone(),
            metrics: ControllerMetrics::register(registry),
            events: Arc::new(events),
            proposals: Arc::default(),
        };

        let with_traffic = status.clone();
        let metrics = MetricsApi::new(self.connection.separate_client(), self.load.timeout());
        let picker = Picker {
            cluster: status.cluster.clone(),
            decisions: status.settings.clone(),
            window: self.load.window,
            leadership: leadership.clone(),
            proposals: drift.proposals.clone(),
            state: status.controller.clone(),
            client: client.clone(),
            data_plane: Arc::new(DataPlaneReader::new(client.clone())),
            metrics: metrics.with_window(self.load.window).with_signs(),
            measures_all_cpu: self.load.measure_all && self.load.is_optional,
            traffic: Box::new(move || with_traffic.traffic_table()),
        };
        measure_load(self.load_source, self.load, picker, &drift, registry, tasks);
        tasks.spawn(
            ELECTION,
            elect(elector, status.cluster.clone(), drain.clone()),
        );
        tasks.spawn("the controller", async move {
            wait_for_sync(&drift.cluster).await;
            drift::run(drift).await;
        });
        Some(Controller {
            client,
            leadership,
            namespace: self.namespace,
            owner: self.owner,
            configurations: self.configurations,
        })
    }
}

/// Starts the load loop and the `picker` on a thread of their own. Both hand new weights to the
/// drift controller.
fn measure_load(
    source: Box<dyn SampleSource>,
    settings: LoadSettings,
    picker: Picker,
    drift: &DriftDeps,
    registry: &mut Registry,
    tasks: &mut Tasks,
) {
    let load = LoadLoop {
        cluster: drift.cluster.clone(),
        decisions: drift.decisions.clone(),
        settings,
        source,
        leadership: drift.leadership.clone(),
        events: drift.events.clone(),
        proposals: drift.proposals.clone(),
        loads: drift.state.loads.clone(),
        client: drift.client.clone(),
        data_plane: picker.data_plane.clone(),
        scopes: drift.state.scopes.clone(),
    };
    registry.register_collector(Box::new(LoadCollector {
        loads: load.loads.clone(),
        cluster: load.cluster.clone(),
    }));
    let run = async move {
        wait_for_sync(&load.cluster).await;
        tokio::join!(load.run(), picker.run());
        Ok(())
    };
    tasks.spawn("the load loop", on_runtime("load", run));
}

/// A replica must not take the lease before its cache has synced.
async fn elect(elector: Elector, cluster: Arc<Cluster>, mut drain: Drain) {
    tokio::select! {
        () = wait_for_sync(&cluster) => {}
        () = drain.reaches(Phase::Draining) => return,
    }
    elector.run(drain.reaches(Phase::Draining)).await;
}
