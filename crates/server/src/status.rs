//! The status API (docs/api.md) and the outcome metrics.
//!
//! ```text
//! cache ─changes─▶ indexer thread ─▶ ServiceIndex ─▶ server thread, /metrics
//!                  ▲
//! Prometheus ─▶ traffic thread
//! ```
//!
//! Every replica runs three threads for it:
//!
//! - The `indexer` follows `cluster::changes`. It builds a *row* for each changed Service and address type, with the same
//!   `Reporter` as `explain`. After each step, it publishes an
//!   immutable `ServiceIndex`, and pauses three times as long as it worked.
//! - The server reads this index without a lock, as do the metrics.
//! - A worker computes *full records* on request, one at a time. A full record adds zones, slices and remedies to a row.
//!
//! With Prometheus, a fourth thread (`refresh`) reads the bytes and maps them to Services. The indexer puts them on all
//! rows in one step, without planning. `controller::state` provides leadership, selectors and failing slices.

pub mod guard;
mod index;
mod indexer;
mod inputs;
mod list;
pub(crate) mod metrics;
pub(crate) mod refresh;
pub mod response;
mod routes;
mod savings;
mod state;
mod summary;
mod traffic;

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;

pub use self::indexer::Indexer;
pub use self::routes::router;
pub use self::state::StatusState;
pub use crate::controller::load::replay::Replay;
use crate::server::connection::Timeouts;
use crate::server::{Limits, Server, bind, drain};
use crate::telemetry::Metrics;
use crate::thread::{on_runtime, on_thread};
use zonewise_client::status_api::DEFAULT_ADDRESS;

const LIMITS: Limits = Limits {
    timeouts: Timeouts {
        handshake: Duration::from_secs(10),
        first_request: Duration::from_secs(10),
        request: Duration::from_secs(30),
        idle: Duration::from_mins(2),
        age: Duration::from_mins(5),
    },
    connections: 32,
};

/// Listens on 127.0.0.1. If `port` is `None`, tries the default port first, so that links to the page stay valid.
pub fn bind_loopback(port: Option<u16>) -> io::Result<TcpListener> {
    match port {
        Some(port) => bind((Ipv4Addr::LOCALHOST, port).into()),
        None => bind(DEFAULT_ADDRESS).or_else(|_| bind_loopback(Some(0))),
    }
}

/// Keeps the index current, on a new thread.
pub(crate) async fn run_indexer(state: Arc<StatusState>) {
    on_thread("status-indexer", move || Indexer::new(state).run()).await;
}

/// Serves the API on a new thread, until the process exits.
pub(crate) fn run_server(
    state: Arc<StatusState>,
    listener: TcpListener,
    metrics: Metrics,
) -> impl Future<Output = ()> {
    let serve = async move {
        let server = Server {
            name: "status",
            // Move the listener to this thread's runtime.
            listener: TcpListener::from_std(listener.into_std()?)?,
            tls: None,
            clients: None,
            router: router(state),
            limits: LIMITS,
            drain: drain::channel().1,
            metrics,
        };
        server.run().await;
        Ok(())
    };
    on_runtime("status-server", serve)
}
