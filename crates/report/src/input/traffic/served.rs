//! Estimates which part of its pods' bytes a Service serves.
//!
//! A byte inside the cluster is sent by one pod and received by another, so the pods' counters have it twice. They do not
//! tell which end is the server. Each Service therefore counts half of its pods' bytes.
//!
//! The traffic inside is also at most what all pods send, and at most what they receive. Say `web` receives and sends
//! 10 MB/s, and `feed` receives 10 MB/s and sends 100 MB/s out of the cluster. The halves add up to 65 MB/s, but only 20 are
//! received. The excess comes off the Services that are the most one-sided, so each counts 10 MB/s.
//!
//! A reader of a bucket would lift that cap, as if it received what `feed` sends. So pods that only read are set aside, and
//! their Services share what the others send more than they receive, as far as the cap allows.
//!
//! Counters can't tell the outside from a Job that has ended, or a reader of a bucket from a client
//! that fetches large answers. `upper.rs` has the estimate for traffic that stays in the cluster.

use zonewise_hints::cluster::usage::byte_rates::Flow;

/// The bytes of some pods: the sum of those that only read, and the sum of the others.
#[derive(Clone, Copy, Default)]
pub(super) struct Pods {
    readers: Flow,
    others: Flow,
}

impl Pods {
    pub(super) fn add(&mut self, pod: Flow) {
        if pod.only_reads() {
            self.readers += pod;
        } else {
            self.others += pod;
        }
    }

    pub(super) fn all(mut self) -> Flow {
        self.others += self.readers;
        self.others
    }
}

/// The bytes a second that each of `services` serves. `serving` has the pods of all Services, and `rest` the other pods.
pub(super) fn estimate(services: &[Pods], serving: Pods, rest: Flow) -> Vec<f64> {
    // First estimate without the readers.
    let mut all = serving.others;
    all += rest;
    let others: Vec<Flow> = services.iter().map(|it| it.others).collect();
    let mut served = capped_halves(&others, all);

    let mut readers = Flow::default();
    for service in services {
        readers += service.readers;
    }
    if readers.both() > 0.0 {
        // The readers can have received only what no other pod did.
        let surplus = (all.sent - all.received).max(0.0) + readers.sent;
        all += readers;
        let left = all.received.min(all.sent) - served.iter().sum::<f64>();
        // `left` is what the cap still allows. Like all pods, readers count at most half of their bytes.
        let part = (surplus.min(left) / readers.both()).clamp(0.0, 0.5);
        for (served, service) in served.iter_mut().zip(services) {
            *served += part * service.readers.both();
        }
    }
    served
}

/// Half of the bytes of each Service, cut so that the sum is at most what `all` pods send, and at most what they receive.
/// `all` includes `services`.
fn capped_halves(services: &[Flow], all: Flow) -> Vec<f64> {
    let mut served: Vec<f64> = services.iter().map(|it| it.both() / 2.0).collect();
    let mut excess = served.iter().sum::<f64>() - all.received.min(all.sent);

    // `one_sided` is positive for a Service that leans the same way as the whole cluster. That much of its half may
    // have come from outside, or gone there.
    let side = (all.received - all.sent).signum();
    let one_sided = |index: usize| side * (services[index].received - services[index].sent) / 2.0;
    let mut order: Vec<usize> = (0..services.len()).collect();
    order.sort_by(|a, b| one_sided(*b).total_cmp(&one_sided(*a)));
    for index in order {
        let outside = one_sided(index).min(excess).max(0.0);
        served[index] -= outside;
        excess -= outside;
    }
    served
}
