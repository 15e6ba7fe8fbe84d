//! The load loop of one Service: all that the leader remembers about it.
//!
//! A Service is in one of two modes, `opt_in` or `net`. Each has its own state, and its own order
//! of rules. The `relief` of Auto and PreferZone uses the mode `net`.
//! `shared` has the state of both, and `help` what can't wait for a window.
//!
//! A new leader keeps the stored weights and spreads, but forgets pauses and relapses.

pub(super) mod change;
mod demand;
pub(super) mod handover;
mod help;
mod needs;
mod net;
mod opt_in;
mod prediction;
pub(super) mod relief;
mod safe_step;
mod shared;
pub(super) mod spread;

use std::ops::RangeInclusive;

use zonewise_hints::cluster::metadata::weights::StoredWeights;

use self::change::{Review, WeightsUpdate, is_slight};
use self::demand::DemandEstimate;
use self::handover::Handover;
pub use self::needs::FALL_WINDOWS;
use self::net::NetMemory;
use self::opt_in::OptInMemory;
use self::shared::Shared;
use super::judge::reading::Reading;
use super::sample::namespace::CachedService;
use super::sample::zone_means::mean_load;
use super::state::cause::ChangeCause;
use super::state::spread::{SpreadState, SpreadWait};
use super::state::stance::Stance;

/// What the leader remembers about a Service whose weights follow its load.
#[derive(Debug)]
pub(super) struct Learner {
    config_hash: u64,
    has_callers: bool,
    /// As of the last window.
    pub stance: Stance,
    /// Whether the Service has learned weights, once the last change is stored.
    pub is_learned: bool,
    /// The same for a threshold that a target or the safety net has raised.
    pub has_raised_threshold: bool,
    /// The same for a spread. Few Services have one, so it is boxed.
    pub spread: Option<Box<SpreadState>>,
    /// Why the last update was proposed.
    pub last_cause: Option<ChangeCause>,
    /// The proposals that a slice may still get: from the last that was seen stored, or else the first, to the newest.
    proposed: Option<RangeInclusive<StoredWeights>>,
    pub shared: Shared,
    mode: ModeMemory,
}

/// The state that ends with a mode.
#[derive(Debug)]
enum ModeMemory {
    OptIn(Box<OptInMemory>),
    Net(NetMemory),
}

impl ModeMemory {
    fn new(service: &CachedService<'_>, window: usize) -> Self {
        if service.has_net_rules() {
            return Self::Net(NetMemory::new(window));
        }
        Self::OptIn(Box::new(OptInMemory::new(service, window)))
    }
}

impl Learner {
    /// Continues from the stored weights, as a new leader does.
    pub(super) fn new(service: &CachedService<'_>, config_hash: u64, window: usize) -> Self {
        Self {
            config_hash,
            has_callers: service.has_callers(),
            stance: Stance::Content,
            is_learned: false,
            has_raised_threshold: false,
            spread: None,
            last_cause: None,
            proposed: None,
            shared: Shared::new(service, window),
            mode: ModeMemory::new(service, window),
        }
    }

    /// Called when the stored weights have changed. If this leader has not proposed them, its estimate continues from them as
    /// that of a new leader does. They can come from a restore, or from the last write of an earlier leader.
    pub(super) fn notice_weights(&mut self, service: &CachedService<'_>, window: usize) {
        if let Some(stored) = &service.stored
            && let Some(proposed) = &mut self.proposed
            && proposed.contains(stored)
        {
            // Of two equal values, this keeps the one that shares its text with the slices.
            let newest = proposed.end().max(stored).clone();
            *proposed = stored.clone()..=newest;
        } else if service.tuning().is_start {
            // The time without hints has shown nothing, so it counts toward no wait.
            *self = Self::new(service, self.config_hash, window);
        } else if service.is_learned() || service.is_confirmed() {
            self.shared.demand = DemandEstimate::new(service, &service.present);
            // The estimate no longer belongs to any earlier proposal.
            self.proposed = None;
        }
    }

    /// Ends a window. `config_hash` is that of the Service.
    pub(super) fn observe(
        &mut self,
        config_hash: u64,
        reading: Reading<'_>,
        handover: &mut Handover,
    ) -> Review {
        let service = reading.service;
        let window = reading.window;
        // New callers or zone-weights replace the old assumption, and what was learned about its error.
        if self.config_hash != config_hash {
            let had_callers = self.has_callers;
            *self = Self {
                // A proposal for the old annotations may still be stored, and must not pass for that of another leader.
                proposed: self.proposed.take(),
                ..Self::new(service, config_hash, window)
            };
            // The nodes are a worse guess than what removed callers or the load have shown.
            if let ModeMemory::OptIn(opt_in) = &mut self.mode {
                if service.has_given_weights() {
                    opt_in.drop_weights(&mut self.shared);
                }
                opt_in.start.is_due = !had_callers;
            }
        }
        self.follow_mode(reading);
        self.is_learned = service.is_learned();
        self.has_raised_threshold = service.is_raised_to_target(service.tuning());

        // 1. What depends only on time, and so must happen whatever the window brings.
        let shared = &mut self.shared;
        shared.holds.observe(service, window);
        if !service.has_own_spread() {
            shared.patience.forgive(window);
        }
        let load_of = |zone: &str| mean_load(reading.pod_loads?, service.zone_number(zone)?);
        shared.response.end_pause_if_due(window, load_of);
        if shared.has_gap(window) {
            shared.response.forget_lag();
        }

        // 2. The rules. A pod's own work has passed for demand, and even hints can't correct that.
        let is_even = service.has_own_spread() && reading.revealing_loads().is_none();
        if is_even && reading.busy.pod_with_own_work().is_some() {
            match &mut self.mode {
                ModeMemory::OptIn(opt_in) => opt_in.forget(shared),
                ModeMemory::Net(_) => shared.demand.forget(),
            }
        }
        let (mut review, wait) = match &mut self.mode {
            ModeMemory::OptIn(opt_in) => opt_in.window(shared, reading),
            ModeMemory::Net(net) => net.window(shared, reading),
        };
        if let Some(update) = handover.observe(reading, matches!(review, Ok(None))) {
            review = Ok(Some(update));
        }

        // 3. What reports show.
        match &review {
            Ok(Some(update)) => self.note(update, reading),
            _ => self.note_spread(service.stored.as_ref(), wait, reading),
        }
        self.stance = self.present_stance();
        review
    }

    /// A reading between two windows. It counts toward no rule that needs several windows.
    pub(super) fn glance(&mut self, reading: Reading<'_>) -> Option<WeightsUpdate> {
        // The next window adopts other annotations.
        if reading.service.config_hash() != Some(self.config_hash) {
            return None;
        }
        self.react(reading)
    }

    /// The change that can't wait for a window, if any.
    fn react(&mut self, reading: Reading<'_>) -> Option<WeightsUpdate> {
        let service = reading.service;
        self.follow_mode(reading);
        let shared = &mut self.shared;
        // Zones or callers may have changed since the last window.
        let mut estimate = shared.demand.clone();
        estimate.rebase(service);
        let update = match &mut self.mode {
            ModeMemory::OptIn(it) => it.glance(shared, reading, &estimate.shares())?,
            ModeMemory::Net(it) => it.glance(shared, reading, &mut estimate)?,
        };
        shared.demand = estimate;
        self.note(&update, reading);
        Some(update)
    }

    /// The waits of a new mode begin now, as they do for a new leader.
    fn follow_mode(&mut self, reading: Reading<'_>) {
        let service = reading.service;
        if service.has_net_rules() != matches!(self.mode, ModeMemory::Net(_)) {
            self.mode = ModeMemory::new(service, reading.window);
        }
    }

    fn present_stance(&self) -> Stance {
        if let Some(stance) = self.shared.response.stance() {
            return stance;
        }
        match &self.mode {
            ModeMemory::OptIn(it) => it.streak.stance(),
            ModeMemory::Net(_) => Stance::Content,
        }
    }

    /// Takes note of the update that the Service is about to get.
    fn note(&mut self, update: &WeightsUpdate, reading: Reading<'_>) {
        let service = reading.service;
        let tuning = update.stored.tuning();
        self.is_learned = update.is_learned;
        self.has_raised_threshold = service.is_raised_to_target(tuning);
        self.last_cause = Some(update.cause);
        let newest = update.stored.clone();
        let oldest = match &self.proposed {
            Some(proposed) => proposed.start(),
            None => &newest,
        };
        self.proposed = Some(oldest.clone()..=newest);
        // Such a write is only for reports, and must change none of the loop's waits.
        if update.cause == ChangeCause::Counted {
            return;
        }
        self.shared.last_cause = Some(update.cause);

        let is_setback = match update.cause {
            ChangeCause::Overload => {
                tuning.spread == 0 && !is_slight(service, update.change.overload)
            }
            ChangeCause::NoSpareCpu => service.net.is_some(),
            ChangeCause::FixedSpread
            | ChangeCause::Collapse
            | ChangeCause::NoZoneWeights
            | ChangeCause::ToOverlap => false,
            _ => tuning.spread > service.tuning().spread,
        };
        // The safety net has no other attempt at more traffic in zone, and a load near the target would repeat this one.
        let mut attempt = update.cause;
        if attempt == ChangeCause::SpareCpu && service.net.is_some() {
            attempt = ChangeCause::Locality;
        }
        self.shared
            .patience
            .note(attempt, is_setback, reading.busy, reading.window);
        self.note_spread(Some(&update.stored), None, reading);

        // A drop that has already begun needs the baseline to go on. Help evens the load out, so it causes no drop, and it may
        // come before any window has seen one. Bookkeeping moves no load.
        let has_drop = self.shared.dropped_zone().is_some();
        if !has_drop && !update.cause.is_help() && !update.cause.is_bookkeeping() {
            self.shared.baseline.restart(reading.window);
        }
    }

    /// Records the spread in `stored` for reports. Without another reason, its next step waits for calm windows.
    fn note_spread(
        &mut self,
        stored: Option<&StoredWeights>,
        wait: Option<SpreadWait>,
        reading: Reading<'_>,
    ) {
        let service = reading.service;
        let earlier = self.spread.take();
        let Some(stored) = stored else {
            return;
        };
        let percent = stored.tuning().spread;
        if percent == 0 {
            return;
        }
        let windows = self.shared.patience.windows_left(reading.window);
        let since = earlier.map(|it| it.since).or(stored.written_at());
        let wait = if percent <= service.fixed_spread() {
            SpreadWait::Fixed
        } else if reading.busy.cause_of_help == Some(ChangeCause::Flapping) {
            SpreadWait::Flapping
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
