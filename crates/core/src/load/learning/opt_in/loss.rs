//! Prepares a Service without a CPU target for the loss of pods. Once its pods are half full, it
//! stores the [need](crate::cluster::need), as under the safety net. `decide/policy/headroom.rs` then
//! lowers the threshold in the write that removes a pod. This need never raises the threshold.
//!
//! Example: six pods at 77 % lose one. The usual plan for five has a pod at +17 %, which would be
//! 108 % of its capacity. With the need, all five share the load at 92 %.

use super::target::lower_threshold;
use crate::cluster::need::{Need, RESERVE};
use crate::load::learning::Reading;
use crate::load::learning::change::{Comparison, WeightsUpdate};
use crate::load::learning::needs::measured_pods;
use crate::load::learning::safe_step::is_safe;
use crate::load::learning::shared::Shared;
use crate::load::learning::spread::{HOUR, WIDEST};
use crate::load::state::cause::ChangeCause;

/// Pods that use this share of their capacity on average can lose a third of their number, and
/// the default threshold still makes none busy.
const LOADED: f64 = 0.5;

fn is_loaded(reading: Reading<'_>) -> bool {
    reading.busy.fullness.is_some_and(|mean| mean > LOADED)
}

/// The need of the present traffic, whatever is stored.
pub(super) fn measured_need(reading: Reading<'_>) -> Option<Need> {
    if !is_loaded(reading) {
        return None;
    }
    Some(Need::of(RESERVE * measured_pods(reading)?))
}

/// The stored need, or a higher one if the traffic has outgrown it.
pub(super) fn current_need(reading: Reading<'_>) -> Option<Need> {
    let service = reading.service;
    let stored = service.tuning().need;
    // After a scale-out, the samples of the old pods still have the traffic of the new ones.
    if service.target_share().is_none()
        && is_loaded(reading)
        && reading.pod_loads.is_some()
        && let Some(pods) = measured_pods(reading)
        && stored < Some(Need::of(pods))
    {
        return Some(Need::of(RESERVE * pods));
    }
    stored
}

/// The update to a higher need, which can't wait. `demand` has each zone's share.
pub(super) fn raise_need_for_loss(reading: Reading<'_>, demand: &[f64]) -> Option<WeightsUpdate> {
    let service = reading.service;
    let need = current_need(reading);
    if need == service.tuning().need {
        return None;
    }
    // While the hints stay, the weights have rules of their own, which wait for more evidence.
    let comparison = Comparison::new(service, demand).with_need(need);
    let update = comparison.update_to(service.learned_shares(), ChangeCause::Measured)?;
    if comparison.keeps_hints(&update) {
        return Some(update);
    }
    lower_threshold(service, demand, need, ChangeCause::NoSpareCpu)
}

/// The update to a lower need or to none, once it is due.
pub(super) fn lower_need_for_loss(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let stored = service.tuning().need?.pods();
    let cause = if RESERVE * RESERVE * shared.needs.highest() < stored {
        ChangeCause::SpareCpu
    } else if reading.window - shared.needs.sampled_in >= HOUR {
        ChangeCause::Unmeasured
    } else {
        return None;
    };
    let need = measured_need(reading);
    let demand = shared.demand.shares();
    let comparison = Comparison::new(service, &demand).with_need(need);
    let mut update = comparison
        .change_to(service.learned_shares(), cause)
        .ok()??;
    if comparison.keeps_hints(&update) {
        update.cause = ChangeCause::Measured;
        return Some(update);
    }
    if is_safe(&demand, &update, reading) {
        return Some(update);
    }
    // Equal hints would hide the demand for ever. The steps of a spread can reveal it.
    if reading.is_new && reading.revealing_loads().is_none() {
        return comparison
            .with_spread(WIDEST)
            .update_to(Some(&demand), cause);
    }
    None
}
