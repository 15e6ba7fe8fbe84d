//! The threshold of a Service whose pods' headroom is known: as high as that headroom allows, up to
//! a limit, and lower than the configured one if they lack it.
//!
//! | the Service has | the limit |
//! |---|---|
//! | the safety net | none |
//! | Overlap with a CPU target | 200 % |
//! | Overlap with a threshold that somebody has set | that threshold |
//! | any other Overlap | 34 %, once the load loop has [stored that](crate::cluster::metadata::tuning::Tuning::spare) |
//!
//! The load loop stores the [`Need`], and each plan counts the ready pods. So the
//! write that removes a pod also lowers the threshold.

use crate::cluster::metadata::need::{Need, RESERVE};
use crate::cluster::records::slice::SliceRecord;
use crate::cluster::usage::utilization::BUSY;
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::siblings::{is_eligible, with_siblings};
use crate::decide::input::snapshot::Snapshot;
use crate::planner::allocation::Threshold;
use crate::settings::Settings;

/// A CPU target raises Overlap's threshold no further.
pub const MAX_RAISED: Threshold = Threshold::from_percent(200);

/// The percentage up to which spare CPU raises the default threshold. CPU may not be what limits a
/// pod, so it is low. But it keeps four, eight or eleven pods in their three zones.
pub const DEFAULT_LIMIT: u8 = 34;

/// The need keeps the fullest container under this share of its CPU capacity, unless the Service has
/// a CPU target.
pub const NET_TARGET: f64 = 0.8;

/// Help plans no pod above this share of its capacity, if an even load allows that. At 90 %, the
/// pod would be busy, and a spread would replace the plan.
const FULLEST_PLANNED: f64 = 0.87;

/// Pods differ by this much under an even load, so the safety net begins no help below it.
pub const EARLIEST: Threshold = Threshold::from_millionths(100_000);

/// A tighter plan would share nearly all pods, for less than their own differences in CPU.
const TIGHTEST: Threshold = Threshold::from_millionths(50_000);

/// The range within which a need moves the threshold.
#[derive(Debug, Clone, Copy)]
pub struct Headroom {
    pub configured: Threshold,
    /// The threshold rises no further. It is at least the configured one.
    limit: Threshold,
    /// Whether the Service is under [the safety net](crate::decide::pipeline::safety_net), which promises no ceiling.
    is_net: bool,
    /// The share of its CPU that a pod may use: the Service's CPU target, or else [`NET_TARGET`].
    pub target: f64,
}

impl Headroom {
    /// For the Service in the `snapshot`, if this `spare` percentage is stored.
    pub fn new(snapshot: &Snapshot<'_>, configured: Threshold, is_net: bool, spare: u8) -> Self {
        let target = snapshot.cpu_target();
        let limit = if is_net {
            Threshold::MAX
        } else if target.is_some() {
            MAX_RAISED
        } else if spends_spare_cpu(snapshot) {
            Threshold::from_percent(spare)
        } else {
            configured
        };
        Self {
            configured,
            limit: limit.max(configured),
            is_net,
            target: target.unwrap_or(NET_TARGET),
        }
    }

    /// The threshold that a load is judged by. Under the safety net, help begins above it. A pod is
    /// then beyond both the target and the configured threshold, or it is busy.
    pub fn threshold(self, need: Need, ready: usize) -> Threshold {
        if !self.is_net {
            return self.threshold_of_plan(need, ready).max(self.configured);
        }
        let bearable = self.keeping_under(BUSY, need, ready, EARLIEST);
        let at_target = Need::of(need.pods() / RESERVE).threshold(ready);
        at_target.clamp(bearable, self.limit)
    }

    /// A plan also keeps the need's reserve free.
    pub fn threshold_of_plan(self, need: Need, ready: usize) -> Threshold {
        let bearable = self.keeping_under(FULLEST_PLANNED, need, ready, TIGHTEST);
        need.threshold(ready).clamp(bearable, self.limit)
    }

    /// The threshold if the first format has stored this `percent` without a need.
    pub(super) fn without_need(self, percent: u8) -> Threshold {
        Threshold::from_percent(percent).clamp(self.configured, self.limit)
    }

    /// The configured threshold. If that would take a pod beyond this `share` of its capacity, it
    /// is lowered, but not under `least`.
    ///
    /// Example: without its reserve, the `need` is five pods at a target of 80 %. One of five `ready`
    /// pods then reaches 90 % with 12 % more than the average.
    fn keeping_under(self, share: f64, need: Need, ready: usize, least: Threshold) -> Threshold {
        let pods_at_share = need.pods() / RESERVE * self.target / share;
        let highest = Need::of(pods_at_share).threshold(ready);
        self.configured.min(highest.max(least))
    }
}

/// Whether spare CPU may raise Overlap's threshold by default: nobody has set a threshold or a target.
pub fn spends_spare_cpu(snapshot: &Snapshot<'_>) -> bool {
    let has_threshold = snapshot.cluster.options().is_threshold_set
        || snapshot.annotations().threshold.is_some()
        || snapshot.inherited().threshold.is_some();
    !has_threshold && snapshot.cpu_target().is_none()
}

/// The pods that can take traffic, in `slices` of one address type.
pub(super) fn ready_pods(snapshot: &Snapshot<'_>, slices: &[&SliceRecord]) -> usize {
    let dead_pods = DeadPods::among(snapshot, slices);
    let mut addresses = Vec::new();
    let routed = slices.iter().filter(|slice| !slice.ports.is_empty());
    for endpoint in routed.flat_map(|slice| &slice.endpoints) {
        let is_dead = dead_pods.as_ref().is_some_and(|it| it.contains(endpoint));
        if endpoint.is_ready() && !is_dead {
            addresses.push(endpoint.address);
        }
    }
    // A pod can be in several slices.
    addresses.sort_unstable();
    addresses.dedup();
    addresses.len()
}

/// Like [`ready_pods`], for the cached slices. The first address type that has endpoints stands for the Service.
pub fn cached_ready_pods(snapshot: &Snapshot<'_>, settings: &Settings) -> usize {
    let Some(state) = snapshot.service() else {
        return 0;
    };
    let mut slices = state.slices.iter();
    match slices.find(|slice| is_eligible(slice, settings) && !slice.endpoints.is_empty()) {
        Some(first) => ready_pods(snapshot, &with_siblings(state, first, settings)),
        None => 0,
    }
}
