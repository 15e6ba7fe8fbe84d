//! Starts the status indexer and the status API.

use std::net::SocketAddr;
use std::sync::Arc;

use prometheus_client::registry::Registry;
use zonewise_client::status_api::DEFAULT_ADDRESS;

use super::error::StartError;
use super::tasks::Tasks;
use crate::server::app::App;
use crate::server::bind;
use crate::status::refresh::Refresher;
use crate::status::{self, StatusState};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StatusApi {
    Off,
    /// On the default port, or on a free one if that is in use.
    OnLoopback,
    At(SocketAddr),
}

pub struct StatusConfig {
    pub api: StatusApi,
    /// How many Services get metrics of their own.
    pub service_metrics: usize,
    /// `None` without Prometheus.
    pub traffic: Option<Refresher>,
    /// A state to show in place of the webhook's cache and settings.
    pub instead: Option<Arc<StatusState>>,
}

impl StatusConfig {
    /// Returns the state, and the address of the API. `other_ports` are those that the other servers bind later.
    pub(super) fn start(
        self,
        app: &App,
        other_ports: [u16; 2],
        registry: &mut Registry,
        tasks: &mut Tasks,
    ) -> Result<(Arc<StatusState>, Option<SocketAddr>), StartError> {
        let own = || StatusState::new(app.cluster.clone(), app.settings.clone());
        let state = self.instead.unwrap_or_else(own);
        status::metrics::register(registry, state.clone(), self.service_metrics);
        if let Some(refresher) = self.traffic {
            tasks.spawn("the reader of bytes", refresher.start(state.clone()));
        }
        // The metrics read the index too, so the indexer runs even if the API is off.
        tasks.spawn("the status indexer", status::run_indexer(state.clone()));

        let is_taken = other_ports.contains(&DEFAULT_ADDRESS.port());
        let listener = match self.api {
            StatusApi::Off => return Ok((state, None)),
            // Port 0 lets the system choose a free one.
            StatusApi::OnLoopback if is_taken => status::bind_loopback(Some(0)),
            StatusApi::OnLoopback => status::bind_loopback(None),
            StatusApi::At(address) => bind(address),
        };

        let listener = listener.map_err(StartError::StatusAddress)?;
        let address = listener.local_addr()?;
        if self.api == StatusApi::OnLoopback && address != DEFAULT_ADDRESS {
            tracing::warn!(
                "the default status port is in use, using a free port; set --status-bind-address to choose one"
            );
        }
        let server = status::run_server(state.clone(), listener, app.metrics.clone());
        tasks.spawn("the status server", server);
        Ok((state, Some(address)))
    }
}
