//! The load loop of one Service: all that the leader remembers about it, and the order of its rules.
//!
//! In each window, a hold or the rules in `weights` review the weights. What is urgent outranks their result, and can also
//! happen between two windows (`help`). If nothing else changes, the Service may keep more traffic in its zone again
//! (`tuning`, `target`, `loss`), if that is safe (`safe_step`). All but help waits for evidence
//! (`idle`, `effect`). The safety net has rules and an
//! order of its own (`net`).
//!
//! A new leader keeps the stored weights and spreads, but forgets pauses and relapses.

pub(super) mod change;
mod confirm;
mod demand;
mod help;
mod idle;
mod loss;
mod needs;
mod net;
mod prediction;
mod safe_step;
pub(super) mod spread;
mod start;
mod target;
mod tuning;
mod weights;

use std::ops::RangeInclusive;

use self::change::{Review, WeightsUpdate, is_slight};
use self::demand::DemandEstimate;
use self::idle::IdleWatch;
pub(crate) use self::needs::FALL_WINDOWS;
use self::needs::RecentNeeds;
use self::net::NetMemory;
use self::spread::Patience;
use self::start::StartWatch;
use self::weights::{Evidence, Streak};
use super::judge::baseline::Baseline;
use super::judge::busy::BusyWatch;
use super::judge::hold_clock::HoldClock;
use super::judge::response::effect::EffectWatch;
use super::judge::response::lag::Response;
use super::judge::response::step_test::StepTest;
use super::sample::measurement::PodLoads;
use super::sample::namespace::CachedService;
use super::sample::pods::PodHistory;
use super::sample::silence::Silence;
use super::sample::zone_means::mean_load;
use super::state::cause::ChangeCause;
use super::state::failing::ServiceReport;
use super::state::hold::Hold;
use super::state::spread::{SpreadState, SpreadWait};
use super::state::stance::Stance;
use crate::cluster::weights::StoredWeights;

/// What one read of the source shows about a Service.
#[derive(Clone, Copy)]
pub(super) struct ServiceReading<'a> {
    /// The number of the window during which it was made, or which it ends.
    pub window: usize,
    /// `None` if the samples can't be used to estimate the demand.
    pub pod_loads: Option<&'a PodLoads<'a>>,
    /// Whether they cover time that no window has counted.
    pub is_new: bool,
    /// Why there are no `pod_loads`.
    pub silence: Option<&'a Silence>,
    pub busy: &'a BusyWatch,
    pub pods: &'a PodHistory,
}

impl<'a> ServiceReading<'a> {
    /// The loads, if they show the zones' shares.
    fn revealing_loads(self) -> Option<&'a PodLoads<'a>> {
        self.pod_loads.filter(|it| it.fit.reveals_demand)
    }
}

/// What an opt-in or the safety net makes of a window in which the cluster holds no weights.
type ReviewRules = fn(&mut Learner, &CachedService<'_>, Evidence<'_>, ServiceReading<'_>) -> Review;

/// What the leader remembers about a Service whose weights follow its load.
#[derive(Debug)]
pub(super) struct Learner {
    config_hash: u64,
    /// As of the last window.
    pub stance: Stance,
    /// Whether the Service has learned weights, once the last change is stored.
    pub is_learned: bool,
    /// The same for a raised threshold.
    pub has_raised_threshold: bool,
    /// The same for a spread. Few Services have one, so it is boxed.
    pub spread: Option<Box<SpreadState>>,
    pub last_cause: Option<ChangeCause>,
    /// The proposals that a slice may still get: from the last that was seen stored, or else the first, to the newest.
    proposed: Option<RangeInclusive<StoredWeights>>,

    demand: DemandEstimate,
    /// The last window with usable samples and without a hold.
    measured_in: usize,
    streak: Streak,
    /// Whether learned weights are still stored although they no longer apply, for example because the callers changed.
    is_dropping: bool,

    response: Response,
    step_test: Option<StepTest>,
    effect: EffectWatch,
    idle: IdleWatch,

    holds: HoldClock,
    /// The cordon that held the last change that was due.
    cordon: Option<Hold>,
    baseline: Baseline,
    /// `None` if the last window was not measured.
    pub last_report: Option<ServiceReport>,

    patience: Patience,
    start: StartWatch,
    needs: RecentNeeds,
    /// Without a CPU target: the last window in which the stored need was not too high.
    needed_in: usize,
    net: NetMemory,
}

impl Learner {
    /// Continues from the stored weights, as a new leader does.
    pub(super) fn new(service: &CachedService<'_>, config_hash: u64, window: usize) -> Self {
        Self {
            config_hash,
            stance: Stance::Content,
            is_learned: false,
            has_raised_threshold: false,
            spread: None,
            last_cause: None,
            proposed: None,
            demand: stored_estimate(service),
            measured_in: window,
            streak: Streak::default(),
            is_dropping: false,
            response: Response::default(),
            step_test: None,
            effect: EffectWatch::default(),
            idle: IdleWatch::default(),
            holds: HoldClock::default(),
            cordon: None,
            baseline: Baseline::new(window),
            last_report: None,
            patience: Patience::new(window),
            start: StartWatch::new(window),
            needs: RecentNeeds::new(window),
            needed_in: window,
            net: NetMemory::new(window),
        }
    }

    /// Called when the stored weights have changed. If this leader has not proposed them, its estimate continues from them as
    /// that of a new leader does. They can come from a restore, or from the last write of an earlier leader.
    pub(super) fn notice_weights(&mut self, service: &CachedService<'_>, window: usize) {
        if let Some(stored) = &service.stored
            && let Some(proposed) = &mut self.proposed
            && proposed.contains(stored)
        {
            *proposed = stored.clone()..=proposed.end().clone();
        } else if service.tuning().is_start {
            // The time without hints has shown nothing, so it counts toward no wait.
            *self = Self::new(service, self.config_hash, window);
        } else if service.is_learned() || service.is_confirmed() {
            self.demand = stored_estimate(service);
            // The estimate no longer belongs to any earlier proposal.
            self.proposed = None;
        }
    }

    /// Ends a window. `config_hash` is that of the Service.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        config_hash: u64,
        reading: ServiceReading<'_>,
    ) -> Review {
        let window = reading.window;
        // New callers or zone-weights replace the old assumption, and what was learned about its error.
        if self.config_hash != config_hash {
            *self = Self {
                // A proposal for the old annotations may still be stored, and must not pass for that of another leader.
                proposed: self.proposed.take(),
                ..Self::new(service, config_hash, window)
            };
            // The nodes are a worse guess than what removed callers or the load have shown.
            if service.has_given_weights() {
                self.drop_weights();
            }
        }
        self.is_learned = service.is_learned();
        self.has_raised_threshold = service.is_raised_by(service.tuning());

        // 1. What depends only on time, and so must happen whatever the window brings.
        self.holds.observe(service, window);
        if !service.has_own_spread() {
            self.patience.forgive(window);
        }
        let load_of = |zone: &str| mean_load(reading.pod_loads?, service.zone_number(zone)?);
        self.response.end_pause_if_due(window, load_of);
        self.forget_after_gap(window);

        // 2. The rules. A pod's own work has passed for demand, and even hints can't correct that.
        let is_even = service.has_own_spread() && reading.revealing_loads().is_none();
        if is_even && reading.busy.pod_with_own_work().is_some() {
            self.forget();
        }
        let (review, wait) = match service.net {
            Some(_) => self.net_window(service, reading),
            None => self.opt_in_window(service, reading),
        };

        // 3. What reports show.
        match &review {
            Ok(Some(update)) => self.note(service, update, reading),
            _ => self.note_spread(service, service.stored.as_ref(), wait, reading),
        }
        self.stance = self.present_stance();
        review
    }

    /// The rules of a window, of which the most urgent wins. Also returns what a spread waits for.
    fn opt_in_window(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> (Review, Option<SpreadWait>) {
        self.idle.observe(reading);
        self.effect.follow_steps(service);
        if let Some(pod_loads) = reading.pod_loads
            && self.idle.wait().is_none()
            && self.effect.observe(service, pod_loads, reading.is_new)
        {
            // Kept connections follow a step long after it, and that is no fall of a zone.
            self.baseline = Baseline::new(reading.window);
        }
        if let Some(update) = self.start.observe(service, reading) {
            self.forget();
            return (Ok(Some(update)), None);
        }
        self.needs.add(reading, service.tuning().spread > 0);
        self.note_need(service, reading);
        let mut review = self.review(service, reading, Self::observe_load);
        let mut wait = None;
        let is_start = service.tuning().is_start;
        let has_update = matches!(review, Ok(Some(_)));
        if let Some(urgent) = self.react(service, reading, &self.demand.shares())
            && !(has_update && urgent.cause.is_bookkeeping())
        {
            review = Ok(Some(urgent));
        } else if let Err(hold) = &review {
            wait = Some(SpreadWait::Hold(hold.clone()));
        } else if matches!(review, Ok(None)) {
            match self.narrow(service, reading) {
                Ok(Some(step)) => {
                    if let Some(pod_loads) = reading.pod_loads {
                        self.effect.note_step(pod_loads, self.demand.shares());
                    }
                    review = Ok(Some(step));
                }
                Ok(None) if service.target_share().is_none() => {
                    review = Ok(self.lower_need_for_loss(service, reading));
                }
                Ok(None) => review = Ok(self.lower_need(service, reading)),
                // A leader without samples would end the start, unless a need shows it the load.
                Err(SpreadWait::NoRoom) if is_start && service.tuning().need.is_none() => {
                    review = Ok(loss::raise_need_for_loss(
                        service,
                        reading,
                        &service.present,
                    ));
                    wait = Some(SpreadWait::NoRoom);
                }
                Err(reason) => wait = Some(reason),
            }
        }
        (review, wait)
    }

    /// A reading between two windows. It counts toward no rule that needs several windows.
    pub(super) fn glance(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        // The next window adopts other annotations.
        if service.config_hash() != Some(self.config_hash) {
            return None;
        }
        // Zones or callers may have changed since the last window.
        let mut estimate = self.demand.clone();
        estimate.rebase(service.zones(), &service.starting, service.has_callers());
        let update = match service.net {
            Some(_) => self.net_glance(service, reading, &mut estimate)?,
            None => self.react(service, reading, &estimate.shares())?,
        };
        self.demand = estimate;
        self.note(service, &update, reading);
        Some(update)
    }

    /// Classifies the window and reviews the weights. A hold comes first.
    fn review(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        rules: ReviewRules,
    ) -> Review {
        self.last_report = None;
        let review = if let Some(hold) = self.holds.hold(service) {
            self.observe_hold(service, hold)
        } else if let Some(pod_loads) = reading.pod_loads {
            self.measured_in = reading.window;
            self.review_samples(service, pod_loads, reading, rules)
        } else {
            rules(self, service, Evidence::Unmeasured, reading)
        };

        // Only a window with new samples reviews the weights. In between, a cordon goes on holding them.
        let cordoned = &service.snapshot.capacity().facts.cordoned_zones;
        match &review {
            Err(hold @ Hold::ZoneCordoned(_)) => self.cordon = Some(hold.clone()),
            Ok(None) if !reading.is_new && !cordoned.is_empty() => {
                if let Some(hold) = &self.cordon {
                    return Err(hold.clone());
                }
            }
            _ => self.cordon = None,
        }
        review
    }

    fn review_samples(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        reading: ServiceReading<'_>,
        rules: ReviewRules,
    ) -> Review {
        // A failing zone spoils the window only if its load has dropped in this Service too.
        let load_drop = self.baseline.observe(service, pod_loads, reading.window);
        let failing = load_drop.as_ref().and_then(|it| service.failing(&it.zone));
        self.last_report = Some(ServiceReport {
            pod_set: pod_loads.routing.pod_set(service.namespace()),
            load_drop,
        });

        let evidence = if !reading.is_new {
            Evidence::Repeated
        } else if failing.is_some() {
            Evidence::ZoneFails(pod_loads)
        } else {
            Evidence::Measured(pod_loads)
        };
        let update = rules(self, service, evidence, reading)?;
        // The failing zone is reported as the reason why the weights stay, so only a window without an update has this hold.
        if update.is_none()
            && let Some(failing) = failing
        {
            return Err(failing.hold());
        }
        Ok(update)
    }

    /// Why the last samples say nothing about the demand.
    fn wait_for_evidence(&self) -> Option<SpreadWait> {
        self.idle.wait().or(self.effect.wait())
    }

    /// Whether the load has yet to follow the last step.
    pub(super) fn awaits_effect(&self) -> bool {
        self.effect.wait().is_some()
    }

    /// The zone whose load had dropped in the last window.
    fn dropped_zone(&self) -> Option<&str> {
        Some(&self.last_report.as_ref()?.load_drop.as_ref()?.zone)
    }

    fn is_paused(&self) -> bool {
        matches!(self.response, Response::Paused { .. })
    }

    fn present_stance(&self) -> Stance {
        if let Some(stance) = self.response.stance() {
            return stance;
        }
        if self.streak.leads_to_change() {
            return Stance::Correcting;
        }
        Stance::Content
    }

    /// Takes note of the update that the Service is about to get.
    fn note(
        &mut self,
        service: &CachedService<'_>,
        update: &WeightsUpdate,
        reading: ServiceReading<'_>,
    ) {
        let tuning = update.stored.tuning();
        self.is_learned = update.is_learned;
        self.has_raised_threshold = service.is_raised_by(tuning);
        self.last_cause = Some(update.cause);
        let oldest = match &self.proposed {
            Some(proposed) => proposed.start(),
            None => &update.stored,
        };
        self.proposed = Some(oldest.clone()..=update.stored.clone());

        let is_setback = match update.cause {
            ChangeCause::Overload => {
                tuning.spread == 0 && !is_slight(service, update.change.overload)
            }
            ChangeCause::NoSpareCpu => service.net.is_some(),
            ChangeCause::FixedSpread | ChangeCause::IdlePods => false,
            _ => tuning.spread > service.tuning().spread,
        };
        // The safety net has no other attempt at more traffic in zone, and a load near the target would repeat this one.
        let mut attempt = update.cause;
        if attempt == ChangeCause::SpareCpu && service.net.is_some() {
            attempt = ChangeCause::Locality;
        }
        self.patience
            .note(attempt, is_setback, reading.busy, reading.window);
        self.note_spread(service, Some(&update.stored), None, reading);

        // A drop that has already begun needs the baseline to go on. Help evens the load out, so it causes no drop, and it may
        // come before any window has seen one. Bookkeeping moves no load.
        let has_drop = self.dropped_zone().is_some();
        if !has_drop && !update.cause.is_help() && !update.cause.is_bookkeeping() {
            self.baseline.restart(reading.window);
        }
    }

    /// Records the spread in `stored` for reports. Without another reason, its next step waits for calm windows.
    fn note_spread(
        &mut self,
        service: &CachedService<'_>,
        stored: Option<&StoredWeights>,
        wait: Option<SpreadWait>,
        reading: ServiceReading<'_>,
    ) {
        let earlier = self.spread.take();
        let Some(stored) = stored else {
            return;
        };
        let percent = stored.tuning().spread;
        if percent == 0 {
            return;
        }
        let windows = self.patience.windows_left(reading.window);
        let since = earlier.map(|it| it.since).or(stored.written_at());
        let wait = if percent <= service.fixed_spread() {
            SpreadWait::Fixed
        } else if reading.busy.is_busy() {
            SpreadWait::Busy
        } else if stored.tuning().is_start {
            wait.unwrap_or(SpreadWait::Samples(1))
        } else {
            wait.unwrap_or(SpreadWait::Calm(windows.max(1)))
        };
        self.spread = Some(Box::new(SpreadState {
            percent,
            since: since.unwrap_or(service.now),
            wait,
        }));
    }
}

fn stored_estimate(service: &CachedService<'_>) -> DemandEstimate {
    DemandEstimate::new(service.zones(), &service.starting, &service.present)
}
