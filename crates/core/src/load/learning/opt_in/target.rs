//! The rules that store the [need](crate::cluster::need) of an opted-in Service with a CPU target.
//!
//! The need rises with one sample. Full pods understate it, so it falls only after several windows
//! without full or starting pods.
//!
//! The first need is stored once it raises the threshold, and ends after two windows without samples.

use crate::cluster::need::{Need, RESERVE};
use crate::load::learning::Reading;
use crate::load::learning::change::{Comparison, TOLERANCE, WeightsUpdate, tolerance};
use crate::load::learning::needs::{has_outgrown, is_far_too_high};
use crate::load::learning::safe_step::is_safe;
use crate::load::learning::shared::Shared;
use crate::load::sample::namespace::CachedService;
use crate::load::state::cause::ChangeCause;

/// The update to a higher need, if one raises the threshold. `demand` has each zone's share.
pub(super) fn raise_need(
    shared: &Shared,
    reading: Reading<'_>,
    demand: &[f64],
) -> Option<WeightsUpdate> {
    let service = reading.service;
    // Busy pods end a raised threshold, even if they can't have more pods.
    if service.target_share().is_none() || reading.busy.cause_of_help.is_some() {
        return lower_threshold(service, demand, None, ChangeCause::NoSpareCpu);
    }
    let Some(measured) = &reading.busy.measured_need else {
        // One failed read must not move the traffic of all Services.
        if reading.window - shared.needs.sampled_in < 2 {
            return None;
        }
        return lower_threshold(service, demand, None, ChangeCause::Unmeasured);
    };

    // A threshold of 0.1.4 has no need, so the first sample replaces it.
    if service.tuning().need >= Some(Need::of(measured.pods)) {
        return None;
    }
    let mut need = Some(Need::of(RESERVE * measured.pods));
    need.take_if(|need| service.threshold_for(*need) == service.configured_threshold());
    let update = lower_threshold(service, demand, need, ChangeCause::NoSpareCpu)?;
    if update.cause == ChangeCause::Measured
        && let Some(stored) = service.tuning().need
        && !has_outgrown(stored.pods(), measured.pods)
    {
        return None;
    }
    Some(update)
}

/// The update to a lower need, once it is due.
pub(super) fn lower_need(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let need = Need::of(RESERVE * shared.needs.upper_bound()?);
    let is_due = match service.tuning().need {
        Some(stored) => {
            RESERVE * need.pods() < stored.pods()
                && service.threshold_for(need) > service.threshold()
        }
        // The loop tolerates this much anyway.
        None => {
            service.threshold_for(need).as_fraction()
                >= service.threshold().as_fraction() + TOLERANCE
        }
    };
    if !is_due {
        return None;
    }
    let comparison = Comparison::new(service, &service.present).with_need(Some(need));
    let update = comparison
        .change_to(service.learned_shares(), ChangeCause::SpareCpu)
        .ok()??;
    let demand = shared.demand.shares();
    let is_worth_a_write = if comparison.keeps_hints(&update) {
        is_far_too_high(service, &demand, need.pods())
    } else {
        is_safe(&demand, &update, reading)
    };
    if !is_worth_a_write {
        return None;
    }
    Some(update)
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
pub(super) fn lower_threshold(
    service: &CachedService<'_>,
    demand: &[f64],
    need: Option<Need>,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let comparison = Comparison::new(service, demand).with_need(need);
    let mut same_weights = comparison.update_to(service.learned_shares(), cause)?;

    let raised = same_weights.stored.tuning().raised_threshold();
    let limit = raised.max(service.configured_threshold()).as_fraction() + tolerance(service);
    let prediction = comparison.predict(same_weights.stored.clone());
    let overloads = prediction
        .quality()
        .is_some_and(|it| it.worst_overload > limit);
    if overloads && let Ok(Some(update)) = comparison.change_to(Some(demand), cause) {
        return Some(update);
    }
    if comparison.burdens_failing_zone(&prediction) {
        return None;
    }
    if need.is_some() && comparison.has_same_hints(&prediction) {
        same_weights.cause = ChangeCause::Measured;
    }
    Some(same_weights)
}
