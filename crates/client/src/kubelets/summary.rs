//! Reads the pods' rates from one kubelet's `/stats/summary`.
//!
//! | case | in the kubelet's `pkg/kubelet/stats` | here |
//! |---|---|---|
//! | cAdvisor has yet to see the sandbox | the pod has no `network` | it has no rate |
//! | the pod has no `eth0` | only `interfaces` has counters | the busiest interface counts |
//! | Windows | an HNS endpoint takes the place of `eth0` | it counts alike |
//! | a new sandbox, with containerd | `startTime` and the counters begin anew | it is a young pod |
//! | a new sandbox, with CRI-O | only the counters begin anew | the time counts from the node's boot at most. After another cause, the rate is too low |
//! | both counters are zero, or impossibly high | - | it has no rate |
//! | the host network | the pod has the node's interfaces and counters | it counts nowhere |

use jiff::Timestamp;
use serde::Deserialize;

use crate::prometheus::NODE_INTERFACES;
use zonewise_core::cluster::byte_rates::Flow;
use zonewise_core::cluster::pod_id::PodId;
use zonewise_core::report::ServingPods;

/// cAdvisor samples a node and its pods some seconds apart, so the same counter can differ so much.
const SAME_COUNTER: f64 = 0.02;

/// The bytes a second of an interface with 800 Gbit/s that is full in both directions.
const MAX_POD_RATE: f64 = 2e11;

/// The average of one pod over its life.
pub(super) struct PodRate<'a> {
    pub namespace: Box<str>,
    pub pod: PodId,
    pub node: &'a str,
    pub flow: Flow,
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
    network: Network,
}

#[derive(Default, Deserialize)]
struct PodRef {
    namespace: Box<str>,
    name: String,
}

/// An interface. That of a pod or a node is `eth0`, and also has the time and all `interfaces`.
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
    /// Leaves out the pods without counters, and those on the host network.
    pub(super) fn rates<'a>(self, node: &'a str, serving: &ServingPods) -> Vec<PodRate<'a>> {
        let rate = |stats: Stats| {
            let PodRef { namespace, name } = stats.pod_ref;
            let pod = PodId::of(&name);
            let network = stats.network;
            // The address of an endpoint is the surest sign, so the counters judge only other pods.
            if serving.is_on_host(&namespace, pod)
                || !serving.contains(&namespace, pod) && network.is_of_node(&self.node.network)
            {
                return None;
            }
            let start = stats
                .start_time?
                .max(self.node.start_time.unwrap_or_default());
            let seconds = network.time?.duration_since(start).as_secs_f64();
            if seconds < 1.0 {
                return None;
            }
            let flow = network.bytes().or_else(|| network.busiest())? * seconds.recip();
            if flow.both() <= 0.0 || flow.both() > MAX_POD_RATE {
                return None;
            }
            Some(PodRate {
                namespace,
                pod,
                node,
                flow,
                seconds,
            })
        };
        self.pods.into_iter().flatten().filter_map(rate).collect()
    }
}

impl Network {
    #[expect(clippy::cast_precision_loss, reason = "the result is an estimate")]
    fn bytes(&self) -> Option<Flow> {
        Some(Flow::new(self.rx_bytes? as f64, self.tx_bytes? as f64))
    }

    /// A sum would count the bytes of a tunnel twice.
    fn busiest(&self) -> Option<Flow> {
        let all = self.interfaces.iter().flatten().filter_map(Self::bytes);
        all.max_by(|one, other| one.both().total_cmp(&other.both()))
    }

    /// Whether it has an interface that only nodes have, or the counters of the `node`.
    fn is_of_node(&self, node: &Self) -> bool {
        for prefix in NODE_INTERFACES.split('|') {
            let mut interfaces = self.interfaces.iter().flatten();
            if interfaces.any(|it| it.name.starts_with(prefix)) {
                return true;
            }
        }
        let (Some(own), Some(node)) = (self.busiest(), node.busiest()) else {
            return false;
        };
        let is_same = |own: f64, node: f64| (own - node).abs() < SAME_COUNTER * node;
        is_same(own.received, node.received) && is_same(own.sent, node.sent)
    }
}
