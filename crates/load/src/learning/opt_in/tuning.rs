//! The rules that narrow the spread of a Service. Savings come slowly, and never at the price of busy pods.

use zonewise_hints::planner::counts::ROUNDING;

use super::room::Room;
use super::weights::has_too_few_pods;
use super::{OptInMemory, start};
use crate::judge::fullness::{ABOVE_AVERAGE, would_be_busy};
use crate::learning::change::{Comparison, WeightsUpdate};
use crate::learning::safe_step::{is_bearable, is_safe, worst_overload};
use crate::learning::shared::Shared;
use crate::learning::{Reading, spread};
use crate::sample::measurement::MARGIN;
use crate::sample::routing::has_twin_zones;
use crate::state::cause::ChangeCause;
use crate::state::spread::SpreadWait;

impl OptInMemory {
    /// The next step toward the usual plan; `None` if the loop has no spread to narrow.
    ///
    /// # Errors
    /// What the step waits for.
    pub(super) fn narrow(
        &self,
        shared: &mut Shared,
        reading: Reading<'_>,
    ) -> Result<Option<WeightsUpdate>, SpreadWait> {
        let service = reading.service;
        if let Some(wait) = self.outage.wait(reading) {
            return Err(wait);
        }
        if let Some(wait) = self.lull.wait() {
            return Err(wait);
        }
        if !service.has_own_spread() {
            return Ok(None);
        }
        if let Some(wait) = self.standby.wait(reading.window) {
            return Err(wait);
        }
        let tuning = service.tuning();
        let cause = if tuning.is_start {
            shared.count_calm_window(reading)?;
            start::cause_of_step(reading)?
        } else {
            shared.cause_of_step(reading)?
        };
        let after_lull = self.lull.windows_left(reading.window);
        let samples = self.means.missing_samples().max(after_lull);
        if samples > 0 {
            return Err(SpreadWait::Samples(samples));
        }
        let steps = Steps {
            reading,
            demand: &shared.demand.shares(),
            margin: MARGIN.max(self.means.allowance()),
            cause,
            room: Room::grown(shared, reading),
        };
        steps.next(shared).map(Some)
    }
}

/// The steps that a Service could take in one window.
struct Steps<'a> {
    reading: Reading<'a>,
    /// The estimate of each zone's share.
    demand: &'a [f64],
    /// The overload beyond the threshold that an error of that estimate can explain.
    margin: f64,
    cause: ChangeCause,
    room: Room,
}

impl Steps<'_> {
    /// The next step.
    ///
    /// # Errors
    /// What it waits for.
    fn next(&self, shared: &Shared) -> Result<WeightsUpdate, SpreadWait> {
        let reading = self.reading;
        let service = reading.service;
        let tuning = service.tuning();

        let is_revealed = reading.revealing_loads().is_some();

        // Other pods can leave a first step no room, and it is then taken again. Given weights are
        // no guess, so they need none.
        let is_evened =
            service.is_at_first_step && reading.pod_loads.is_some_and(|it| it.peers.len() == 1);
        if (tuning.spread == spread::WIDEST || is_evened) && !service.has_given_weights() {
            match self.to_first_step() {
                // A fixed spread that leaves no room for the first step bounds the load as well.
                Err(SpreadWait::NoGain) if service.fixed_spread() > 0 => {}
                // It is stored already, and has yet to reach the hints.
                Ok(step) if self.is_stored(&step) => return Err(SpreadWait::Samples(1)),
                step => return step,
            }
        }
        // With few pods, the first step can't tell all zones apart. The best plan of its spread
        // may.
        if service.is_at_first_step
            && has_twin_zones(&service.snapshot)
            && let Some(update) = self.to_end_of_first_step()
        {
            return Ok(update);
        }
        if is_revealed && let Some(update) = self.to_starting_weights() {
            return Ok(update);
        }

        // Only the return of the overload would show whether it is over, so the loop tries that as rarely as it tries anything.
        let windows = shared.patience.longest_left(reading.window);
        if !is_revealed
            && tuning.spread == spread::NARROWEST
            && !tuning.is_start
            && windows > 0
            && !shared.patience.follows_help()
            && has_too_few_pods(self.demand, reading)
        {
            return Err(SpreadWait::Calm(windows));
        }
        let step = self.to_narrower_spread();
        step.or_else(|wait| self.to_end_of_first_step().ok_or(wait))
    }

    fn comparison(&self) -> Comparison<'_> {
        self.room.compare(self.reading.service, self.demand)
    }

    /// Whether the stored value plans the same hints as this first `step`.
    fn is_stored(&self, step: &WeightsUpdate) -> bool {
        let service = self.reading.service;
        let Some(stored) = service
            .stored
            .clone()
            .filter(|it| it.tuning().is_first_step)
        else {
            return false;
        };
        let comparison = self.comparison();
        let planned = comparison.predict(step.stored.clone());
        comparison.predict(stored).hints().eq(planned.hints())
    }

    /// The first step from equal hints.
    ///
    /// # Errors
    /// Why none is safe.
    fn to_first_step(&self) -> Result<WeightsUpdate, SpreadWait> {
        let service = self.reading.service;
        let propose = |step, need| {
            let comparison = Comparison::new(service, self.demand).with_need(need);
            let comparison = comparison.narrowed_to(step).with_first_step();
            let review = comparison.change_to(Some(self.demand), self.cause);
            review.map_err(SpreadWait::Hold)
        };
        // The stored need may be that of an earlier peak, and then allow only equal hints.
        let need = Room::measured(self.reading).map_or(service.tuning().need, |it| it.need);

        let gain = |update: &WeightsUpdate| self.comparison().gain_of(update);
        let even = self.comparison().with_spread(spread::WIDEST);
        let even = even.update_to(Some(self.demand), self.cause);
        let least_gain = even.map_or(0.0, |it| gain(&it)) + ROUNDING;

        let mut least_overload = f64::INFINITY;
        for step in spread::FIRST_STEPS
            .into_iter()
            .filter(|it| *it > service.fixed_spread())
        {
            // Without a need, the hints are uneven even if the pods lack the headroom for them.
            let Some(update) = propose(step, None)? else {
                continue;
            };
            if gain(&update) < least_gain {
                continue;
            }
            let overload = worst_overload(self.demand, &update, self.reading);
            // A need allows a little less than a safe step does, and would then even the hints.
            if is_bearable(overload, self.reading)
                && let Some(update) = propose(step, need)?
                && gain(&update) >= least_gain
            {
                return Ok(update);
            }
            least_overload = least_overload.min(overload);
        }
        Err(self.obstacle(least_overload))
    }

    /// The same spread without the uneven hints of the first step.
    fn to_end_of_first_step(&self) -> Option<WeightsUpdate> {
        let service = self.reading.service;
        if !service.is_at_first_step {
            return None;
        }
        let comparison = self.comparison().narrowed_to(service.tuning().spread);
        let update = comparison.change_to(Some(self.demand), self.cause).ok()??;
        if !is_safe(self.demand, &update, self.reading) {
            return None;
        }
        Some(update)
    }

    /// The return to the starting weights, if they suit the demand, and their plan is safe.
    fn to_starting_weights(&self) -> Option<WeightsUpdate> {
        let service = self.reading.service;
        // Wrong weights can suit the present pods by chance, but not those that a loss leaves.
        let mut zones = self.demand.iter().zip(&service.starting);
        let limit = self.room.threshold(service) + self.margin + ROUNDING;
        let is_wrong = zones.any(|(share, starting)| share / starting - 1.0 > limit);
        if service.fixed_spread() > 0 || is_wrong {
            return None;
        }
        let comparison = self.comparison();
        let update = comparison.change_to(None, self.cause).ok()??;
        let planned = comparison.predict(update.stored.clone()).quality()?;
        if planned.worst_overload > limit || !is_safe(self.demand, &update, self.reading) {
            return None;
        }
        Some(update)
    }

    /// The first safe one of the usual steps, or else of the smaller ones.
    ///
    /// # Errors
    /// Why none is safe.
    fn to_narrower_spread(&self) -> Result<WeightsUpdate, SpreadWait> {
        let service = self.reading.service;
        let present = service.tuning().spread;
        let is_revealed = self.reading.revealing_loads().is_some();
        // Steps that change nothing, as for one pod, would end a start with weights that no sample
        // has shown. Only a fixed spread may take over then.
        let is_blind_start =
            service.tuning().is_start && !is_revealed && service.fixed_spread() == 0;
        // The plan of a step can be less even than that of a later one, so all are tried. Once the
        // load shows the demand, the narrowest comes first.
        let mut usual: Vec<u8> = spread::steps_below(present).collect();
        if is_revealed {
            usual.reverse();
        }
        let mut smaller: Vec<u8> = spread::smaller_steps(present).collect();
        // A lower need can gain under the present spread too.
        if self.room.need < service.tuning().need && !service.is_at_first_step {
            smaller.push(present);
        }

        let mut least_overload = f64::INFINITY;
        for &step in usual.iter().chain(&smaller) {
            let comparison = self.comparison().narrowed_to(step);
            // Under equal hints, the plan for the starting weights comes first. Its load shows
            // best whether the clients have moved.
            let mut candidates = vec![self.demand];
            if !is_revealed && step >= spread::STEPS[0] {
                candidates.insert(0, &service.starting);
            }
            for weights in candidates {
                let review = comparison.change_to(Some(weights), self.cause);
                let Some(update) = review.map_err(SpreadWait::Hold)? else {
                    continue;
                };
                // A step that costs traffic in zone shares more pods, which hides the demand from the
                // next. And a smaller step is worth its write only if it gains some.
                let gain = comparison.gain_of(&update);
                let must_gain = !usual.contains(&step) || is_blind_start;
                if (step > 0 && gain < -ROUNDING) || (must_gain && gain < ROUNDING) {
                    continue;
                }
                let overload = worst_overload(self.demand, &update, self.reading);
                if is_bearable(overload, self.reading) {
                    return Ok(update);
                }
                least_overload = least_overload.min(overload);
            }
        }
        Err(self.obstacle(least_overload))
    }

    /// Why no step is safe, if the best has this `least_overload`. It is infinite without a step.
    fn obstacle(&self, least_overload: f64) -> SpreadWait {
        if least_overload.is_infinite() {
            return SpreadWait::NoGain;
        }
        let reading = self.reading;
        let Some(mean) = reading.busy.fullness else {
            return SpreadWait::NoRoom;
        };
        // A step that the capacity alone allows has failed only for the guess of one thread.
        let of_capacity = reading.busy.utilization.and_then(|it| it.mean_fullness());
        let factor = reading.weakest.map_or(1.0, |it| it.factor);
        if !would_be_busy(factor * of_capacity.unwrap_or(0.0), least_overload) {
            if reading.service.snapshot.states_threads() && !reading.service.states_threads {
                return SpreadWait::StayedAtOneCore;
            }
            return SpreadWait::OneCore;
        }
        // Noise makes some pod the weakest of all, which is no reason to name it.
        if let Some(weakest) = reading.weakest
            && weakest.factor > 1.0 + ABOVE_AVERAGE
            && !would_be_busy(mean, least_overload)
            && let Some(sample) = reading.service.current_sample(weakest.pod)
        {
            return SpreadWait::WeakPod(sample.pod.clone());
        }
        SpreadWait::NoRoom
    }
}
