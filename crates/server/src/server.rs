//! The accept loop of the webhook's HTTPS server and of the plain HTTP servers.
//!
//! [`connection`] serves HTTP/1.1 with timeouts, [`routes`] handles requests within memory limits, and [`drain`] shuts
//! down without losing a request. [`pool`] decides which connection to close at a limit.
//!
//! zonewise has its own loop over hyper, because it must limit the age of connections, apply limits before the TLS
//! handshake, and time out each stage of a connection.

mod answer;
pub(crate) mod app;
pub(crate) mod body;
mod budget;
pub(crate) mod clients;
pub(crate) mod connection;
pub mod descriptors;
pub(crate) mod drain;
mod pool;
pub(crate) mod request;
pub(crate) mod routes;
pub(crate) mod tls;

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use prometheus_client::metrics::gauge::Gauge;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use self::clients::{ClientAuth, ClientCa};
use self::connection::Timeouts;
use self::drain::{Drain, Phase};
use self::pool::{Peer, Pool};
use crate::telemetry::Metrics;

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The maximum age of each connection gets up to 10% of jitter.
    pub timeouts: Timeouts,
    /// The maximum number of open connections.
    pub connections: usize,
}

/// Binds an address. `[::]` also accepts IPv4, and falls back to `0.0.0.0` on hosts without IPv6.
///
/// # Errors
/// If the address can't be bound. The message includes the address.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let mut listener = try_bind(address);
    // Hosts without IPv6 fail in several ways, so any error but a port in use is a reason to try IPv4.
    if let Err(error) = &listener
        && error.kind() != io::ErrorKind::AddrInUse
        && address.ip() == Ipv6Addr::UNSPECIFIED
    {
        listener = try_bind(SocketAddr::from((Ipv4Addr::UNSPECIFIED, address.port())));
    }

    listener.map_err(|error| {
        io::Error::new(error.kind(), format!("can't listen on {address}: {error}"))
    })
}

/// Binds exactly this address. An IPv6 socket also accepts IPv4, whatever the host's default is.
fn try_bind(address: SocketAddr) -> io::Result<TcpListener> {
    const BACKLOG: i32 = 1024;
    let socket = socket2::Socket::new(
        socket2::Domain::for_address(address),
        socket2::Type::STREAM,
        None,
    )?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    // On Windows, this option would bind a port that is in use.
    socket.set_reuse_address(cfg!(unix))?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

#[derive(Debug)]
pub(crate) struct Server {
    /// The value of the `server` label in metrics.
    pub name: &'static str,
    pub listener: TcpListener,
    /// `None` for plain HTTP.
    pub tls: Option<Arc<rustls::ServerConfig>>,
    /// `None` if clients need no certificate.
    pub clients: Option<Arc<ClientCa>>,
    pub router: Router,
    pub limits: Limits,
    pub drain: Drain,
    pub metrics: Metrics,
}

impl Server {
    /// Serves until [`Phase::Closing`], then waits for open connections to end.
    pub(crate) async fn run(self) {
        const LIMIT: &str = "connections";
        let pool = Pool::new(LIMIT, self.limits.connections);
        let acceptor = self.tls.clone().map(TlsAcceptor::from);
        let mut connections = JoinSet::new();
        let mut is_failing = false;
        let mut drain = self.drain.clone();
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = drain.reaches(Phase::Closing) => break,
            };
            // The set keeps each finished task until it is joined.
            while connections.try_join_next().is_some() {}

            let (stream, peer) = match accepted {
                Ok((stream, from)) => (stream, Arc::new(Peer::new(from.ip()))),
                Err(error) if is_connection_error(&error) => continue,
                Err(error) => {
                    if !is_failing {
                        is_failing = true;
                        tracing::warn!(server = self.name, %error, "can't accept connections, retrying");
                    }
                    // The likely cause is a lack of file descriptors, so an immediate retry would spin.
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };

            is_failing = false;
            // Each connection takes one place. A full pool evicts another connection, or refuses this one if it is the next to
            // evict.
            let mut claim = pool.claim(&peer);
            if claim.resize(1).is_err() {
                self.metrics.count_rejected_connection(self.name, LIMIT);
                continue;
            }

            let connection = self.connection(stream, peer.clone(), acceptor.clone());
            let name = self.name;
            let metrics = self.metrics.clone();
            connections.spawn(async move {
                tokio::select! {
                    biased;
                    limit = peer.evicted() => metrics.count_rejected_connection(name, limit),
                    () = connection => {}
                }
                drop(claim);
            });
        }
        drop(self.listener);
        while connections.join_next().await.is_some() {}
    }

    /// The task that serves one accepted connection, after a TLS handshake if there is an `acceptor`.
    fn connection(
        &self,
        stream: TcpStream,
        peer: Arc<Peer>,
        acceptor: Option<TlsAcceptor>,
    ) -> impl Future<Output = ()> + use<> {
        let mut timeouts = self.limits.timeouts;
        timeouts.age = jitter(timeouts.age);
        let router = self.router.clone();
        let drain = self.drain.clone();
        let metrics = self.metrics.clone();
        let name = self.name;
        let clients = self.clients.clone();

        async move {
            // Responses are small and latency matters.
            let _ = stream.set_nodelay(true);
            let _open = OpenConnection::count(&metrics, name);
            let on_timeout = |limit| metrics.count_rejected_connection(name, limit);
            let Some(acceptor) = acceptor else {
                return connection::serve(stream, peer, router, timeouts, drain, None, on_timeout)
                    .await;
            };

            // At shutdown, a handshake in progress gets one more second.
            let mut closing = drain.clone();
            let shutdown = async move {
                closing.reaches(Phase::Closing).await;
                tokio::time::sleep(Duration::from_secs(1)).await;
            };
            let handshake = tokio::select! {
                handshake = tokio::time::timeout(timeouts.handshake, acceptor.accept(stream)) => handshake,
                () = shutdown => return,
            };
            match handshake {
                Ok(Ok(stream)) => {
                    let chain = stream.get_ref().1.peer_certificates();
                    let client = clients.map(|clients| clients.authenticate(chain));
                    let is_authenticated = matches!(client, Some(ClientAuth(Ok(()))));
                    peer.record_handshake(is_authenticated);
                    connection::serve(stream, peer, router, timeouts, drain, client, on_timeout)
                        .await;
                }
                Ok(Err(error)) => {
                    metrics.handshake_errors.inc();
                    tracing::debug!(%error, "TLS handshake failed");
                }
                Err(_) => on_timeout("handshake-time"),
            }
        }
    }
}

/// Whether an accept error affects only one connection, not the listener.
fn is_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionRefused
    )
}

/// Counts a connection in the gauge until it is dropped.
struct OpenConnection(Gauge);

impl OpenConnection {
    fn count(metrics: &Metrics, server: &'static str) -> Self {
        let gauge = metrics
            .open_connections
            .get_or_create_owned(&[("server", server)]);
        gauge.inc();
        Self(gauge)
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Varies `duration` by up to 10% either way, so that connections opened together do not close together.
fn jitter(duration: Duration) -> Duration {
    duration.saturating_mul(fastrand::u32(900..=1100)) / 1000
}
