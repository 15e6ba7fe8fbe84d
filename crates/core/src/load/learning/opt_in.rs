//! The load loop under an opt-in, and the order of its rules.
//!
//! In each window, a hold or the rules in `weights` review the weights. What is urgent outranks
//! their result, and can also happen between two windows (`help.rs`). If nothing else changes, the
//! Service may keep more traffic in its zone again (`tuning`, `target`, `loss`), if that is safe
//! (`safe_step.rs`). All but help waits for evidence (`idle`, `effect.rs`).

mod confirm;
mod idle;
mod loss;
mod start;
mod target;
mod tuning;
mod weights;

use self::idle::IdleWatch;
use self::start::StartWatch;
use self::weights::Streak;
use super::change::{Review, WeightsUpdate};
use super::help::restore_hints;
use super::shared::Shared;
use super::{Reading, spread};
use crate::load::judge::baseline::Baseline;
use crate::load::judge::pod_means::PodMeans;
use crate::load::judge::response::effect::EffectWatch;
use crate::load::state::spread::SpreadWait;

/// What only an opt-in remembers about a Service.
#[derive(Debug)]
pub(super) struct OptInMemory {
    pub streak: Streak,
    /// Whether learned weights are still stored although they no longer apply, for example because
    /// the callers changed.
    is_dropping: bool,
    means: PodMeans,
    pub effect: EffectWatch,
    idle: IdleWatch,
    pub start: StartWatch,
}

impl OptInMemory {
    pub(super) fn new(window: usize) -> Self {
        Self {
            streak: Streak::default(),
            is_dropping: false,
            means: PodMeans::default(),
            effect: EffectWatch::default(),
            idle: IdleWatch::default(),
            start: StartWatch::new(window),
        }
    }

    /// The rules of a window, of which the most urgent wins. Also returns what a spread waits for.
    pub(super) fn window(
        &mut self,
        shared: &mut Shared,
        reading: Reading<'_>,
    ) -> (Review, Option<SpreadWait>) {
        let service = reading.service;
        if shared.has_gap(reading.window) {
            self.streak.forget_overload();
        }
        self.idle.observe(reading);
        self.effect.follow_steps(service);
        if self.idle.wait().is_none() {
            self.means.observe(reading);
            if self.effect.observe(reading, &mut self.means) {
                // Kept connections follow a step long after it, and that is no fall of a zone.
                shared.baseline = Baseline::new(reading.window);
            }
        }
        let steady = reading.pod_loads.map(|it| self.means.steady(it));
        let reading = Reading {
            pod_loads: steady.as_ref(),
            highest_cost: self.means.highest_cost,
            ..reading
        };
        if let Some(update) = self.start.observe(reading) {
            self.forget(shared);
            return (Ok(Some(update)), None);
        }
        shared.needs.add(reading, service.tuning().spread > 0);
        let review = match shared.classify(reading) {
            Ok(evidence) => self.observe_load(shared, evidence, reading),
            Err(hold) => self.observe_hold(shared, service, hold),
        };
        let mut review = shared.add_hold(review, reading);
        let mut wait = None;
        let is_start = service.tuning().is_start;
        let has_update = matches!(review, Ok(Some(_)));
        if let Some(urgent) = self.react(shared, reading, &shared.demand.shares())
            && !(has_update && urgent.cause.is_bookkeeping())
        {
            review = Ok(Some(urgent));
        } else if let Err(hold) = &review {
            wait = Some(SpreadWait::Hold(hold.clone()));
        } else if matches!(review, Ok(None)) {
            match self.narrow(shared, reading) {
                Ok(Some(step)) => {
                    if let Some(pod_loads) = reading.pod_loads {
                        self.effect
                            .note_step(pod_loads, &self.means, shared.demand.shares());
                    }
                    review = Ok(Some(step));
                }
                Ok(None) if service.target_share().is_none() => {
                    review = Ok(loss::lower_need_for_loss(shared, reading));
                }
                Ok(None) => review = Ok(target::lower_need(shared, reading)),
                // A leader without samples would end the start, unless a need shows it the load.
                Err(SpreadWait::NoRoom) if is_start && service.tuning().need.is_none() => {
                    review = Ok(loss::raise_need_for_loss(reading, &service.present));
                    wait = Some(SpreadWait::NoRoom);
                }
                Err(reason) => wait = Some(reason),
            }
        }
        (review, wait)
    }

    /// What can't wait. `estimate` has each zone's share.
    pub(super) fn react(
        &mut self,
        shared: &mut Shared,
        mut reading: Reading<'_>,
        estimate: &[f64],
    ) -> Option<WeightsUpdate> {
        reading.highest_cost = self.means.highest_cost;
        let service = reading.service;
        let demand = shared.trusted_demand(service, estimate);
        // Full pods understate the need, so a spread ends it, and the configured threshold applies.
        if let Some(update) = shared.widen(reading, demand, None) {
            self.is_dropping = false;
            return Some(update);
        }
        if let Some(update) = higher_need(shared, reading, demand) {
            return Some(update);
        }
        restore_hints(service)
    }

    /// Returns to the starting weights, whatever holds them.
    pub(super) fn drop_weights(&mut self, shared: &mut Shared) {
        self.forget(shared);
        self.is_dropping = true;
    }

    pub(super) fn forget(&mut self, shared: &mut Shared) {
        shared.demand.forget();
        self.effect.before_weights = None;
        self.streak = Streak::default();
    }

    /// Why the last samples say nothing about the demand.
    fn wait_for_evidence(&self) -> Option<SpreadWait> {
        self.idle.wait().or(self.effect.wait())
    }
}

/// The update to a higher need. `demand` has each zone's share.
fn higher_need(shared: &Shared, reading: Reading<'_>, demand: &[f64]) -> Option<WeightsUpdate> {
    let service = reading.service;
    // The pods of a zone whose load or samples have just ended may be dead, and a higher need
    // would lend them.
    let is_silent = reading.busy.newly_silent_zone(reading.window).is_some();
    if is_silent || shared.idle_hold(reading).is_some() {
        return None;
    }
    if service.is_raised_by(service.tuning()) {
        return target::raise_need(shared, reading, demand);
    }
    // No threshold changes the hints of the widest spread, and its next step stores the need.
    if service.tuning().spread == spread::WIDEST {
        return None;
    }
    loss::raise_need_for_loss(reading, demand)
}
