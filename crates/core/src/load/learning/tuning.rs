//! The rules that narrow the spread of a Service. Savings come slowly, and never at the price of busy pods.

use super::change::{Comparison, WeightsUpdate};
use super::demand::is_near;
use super::spread::{self, SpreadWait};
use super::weights::{has_too_few_pods, makes_pods_busy};
use super::{Learner, ServiceReading};
use crate::load::judge::fullness::would_be_busy;
use crate::load::judge::lag::{NO_WORK, Response};
use crate::load::sample::measurement::is_overload;
use crate::load::sample::namespace::CachedService;
use crate::load::state::cause::ChangeCause;

impl Learner {
    /// The next step toward the usual plan; `None` if the loop has no spread to narrow.
    ///
    /// # Errors
    /// What the step waits for.
    pub(super) fn narrow(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Result<Option<WeightsUpdate>, SpreadWait> {
        if !service.has_own_spread() {
            return Ok(None);
        }
        let cause = self.cause_of_step(reading)?;

        let present = service.tuning().spread;
        let demand = self.demand.shares();
        let steps = spread::steps_below(present).map(|step| step.max(service.fixed_spread()));
        let step_to = |spread: u8, weights: &[f64]| {
            let comparison = Comparison::new(service, &demand)
                .with_need(service.tuning().need)
                .with_spread(spread);
            step_to(&comparison, weights, cause, reading)
        };

        if reading.revealing_loads().is_some() {
            if let Some(update) = step_to_start(service, &demand, reading) {
                return Ok(Some(update));
            }
            // The plan of a step can be less even than that of a later one.
            for step in steps {
                if let Some(update) = step_to(step, &demand)? {
                    return Ok(Some(update));
                }
            }
            return Err(SpreadWait::NoRoom);
        }

        // Only the return of the overload would show whether it is over, so the loop tries that as rarely as it tries anything.
        let windows = self.patience.longest_left(reading.window);
        if present == spread::NARROWEST
            && windows > 0
            && !self.patience.follows_help()
            && has_too_few_pods(service, &demand, reading)
        {
            return Err(SpreadWait::Calm(windows));
        }

        // Under equal hints, nothing shows whether the clients have moved for good or only for a burst, so the step must suit
        // both. The plan for the starting weights comes first, because its load shows the difference best.
        let mut candidates = Vec::new();
        for step in steps {
            if step >= spread::STEPS[0] {
                candidates.push((step, &service.starting));
            }
            candidates.push((step, &demand));
            // A step is skipped only once the estimate has no say left.
            if !is_near(&demand, &service.starting) {
                break;
            }
        }
        let as_at_start = Comparison::new(service, &service.starting);
        for (step, weights) in candidates {
            if let Some(update) = step_to(step, weights)?
                && !makes_pods_busy(&as_at_start, &update, reading)
            {
                return Ok(Some(update));
            }
        }
        // No sample can correct the estimate, so it would refuse the step for ever.
        self.demand.distrust();
        Err(SpreadWait::NoRoom)
    }

    /// Why the spread may narrow now.
    ///
    /// # Errors
    /// What the step waits for.
    pub(super) fn cause_of_step(
        &mut self,
        reading: ServiceReading<'_>,
    ) -> Result<ChangeCause, SpreadWait> {
        if reading.busy.is_busy() {
            return Err(SpreadWait::Busy);
        }
        if let Some(wait) = self.wait_for_load() {
            self.patience.restart(reading.window);
            return Err(wait);
        }
        let windows = self.patience.windows_left(reading.window);
        if windows > 0 {
            return Err(SpreadWait::Calm(windows));
        }
        if reading.is_new {
            return Ok(ChangeCause::Calm);
        }
        if reading.window - self.measured_in >= spread::HOUR {
            return Ok(ChangeCause::Unmeasured);
        }
        Err(SpreadWait::Unmeasured)
    }

    /// Whether the load has yet to follow the hints. Pods that lag a little do work, and may just have a faster CPU.
    fn wait_for_load(&self) -> Option<SpreadWait> {
        match &self.response {
            Response::Sparing { .. } => Some(SpreadWait::IdlePods),
            Response::Lags { lag, .. } if lag.remaining < NO_WORK => Some(SpreadWait::Lag),
            _ => None,
        }
    }
}

/// The update to these `weights` and the spread of the `comparison`, unless it makes pods busy.
pub(super) fn step_to(
    comparison: &Comparison<'_>,
    weights: &[f64],
    cause: ChangeCause,
    reading: ServiceReading<'_>,
) -> Result<Option<WeightsUpdate>, SpreadWait> {
    let review = comparison.change_to(Some(weights), cause);
    let update = review.map_err(SpreadWait::Hold)?;
    Ok(update.filter(|it| !makes_pods_busy(comparison, it, reading)))
}

/// The return to the starting weights, if their plan keeps the threshold under this `demand`.
fn step_to_start(
    service: &CachedService<'_>,
    demand: &[f64],
    reading: ServiceReading<'_>,
) -> Option<WeightsUpdate> {
    if service.fixed_spread() > 0 {
        return None;
    }
    let comparison = Comparison::new(service, demand);
    let update = comparison.change_to(None, ChangeCause::Calm).ok()??;
    let planned = comparison.predict(update.stored.clone()).quality()?;
    if is_overload(planned.worst_overload, service.threshold()) {
        return None;
    }
    if let Some(utilization) = &reading.busy.utilization
        && would_be_busy(utilization, planned.worst_overload)
    {
        return None;
    }
    Some(update)
}
