//! Reads the pods' rates from one kubelet's `/stats/summary`.
//!
//! | case | in the kubelet's `pkg/kubelet/stats` | here |
//! |---|---|---|
//! | cAdvisor has yet to see the sandbox | the pod has no `network` | it has no rate |
//! | the pod has no `eth0` | only `interfaces` has counters | the busiest interface counts |
//! | the gate `PodAndContainerStatsFromCRI`, with containerd | without `eth0`, the first interface takes its place | the busiest interface counts |
//! | that gate, with CRI-O | `lo` takes the place of `eth0`, and the time is 1970 | `lo` never counts. The time is that of the pod's CPU, or else the present |
//! | Fargate | the node has one pod, and may have the same counters | the pod counts |
//! | Windows | an HNS endpoint takes the place of `eth0` | it counts alike |
//! | a new sandbox, with containerd | `startTime` and the counters begin anew | it is a young pod |
//! | a new sandbox, with CRI-O | only the counters begin anew | the time counts from the node's boot at most. After another cause, the rate is too low |
//! | both counters are zero, or impossibly high | - | it has no rate |
//! | the host network | the pod has the node's interfaces and counters | it counts nowhere |

use jiff::Timestamp;
use serde::Deserialize;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::byte_rates::Flow;
use zonewise_report::ServingPods;

use crate::prometheus::NODE_INTERFACES;

/// cAdvisor samples a node and its pods some seconds apart, so the same counter can differ so much.
const SAME_COUNTER: f64 = 0.02;

/// The bytes a second of an interface with 800 Gbit/s that is full in both directions.
const MAX_POD_RATE: f64 = 2e11;

/// The average of one pod over its life.
pub(super) struct PodRate<'a> {
    pub namespace: Box<str>,
    pub name: String,
    pub node: &'a str,
    /// `None` if it has no usable counters.
    pub flow: Option<Flow>,
    /// It is also true if they are not usable, such as zeros.
    pub has_counters: bool,
    pub seconds: f64,
}

#[derive(Deserialize)]
pub(super) struct Summary {
    node: Stats,
    pods: Option<Vec<Stats>>,
}

/// Those of a node or of a pod.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Stats {
    pod_ref: PodRef,
    start_time: Option<Timestamp>,
    cpu: Option<Cpu>,
    network: Network,
}

#[derive(Deserialize)]
struct Cpu {
    time: Option<Timestamp>,
}

#[derive(Default, Deserialize)]
struct PodRef {
    namespace: Box<str>,
    name: String,
}

/// An interface. The default one of a pod or a node also has the time and the `interfaces`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Network {
    name: String,
    rx_bytes: Option<u64>,
    tx_bytes: Option<u64>,
    time: Option<Timestamp>,
    interfaces: Option<Vec<Network>>,
}

impl Summary {
    /// Leaves out the pods on the host network.
    pub(super) fn rates<'a>(
        self,
        node: &'a str,
        serving: &ServingPods,
        now: Timestamp,
    ) -> Vec<PodRate<'a>> {
        let pods = self.pods.unwrap_or_default();
        // A node with a single pod has no bytes but that pod's.
        let has_one_pod = pods.len() == 1;
        let looks_like_node = |network: &Network| {
            network.has_interface_of_node()
                || (!has_one_pod && network.has_counters_of(&self.node.network))
        };

        let mut rates = Vec::new();
        for stats in pods {
            let PodRef { namespace, name } = &stats.pod_ref;
            let pod = PodId::of(name);
            // The address of an endpoint is the surest sign, so the counters judge only other pods.
            if serving.is_on_host(namespace, pod)
                || (!serving.contains(namespace, pod) && looks_like_node(&stats.network))
            {
                continue;
            }
            let Some(start) = stats.start_time else {
                continue;
            };
            let start = start.max(self.node.start_time.unwrap_or_default());
            let end = stats.time().unwrap_or(now);
            let seconds = end.duration_since(start).as_secs_f64();
            rates.push(PodRate {
                flow: stats.network.rate(seconds),
                has_counters: stats.network.busiest().is_some(),
                namespace: stats.pod_ref.namespace,
                name: stats.pod_ref.name,
                node,
                seconds,
            });
        }
        rates
    }
}

impl Stats {
    /// When the counters were read, by the node's clock.
    fn time(&self) -> Option<Timestamp> {
        let of_cpu = self.cpu.as_ref().and_then(|it| it.time);
        let mut times = [self.network.time, of_cpu].into_iter().flatten();
        times.find(|it| *it > Timestamp::UNIX_EPOCH)
    }
}

impl Network {
    /// The bytes a second of a pod whose counters have run for so many `seconds`.
    fn rate(&self, seconds: f64) -> Option<Flow> {
        if seconds < 1.0 {
            return None;
        }
        let mut eth0 = self.all().filter(|it| it.name == "eth0");
        let bytes = eth0.find_map(Self::bytes).or_else(|| self.busiest())?;
        let flow = bytes * seconds.recip();
        if flow.both() <= 0.0 || flow.both() > MAX_POD_RATE {
            return None;
        }
        Some(flow)
    }

    /// The default interface and the listed ones, except the loopback.
    fn all(&self) -> impl Iterator<Item = &Self> {
        let all = std::iter::once(self).chain(self.interfaces.iter().flatten());
        all.filter(|it| it.name != "lo")
    }

    #[expect(clippy::cast_precision_loss, reason = "the result is an estimate")]
    fn bytes(&self) -> Option<Flow> {
        Some(Flow::new(self.rx_bytes? as f64, self.tx_bytes? as f64))
    }

    /// A sum would count the bytes of a tunnel twice.
    fn busiest(&self) -> Option<Flow> {
        let all = self.all().filter_map(Self::bytes);
        all.max_by(|one, other| one.both().total_cmp(&other.both()))
    }

    fn has_interface_of_node(&self) -> bool {
        let mut prefixes = NODE_INTERFACES.split('|');
        prefixes.any(|prefix| self.all().any(|it| it.name.starts_with(prefix)))
    }

    fn has_counters_of(&self, node: &Self) -> bool {
        let (Some(own), Some(node)) = (self.busiest(), node.busiest()) else {
            return false;
        };
        let is_same = |own: f64, node: f64| (own - node).abs() < SAME_COUNTER * node;
        is_same(own.received, node.received) && is_same(own.sent, node.sent)
    }
}
