//! Plays workloads on a control plane. A window passes when the leader lists the pods' CPU, so a slow machine plays the
//! same windows as a fast one.
//!
//! While any pods are young, the leader also lists between its windows. So a list ends a window
//! only if it arrives nearly a second after the last one that did.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};
use zonewise_hints::cluster::metadata::annotations::{HEURISTIC, WEIGHTS_FROM};

use super::trace::{Trace, Truth, Window};
use super::workload::{Moment, Pod, Traffic, Workload, count, route};
use crate::controller::env::{ControllerEnv, metric_is, number};
use crate::support::dice::Dice;
use crate::support::metrics_api::MetricsApi;
use crate::support::objects::{self, ZONES};
use crate::support::replica::Replica;
use crate::support::wait::MAX_WAIT;

/// The share of a pod's usual CPU that it uses without requests, also when it is dead. The loop assumes another share.
const IDLE: f64 = 0.25;

/// The leader's windows last a second, but their lists do not arrive quite evenly.
const SHORTEST_WINDOW: Duration = Duration::from_millis(900);

/// The leader's list of PodMetrics, which waits for its items.
struct List {
    arrived: Instant,
    items: oneshot::Sender<String>,
}

/// Field order matters: fields are dropped from top to bottom.
pub struct World {
    leader: Replica,
    lists: mpsc::UnboundedReceiver<List>,
    _metrics: MetricsApi,
    pub env: ControllerEnv,
    workloads: Vec<(Workload, Trace)>,
    window: usize,
    window_began: Instant,
    dice: Dice,
}

/// A workload's Deployment, with or without the loop.
#[derive(Clone, Copy)]
struct Twin<'a> {
    workload: &'a Workload,
    has_loop: bool,
}

impl<'a> Twin<'a> {
    fn both(workload: &'a Workload) -> [Self; 2] {
        [true, false].map(|has_loop| Self { workload, has_loop })
    }

    fn app(self) -> String {
        let suffix = if self.has_loop { "" } else { "-plain" };
        format!("{}{suffix}", self.workload.name)
    }

    fn pods(self, window: usize) -> Vec<Pod> {
        (self.workload.at)(window).pods(&self.app())
    }

    fn services(self) -> impl Iterator<Item = String> {
        (0..self.workload.services).map(move |number| format!("{}-{number}", self.app()))
    }

    /// The Services and pods of the writes that lead to `window`. Only the first Service sees a rollout's old and new
    /// pods together, because Kubernetes batches changes. So two Services end up with different hints.
    fn writes(self, window: usize) -> Vec<(String, Vec<Pod>)> {
        let (mut both, new) = (self.pods(window - 1), self.pods(window));
        if both == new {
            return Vec::new();
        }
        both.retain(|pod| !new.contains(pod));
        both.extend(new.iter().cloned());
        let surge = self.services().take(1).map(|name| (name, both.clone()));
        surge
            .chain(self.services().map(|name| (name, new.clone())))
            .collect()
    }

    fn traffic(self, window: usize, stored: &[EndpointSlice]) -> Traffic {
        let slice = |name| stored.iter().find(|it| it.name_any() == name);
        let slices = self
            .services()
            .map(|it| slice(it).expect("the slice exists"));
        route(slices, (self.workload.at)(window).demand)
    }
}

impl World {
    pub async fn start(workloads: Vec<Workload>) -> Self {
        let mut env = ControllerEnv::start([1; 3]).await;
        let (sender, lists) = mpsc::unbounded_channel();
        let items = move || {
            let (items, answer) = oneshot::channel();
            let arrived = Instant::now();
            // After the test, nobody receives it.
            let _ = sender.send(List { arrived, items });
            async { answer.await.unwrap_or_else(|_| "[]".to_owned()) }
        };
        let metrics = MetricsApi::serve(&env.client, "v1", "default", items).await;
        let leader = replica(&env, "z-1");
        env.launch(&leader).await;
        for twin in workloads.iter().flat_map(Twin::both) {
            create(&env, twin).await;
        }
        let with_trace = |workload: Workload| {
            let trace = Trace {
                name: workload.name,
                windows: Vec::new(),
            };
            (workload, trace)
        };
        Self {
            leader,
            lists,
            _metrics: metrics,
            env,
            workloads: workloads.into_iter().map(with_trace).collect(),
            window: 0,
            window_began: Instant::now(),
            dice: Dice(1),
        }
    }

    pub async fn change_leader(&mut self) {
        let next = replica(&self.env, "z-2");
        self.env.launch(&next).await;
        self.env.disconnect(&self.leader);
        self.leader.stop().await;
        metric_is(&next, "zonewise_leader", &[], 1.0).await;
        self.leader = next;
    }

    /// Answers the leader's lists for one window, records the truth, and changes the pods for the next window.
    pub async fn play_window(&mut self) {
        let (stored, window) = (self.answer_lists().await, self.window);
        for (workload, trace) in &mut self.workloads {
            let moment = (workload.at)(window);
            let truth = |twin: Twin<'_>| {
                Truth::of(&moment, &twin.pods(window), &twin.traffic(window, &stored))
            };
            let [with, without] = Twin::both(workload).map(truth);
            trace.windows.push(Window { with, without });
        }
        self.window += 1;
        let twins = self.workloads.iter().flat_map(|it| Twin::both(&it.0));
        for (name, pods) in twins.flat_map(|it| it.writes(window + 1)) {
            let endpoints: Vec<_> = pods.iter().map(Pod::endpoint).collect();
            let (slices, patch) = (self.slices(), Patch::Merge(json!({"endpoints": endpoints})));
            let patched = slices.patch(&name, &PatchParams::default(), &patch).await;
            patched.expect("the slice is patched");
        }
    }

    /// Returns the slices that routed the traffic. A list that the leader has given up is no window.
    async fn answer_lists(&mut self) -> Vec<EndpointSlice> {
        loop {
            let list = tokio::time::timeout(MAX_WAIT, self.lists.recv()).await;
            let Ok(Some(list)) = list else {
                panic!("the leader lists no metrics:\n{}", self.leader.end_of_log());
            };
            let stored = self.slices().list(&ListParams::default()).await;
            let stored = stored.expect("slices are listed").items;
            let mut items = Vec::new();
            for (workload, _) in &self.workloads {
                let twin = Twin {
                    workload,
                    has_loop: true,
                };
                items.extend(pod_metrics(twin, self.window, &stored, &mut self.dice));
            }
            let is_answered = list.items.send(json!(items).to_string()).is_ok();
            if is_answered && list.arrived - self.window_began >= SHORTEST_WINDOW {
                self.window_began = list.arrived;
                return stored;
            }
        }
    }

    fn slices(&self) -> Api<EndpointSlice> {
        Api::default_namespaced(self.env.client.clone())
    }

    /// The zones for which the leader holds the whole cluster.
    pub fn failing_zones(&self) -> Vec<&'static str> {
        let fails = |zone: &&str| {
            number(
                &self.leader,
                "zonewise_load_failing_zone",
                &[("zone", zone)],
            ) > 0.5
        };
        ZONES.into_iter().filter(fails).collect()
    }

    /// Prints the traces, and asserts the limits that hold for every workload.
    pub fn judge(&self) -> Vec<Trace> {
        let traces: Vec<Trace> = self.workloads.iter().map(|it| it.1.clone()).collect();
        for trace in &traces {
            println!("{trace}");
        }
        let faults: Vec<String> = traces.iter().filter_map(Trace::fault).collect();
        assert!(
            faults.is_empty(),
            "{faults:?}\n{}",
            self.leader.end_of_log()
        );
        traces
    }
}

/// Follows the load by default, as the chart's replicas do. The delays shrink with the window.
fn replica(env: &ControllerEnv, name: &str) -> Replica {
    env.replica(name)
        .with("--weights-from", "load")
        // Both twins begin with the same hints, so that their windows can be compared.
        .with_argument("--safe-start=false")
        .with("--own-service", "kube-system/zonewise")
        .with("--load-window", "1s")
        .with("--drift-debounce", "20ms")
        .with("--drift-quiet-period", "50ms")
}

async fn create(env: &ControllerEnv, twin: Twin<'_>) {
    let opt_out = (!twin.has_loop).then_some("capacity");
    let annotations =
        json!({"metadata": {"annotations": {HEURISTIC: "Overlap", WEIGHTS_FROM: opt_out}}});
    let endpoints: Vec<_> = twin.pods(0).iter().map(Pod::endpoint).collect();
    for name in twin.services() {
        let service = objects::service(&name, &[objects::no_selector(), annotations.clone()]);
        env.create_services(&[service]).await;
        env.create_slice(&objects::slice(&name, &name, &endpoints, &[]))
            .await;
    }
}

/// A pod uses 100 millicores if each zone's demand is 1 and the load is even. Each sample has up to 5 % noise.
fn pod_metrics(
    twin: Twin<'_>,
    window: usize,
    stored: &[EndpointSlice],
    dice: &mut Dice,
) -> Vec<Value> {
    let Moment { dead, .. } = (twin.workload.at)(window);
    let (pods, traffic) = (twin.pods(window), twin.traffic(window, stored));
    let usual = count(ZONES.len() * twin.workload.services) / count(pods.len());
    let item = |pod: &Pod| {
        let served = traffic.get(&pod.name).filter(|_| dead != Some(pod.zone));
        let work = served.into_iter().flatten().sum::<f64>() / usual;
        let millicores = (IDLE + (1.0 - IDLE) * work) * count(95 + dice.below(11));
        json!({
            "metadata": {"name": pod.name, "namespace": "default", "labels": {"pod-template-hash": pod.template.to_string()}},
            // metrics-server's samples usually cover a quarter of a window.
            "timestamp": Timestamp::now().to_string(), "window": "250ms",
            "containers": [{"name": "main", "usage": {"cpu": format!("{:.0}u", millicores * 1000.0)}}],
        })
    };
    pods.iter().map(item).collect()
}
