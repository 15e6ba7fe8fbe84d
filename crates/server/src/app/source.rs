//! Where the cache gets its objects.

use std::path::PathBuf;
use std::sync::Arc;

use prometheus_client::registry::Registry;
use zonewise_hints::cluster::store::{Cluster, ClusterOptions, Writer};

use super::controller::ControllerConfig;
use super::error::StartError;
use super::tasks::Tasks;
use crate::admin;
use crate::file_sync::FileSync;
use crate::watch::{self, WatchGaps, WatchMetrics};

pub enum Source {
    /// Watches the cluster that the controller is connected to.
    Cluster {
        options: ClusterOptions,
        /// The timeout of each watch.
        watch_seconds: u32,
        controller: Box<ControllerConfig>,
    },
    /// Reads files, and reloads them when they change.
    Files {
        paths: Vec<PathBuf>,
        options: ClusterOptions,
    },
    /// The caller keeps this cache current.
    Cache(Arc<Cluster>),
}

/// The part of a source that starts once the status API has its state.
pub(super) enum Upkeep {
    Controller(Box<ControllerConfig>, Arc<WatchGaps>),
    Files(Box<FileSync>),
    Nothing,
}

impl Source {
    /// Starts to fill the cache.
    pub(super) fn start(
        self,
        registry: &mut Registry,
        tasks: &mut Tasks,
    ) -> Result<(Arc<Cluster>, Upkeep), StartError> {
        let watches = Arc::new(WatchMetrics::default());
        let (cluster, upkeep) = match self {
            Self::Cluster {
                options,
                watch_seconds,
                controller,
            } => {
                let writer = Writer::with_options(options);
                let client = controller.connection.client.clone();
                let cluster = writer.cluster();
                let gaps = Arc::new(WatchGaps::default());
                let watch =
                    watch::run(client, writer, watches.clone(), gaps.clone(), watch_seconds);
                // malloc has an arena for each thread. If the task moved between threads, the cache would leave holes in each.
                tasks.spawn_local("the cluster watch", watch);
                (cluster, Upkeep::Controller(controller, gaps))
            }
            Self::Files { paths, options } => {
                let files = FileSync::read(paths, options)?;
                (files.cluster(), Upkeep::Files(files.into()))
            }
            Self::Cache(cluster) => (cluster, Upkeep::Nothing),
        };
        admin::register(registry, cluster.clone(), &watches);
        Ok((cluster, upkeep))
    }
}
