//! What a measured load is compared with.
//!
//! An opt-in promises a ceiling above the average. The safety net promises only that pods have
//! headroom, so there a pod at twice the average and 10 % of its limit is not overloaded.

use zonewise_hints::cluster::usage::utilization::{BUSY, Utilization};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Net, Policy, configured_threshold};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::settings::Settings;

use super::size::DISPROVED;
use crate::sample::measurement::Fit;
use crate::sample::namespace::CachedService;

/// Decides whether a Service is overloaded.
#[derive(Debug, Clone, Copy)]
pub struct OverloadLimit {
    /// How far a pod may be above the average.
    pub threshold: Threshold,
    /// The fullest pod's share of its capacity, if that decides in place of the threshold.
    fullest: Option<f64>,
}

impl OverloadLimit {
    /// `planned` is the threshold that the Service `namespace/name` is planned with.
    pub fn of(
        snapshot: &Snapshot<'_>,
        name: &str,
        settings: &Settings,
        planned: Threshold,
        utilization: Option<Utilization>,
    ) -> Self {
        let policy = Policy::of(snapshot, name, settings);
        let configured = configured_threshold(snapshot, settings);
        let net = policy.net;
        let covered_pods = policy.cover.and(utilization);
        let mut planned = unless_busy(planned, configured, utilization);
        if policy.is_at_first_step(snapshot) {
            planned = allowing_first_step(planned, snapshot.tuning().spread);
        }
        Self::new(net, covered_pods, planned, configured)
    }

    /// For a Service that the load loop follows.
    pub(crate) fn in_loop(service: &CachedService<'_>, utilization: Option<Utilization>) -> Self {
        let configured = service.configured_threshold();
        let mut planned = unless_busy(service.threshold(), configured, utilization);
        if service.is_at_first_step {
            planned = allowing_first_step(planned, service.tuning().spread);
        }
        Self::new(
            service.net,
            service.net.and(utilization),
            planned,
            configured,
        )
    }

    /// `covered_pods` is `None` unless the safety net covers the Service.
    fn new(
        net: Option<Net>,
        covered_pods: Option<Utilization>,
        planned: Threshold,
        configured: Threshold,
    ) -> Self {
        let fullest = covered_pods.and_then(fullest);
        // Without a stored need, the net plans with a threshold that no load reaches.
        let threshold = if fullest.is_some() || net == Some(Net::Unmeasured) {
            configured
        } else {
            planned
        };
        Self { threshold, fullest }
    }

    /// Whether the measured load is an overload.
    pub fn is_exceeded_by(self, fit: &Fit) -> bool {
        match self.fullest {
            Some(fullest) => fullest > BUSY,
            None => fit.exceeds(self.threshold),
        }
    }
}

/// A threshold that was raised for the pods' headroom does not excuse a load that makes one busy.
fn unless_busy(planned: Threshold, configured: Threshold, pods: Option<Utilization>) -> Threshold {
    if pods.and_then(fullest).is_some_and(|share| share > BUSY) {
        return planned.min(configured);
    }
    planned
}

/// The first step is uneven on purpose, so the `threshold` counts from the most that its spread
/// allows. Example: under 80 %, a pod can have 1.25 times the average, and 20 % more is +50 %.
fn allowing_first_step(threshold: Threshold, spread: u8) -> Threshold {
    let most = 100.0 / f64::from(spread);
    Threshold::at_least(most * (1.0 + threshold.as_fraction()) - 1.0).unwrap_or(threshold)
}

/// Whether every pod is known to have headroom. All reports then call a load above the threshold
/// uneven, and not an overload.
pub fn has_headroom(pods: Utilization) -> bool {
    pods.pressure.is_none() && fullest(pods).is_some_and(|share| share <= BUSY)
}

/// The fullest pod's share of its CPU capacity. `None` if the pods have disproved a guessed one.
pub fn fullest(utilization: Utilization) -> Option<f64> {
    utilization.mean_fullness()?;
    let share = utilization.busiest / utilization.basis.capacity_factor();
    if utilization.basis.is_guess() && share > DISPROVED {
        return None;
    }
    Some(share)
}
