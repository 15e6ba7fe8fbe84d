//! Measured bytes a second, independent of their source. They rank and price Services, and no decision reads them.

use std::collections::BTreeMap;
use std::ops::{AddAssign, Mul};

use super::counter_gaps::CounterGaps;
use crate::cluster::parse::pod_id::PodId;

/// No rate is higher than an exabyte a second, and sums and costs of such rates stay finite.
pub const MAX_RATE: f64 = 1e18;

/// Average bytes a second. Each rate is finite and not negative.
#[derive(Debug, Clone, PartialEq)]
pub enum ByteRates {
    /// What each pod receives and sends, by namespace. It includes the pod's own calls, so it is an upper bound for
    /// the traffic of its Services.
    Pods(BTreeMap<Box<str>, BTreeMap<PodId, f64>>),
    /// The traffic of each Service, by `namespace/name`.
    Services(BTreeMap<Box<str>, ServiceRate>),
}

/// The traffic of one Service, in both directions.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ServiceRate {
    /// From all clients.
    pub total: f64,
    /// The part of `total` whose clients' zone is known, by that zone.
    pub by_client_zone: BTreeMap<Box<str>, f64>,
}

/// What pods receive and send, in bytes a second.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Flow {
    /// From other pods, and from outside the cluster.
    pub received: f64,
    /// To other pods, and out of the cluster.
    pub sent: f64,
}

impl Flow {
    /// Each rate must be finite and not negative.
    pub fn new(received: f64, sent: f64) -> Self {
        Self { received, sent }
    }

    /// The sum of both directions.
    pub fn both(self) -> f64 {
        self.received + self.sent
    }

    /// Whether the pod sends little more than TCP's acknowledgements, as a reader of a bucket does.
    pub fn only_reads(self) -> bool {
        self.sent < 0.05 * self.received
    }
}

impl AddAssign for Flow {
    fn add_assign(&mut self, other: Self) {
        self.received += other.received;
        self.sent += other.sent;
    }
}

impl Mul<f64> for Flow {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self::new(self.received * factor, self.sent * factor)
    }
}

/// The bytes of all pods. Unlike [`ByteRates::Pods`], it has the directions, which bound the traffic inside the cluster.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PodFlows {
    /// The pods behind Services, by namespace.
    pub serving: BTreeMap<Box<str>, BTreeMap<PodId, Flow>>,
    /// The sum of all other pods, except those that [only read](Flow::only_reads).
    pub rest: Flow,
    /// The sum of those that only read.
    pub rest_readers: Flow,
    pub gaps: CounterGaps,
}

impl PodFlows {
    /// Adds a pod that is behind no Service.
    pub fn add_to_rest(&mut self, pod: Flow) {
        if pod.only_reads() {
            self.rest_readers += pod;
        } else {
            self.rest += pod;
        }
    }
}
