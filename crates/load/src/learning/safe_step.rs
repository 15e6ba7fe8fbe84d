//! The check for each change that Overlap makes by its estimate of the demand. The change must keep
//! every pod under 90 % of its own CPU capacity, under every demand that fits the load. Under a
//! demand that fits only if chance has distorted the samples, a pod may reach 95 %. Equal hints
//! need no check. Help for busy pods, losses, failing zones and what users state can't wait for one.
//!
//! Any pod can get the busiest hints once others come and go. So the check gives those hints to the
//! *weakest* pod, which the same traffic fills most, because it is slow or small
//! (`judge/weakness.rs`).
//!
//! Example: six pods at 72 % serve all zones, so any demand fits. Each zone may be left with five
//! pods, which all clients would take to 86 %. Four would be at 108 %.

use zonewise_hints::cluster::metadata::need::RESERVE;
use zonewise_hints::decide::Snapshot;

use super::Reading;
use super::change::{Comparison, WeightsUpdate};
use super::prediction::Prediction;
use crate::judge::fullness::{step_overload, would_be_busy, would_be_nearly_busy};
use crate::sample::fitting::FittingDemands;
use crate::sample::namespace::CachedService;
use crate::sample::routing::float;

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
    let (planned, _) = reading.service.planned_with(update.stored.clone());
    overload_of_hints(&planned, estimate, reading)
}

/// Whether the `update` is unsafe, and more so than the present hints.
pub(super) fn adds_risk(estimate: &[f64], update: &WeightsUpdate, reading: Reading<'_>) -> bool {
    let overload = worst_overload(estimate, update, reading);
    !is_bearable(overload, reading)
        && overload > overload_of_hints(&reading.service.snapshot, estimate, reading)
}

fn overload_of_hints(snapshot: &Snapshot<'_>, estimate: &[f64], reading: Reading<'_>) -> f64 {
    let loads = reading.revealing_loads();
    let loads = loads.map(|it| reading.doubted_loads.unwrap_or(it));
    let worst = |chance| {
        let fitting = FittingDemands::new(estimate, loads, chance);
        worst_under(snapshot, estimate, &fitting)
    };
    step_overload(worst(0.0), worst(reading.chance))
}

/// The highest overload that a `fitting` demand causes under the hints in `snapshot`.
fn worst_under(snapshot: &Snapshot<'_>, estimate: &[f64], fitting: &FittingDemands<'_>) -> f64 {
    // Only the load under the hints counts here, and not whether they come from a plan.
    let has_plan = true;
    let mut worst: f64 = 0.0;
    for parts in Prediction::of(snapshot, estimate, has_plan).parts_of_pods() {
        let demand = fitting.worst_for(&parts);
        if let Some(quality) = Prediction::of(snapshot, &demand, has_plan).quality() {
            worst = worst.max(quality.worst_overload);
        }
    }
    worst
}

/// Whether the weakest pod has the headroom for this `overload`.
pub(super) fn is_bearable(overload: f64, reading: Reading<'_>) -> bool {
    !weakest_fullness(reading).is_some_and(|it| would_be_busy(it, overload))
}

/// The share of its capacity that the weakest pod uses with the average traffic. Without samples
/// of the CPU, only a stored need shows that.
fn weakest_fullness(reading: Reading<'_>) -> Option<f64> {
    let service = reading.service;
    let mean = reading.busy.fullness.or_else(|| stored_fullness(service))?;
    Some(mean * reading.weakest.map_or(1.0, |it| it.factor))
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

/// The average pod's share of its capacity, by the need that `opt_in/need.rs` has stored.
fn stored_fullness(service: &CachedService<'_>) -> Option<f64> {
    let pods = service.tuning().need?.pods() / RESERVE;
    Some(service.target_share() * pods / float(service.ready_pods().max(1)))
}
