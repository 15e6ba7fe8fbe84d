//! The upper estimate of the bytes that each Service serves: all traffic stays in the cluster.
//!
//! A Service counts half of its pods' bytes, and the Service at the other end counts the other
//! half. That half is missing if the other end is a Job, a gateway, or a pod without counters. So
//! the bytes of such peers count in full here. They are found in three steps:
//!
//! 1. A Service that only receives may take uploads of Jobs, so all of its bytes count. It stays
//!    out of the next step, where it would cancel out a Service from which Jobs read.
//! 2. Between themselves, the Services send as much as they receive. Any difference is with such
//!    peers. Say `cache` receives 10 MB/s and sends 60, and the other Services add up evenly. The
//!    difference of 50 is all of that of `cache`, so all of its 70 MB/s count.
//! 3. A peer that sends as much as it receives leaves no difference. If it has counters, they show
//!    these bytes. If it is a workload without counters, they are a guess.

use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};
use zonewise_hints::planner::counts::ratio;

/// A workload without counters may have so many times the bytes of the average Service. One that
/// passes on calls has as many bytes as its clients and its servers together.
const UNCOUNTED_WORKLOAD: f64 = 2.0;

/// The most bytes a second that each of `services` serves. `flows` has the other pods.
pub(super) fn estimate(services: &[Flow], flows: &PodFlows) -> Vec<f64> {
    // 1. The later steps see no bytes of the Services that only receive.
    let unless_sink = |flow: &Flow| {
        if flow.only_reads() {
            Flow::default()
        } else {
            *flow
        }
    };
    let others: Vec<Flow> = services.iter().map(unless_sink).collect();
    let both_halves = |(flow, with_peers): (&Flow, f64)| {
        if flow.only_reads() {
            return flow.both();
        }
        f64::midpoint(flow.both(), with_peers)
    };
    services
        .iter()
        .zip(with_peers(&others, flows))
        .map(both_halves)
        .collect()
}

/// The bytes a second that each of `services` has with peers that count no half.
fn with_peers(services: &[Flow], flows: &PodFlows) -> Vec<f64> {
    let difference: f64 = services.iter().map(|it| it.sent - it.received).sum();
    let mut with_peers = vec![0.0; services.len()];

    // 2. The difference belongs to the Services that lean its way the most. Their peers are taken
    // to have the same mix of requests and answers as their pods.
    let lean = |flow: Flow| difference.signum() * (flow.sent - flow.received);
    let mut left = difference.abs();
    for index in descending(services, lean) {
        let flow = services[index];
        let own = lean(flow).min(left);
        if own <= 0.0 {
            break;
        }
        with_peers[index] = flow.both() * own / lean(flow);
        left -= own;
    }

    // 3. Nothing shows whom the other bytes are with, so the largest Services get them.
    let all = difference.abs() + even_bytes_of_peers(services, flows);
    let mut left = (all - with_peers.iter().sum::<f64>()).max(0.0);
    for index in descending(services, Flow::both) {
        let more = (services[index].both() - with_peers[index]).min(left);
        with_peers[index] += more;
        left -= more;
    }
    with_peers
}

/// The bytes of the pods behind no Service that cancel out, and a guess for those without counters.
fn even_bytes_of_peers(services: &[Flow], flows: &PodFlows) -> f64 {
    let even = |flow: Flow| 2.0 * flow.received.min(flow.sent);
    let counted = even(flows.rest) + even(flows.rest_readers);

    let busy = services.iter().map(|it| it.both()).filter(|it| *it > 0.0);
    let count = busy.clone().count().max(1);
    let workloads_per_service = ratio(flows.gaps.without_counters.len() as u64, count as u64);
    counted + UNCOUNTED_WORKLOAD * workloads_per_service * busy.sum::<f64>()
}

/// The indexes of `services`, from the highest `key` to the lowest.
fn descending(services: &[Flow], key: impl Fn(Flow) -> f64) -> Vec<usize> {
    let mut order: Vec<usize> = (0..services.len()).collect();
    order.sort_by(|a, b| key(services[*b]).total_cmp(&key(services[*a])));
    order
}
