//! A webhook that hangs.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Api, ListParams};
use socket2::{Domain, Socket, Type};

use super::env::InstallEnv;
use super::hints;
use crate::support::slices;
use crate::support::wait::eventually;

/// The time-out of the chart's mutating webhook. Writes here have no hints, so they do not wait for the validating one.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Both processes accept connections and never answer.
pub async fn processes_hang(env: &InstallEnv) {
    // Without a ready backend, a write would fail at once instead of waiting.
    env.proxy.ignore_probes(true);
    for replica in env.pods.running() {
        replica.signal("STOP");
    }
    let before = renewals(env).await;
    hints::add_pods(env, "near", "node-c", 3).await;
    let mut round = 0;
    eventually("the API server renews its Lease meanwhile", async || {
        round += 1;
        writes_fail_open(env, round).await;
        let now = renewals(env).await;
        (now != before).then_some(()).ok_or(now)
    })
    .await;
    eventually("the new endpoints are stored meanwhile", async || {
        let near = env.slices("near").await;
        let is_stored = slices::ready_count(&near) == 12;
        is_stored
            .then_some(())
            .ok_or_else(|| slices::describe(&near))
    })
    .await;
    for replica in env.pods.running() {
        replica.signal("CONT");
    }
    env.proxy.ignore_probes(false);
    hints::all_are_hinted(env, [4, 4, 4]).await;
    for replica in env.pods.running() {
        replica.until_ready().await;
    }
}

/// Connections to the port are neither accepted nor refused.
pub async fn the_port_is_a_black_hole(env: &InstallEnv) {
    let hole = BlackHole::new();
    env.call(&format!("https://127.0.0.1:{}/mutate", hole.port))
        .await;
    // The API server picks up the change a moment later.
    eventually("the webhook is away", async || {
        slices::unhinted(&[hints::write(env, 0).await])
    })
    .await;
    for round in 1..=3 {
        writes_fail_open(env, round).await;
    }
    env.call(&env.url()).await;
    hints::all_are_hinted(env, [4, 4, 4]).await;
}

/// Asserts that every write is stored without hints, and that one of them waits for a single timeout.
///
/// Other writes can take longer. A write that removes hints also waits for the validating webhook, and the API server
/// repeats admission after a conflict. On a busy machine, a write can also return at once.
async fn writes_fail_open(env: &InstallEnv, round: usize) {
    eventually("a write waits for one timeout", async || {
        let started = Instant::now();
        let written = hints::write(env, round).await;
        let took = started.elapsed();
        assert_eq!(slices::unhinted(&[written]), Ok(()), "after {took:?}");
        if took < TIMEOUT * 9 / 10 || took > TIMEOUT * 2 {
            return Err(format!("it took {took:?}"));
        }
        Ok(())
    })
    .await;
}

/// The last renewal times of the control plane's Leases.
async fn renewals(env: &InstallEnv) -> String {
    let leases: Api<Lease> = Api::namespaced(env.client.clone(), "kube-system");
    let leases = leases.list(&ListParams::default()).await;
    let leases = leases.expect("Leases are listed").items;
    assert!(!leases.is_empty(), "the API server has no Lease");
    let renewed = leases
        .into_iter()
        .map(|lease| lease.spec.and_then(|it| it.renew_time));
    format!("{:?}", renewed.collect::<Vec<_>>())
}

/// A port whose accept queue is full and never drained.
struct BlackHole {
    port: u16,
    _owner: Socket,
    _queue: Vec<Socket>,
}

impl BlackHole {
    fn new() -> Self {
        let owner = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        owner.bind(&any.into()).expect("a loopback port is free");
        owner.listen(0).expect("it listens");
        let address = owner.local_addr().expect("it has an address");
        let mut queue = Vec::new();
        // Linux queues one more connection than the backlog.
        loop {
            let client = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
            let connected = client.connect_timeout(&address, Duration::from_millis(300));
            queue.push(client);
            if connected.is_err() {
                break;
            }
        }
        let port = address.as_socket().expect("an IP address").port();
        Self {
            port,
            _owner: owner,
            _queue: queue,
        }
    }
}
