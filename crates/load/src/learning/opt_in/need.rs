//! The rules that store the [`Room`] of an opted-in Service. It shrinks with one sample. Full pods
//! understate the need, so it grows only after several windows without full or starting pods.
//!
//! A raised threshold ends after two windows without samples.

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::decide::policy::headroom::DEFAULT_LIMIT;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::counts::ROUNDING;

use super::room::Room;
use crate::learning::Reading;
use crate::learning::change::{TOLERANCE, WeightsUpdate, tolerance};
use crate::learning::needs::{has_outgrown, is_far_too_high, is_outdated};
use crate::learning::safe_step::{adds_risk, is_safe, worst_overload};
use crate::learning::shared::Shared;
use crate::learning::spread::{HOUR, WIDEST};
use crate::state::cause::ChangeCause;

/// The update to less room, which can't wait. `demand` has each zone's share.
pub(super) fn shrink(
    shared: &Shared,
    reading: Reading<'_>,
    demand: &[f64],
) -> Option<WeightsUpdate> {
    let service = reading.service;
    let stored = service.tuning();
    // The pods of a zone whose load has just ended may be dead, and a higher need would lend them.
    // No threshold changes the hints of the widest spread, and its next step stores the need.
    if shared.collapse_hold(reading).is_some() || stored.spread == WIDEST {
        return None;
    }
    if service.is_raised_by(stored)
        && let Some(cause) = cause_to_end_raise(shared, reading)
    {
        let room = Room::stored(service).without_raise(service);
        return lower_threshold(reading, demand, room, cause);
    }
    let room = Room::shrunk(reading);
    if room == Room::stored(service) {
        return None;
    }

    // While the hints stay, the weights have rules of their own, which wait for more evidence.
    // But a CPU target has let a pod get too near its limit for that.
    let comparison = room.compare(service, demand);
    let same_weights = comparison.update_to(service.learned_shares(), ChangeCause::Measured)?;
    if !service.is_raised_to_target(stored) && comparison.keeps_hints(&same_weights) {
        return Some(same_weights);
    }
    let update = lower_threshold(reading, demand, room, ChangeCause::NoSpareCpu)?;
    if update.cause == ChangeCause::Measured
        && room.spare == stored.spare
        && let (Some(before), Some(now)) = (stored.need, room.need)
        && !has_outgrown(before.pods(), now.pods() / RESERVE)
    {
        return None;
    }
    // A plan that is even under wrong weights can fill a pod, and equal hints can't.
    if adds_risk(demand, &update, reading) {
        return comparison
            .with_spread(WIDEST)
            .update_to(Some(demand), update.cause);
    }
    Some(update)
}

fn cause_to_end_raise(shared: &Shared, reading: Reading<'_>) -> Option<ChangeCause> {
    let service = reading.service;
    let has_lost_target = service.tuning().threshold > 0 && !service.has_cpu_target();
    // Busy pods end a raised threshold, even if they can't have more pods.
    if has_lost_target || reading.busy.cause_of_help.is_some() {
        return Some(ChangeCause::NoSpareCpu);
    }
    // One failed read must not move the traffic of all Services.
    if reading.busy.measured_need.is_none() && reading.window - shared.needs.sampled_in >= 2 {
        return Some(ChangeCause::Unmeasured);
    }
    None
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
fn lower_threshold(
    reading: Reading<'_>,
    demand: &[f64],
    room: Room,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let service = reading.service;
    let comparison = room.compare(service, demand);
    let mut same_weights = comparison.update_to(service.learned_shares(), cause)?;

    let limit = room.threshold(service) + tolerance(service);
    let prediction = comparison.predict(same_weights.stored.clone());
    let overloads = prediction
        .quality()
        .is_some_and(|it| it.worst_overload > limit);
    // One sample can't tell clients that have left from pods that are broken. So under a raised
    // threshold, it moves the weights only for a pod that is beyond the target.
    let measured = reading.busy.measured_need.as_ref();
    let may_follow = !service.is_raised_by(service.tuning())
        || measured.is_none_or(|it| !it.hot_zones.is_empty());
    if overloads
        && may_follow
        && let Ok(Some(update)) = comparison.change_to(Some(demand), cause)
    {
        // Slow pods raise the need too, and pass for demand. Only a window can judge that.
        let worst = |update| worst_overload(demand, update, reading);
        if reading.doubted_loads.is_none() || worst(&update) <= worst(&same_weights) {
            return Some(update);
        }
    }
    if comparison.burdens_failing_zone(&prediction) {
        return None;
    }
    if cause == ChangeCause::NoSpareCpu && comparison.has_same_hints(&prediction) {
        same_weights.cause = ChangeCause::Measured;
    }
    Some(same_weights)
}

/// The update to more room, or to none without samples of the CPU, once it is due.
pub(super) fn grow(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let stored = Room::stored(service);
    let mut room = Room::grown(shared, reading);
    let mut cause = ChangeCause::SpareCpu;
    // A need ends if the samples no longer show the pods' CPU, but not if there are none.
    if reading.is_new && reading.window - shared.needs.sampled_in >= HOUR {
        (room, cause) = (Room::default(), ChangeCause::Unmeasured);
    }
    // The loop tolerates a smaller rise anyway, but the whole default range is smaller.
    let (before, after) = (stored.threshold(service), room.threshold(service));
    let limit = Threshold::from_percent(DEFAULT_LIMIT).as_fraction();
    let reaches_limit = room.spare > 0 && before < limit && after >= limit;
    let rises = after - before >= TOLERANCE - ROUNDING || reaches_limit;
    if !rises && room.need >= stored.need {
        return None;
    }

    let demand = shared.demand.shares();
    let comparison = room.compare(service, &demand);
    let mut update = comparison
        .change_to(service.learned_shares(), cause)
        .ok()??;
    let pods = |room: Room| room.need.map_or(0.0, Need::pods);
    let is_outdated = is_outdated(pods(stored), pods(room));
    if comparison.keeps_hints(&update) {
        if after <= before || !room.raises(service) {
            update.cause = ChangeCause::Measured;
        }
        // A threshold that is raised already is worth a write only for a far lower need.
        let is_due =
            is_outdated || (after > before && is_far_too_high(service, &demand, pods(room)));
        if room.raises(service) && stored.raises(service) && !is_due && !reaches_limit {
            return None;
        }
        return Some(update);
    }
    if is_safe(&demand, &update, reading) {
        return Some(update);
    }
    // Hints for a far higher need, or equal ones, would hide the demand for ever. The steps of a
    // spread can reveal it.
    if room.need < stored.need
        && !stored.raises(service)
        && reading.is_new
        && (is_outdated || reading.revealing_loads().is_none())
    {
        return comparison
            .with_spread(WIDEST)
            .update_to(Some(&demand), cause);
    }
    None
}
