//! Tests the first learned weights: each pod's load must move as they plan.

use super::LEAST_PLAN;
use super::lag::Lag;
use super::step::Step;
use crate::load::sample::measurement::PodLoads;
use crate::load::sample::namespace::CachedService;
use crate::load::sample::zone_means::{quietest, zone_means};

/// The load must move by this fraction of the plan. Idle CPU does not move.
const LEAST_EFFECT: f64 = 0.35;

/// No sample shows the demand of a zone that uses all pods. It may have no clients, and then its new
/// hints move nothing. So the load lags only if it does so with and without the demand of such zones.
#[derive(Debug, Default)]
pub(in crate::load) struct StepTest {
    estimated: Step,
    without_unseen: Step,
}

impl StepTest {
    /// Adds a window under the starting weights to the mean of so many `windows`. `demand` has each zone's estimated share.
    pub fn record(&mut self, pod_loads: &PodLoads<'_>, demand: &[f64], windows: usize) {
        let mut seen = demand.to_vec();
        for (share, serving) in seen.iter_mut().zip(&pod_loads.routing.serving) {
            if *serving == 0 {
                *share = 0.0;
            }
        }
        self.estimated.record(pod_loads, demand.to_vec(), windows);
        self.without_unseen.record(pod_loads, seen, windows);
    }

    /// Judges a window under the learned weights. If the pods were replaced meanwhile, or their
    /// hints barely changed, it finds nothing.
    ///
    /// Example: the hints should move two pods from 1.8 and 0.6 to 1.2 each. If they measure 1.7 and 0.7, the load has
    /// moved by a sixth of the plan, which is too little.
    pub fn find_lag(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> Option<Lag> {
        for step in [&self.estimated, &self.without_unseen] {
            let lags = step.effect(pod_loads, LEAST_PLAN)? < LEAST_EFFECT;
            if !lags {
                return None;
            }
        }
        let (quietest, remaining) = quietest(&zone_means(pod_loads))?;
        Some(Lag {
            zone: service.zones()[quietest.zone].name.clone(),
            remaining,
        })
    }
}
