//! Notices samples that come too seldom for the load loop to help busy pods quickly.

use std::time::Duration;

use zonewise_hints::cluster::usage::utilization::Utilization;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::PlanParams;

/// A sample covers about the time between two scrapes. Scrapes every 15 s give samples of up to 35 s, so this lies between
/// those and scrapes every 60 s.
const SLOW: Duration = Duration::from_secs(45);

/// A Service that depends on the load loop's help, and gets it late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SlowSamples {
    /// A sudden move of the clients does harm for longer.
    Delay,
    /// The Service also has a CPU target, so a sudden rise of all traffic does too.
    WithCpuTarget,
}

impl SlowSamples {
    /// `None` for a Service with a fixed spread, which bounds an overload without any sample.
    pub fn of(snapshot: &Snapshot<'_>, params: &PlanParams, pods: Utilization) -> Option<Self> {
        let is_slow = pods.sample_seconds >= SLOW.as_secs_f64();
        if !is_slow || !params.learns() || snapshot.fixed_spread() > 0 {
            return None;
        }
        if snapshot.cpu_target().is_some() {
            return Some(Self::WithCpuTarget);
        }
        Some(Self::Delay)
    }
}
