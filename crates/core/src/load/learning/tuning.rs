//! The rules that change the spread and the threshold of a Service. Caution comes at once, and savings come slowly.
//!
//! One case delays the help for busy pods. If a zone's samples have just ended, or its load has just fallen to under half of
//! the others', they wait up to two windows to see whether that zone fails.

use super::Learner;
use super::ServiceReading;
use super::weights::{NO_WORK, tolerance};
use crate::load::busy::{BusyWatch, has_silent_zone, would_be_busy};
use crate::load::cause::ChangeCause;
use crate::load::change::{Comparison, WeightsUpdate};
use crate::load::demand::DemandEstimate;
use crate::load::namespace::CachedService;
use crate::load::stance::Stance;
use crate::load::{headroom, response, spread};

/// After a zone's load has dropped for this many windows, the other Services have shown whether the zone fails.
const WINDOWS_TO_TELL: usize = 2;

impl Learner {
    /// What can't wait, in a window whose samples the estimate has already seen.
    pub(super) fn react_in_window(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        let present = service.tuning().threshold;
        let allowed = headroom::allowed(service, reading.busy.utilization)
            .unwrap_or_else(|| headroom::step_below(service, present));
        self.react(service, reading, &self.demand.shares(), allowed)
    }

    /// The same between two windows. The samples move the estimate only if they lead to a change.
    pub(super) fn react_between_windows(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        let present = service.tuning().threshold;
        let allowed = headroom::allowed(service, reading.busy.utilization).unwrap_or(present);
        let estimate = self.estimate_with(service, reading);
        let update = self.react(service, reading, &estimate.shares(), allowed)?;
        self.demand = estimate;
        Some(update)
    }

    fn estimate_with(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> DemandEstimate {
        let mut estimate = self.demand.clone();
        estimate.rebase(service.zones(), &service.starting, service.has_callers());
        if let Some(pod_loads) = reading.pod_loads
            && pod_loads.fit.reveals_demand
            && self.stance.follows_hints()
            && self.arrival.is_none()
            && self.holds.hold(service).is_none()
            && response::find_lag(pod_loads).is_none()
        {
            estimate.learn(pod_loads, service.tuning().spread > 0);
        }
        estimate
    }

    /// `estimate` has each zone's share, and `allowed` is the highest threshold that may stay.
    fn react(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        estimate: &[f64],
        allowed: u8,
    ) -> Option<WeightsUpdate> {
        if reading.busy.needs_help() && self.may_have_lost_zone(service, reading) {
            return None;
        }
        let demand = match self.holds.hold(service) {
            Some(_) => &service.present,
            None => estimate,
        };
        if let Some(update) = self.help_busy_pods(service, reading, demand) {
            return Some(update);
        }
        // Busy pods end a raised threshold, even if they can't have more pods.
        let allowed = if reading.busy.needs_help() {
            0
        } else {
            allowed
        };
        if allowed < service.tuning().threshold {
            let cause = match reading.busy.utilization {
                Some(_) => ChangeCause::NoSpareCpu,
                None => ChangeCause::Unmeasured,
            };
            return lower_threshold(service, demand, allowed, cause);
        }
        restore_hints(service)
    }

    /// Spreads the traffic as widely as it can without sending more of it into a failing zone.
    fn help_busy_pods(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        // Without hints, the traffic is spread already.
        if !reading.busy.needs_help() || service.lacks_hints() || self.has_lent_in_vain() {
            return None;
        }

        let present = service.tuning().spread;
        let mut wider = spread::STEPS.into_iter().filter(|step| *step > present);
        let update = wider.find_map(|step| {
            let comparison = Comparison::new(service, demand).with_threshold(0);
            comparison.with_spread(step).lend(demand)
        })?;
        self.keep_lending(true);
        self.is_dropping = false;
        Some(update)
    }

    /// The pods of a zone that has just failed look like spare capacity, and its clients make the other zones busy.
    fn may_have_lost_zone(&self, service: &CachedService<'_>, reading: ServiceReading<'_>) -> bool {
        let Some(pod_loads) = reading.pod_loads else {
            // Pods on nodes that can't be reached have no samples, and stay ready until Kubernetes notices.
            return self.gap <= WINDOWS_TO_TELL && has_silent_zone(service);
        };
        service.can_notice_failing_zones()
            && self.drop_windows < WINDOWS_TO_TELL
            && self.baseline.has_drop(service, pod_loads)
    }

    /// Whether the load does not follow the hints, but the pods that lag do work, and a pause would make others busy.
    pub(super) fn needs_lent_pods(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> bool {
        let Stance::Doubting { remaining, .. } = self.stance else {
            return false;
        };
        if service.tuning().spread == 0 || remaining < NO_WORK {
            return false;
        }
        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let pause = comparison.update_to(None, ChangeCause::Pause);
        pause.is_some_and(|pause| makes_pods_busy(&comparison, &pause, reading.busy))
    }

    /// Counts a window toward a higher threshold.
    pub(super) fn count_rise(&mut self, service: &CachedService<'_>, reading: ServiceReading<'_>) {
        let present = service.tuning();
        let is_settled = present.spread == 0 && !reading.busy.is_busy();
        let allowed = match headroom::allowed(service, reading.busy.utilization) {
            Some(allowed) if is_settled => allowed,
            _ => 0,
        };
        self.rise.count(present.threshold, allowed);
    }

    /// The update to a higher threshold, once it is due.
    pub(super) fn raise_threshold(&mut self, service: &CachedService<'_>) -> Option<WeightsUpdate> {
        let threshold = self.rise.take_due()?;
        let comparison = Comparison::new(service, &service.present).with_threshold(threshold);
        let review = comparison.change_to(service.learned_shares(), ChangeCause::SpareCpu);
        review.ok()?
    }

    /// Counts a window in which nothing else changes, and takes the next step toward the usual plan once it is due.
    pub(super) fn narrow(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        // While all pods warm up, nothing shows whether a step would make them busy.
        let is_calm = !reading.busy.is_busy() && !reading.busy.is_warming_up;
        if !is_calm || self.stance != Stance::Content {
            self.narrowing.restart();
            return None;
        }
        let cause = self.narrowing.cause()?;
        let next = self.narrowing.count_calm(service.tuning().spread)?;

        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand).with_spread(next);
        let review = comparison.change_to(Some(&demand), cause);
        let update = review.ok()??;
        if makes_pods_busy(&comparison, &update, reading.busy) {
            return None;
        }
        Some(update)
    }
}

fn makes_pods_busy(comparison: &Comparison<'_>, update: &WeightsUpdate, busy: &BusyWatch) -> bool {
    let Some(utilization) = &busy.utilization else {
        return false;
    };
    let planned = comparison.predict(update.stored.clone()).quality();
    planned.is_some_and(|planned| would_be_busy(utilization, planned.worst_overload))
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
fn lower_threshold(
    service: &CachedService<'_>,
    demand: &[f64],
    threshold: u8,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let comparison = Comparison::new(service, demand).with_threshold(threshold);
    let same_weights = comparison.update_to(service.learned_shares(), cause)?;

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
    Some(same_weights)
}

/// Other pods or nodes can leave learned weights without a plan. The loop would then see no demand any more.
fn restore_hints(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    let present = service.learned_shares()?;
    if !service.lacks_hints() {
        return None;
    }
    let comparison = Comparison::new(service, present);
    if comparison.with(Some(present))?.has_plan {
        return None;
    }
    comparison.update_to(
        Some(&comparison.nearest_with_plan(present)?),
        ChangeCause::NoPlan,
    )
}
