//! The rule for every change of Overlap that can wait: it must keep all pods under 90 % of their
//! CPU capacity, under every demand that fits the load. The slowest pod may reach 95 %, because
//! chance alone puts some pod above the others.
//!
//! Example: six pods at 72 % serve all zones, so any demand fits. Each zone may be left with five
//! pods, which all clients would take to 86 %. Four would be at 108 %.

use super::Reading;
use super::change::{Comparison, WeightsUpdate};
use super::prediction::Prediction;
use crate::cluster::need::RESERVE;
use crate::cluster::utilization::BUSY;
use crate::decide::Snapshot;
use crate::decide::policy::headroom::NET_TARGET;
use crate::load::judge::fullness::{SATURATED, would_be_busy, would_be_nearly_busy};
use crate::load::sample::fitting::FittingDemands;
use crate::load::sample::measurement::MARGIN;
use crate::load::sample::namespace::CachedService;
use crate::load::sample::routing::{float, mean};
use crate::load::sample::zone_means::mean_load;
use crate::load::state::cause::ChangeCause;

/// Whether the `update` is safe. `estimate` has each zone's share.
pub(super) fn is_safe(estimate: &[f64], update: &WeightsUpdate, reading: Reading<'_>) -> bool {
    let overload = worst_overload(estimate, update, reading);
    is_bearable(overload, reading)
}

/// How far the `update` can take a pod above the average, under any demand that the load can't
/// tell from the `estimate`.
pub(super) fn worst_overload(
    estimate: &[f64],
    update: &WeightsUpdate,
    reading: Reading<'_>,
) -> f64 {
    let (planned, has_plan) = reading.service.planned_with(update.stored.clone());
    let fitting = FittingDemands::new(estimate, reading.revealing_loads());
    let worst = worst_under(&planned, estimate, &fitting, has_plan);
    let of_slowest_zone = (1.0 + worst) * cost_in_slowest_zone(reading) - 1.0;
    of_slowest_zone.max(of_slowest_pod(worst, SATURATED, reading))
}

/// Why a test must give way to equal hints: it has become even, or unsafe under some demand. The
/// load can grow for days before the connections follow, and then they all follow at once.
pub(super) fn cause_to_undo_test(reading: Reading<'_>) -> Option<ChangeCause> {
    let service = reading.service;
    // Other pods can leave the spread of a test no room. Its next step is then another test.
    if reading.pod_loads.is_some_and(|it| it.peers.len() == 1) {
        return Some(ChangeCause::EvenStep);
    }
    let fitting = FittingDemands::new(&service.present, None);
    let overload = worst_under(&service.snapshot, &service.present, &fitting, true);
    // One pod's load swings too much for the limit at which the test began.
    if is_bearable(of_slowest_pod(overload, 1.0, reading), reading) {
        return None;
    }
    Some(ChangeCause::NoSpareCpu)
}

/// The highest overload that a `fitting` demand causes under the hints in `snapshot`.
fn worst_under(
    snapshot: &Snapshot<'_>,
    estimate: &[f64],
    fitting: &FittingDemands<'_>,
    has_plan: bool,
) -> f64 {
    let mut worst: f64 = 0.0;
    for parts in Prediction::of(snapshot, estimate, has_plan).parts_of_pods() {
        let demand = fitting.worst_for(&parts);
        if let Some(quality) = Prediction::of(snapshot, &demand, has_plan).quality() {
            worst = worst.max(quality.worst_overload);
        }
    }
    worst
}

/// The CPU that the same traffic takes in the slowest zone's pods, as a multiple of the average.
/// Only equal hints show that. Under others, it passes for demand.
fn cost_in_slowest_zone(reading: Reading<'_>) -> f64 {
    let Some(pod_loads) = reading.pod_loads.filter(|it| it.peers.len() == 1) else {
        return 1.0;
    };
    let average = mean(pod_loads.by_pod.iter().flatten().copied());
    let zones = (0..reading.service.zones().len()).filter_map(|zone| mean_load(pod_loads, zone));
    zones.map(|load| load / average).fold(1.0, f64::max)
}

/// Scales an `overload`, so that it makes the average pod busy if it takes the slowest to this
/// `limit`. Any pod can get the busiest hints once others come and go. Even hints burden none.
fn of_slowest_pod(overload: f64, limit: f64, reading: Reading<'_>) -> f64 {
    if overload <= MARGIN {
        return overload;
    }
    let cost = reading.highest_cost.unwrap_or(1.0) * BUSY / limit;
    (1.0 + overload) * cost.max(1.0) - 1.0
}

/// Whether the pods have the headroom for this `overload`. Without samples of their CPU, only a
/// stored need can speak against it.
pub(super) fn is_bearable(overload: f64, reading: Reading<'_>) -> bool {
    let service = reading.service;
    let fullness = reading.busy.fullness.or_else(|| stored_fullness(service));
    !fullness.is_some_and(|mean| would_be_busy(mean, overload))
}

/// Whether the `update` would make pods nearly busy, under the demand of the `comparison`.
pub(super) fn makes_pods_nearly_busy(
    comparison: &Comparison<'_>,
    update: &WeightsUpdate,
    reading: Reading<'_>,
) -> bool {
    let Some(utilization) = &reading.busy.utilization else {
        return false;
    };
    let overload = comparison.worst_overload(update.stored.clone(), reading.pod_loads);
    overload.is_some_and(|overload| would_be_nearly_busy(utilization, overload))
}

/// The average pod's share of its capacity, by the need that `loss.rs` has stored.
fn stored_fullness(service: &CachedService<'_>) -> Option<f64> {
    if service.target_share().is_some() {
        return None;
    }
    let pods = service.tuning().need?.pods() / RESERVE;
    Some(NET_TARGET * pods / float(service.ready_pods().max(1)))
}
