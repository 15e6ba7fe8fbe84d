//! The load loop of one Service: all that the leader remembers about it, and the order of its rules.
//!
//! In each window, a hold or the rules in `weights` review the weights. What is urgent outranks their result, and can also
//! happen between two windows. If nothing else changes, the Service may keep more traffic in its zone again. Both of these
//! are in `tuning`.

mod tuning;
mod weights;

use std::ops::RangeInclusive;

use self::weights::Evidence;
pub use self::weights::TOLERANCE;
use super::arrival::Arrival;
use super::baseline::Baseline;
use super::busy::BusyWatch;
use super::cause::ChangeCause;
use super::change::{Review, WeightsUpdate};
use super::demand::DemandEstimate;
use super::failing::ServiceReport;
use super::headroom::Rise;
use super::hold::Hold;
use super::hold_clock::HoldClock;
use super::measurement::PodLoads;
use super::namespace::CachedService;
use super::response::StepTest;
use super::spread::Narrowing;
use super::stance::Stance;
use crate::cluster::weights::StoredWeights;

/// What one read of the source shows about a Service.
#[derive(Clone, Copy)]
pub(super) struct ServiceReading<'a> {
    /// `None` if the samples can't be used to estimate the demand.
    pub pod_loads: Option<&'a PodLoads<'a>>,
    /// Whether they cover time that no window has counted.
    pub is_new: bool,
    pub busy: &'a BusyWatch,
}

/// What the leader remembers about a Service whose weights follow its load.
#[derive(Debug, Default)]
pub(super) struct Learner {
    config_hash: u64,
    pub stance: Stance,
    /// Whether the Service has learned weights, once the last change is stored.
    pub is_learned: bool,
    /// The same for a raised threshold.
    pub has_raised_threshold: bool,
    pub last_cause: Option<ChangeCause>,
    /// The proposals that a slice may still get: from the last that was seen stored, or else the first, to the newest.
    proposed: Option<RangeInclusive<StoredWeights>>,

    demand: DemandEstimate,
    /// The windows since a sample last moved the estimate.
    gap: usize,
    /// The windows in a row with an overload.
    overloaded_windows: usize,
    /// The windows in a row in which the learned weights were not worth keeping.
    suboptimal_windows: usize,
    /// Whether learned weights are still stored although they no longer apply, for example because the callers changed.
    is_dropping: bool,

    /// The windows in which the load did not follow the hints, minus those in which it did.
    lag_count: usize,
    step_test: Option<StepTest>,
    /// Set from a change until the load has followed it, or has stopped doing so.
    arrival: Option<Arrival>,
    /// The windows that remain of a pause.
    pause_left: usize,
    /// The spread that the last pause ended.
    paused_under: u8,

    holds: HoldClock,
    /// The cordon that held the last change that was due.
    cordon: Option<Hold>,
    baseline: Baseline,
    /// `None` if the last window was not measured.
    pub last_report: Option<ServiceReport>,
    /// The windows in a row in which the load of a zone had dropped.
    drop_windows: usize,

    narrowing: Narrowing,
    rise: Rise,
}

impl Learner {
    /// Continues from the stored weights, as a new leader does.
    pub(super) fn new(service: &CachedService<'_>, config_hash: u64) -> Self {
        Self {
            config_hash,
            demand: DemandEstimate::new(service.zones(), &service.starting, &service.present),
            ..Self::default()
        }
    }

    /// Called when the stored weights have changed. If this leader has not proposed them, its estimate continues from them as
    /// that of a new leader does. They can come from a restore, or from the last write of an earlier leader.
    pub(super) fn notice_weights(&mut self, service: &CachedService<'_>) {
        if let Some(stored) = &service.stored
            && let Some(proposed) = &mut self.proposed
            && proposed.contains(stored)
        {
            *proposed = stored.clone()..=proposed.end().clone();
        } else if service.is_learned() {
            self.demand = Self::new(service, self.config_hash).demand;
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
        // New callers or zone-weights replace the old assumption, and what was learned about its error.
        if self.config_hash != config_hash {
            *self = Self {
                // A proposal for the old annotations may still be stored, and must not pass for that of another leader.
                proposed: self.proposed.take(),
                ..Self::new(service, config_hash)
            };
            self.drop_weights();
        }
        self.is_learned = service.is_learned();
        self.has_raised_threshold = service.tuning().threshold > 0;
        self.holds.count_window(service);
        self.narrowing.count_window(reading.is_new);
        self.count_rise(service, reading);
        if reading.busy.is_busy() || self.needs_lent_pods(service, reading) {
            self.keep_lending(reading.busy.needs_help());
        }

        let mut review = self.review(service, reading);
        if let Some(urgent) = self.react_in_window(service, reading) {
            review = Ok(Some(urgent));
        } else if matches!(review, Ok(None)) {
            review = Ok(self
                .raise_threshold(service)
                .or_else(|| self.narrow(service, reading)));
        }
        if let Ok(Some(update)) = &review {
            self.note(service, update, reading);
        }
        review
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
        let update = self.react_between_windows(service, reading)?;
        self.note(service, &update, reading);
        Some(update)
    }

    /// Classifies the window and reviews the weights. A hold comes first.
    fn review(&mut self, service: &CachedService<'_>, reading: ServiceReading<'_>) -> Review {
        self.last_report = None;
        let review = if let Some(hold) = self.holds.hold(service) {
            self.observe_hold(service, hold)
        } else if let Some(pod_loads) = reading.pod_loads {
            self.review_samples(service, pod_loads, reading.is_new)
        } else {
            self.observe_load(service, Evidence::Unmeasured)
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
        is_new: bool,
    ) -> Review {
        // A failing zone spoils the window only if its load has dropped in this Service too.
        let load_drop = self.baseline.observe(service, pod_loads);
        let mut failing = None;
        if let Some(load_drop) = &load_drop {
            failing = service.failing(&load_drop.zone);
            self.drop_windows += 1;
        } else {
            self.drop_windows = 0;
        }
        self.last_report = Some(ServiceReport {
            pod_set: pod_loads.routing.pod_set(service.namespace()),
            load_drop,
        });

        let evidence = if !is_new {
            Evidence::Repeated
        } else if failing.is_some() {
            Evidence::ZoneFails(pod_loads)
        } else {
            Evidence::Measured(pod_loads)
        };
        let update = self.observe_load(service, evidence)?;
        // The failing zone is reported as the reason why the weights stay, so only a window without an update has this hold.
        if update.is_none()
            && let Some(failing) = failing
        {
            return Err(failing.hold());
        }
        Ok(update)
    }

    /// Takes note of the update that the Service is about to get.
    fn note(
        &mut self,
        service: &CachedService<'_>,
        update: &WeightsUpdate,
        reading: ServiceReading<'_>,
    ) {
        self.is_learned = update.is_learned;
        self.has_raised_threshold = update.stored.tuning().threshold > 0;
        self.last_cause = Some(update.cause);
        let oldest = match &self.proposed {
            Some(proposed) => proposed.start(),
            None => &update.stored,
        };
        self.proposed = Some(oldest.clone()..=update.stored.clone());
        // Only under a spread can the loop afford to wait for the load.
        self.arrival = None;
        if let Some(pod_loads) = reading.pod_loads
            && update.stored.tuning().spread > 0
        {
            self.arrival = Some(Arrival::new(pod_loads, &service.present));
        }
        self.narrowing
            .note_change(update.cause, service.tuning().spread);

        // New hints move the load, which must not count as a drop, so the baseline starts again. A drop that has already
        // begun needs the old baseline to go on. Help for busy pods evens the load out, so it causes no drop, and it may
        // come before any window has seen one.
        let report = self.last_report.as_ref();
        let has_drop = report.is_some_and(|report| report.load_drop.is_some());
        if !has_drop && update.cause != ChangeCause::Busy {
            self.baseline = Baseline::default();
        }
    }
}
