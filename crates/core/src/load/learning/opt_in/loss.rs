//! Prepares a Service without a CPU target for the loss of pods. Once its pods are half full, it
//! stores the [need](crate::cluster::need), as under the safety net. `decide/headroom.rs` then
//! lowers the threshold in the write that removes a pod. This need never raises the threshold.
//!
//! Example: six pods at 77 % lose one. The usual plan for five has a pod at +17 %, which would be
//! 108 % of its capacity. With the need, all five share the load at 92 %.

use super::OptInMemory;
use super::target::lower_threshold;
use crate::cluster::need::{Need, RESERVE};
use crate::decide::headroom::NET_TARGET;
use crate::load::learning::Reading;
use crate::load::learning::change::{Comparison, WeightsUpdate};
use crate::load::learning::needs::FALL_WINDOWS;
use crate::load::learning::safe_step::is_safe;
use crate::load::learning::shared::Shared;
use crate::load::learning::spread::{HOUR, WIDEST};
use crate::load::sample::routing::float;
use crate::load::state::cause::ChangeCause;

/// Pods that use this share of their capacity on average can lose a third of their number, and
/// the default threshold still makes none busy.
const LOADED: f64 = 0.5;

/// The pods that the traffic needs at the safety net's target, without a reserve.
fn measured_pods(reading: Reading<'_>) -> Option<f64> {
    Some(reading.busy.fullness? / NET_TARGET * float(reading.service.ready_pods()))
}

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

impl OptInMemory {
    /// Remembers the last window in which the traffic may have needed about the stored pods.
    pub(super) fn note_need(&mut self, reading: Reading<'_>) {
        let is_too_high = match (reading.service.tuning().need, measured_pods(reading)) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(stored), Some(pods)) => RESERVE * Need::of(RESERVE * pods).pods() < stored.pods(),
        };
        // Full pods understate the need, and young ones may lack their share.
        if !is_too_high || reading.busy.is_busy() || reading.pods.has_young_pods() {
            self.needed_in = reading.window;
        }
    }

    /// The update to a lower need or to none, once it is due.
    pub(super) fn lower_need_for_loss(
        &self,
        shared: &Shared,
        reading: Reading<'_>,
    ) -> Option<WeightsUpdate> {
        let service = reading.service;
        let (windows, cause) = match measured_pods(reading) {
            Some(_) => (FALL_WINDOWS, ChangeCause::SpareCpu),
            None => (HOUR, ChangeCause::Unmeasured),
        };
        if reading.window - self.needed_in < windows {
            return None;
        }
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
}
