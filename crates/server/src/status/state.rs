//! The state that the indexer, the server and the metrics share.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use tokio::sync::Mutex;
use zonewise_client::samples::source::SourceError;
use zonewise_client::status_api::traffic::TrafficState;
use zonewise_files::{Problem, Warning};
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;
use zonewise_report::{SavingHistory, TrafficTable};

use super::index::ServiceIndex;
use super::inputs::ReportInputs;
use super::response::{HttpError, JsonResult};
use super::traffic::{SavingsAnswer, Traffic};
use crate::controller::load::replay::Replay;
use crate::controller::state::ControllerState;
use crate::watch::WatchGaps;

/// How long a costly request waits for the earlier ones.
const MAX_QUEUE_TIME: Duration = Duration::from_secs(10);

/// Everything that a replica can report.
#[derive(Debug)]
pub struct StatusState {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) settings: Arc<Settings>,
    pub(crate) controller: Arc<ControllerState>,
    pub(super) index: ArcSwap<ServiceIndex>,
    /// `None` without a source of bytes.
    pub(super) traffic: ArcSwapOption<Traffic>,
    /// The last read of what zonewise has saved. `None` before the first.
    pub(super) saving_history: ArcSwapOption<Result<SavingHistory, SourceError>>,
    pub(super) savings: ArcSwapOption<SavingsAnswer>,
    /// Why the files of `--from-files` can't be read.
    pub(crate) input_problem: ArcSwapOption<String>,
    /// Unset unless the replica watches a cluster.
    pub(crate) watch_gaps: OnceLock<Arc<WatchGaps>>,
    /// The labels and annotations in the files that are not strings.
    unquoted: ArcSwap<Vec<Warning>>,
    computing: Arc<Mutex<()>>,
}

impl StatusState {
    /// The state has no rows until an indexer updates it.
    pub fn new(cluster: Arc<Cluster>, settings: Arc<Settings>) -> Arc<Self> {
        Arc::new(Self {
            cluster,
            settings,
            controller: Arc::default(),
            index: ArcSwap::default(),
            traffic: ArcSwapOption::default(),
            saving_history: ArcSwapOption::default(),
            savings: ArcSwapOption::default(),
            input_problem: ArcSwapOption::default(),
            watch_gaps: OnceLock::new(),
            unquoted: ArcSwap::default(),
            computing: Arc::default(),
        })
    }

    pub(super) fn inputs(&self) -> ReportInputs<'_> {
        self.inputs_for(DataPlane::default())
    }

    pub(super) fn inputs_for(&self, data_plane: DataPlane) -> ReportInputs<'_> {
        ReportInputs {
            data_plane,
            cluster: &self.cluster,
            settings: &self.settings,
            scopes: self.controller.scopes.load_full(),
            loads: &self.controller.loads,
            picking: self.controller.picking.load_full(),
            traffic: self.traffic_table(),
        }
    }

    pub(crate) fn traffic_table(&self) -> Option<Arc<TrafficTable>> {
        self.traffic.load().as_ref()?.table.clone()
    }

    /// Has the indexer update the bytes of all rows.
    pub(super) fn set_traffic(&self, traffic: Traffic) {
        self.traffic.store(Some(Arc::new(traffic)));
        self.controller.changed().notify_one();
    }

    /// Shows fixed bytes, labelled as sample data.
    pub fn set_sample_traffic(&self, table: TrafficTable) {
        self.set_traffic(Traffic {
            state: TrafficState::Sample,
            table: Some(Arc::new(table)),
            ..Traffic::default()
        });
    }

    /// Keeps those of the files' `warnings` that a decision can't word, because the cache drops
    /// the value.
    pub fn set_input_warnings(&self, warnings: &[Warning]) {
        let unquoted = warnings.iter().filter(|it| it.problem == Problem::Unquoted);
        self.unquoted.store(Arc::new(unquoted.cloned().collect()));
    }

    /// The sentences about the Service `namespace/name`, its slices and its Namespace.
    pub(super) fn input_warnings(&self, service: &str) -> Vec<String> {
        let namespace = Some(("Namespace", split(service).0));
        let is_own =
            |it: &&Warning| it.service().as_deref() == Some(service) || it.object() == namespace;
        Warning::sentences(self.unquoted.load().iter().filter(is_own))
    }

    /// Lets the caller play a sample timeline for the Service `namespace/name`.
    pub fn replay(&self, service: &str) -> Replay {
        Replay::new(service, self.controller.loads.clone())
    }

    pub(super) fn synced_index(&self) -> Result<Arc<ServiceIndex>, HttpError> {
        let index = self.index.load_full();
        if !index.is_synced() {
            return Err(HttpError::unavailable(
                "the replica is still reading the cluster",
            ));
        }
        Ok(index)
    }

    /// Runs costly work on another thread, one request at a time, so that the server keeps answering.
    pub(super) async fn compute(
        self: Arc<Self>,
        work: impl FnOnce(&Self) -> JsonResult + Send + 'static,
    ) -> JsonResult {
        let turn = self.computing.clone().lock_owned();
        let Ok(lock) = tokio::time::timeout(MAX_QUEUE_TIME, turn).await else {
            return Err(HttpError::unavailable(
                "the replica is busy with other requests",
            ));
        };
        let task = tokio::task::spawn_blocking(move || {
            // The work continues if the client disconnects, so it must own the lock.
            let _lock = lock;
            work(&self)
        });
        task.await.map_err(HttpError::internal)?
    }
}
