//! A TCP proxy that acts like a Service: it balances new connections round-robin over ready backends and leaves open
//! connections alone. It can also stand in front of any one port, as a link that a test cuts.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, RwLock};
use std::thread;
use std::time::Duration;

use socket2::SockRef;

use super::replica::{Replica, is_ready};
use super::wait::PAUSE;

#[derive(Debug, Clone, Copy)]
struct Backend {
    port: u16,
    /// Serves `/readyz`. Without it, the backend is always ready.
    metrics_port: Option<u16>,
}

/// Stops when dropped.
#[derive(Debug)]
pub struct Proxy {
    /// The listening port on loopback.
    pub port: u16,
    listener: Arc<TcpListener>,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    backends: RwLock<Vec<Backend>>,
    ready: RwLock<Vec<Backend>>,
    connections: AtomicUsize,
    /// Open backend connections, each with the backend's port.
    open: Mutex<Vec<(u16, TcpStream)>>,
    /// The port of the backend that gets no data, or 0.
    black_hole: AtomicU16,
    has_held_data: AtomicBool,
    ignores_probes: AtomicBool,
    ended: AtomicBool,
}

impl Proxy {
    const PROBE_EVERY: Duration = Duration::from_millis(100);

    /// Balances over these replicas.
    #[must_use]
    pub fn over(replicas: &[&Replica]) -> Self {
        Self::probing(replicas, Self::PROBE_EVERY)
    }

    /// Like [`Self::over`], with a custom period for readiness probes.
    #[must_use]
    pub fn probing(replicas: &[&Replica], period: Duration) -> Self {
        let proxy = Self::on(loopback());
        for replica in replicas {
            proxy.add(replica);
        }
        let shared = proxy.shared.clone();
        thread::spawn(move || {
            while !shared.ended.load(Ordering::Relaxed) {
                thread::sleep(period);
                shared.probe();
            }
        });
        proxy
    }

    /// Forwards to a loopback port.
    pub fn to(port: u16) -> Self {
        Self::between(loopback(), port)
    }

    /// Like [`Self::to`], with a listener that may be in another network namespace.
    pub fn between(listener: TcpListener, port: u16) -> Self {
        let proxy = Self::on(listener);
        proxy.shared.add(port, None);
        proxy
    }

    fn on(listener: TcpListener) -> Self {
        let proxy = Self {
            port: listener.local_addr().expect("it is bound").port(),
            listener: Arc::new(listener),
            shared: Arc::default(),
        };
        let (shared, listener) = (proxy.shared.clone(), proxy.listener.clone());
        thread::spawn(move || shared.accept(&listener));
        proxy
    }

    pub fn add(&self, replica: &Replica) {
        self.shared
            .add(replica.webhook_port, Some(replica.metrics_port));
    }

    /// Removes a backend and breaks its open connections.
    pub fn disconnect(&self, replica: &Replica) {
        for list in [&self.shared.backends, &self.shared.ready] {
            let mut list = list.write().expect("no thread panicked");
            list.retain(|backend| backend.port != replica.webhook_port);
        }
        self.break_connections(replica.webhook_port);
    }

    /// Breaks the open connections to the backend on this port.
    pub fn break_connections(&self, port: u16) {
        let mut open = self.shared.open.lock().expect("no thread panicked");
        for (_, connection) in open.extract_if(.., |(backend, _)| *backend == port) {
            let _ = connection.shutdown(Shutdown::Both);
        }
    }

    /// Holds back all data to and from the backend on this port, which stays ready. `None` ends this.
    pub fn black_hole(&self, port: Option<u16>) {
        self.shared
            .black_hole
            .store(port.unwrap_or(0), Ordering::Relaxed);
    }

    /// While this is on, the ready backends stay as they are.
    pub fn ignore_probes(&self, is_on: bool) {
        self.shared.ignores_probes.store(is_on, Ordering::Relaxed);
    }

    /// Whether any connection ran into [`Self::black_hole`].
    pub fn has_held_data(&self) -> bool {
        self.shared.has_held_data.load(Ordering::Relaxed)
    }

    /// How many connections it has accepted.
    pub fn connections(&self) -> usize {
        self.shared.connections.load(Ordering::Relaxed)
    }

    /// How many backends are ready.
    #[must_use]
    pub fn ready_backends(&self) -> usize {
        self.shared.ready.read().expect("no thread panicked").len()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.ended.store(true, Ordering::Relaxed);
        // Wake the listener, which checks the flag after each accept.
        let _ = SockRef::from(&*self.listener).shutdown(Shutdown::Both);
    }
}

fn loopback() -> TcpListener {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback port is free")
}

impl Shared {
    fn add(&self, port: u16, metrics_port: Option<u16>) {
        let backend = Backend { port, metrics_port };
        self.backends
            .write()
            .expect("no thread panicked")
            .push(backend);
        self.probe();
    }

    fn probe(&self) {
        let backends = self.backends.read().expect("no thread panicked").clone();
        let ready = backends
            .into_iter()
            .filter(|backend| backend.metrics_port.is_none_or(is_ready))
            .collect();
        if !self.ignores_probes.load(Ordering::Relaxed) {
            *self.ready.write().expect("no thread panicked") = ready;
        }
    }

    fn keep(&self, port: u16, server: &TcpStream) {
        if let Ok(server) = server.try_clone() {
            let mut open = self.open.lock().expect("no thread panicked");
            // Release the descriptors of closed connections.
            open.retain(|(_, connection)| connection.peer_addr().is_ok());
            open.push((port, server));
        }
    }

    fn accept(self: &Arc<Self>, listener: &TcpListener) {
        for client in listener.incoming() {
            if self.ended.load(Ordering::Relaxed) {
                return;
            }
            let index = self.connections.fetch_add(1, Ordering::Relaxed);
            let ready = self.ready.read().expect("no thread panicked");
            // Without a ready backend, drop the connection like a Service without endpoints.
            let (Ok(client), false) = (client, ready.is_empty()) else {
                continue;
            };
            let port = ready[index % ready.len()].port;
            if let Ok(server) = TcpStream::connect((Ipv4Addr::LOCALHOST, port)) {
                self.keep(port, &server);
                let _ = self.join(port, client, server);
            }
        }
    }

    /// Copies both ways until both sides have ended.
    fn join(self: &Arc<Self>, port: u16, client: TcpStream, server: TcpStream) -> io::Result<()> {
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let (from_client, from_server) = (client.try_clone()?, server.try_clone()?);
        for (from, to) in [(from_client, server), (from_server, client)] {
            let shared = self.clone();
            thread::spawn(move || shared.copy(port, from, to));
        }
        Ok(())
    }

    fn copy(&self, port: u16, mut from: TcpStream, mut to: TcpStream) {
        let mut buffer = [0; 16 * 1024];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            while self.black_hole.load(Ordering::Relaxed) == port {
                self.has_held_data.store(true, Ordering::Relaxed);
                thread::sleep(PAUSE);
            }
            if to.write_all(&buffer[..count]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Write);
    }
}
