//! What the samples show of a Service under the safety net. It informs the Service's state and the
//! record of its rescues, and changes no decision. `judge/net_meter.rs` measures it.

use std::sync::Arc;

/// The newest findings about one Service.
#[derive(Debug, Clone, Default)]
pub struct NetReading {
    /// `None` if no recent samples could be used.
    pub newest: Option<Arc<CpuDemand>>,
    /// The last measurement under Kubernetes' hints.
    pub before_help: Option<Arc<CpuDemand>>,
    /// If one pod could carry the traffic, how many were ready then.
    pub quiet_pods: Option<usize>,
    /// The name of the fullest container, if it is a sidecar.
    pub sidecar: Option<Arc<str>>,
}

/// The CPU that each zone's clients need.
#[derive(Debug)]
pub struct CpuDemand {
    /// By the zone's name. A demand of 1 takes one pod to 100 % of the `scale`.
    pub by_zone: Box<[(Arc<str>, f64)]>,
    /// The zones without pods. Their demand is a guess, which also shifts that of the others.
    pub empty_zones: Box<[Arc<str>]>,
    pub scale: Scale,
    /// The share of the scale beyond which a pod needs help.
    pub target: f64,
    /// Whether a pod was full, so that its clients may need more than it used.
    pub is_lower_bound: bool,
}

/// The size that limits the pods first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scale {
    /// The CPU capacity of the fullest container, as in the preview.
    Capacity,
    /// The pods may have one thread.
    OneCore,
    /// The Service's CPU target.
    Target,
}

impl CpuDemand {
    /// A zone that is newer than the measurement has no demand.
    pub fn of_zone(&self, zone: &str) -> f64 {
        match self.by_zone.iter().find(|(name, _)| **name == *zone) {
            Some((_, demand)) => *demand,
            None => 0.0,
        }
    }

    /// How many pods all clients need at the target.
    pub fn need(&self) -> f64 {
        let total: f64 = self.by_zone.iter().map(|(_, demand)| demand).sum();
        total / self.target
    }
}
