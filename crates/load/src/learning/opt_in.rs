//! The load loop under an opt-in, and the order of its rules.
//!
//! In each window, a hold or the rules in `weights` review the weights. What is urgent outranks
//! their result, and can also happen between two windows (`help.rs`). If nothing else changes, the
//! Service may keep more traffic in its zone again (`tuning`, `need`), if that is safe
//! (`safe_step.rs`). All but help waits for evidence (`lull`, `outage`).

mod confirm;
mod lull;
mod need;
mod outage;
mod room;
mod standby;
mod start;
mod tuning;
mod unanswered;
mod unused;
mod weights;

use self::lull::LullWatch;
use self::outage::OutageWatch;
use self::standby::StandbyWatch;
use self::start::StartWatch;
use self::unanswered::UnansweredGain;
use self::unused::UnusedPods;
use self::weights::Streak;
use super::Reading;
use super::change::{Review, WeightsUpdate};
use super::shared::Shared;
use super::spread::WIDEST;
use crate::judge::pod_means::PodMeans;
use crate::judge::response::first_weights::LoadBefore;
use crate::judge::weakness::WeaknessWatch;
use crate::sample::namespace::CachedService;
use crate::state::spread::SpreadWait;

/// What only an opt-in remembers about a Service.
#[derive(Debug)]
pub(super) struct OptInMemory {
    pub streak: Streak,
    /// Whether learned weights are still stored although they no longer apply, for example because
    /// the callers changed.
    is_dropping: bool,
    means: PodMeans,
    weakness: WeaknessWatch,
    /// Set until the load has followed the first weights.
    before_weights: Option<Box<LoadBefore>>,
    unanswered: UnansweredGain,
    lull: LullWatch,
    standby: StandbyWatch,
    unused: UnusedPods,
    /// Whether each zone has used all pods ever since a start began. Help can end the start itself.
    was_never_narrowed: bool,
    outage: OutageWatch,
    pub start: StartWatch,
}

impl OptInMemory {
    pub(super) fn new(service: &CachedService<'_>, window: usize) -> Self {
        Self {
            streak: Streak::default(),
            is_dropping: false,
            means: PodMeans::default(),
            weakness: WeaknessWatch::default(),
            before_weights: None,
            unanswered: UnansweredGain::default(),
            lull: LullWatch::new(service, window),
            standby: StandbyWatch::default(),
            unused: UnusedPods::new(service),
            was_never_narrowed: service.tuning().is_before_first_step(),
            outage: OutageWatch::default(),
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
        self.lull.observe(reading);
        self.standby.observe(reading);
        self.unused.observe(reading);
        self.was_never_narrowed |= service.tuning().is_before_first_step();
        self.was_never_narrowed &= service.tuning().spread == WIDEST;
        self.outage.observe(reading);
        if self.lull.wait().is_none() {
            self.means.observe(reading);
            self.weakness.observe(reading, &self.means);
        }
        let steady = reading.pod_loads.map(|it| self.means.steady(it));
        let doubted = reading
            .pod_loads
            .map(|it| self.weakness.loads_if_slow(it, &self.means));
        let reading = Reading {
            pod_loads: steady.as_ref(),
            doubted_loads: doubted.as_ref(),
            weakest: self.weakness.weakest,
            chance: reading.chance.max(self.means.error()),
            ..reading
        };
        if let Some(update) = self.start.observe(reading) {
            self.forget(shared);
            return (Ok(Some(update)), None);
        }
        shared.needs.add(reading, false);
        let telling = self.unused.telling(reading);
        let pod_loads = telling.as_ref();
        let review = match shared.take_evidence(Reading {
            pod_loads,
            ..reading
        }) {
            Ok(evidence) => self.observe_load(shared, evidence, reading),
            Err(hold) => self.observe_hold(shared, service, hold),
        };
        let mut review = shared.add_hold(review, reading);
        let mut wait = None;
        let has_update = matches!(review, Ok(Some(_)));
        if let Some(urgent) = self.react(shared, reading, &shared.demand.shares())
            && !(has_update && urgent.cause.is_bookkeeping())
        {
            review = Ok(Some(urgent));
        } else if let Err(hold) = &review {
            wait = Some(SpreadWait::Hold(hold.clone()));
        } else if !has_update && let Some(spread) = self.outage.spread(reading) {
            review = Ok(Some(spread));
        } else if !has_update {
            match self.narrow(shared, reading) {
                Ok(Some(step)) => review = Ok(Some(step)),
                Ok(None) => review = Ok(need::grow(shared, reading)),
                Err(reason) => wait = Some(reason),
            }
        }
        let demand = shared.demand.shares();
        let review = review.map(|update| match update {
            Some(update) => Some(self.unanswered.add_to(update, service, &demand)),
            None => self.unanswered.count(service),
        });
        (review, wait)
    }

    /// A sample between two windows. `estimate` has each zone's share.
    pub(super) fn glance(
        &mut self,
        shared: &mut Shared,
        mut reading: Reading<'_>,
        estimate: &[f64],
    ) -> Option<WeightsUpdate> {
        reading.weakest = self.weakness.weakest;
        let update = self.react(shared, reading, estimate)?;
        Some(self.unanswered.add_to(update, reading.service, estimate))
    }

    /// What can't wait.
    fn react(
        &mut self,
        shared: &mut Shared,
        reading: Reading<'_>,
        estimate: &[f64],
    ) -> Option<WeightsUpdate> {
        // Full pods understate the need, so a spread ends it, and the configured threshold applies.
        let update = shared.react(reading, estimate, None, need::shrink)?;
        let widens = update.stored.tuning().spread > reading.service.tuning().spread;
        if update.cause.is_help() || widens {
            self.is_dropping = false;
        }
        Some(update)
    }

    /// Returns to the starting weights, whatever holds them.
    pub(super) fn drop_weights(&mut self, shared: &mut Shared) {
        self.forget(shared);
        self.is_dropping = true;
    }

    pub(super) fn forget(&mut self, shared: &mut Shared) {
        shared.demand.forget();
        self.before_weights = None;
        self.streak = Streak::default();
    }
}
