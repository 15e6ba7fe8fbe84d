//! Whether a single sample counts, although a slice was written after the sample began.
//!
//! The load loop sees what each write changes. A command sees only the time of the last one, and
//! can't wait for the next sample. So two exceptions apply to a Service that the safety net covers:
//!
//! 1. Most writes of the leader store a measurement and change no hint. A sample from under other
//!    hints would show other shares of the zones than the leader has stored. So a sample counts if
//!    it shows the same shares.
//! 2. A large Service with an autoscaler has nearly always just changed. Under Kubernetes' hints, one
//!    pod of many barely changes the load of the others. But more pods may have changed.

use zonewise_hints::cluster::metadata::need::RESERVE;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::planner::counts::ratio;

use super::measurement::Fit;
use super::namespace::NamespaceLoad;
use super::pods::{PodHistory, is_small_change};
use super::sampling::Moment;
use super::silence::Silence;

/// The share of a zone with next to no clients is mostly noise, so it may be off by this much more.
const SHARE_NOISE: f64 = 0.01;

/// Which of the samples that were read once count for a Service.
#[derive(Clone, Copy)]
pub struct Timing {
    pub moment: Moment,
    /// Whether they count only on the assumption that the last change was small.
    pub assumes_small_change: bool,
}

impl NamespaceLoad<'_> {
    /// For the Service `namespace/name`.
    pub fn timing(&self, name: &str, sampling: &Sampling) -> Timing {
        let mut timing = Timing {
            moment: Moment {
                now: sampling.read_at(name),
                steady_since: sampling.steady_since(name),
            },
            assumes_small_change: false,
        };
        let service = self.service(name, timing.moment.now);
        let history = PodHistory::default();
        let fit_since = |since| service.pod_loads(since, &history).map(|it| it.fit);
        if Cover::of(&service.snapshot, name, self.settings).is_none()
            || fit_since(timing.moment.steady_since) != Err(Silence::RecentChange)
        {
            return timing;
        }

        if let Some(writes) = sampling.last_writes(name)
            && let Some(stored) = &writes.weights
            && !service.hides_demand()
            && fit_since(writes.by_others).is_ok_and(|fit| shows_shares(&fit, stored))
        {
            timing.moment.steady_since = writes.by_others;
        } else if service.keeps_to_own_zones() && is_small_change(1, service.ready_pods()) {
            timing.moment.steady_since = None;
            timing.assumes_small_change = true;
        }
        timing
    }
}

/// Whether no zone has a clearly smaller share in the sample than in the `stored` weights.
fn shows_shares(fit: &Fit, stored: &StoredWeights) -> bool {
    let total: u64 = stored.zones().map(|(_, weight)| weight).sum();
    let is_shown = |(name, weight): (&str, u64)| {
        let zone = fit.zones.iter().find(|zone| *zone.name == *name);
        zone.is_some_and(|zone| ratio(weight, total) <= RESERVE * zone.share + SHARE_NOISE)
    };
    total > 0 && stored.zones().all(is_shown)
}
