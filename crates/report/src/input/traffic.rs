//! The measured bytes of a Service, as a row shows them.
//!
//! Without `--traffic-query`, the bytes are those of the Service's pods. `table` and `served` estimate the Service's part
//! of them:
//!
//! - A byte inside the cluster is sent once and received once, so a Service counts half of its pods' bytes.
//! - A gateway gets its traffic from outside, so its pods count for no Service. A Service counts as a gateway if a load
//!   balancer targets its pods, or if it has `externalTrafficPolicy: Local`.
//! - A Service with only metrics ports counts nothing.
//! - If a headless Service has the same pods, the clients may use that one. The bytes then have a cost, but hints do not
//!   lower it.
//! - Traffic inside the cluster can't exceed what all pods send, or what all pods receive. If the Services add up to more,
//!   the excess must be traffic with the outside. It comes off the Services whose pods mostly send or mostly receive.
//! - A pod that sends under 5 % of what it receives probably downloads from outside, such as from a bucket. What it
//!   receives counts only as far as the other pods send more than they receive.
//! - An upper estimate takes all traffic to stay in the cluster. `upper` has its rules.
//! - If pods are behind several Services, each row shows all their bytes, and the Services share the cost evenly.
//! - A Service that is headless, or otherwise not eligible, has bytes but no cost.
//!
//! `prometheus/cadvisor.rs` and `kubelets.rs` in `zonewise-client` say which bytes count for a pod.

mod price;
mod served;
mod table;
mod upper;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use self::price::Price;
pub(crate) use self::table::ServiceBytes;
pub use self::table::{ServingPods, TrafficTable, is_much_more, served_bytes};

/// The measured bytes of a Service, and their cost. All of its address types have the same bytes.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TrafficReport {
    /// Measured, in both directions. It has all bytes of the ready pods, even if other Services share them.
    pub bytes_per_second: f64,
    /// Whether the bytes are those of pods. They then include the pods' own calls, so they are an upper bound, and the
    /// dollars are an estimate.
    pub upper_bound: bool,
    /// Dollars for a GB that crosses zones.
    pub price_per_gb: f64,
    /// Dollars that moving pods would take off the cost as decided. 0 without such advice, or
    /// if the traffic may bypass hints. [`Stages::saving`] counts from now.
    pub monthly_saving: f64,
    /// The same as `monthly_saving`.
    pub placement_saving: f64,
    /// In dollars, for the bytes that count for this Service alone. Unknown if the Service is not eligible, or has no in-zone share.
    pub monthly_cost: Stages,
    /// The [`Stages::saving`] of `monthly_cost`.
    pub monthly_saving_from_now: Option<f64>,
    /// `None` unless the bytes are those of pods.
    pub pods: Option<PodCoverage>,
    /// The first few other Services of the namespace that kube-proxy sends to the same pods.
    pub shared_with: Box<[Arc<str>]>,
    /// The parts of `bytes_per_second` that other Services have too.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub shared_pods: Box<[SharedPods]>,
    /// Whether the zones of clients are known. The full record then has a [`DemandReport`](crate::DemandReport).
    pub has_client_zones: bool,
}

/// How many of a Service's pods its bytes cover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodCoverage {
    /// The ready pods that are not terminating. An endpoint that names no pod counts as one.
    pub ready: usize,
    /// How many of them have a rate. New pods and pods on the host network have none.
    pub measured: usize,
}

/// The pods that are behind one set of Services.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SharedPods {
    /// Equal in the rows of these Services.
    pub id: Box<str>,
    /// The sum of the pods' bytes.
    pub bytes_per_second: f64,
}

/// One figure for each set of hints. The stages are those of [`Totals`](crate::Totals).
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Stages {
    /// If there were no hints.
    pub without_hints: Option<f64>,
    /// With the stored hints.
    pub now: Option<f64>,
    /// With the decided hints.
    pub after: Option<f64>,
    /// With moved pods where that is advised.
    pub possible: Option<f64>,
}

impl Stages {
    /// The fall of this figure from now to possible. It is negative if a decision loses more than moved pods win.
    pub fn saving(self) -> Option<f64> {
        Some(self.now? - self.possible?)
    }
}

impl TrafficReport {
    /// Whether some ready pods have no rate, so that their bytes are missing.
    pub fn is_partial(&self) -> bool {
        self.pods.is_some_and(|pods| pods.measured < pods.ready)
    }
}
