//! Fills the cluster and keeps changing it. The size stays constant, but no name or address is used twice.
//!
//! The test writes Nodes and slices itself: 20,000 pods would leave no CPU for zonewise.

use std::cell::{Cell, RefCell};
use std::net::Ipv4Addr;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use super::histories;
use crate::certificates::env::CertEnv;
use crate::support::dice::Dice;
use crate::support::endpoint::{self, With as _};
use crate::support::env::say;
use crate::support::objects::{self, TOPOLOGY_MODE, ZONES, from_json};
use crate::support::replica::Replica;

pub const NODES: u32 = 1000;
pub const SERVICES: u32 = 2000;
pub const CALLERS: &str = "zonewise.dev/callers";

/// The soak runs this many times faster than a busy cluster.
pub const SPEEDUP: u32 = 10;

const SLICE_SIZE: usize = 100;
const CONCURRENT_CHANGES: usize = 32;
const HISTORY_TRIES: usize = 5;

/// How often one kind of change happened.
pub struct ChurnRate {
    pub what: &'static str,
    /// The daily number in a busy cluster.
    pub daily: u32,
    pub done: f64,
}

/// A Service and its endpoints.
struct Workload {
    name: String,
    endpoints: Vec<Endpoint>,
}

impl Workload {
    fn slices(&self) -> impl Iterator<Item = (String, &[Endpoint])> {
        let chunks = self.endpoints.chunks(SLICE_SIZE).enumerate();
        chunks.map(|(index, chunk)| (format!("{}-{index}", self.name), chunk))
    }
}

pub struct Churn<'e> {
    env: &'e CertEnv,
    dice: RefCell<Dice>,
    serial: Cell<u32>,
    nodes: RefCell<Vec<String>>,
    /// A change takes its workload out of this list, so that no two changes overlap.
    idle: RefCell<Vec<Workload>>,
    pub writes: Cell<u32>,
    pub failed_writes: Cell<u32>,
}

impl<'e> Churn<'e> {
    /// No Service is opted in yet.
    pub async fn fill(env: &'e CertEnv) -> Self {
        say(&format!("creating {NODES} nodes and {SERVICES} Services"));
        let churn = Self {
            env,
            dice: RefCell::new(Dice(1)),
            serial: Cell::default(),
            nodes: RefCell::default(),
            idle: RefCell::default(),
            writes: Cell::default(),
            failed_writes: Cell::default(),
        };
        stream::iter(0..NODES)
            .for_each_concurrent(CONCURRENT_CHANGES, |number| churn.add_node(number))
            .await;
        let size = |number| {
            if number % 100 == 0 {
                120
            } else {
                2 + churn.below(15)
            }
        };
        stream::iter(0..SERVICES)
            .for_each_concurrent(CONCURRENT_CHANGES, async |number| {
                let workload = churn.add_service(size(number)).await;
                churn.idle.borrow_mut().push(workload);
            })
            .await;
        churn
    }

    pub async fn opt_in_all(&self) {
        say("opting the Services in");
        let names = self.names();
        stream::iter(&names)
            .for_each_concurrent(CONCURRENT_CHANGES, |name| {
                self.patch_service(name, self.opt_in())
            })
            .await;
        self.writes.set(0);
    }

    /// The names of the Services that no change is using.
    pub fn names(&self) -> Vec<String> {
        let idle = self.idle.borrow();
        idle.iter().map(|it| it.name.clone()).collect()
    }

    pub async fn run(&self, time: Duration, replicas: &[Replica; 2]) -> [ChurnRate; 4] {
        tokio::join!(
            repeat("nodes replaced", NODES, time, |number| self
                .replace_node(number)),
            repeat("rollouts", 4 * SERVICES, time, |_| self.roll_out()),
            repeat("opt-ins rewritten", SERVICES, time, |_| self
                .rewrite_opt_in()),
            repeat("Services replaced", SERVICES, time, |_| self
                .replace_service(replicas)),
        )
        .into()
    }

    async fn add_node(&self, zone: u32) {
        let (name, zone) = (
            format!("node-{}", self.next_serial()),
            ZONES[zone as usize % ZONES.len()],
        );
        let ready = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
        let node = objects::node(&name, zone, 8, &[], &[ready]);
        self.count(self.node_api().create(&PostParams::default(), &node).await);
        self.nodes.borrow_mut().push(name);
    }

    /// Fifty nodes in a row join the same zone, so that capacity shifts and slices drift.
    async fn replace_node(&self, number: u32) {
        self.add_node(number / 50).await;
        let old = self.take(&self.nodes);
        self.count(self.node_api().delete(&old, &DeleteParams::default()).await);
    }

    async fn add_service(&self, size: usize) -> Workload {
        let workload = Workload {
            name: format!("service-{}", self.next_serial()),
            endpoints: (0..size).map(|_| self.new_endpoint()).collect(),
        };
        let params = PostParams::default();
        let service = objects::service(&workload.name, &[objects::no_selector()]);
        self.count(self.env.api().create(&params, &service).await);
        for (name, endpoints) in workload.slices() {
            let slice = objects::slice(&name, &workload.name, endpoints, &[]);
            self.count(self.env.api().create(&params, &slice).await);
        }
        workload
    }

    /// The new Service gets a full history too. Otherwise the heap would shrink, which could hide a leak.
    async fn replace_service(&self, replicas: &[Replica; 2]) {
        let (old, params) = (self.take(&self.idle), DeleteParams::default());
        self.count(self.env.api::<Service>().delete(&old.name, &params).await);
        for (name, _) in old.slices() {
            self.count(self.env.api::<EndpointSlice>().delete(&name, &params).await);
        }
        let new = self.add_service(old.endpoints.len()).await;
        self.fill_history(&new.name, replicas).await;
        self.patch_service(&new.name, self.opt_in()).await;
        self.idle.borrow_mut().push(new);
    }

    /// The status API skips the decisions that pass while it updates all rows for a changed node.
    /// That can take seconds, so one round of changes may not be enough.
    async fn fill_history(&self, name: &str, replicas: &[Replica; 2]) {
        for _ in 0..HISTORY_TRIES {
            for mode in [Some("Disabled"), None].repeat(histories::ENTRIES / 2) {
                let patch = json!({"metadata": {"annotations": {TOPOLOGY_MODE: mode}}});
                self.patch_service(name, patch).await;
                sleep(Duration::from_secs(1)).await;
            }
            let is_full = |replica| histories::is_full(name, self.env, replica);
            if replicas.iter().all(is_full) {
                return;
            }
        }
    }

    async fn rewrite_opt_in(&self) {
        let workload = self.take(&self.idle);
        self.patch_service(&workload.name, self.opt_in()).await;
        self.idle.borrow_mut().push(workload);
    }

    async fn patch_service(&self, name: &str, patch: Value) {
        let (services, patch) = (self.env.api::<Service>(), Patch::Merge(patch));
        self.count(services.patch(name, &PatchParams::default(), &patch).await);
    }

    /// Replaces a quarter of the endpoints at a time. They terminate in one write and are replaced in the next.
    async fn roll_out(&self) {
        let mut workload = self.take(&self.idle);
        let size = workload.endpoints.len();
        for quarter in 0..size.min(4) {
            for endpoint in workload.endpoints[quarter..].iter_mut().step_by(4) {
                *endpoint = endpoint.clone().terminating();
            }
            self.write_step(&workload).await;
            for endpoint in workload.endpoints[quarter..].iter_mut().step_by(4) {
                *endpoint = self.new_endpoint();
            }
            self.write_step(&workload).await;
        }
        self.idle.borrow_mut().push(workload);
    }

    async fn write_step(&self, workload: &Workload) {
        let slices = self.env.api::<EndpointSlice>();
        for (name, endpoints) in workload.slices() {
            let patch = Patch::Merge(json!({"endpoints": endpoints}));
            self.count(slices.patch(&name, &PatchParams::default(), &patch).await);
        }
        sleep(Duration::from_millis(500)).await;
    }

    /// A merge patch with a random mode or none. One in ten also names a caller.
    fn opt_in(&self) -> Value {
        let (auto, overlap) = (Some("Auto"), Some("zonewise.dev/Overlap"));
        let modes = [
            auto,
            auto,
            overlap,
            overlap,
            overlap,
            Some("zonewise.dev/PreferZone"),
            Some("Disabled"),
            None,
        ];
        let (idle, mut dice) = (self.idle.borrow(), self.dice.borrow_mut());
        let caller = dice.one_in(10).then(|| &idle[dice.below(idle.len())].name);
        json!({"metadata": {"annotations": {TOPOLOGY_MODE: dice.pick(&modes), CALLERS: caller}}})
    }

    fn new_endpoint(&self) -> Endpoint {
        let serial = self.next_serial();
        let address = Ipv4Addr::from_bits((10 << 24) + serial).to_string();
        let pod = format!("pod-{serial}");
        Endpoint {
            target_ref: from_json(json!({"kind": "Pod", "name": pod, "uid": pod})),
            ..endpoint::ready(&address, ZONES[self.below(ZONES.len())])
        }
    }

    fn node_api(&self) -> Api<Node> {
        Api::all(self.env.client.clone())
    }

    fn next_serial(&self) -> u32 {
        self.serial.replace(self.serial.get() + 1)
    }

    fn below(&self, bound: usize) -> usize {
        self.dice.borrow_mut().below(bound)
    }

    /// Removes a random item.
    fn take<T>(&self, items: &RefCell<Vec<T>>) -> T {
        let index = self.below(items.borrow().len());
        items.borrow_mut().swap_remove(index)
    }

    fn count<T>(&self, write: kube::Result<T>) {
        self.writes.update(|count| count + 1);
        if let Some(error) = write.err().map(|error| error.to_string()) {
            say(&format!("a write failed: {error}"));
            self.failed_writes.update(|count| count + 1);
        }
    }
}

/// Starts changes on a fixed schedule. It catches up after a delay, but starts nothing after `time`.
async fn repeat<F: Future>(
    what: &'static str,
    daily: u32,
    time: Duration,
    change: impl Fn(u32) -> F,
) -> ChurnRate {
    let (began, period) = (Instant::now(), Duration::from_hours(24) / (daily * SPEEDUP));
    let due = stream::iter(0..).then(async |number: u32| {
        sleep_until(began + period * number).await;
        number
    });
    let changes = due
        .take_until(sleep(time))
        .map(change)
        .buffer_unordered(CONCURRENT_CHANGES);
    let done = changes.fold(0.0, |done, _| async move { done + 1.0 }).await;
    ChurnRate { what, daily, done }
}
