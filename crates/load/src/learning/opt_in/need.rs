//! The rules that store the [need](zonewise_hints::cluster::metadata::need) of an opted-in Service. It rises
//! with one sample. Full pods understate it, so it falls only after several windows without full or
//! starting pods.
//!
//! With a CPU target, the first need is stored once it raises the threshold, and ends after two
//! windows without samples.
//!
//! Without a target, it is stored once the pods are half full, and prepares for a loss.
//! `decide/policy/headroom.rs` then lowers the threshold in the write that removes a pod. Example:
//! six pods at 77 % lose one. The usual plan for five has a pod at +17 %, which would be 108 % of
//! its capacity. With the need, all five share the load at 92 %.

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::planner::counts::ROUNDING;

use crate::learning::Reading;
use crate::learning::change::{Comparison, TOLERANCE, WeightsUpdate, tolerance};
use crate::learning::needs::{has_outgrown, is_far_too_high, measured_pods};
use crate::learning::safe_step::{adds_risk, is_safe, worst_overload};
use crate::learning::shared::Shared;
use crate::learning::spread::{HOUR, WIDEST};
use crate::state::cause::ChangeCause;

/// Pods that use this share of their capacity on average can lose a third of their number, and
/// the default threshold still makes none busy.
const LOADED: f64 = 0.5;

/// The need of the present traffic without a target, whatever is stored.
pub(super) fn measured_need(reading: Reading<'_>) -> Option<Need> {
    if reading.busy.fullness? <= LOADED {
        return None;
    }
    Some(Need::of(RESERVE * measured_pods(reading)?))
}

/// The stored need, or a higher one if the traffic of a Service without a target has outgrown it.
fn grown_need(reading: Reading<'_>) -> Option<Need> {
    let service = reading.service;
    let stored = service.tuning().need;
    // After a scale-out, the samples of the old pods still have the traffic of the new ones.
    let is_measured = service.target_share().is_none() && reading.pod_loads.is_some();
    if is_measured && stored < measured_pods(reading).map(Need::of) {
        return measured_need(reading).or(stored);
    }
    stored
}

/// Whether the traffic of a Service without a target has stayed well under the stored need.
fn is_stale(shared: &Shared, reading: Reading<'_>) -> bool {
    let service = reading.service;
    let highest = RESERVE * RESERVE * shared.needs.highest();
    service.target_share().is_none() && service.tuning().need.is_some_and(|it| highest < it.pods())
}

/// The need that a step of a spread stores, which so takes no write of its own.
pub(super) fn need_for_step(shared: &Shared, reading: Reading<'_>) -> Option<Need> {
    if is_stale(shared, reading) {
        return measured_need(reading);
    }
    grown_need(reading)
}

/// The update to a higher need, which can't wait. `demand` has each zone's share.
pub(super) fn raise(
    shared: &Shared,
    reading: Reading<'_>,
    demand: &[f64],
) -> Option<WeightsUpdate> {
    let service = reading.service;
    // The pods of a zone whose load has just ended may be dead, and a higher need would lend them.
    if shared.idle_hold(reading).is_some() {
        return None;
    }
    if service.is_raised_by(service.tuning()) {
        return raise_for_target(shared, reading, demand);
    }
    // No threshold changes the hints of the widest spread, and its next step stores the need.
    if service.tuning().spread == WIDEST {
        return None;
    }
    raise_for_loss(reading, demand)
}

fn raise_for_target(
    shared: &Shared,
    reading: Reading<'_>,
    demand: &[f64],
) -> Option<WeightsUpdate> {
    let service = reading.service;
    // Busy pods end a raised threshold, even if they can't have more pods.
    if service.target_share().is_none() || reading.busy.cause_of_help.is_some() {
        return lower_threshold(reading, demand, None, ChangeCause::NoSpareCpu);
    }
    let Some(measured) = &reading.busy.measured_need else {
        // One failed read must not move the traffic of all Services.
        if reading.window - shared.needs.sampled_in < 2 {
            return None;
        }
        return lower_threshold(reading, demand, None, ChangeCause::Unmeasured);
    };

    // A stored threshold can lack a need. The first sample then replaces it.
    if service.tuning().need >= Some(Need::of(measured.pods)) {
        return None;
    }
    let mut need = Some(Need::of(RESERVE * measured.pods));
    need.take_if(|need| service.threshold_for(*need) == service.configured_threshold());
    let update = lower_threshold(reading, demand, need, ChangeCause::NoSpareCpu)?;
    if update.cause == ChangeCause::Measured
        && let Some(stored) = service.tuning().need
        && !has_outgrown(stored.pods(), measured.pods)
    {
        return None;
    }
    Some(update)
}

fn raise_for_loss(reading: Reading<'_>, demand: &[f64]) -> Option<WeightsUpdate> {
    let service = reading.service;
    let need = grown_need(reading);
    if need == service.tuning().need {
        return None;
    }
    // While the hints stay, the weights have rules of their own, which wait for more evidence.
    let comparison = Comparison::new(service, demand).with_need(need);
    let update = comparison.update_to(service.learned_shares(), ChangeCause::Measured)?;
    if comparison.keeps_hints(&update) {
        return Some(update);
    }
    let update = lower_threshold(reading, demand, need, ChangeCause::NoSpareCpu)?;
    // A plan that is even under wrong weights can fill a pod, and equal hints can't.
    if adds_risk(demand, &update, reading) {
        return comparison
            .with_spread(WIDEST)
            .update_to(Some(demand), update.cause);
    }
    Some(update)
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
fn lower_threshold(
    reading: Reading<'_>,
    demand: &[f64],
    need: Option<Need>,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let service = reading.service;
    let comparison = Comparison::new(service, demand).with_need(need);
    let mut same_weights = comparison.update_to(service.learned_shares(), cause)?;

    let raised = same_weights.stored.tuning().raised_threshold();
    let limit = raised.max(service.configured_threshold()).as_fraction() + tolerance(service);
    let prediction = comparison.predict(same_weights.stored.clone());
    let overloads = prediction
        .quality()
        .is_some_and(|it| it.worst_overload > limit);
    if overloads && let Ok(Some(update)) = comparison.change_to(Some(demand), cause) {
        // Slow pods raise the need too, and pass for demand. Only a window can judge that.
        let worst = |update| worst_overload(demand, update, reading);
        if reading.doubted_loads.is_none() || worst(&update) <= worst(&same_weights) {
            return Some(update);
        }
    }
    if comparison.burdens_failing_zone(&prediction) {
        return None;
    }
    if need.is_some() && comparison.has_same_hints(&prediction) {
        same_weights.cause = ChangeCause::Measured;
    }
    Some(same_weights)
}

/// The update to a lower need or to none, once it is due.
pub(super) fn lower(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let has_target = service.target_share().is_some();
    let (need, cause) = lower_need(shared, reading)?;
    let demand = shared.demand.shares();
    let comparison = Comparison::new(service, &demand).with_need(need);
    let mut update = comparison
        .change_to(service.learned_shares(), cause)
        .ok()??;
    if comparison.keeps_hints(&update) {
        if !has_target {
            update.cause = ChangeCause::Measured;
        } else if !is_far_too_high(service, &demand, need?.pods()) {
            return None;
        }
        return Some(update);
    }
    if is_safe(&demand, &update, reading) {
        return Some(update);
    }
    // Equal hints would hide the demand for ever. The steps of a spread can reveal it.
    if !has_target && reading.is_new && reading.revealing_loads().is_none() {
        return comparison
            .with_spread(WIDEST)
            .update_to(Some(&demand), cause);
    }
    None
}

/// The lower need that is due, and why.
fn lower_need(shared: &Shared, reading: Reading<'_>) -> Option<(Option<Need>, ChangeCause)> {
    let service = reading.service;
    let stored = service.tuning().need;
    if is_stale(shared, reading) {
        return Some((measured_need(reading), ChangeCause::SpareCpu));
    }
    if service.target_share().is_none() {
        // A need ends if the samples no longer show the pods' CPU, but not if there are none.
        let is_recent = reading.window - shared.needs.sampled_in < HOUR;
        if stored.is_none() || is_recent || !reading.is_new {
            return None;
        }
        return Some((None, ChangeCause::Unmeasured));
    }

    let need = Need::of(RESERVE * shared.needs.upper_bound()?);
    let gain = service.threshold_for(need).as_fraction() - service.threshold().as_fraction();
    let is_due = match stored {
        Some(stored) => RESERVE * need.pods() < stored.pods() && gain > 0.0,
        // The loop tolerates this much anyway.
        None => gain >= TOLERANCE - ROUNDING,
    };
    if !is_due {
        return None;
    }
    Some((Some(need), ChangeCause::SpareCpu))
}
