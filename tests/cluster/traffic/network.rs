//! The network of the cluster, with its clients and its server. No part of it is in the host's namespace.
//!
//! ```text
//! zone-a: clients, kube-proxy ─┐
//! zone-b: clients, kube-proxy ─┼─ bridge ─ one server on the addresses of all pods
//! zone-c: clients, kube-proxy ─┘
//! ```

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{IpAddr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use socket2::SockRef;

use super::counts::ConnectionCounts;
use super::netns::Netns;
use crate::support::wait::MAX_WAIT;

const POD_PORTS: [u16; 3] = [8080, 8081, 9090];

/// The connections that a client has open at once. Two clients must fit in the server's backlog of 128.
const BATCH: u32 = 25;

pub struct Network {
    pub zones: [Netns; 3],
    /// They keep the namespace of the bridge alive.
    listeners: [TcpListener; 3],
    /// The server closes connections to other addresses without an answer.
    serving: Arc<Mutex<BTreeSet<IpAddr>>>,
}

impl Network {
    pub fn create() -> Self {
        let pods = Netns::create();
        pods.run("nft list tables; iptables -t nat -S");
        // The routes cover the cluster IPs too, so a connection that kube-proxy does not translate fails at once.
        pods.run(
            "ip link add br0 up type bridge mcast_snooping 0
             ip address add 192.168.0.1/24 dev br0
             ip address add fd01::1/64 dev br0 nodad
             ip route add local 10.0.0.0/8 dev lo
             ip route add local fd00::/16 dev lo",
        );
        let zones = [0, 1, 2].map(|index| {
            let zone = Netns::create();
            let path = zone.path();
            pods.run(&format!(
                "ip link add zone{index} up master br0 type veth peer name eth0 netns {path}"
            ));
            zone.run(&format!(
                "ip link set eth0 up
                 ip address add {}/24 dev eth0
                 ip address add fd01::1{index}/64 dev eth0 nodad
                 ip route add default via 192.168.0.1
                 ip route add default via fd01::1",
                node_address(index)
            ));
            zone
        });
        let serving = Arc::default();
        let listeners = POD_PORTS.map(|port| {
            let listener = pods.enter(|| TcpListener::bind((Ipv6Addr::UNSPECIFIED, port)));
            let listener = listener.expect("the port is free");
            let clone = listener.try_clone().expect("a file descriptor");
            let serving = Arc::clone(&serving);
            std::thread::spawn(move || serve(&clone, &serving));
            listener
        });
        Self {
            zones,
            listeners,
            serving,
        }
    }

    pub fn set_serving(&self, addresses: [IpAddr; 2], serves: bool) {
        let mut serving = self.serving.lock().expect("no thread panicked");
        if serves {
            serving.extend(addresses);
        } else {
            serving.retain(|address| !addresses.contains(address));
        }
    }

    /// Opens `total` connections, from each zone in exact proportion to its weight.
    pub fn connect(
        &self,
        service: SocketAddr,
        weights: [u32; 3],
        total: u32,
        counts: &mut ConnectionCounts,
    ) {
        let sum: u32 = weights.iter().sum();
        assert_eq!(total % (sum * BATCH), 0, "{total} split by {weights:?}");
        for (zone, namespace) in self.zones.iter().enumerate() {
            namespace.enter(|| {
                for _ in 0..total * weights[zone] / sum / BATCH {
                    let batch: Vec<_> = (0..BATCH).map(|_| open(service)).collect();
                    for stream in batch {
                        counts.add(zone, stream.and_then(answer));
                    }
                }
            });
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for listener in &self.listeners {
            let _ = SockRef::from(listener).shutdown(Shutdown::Both);
        }
    }
}

pub fn node_address(zone: usize) -> String {
    format!("192.168.0.1{zone}")
}

/// Answers each connection with the address that received it.
fn serve(listener: &TcpListener, serving: &Mutex<BTreeSet<IpAddr>>) {
    for mut stream in listener.incoming().map_while(Result::ok) {
        let address = stream.local_addr().expect("an address").ip().to_canonical();
        let serving = serving.lock().expect("no thread panicked");
        if serving.contains(&address) {
            let _ = stream.write_all(address.to_string().as_bytes());
        }
    }
}

fn open(service: SocketAddr) -> Option<TcpStream> {
    match TcpStream::connect_timeout(&service, MAX_WAIT) {
        Err(error) if error.kind() == ErrorKind::TimedOut => panic!("{service}: {error}"),
        opened => opened.ok(),
    }
}

fn answer(mut stream: TcpStream) -> Option<IpAddr> {
    // A reset leaves no socket in TIME_WAIT, so the client does not run out of ports.
    SockRef::from(&stream)
        .set_linger(Some(Duration::ZERO))
        .ok()?;
    stream.set_read_timeout(Some(MAX_WAIT)).ok()?;
    let mut text = String::new();
    stream.read_to_string(&mut text).ok()?;
    text.parse().ok()
}
