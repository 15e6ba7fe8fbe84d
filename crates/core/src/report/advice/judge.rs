//! Tries a change on a copy of the Service, and judges it under every known demand.
//!
//! There is one limit: no demand may leave the Service overloaded, which is [`MARGIN`] above its threshold. Where the
//! weights follow a load that is measured, the hints are those that the loop would learn. The loop tolerates a small
//! overload, so its bound is the limit for a Service that is overloaded already.
//!
//! Example: three zones have 8 CPUs and three endpoints each, and zone a also has 128 tainted CPUs. By all CPU, own-zone
//! hints give +168%, and Overlap would lend most endpoints to zone a. By untainted CPU, the load is even, and those
//! hints would break the limit. So that demand objects to Overlap.

use jiff::Timestamp;

use super::demand::{Demand, Source, is_overload};
use super::suggestion::{Change, Kind, Pods, Suggestion, Weights};
use crate::advice::trial::{Settled, Trial};
use crate::cluster::slice::SliceRecord;
use crate::cluster::weights::StoredWeights;
use crate::load::{MARGIN, TOLERANCE};
use crate::planner::counts::ROUNDING;
use crate::planner::keep::Quality;
use crate::planner::reason::Reason;
use crate::report::dry_run::DryRun;

/// The smallest rise of the in-zone share that justifies advice.
const MIN_RISE: f64 = 0.01;

pub(super) fn worst(one: Quality, other: Quality) -> Quality {
    Quality {
        worst_overload: one.worst_overload.max(other.worst_overload),
        in_zone: one.in_zone.min(other.in_zone),
    }
}

pub(super) struct Judge<'a> {
    pub run: &'a DryRun<'a>,
    pub trial: Trial<'a>,
    /// The planned result of the decided hints.
    pub current: Quality,
    pub demands: Vec<Demand>,
}

impl<'a> Judge<'a> {
    /// `None` if hints can't affect the Service, or during an isolation: the advice would outlast its figures, and could
    /// send pods into the sick zone.
    pub fn new(run: &'a DryRun<'a>, current: Quality, demands: &[Demand]) -> Option<Self> {
        if run.is_excluded || !run.snapshot.capacity().isolation.is_empty() {
            return None;
        }
        let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
        Some(Self {
            run,
            trial: Trial::new(run.snapshot, run.service, &slices, run.settings)?,
            current,
            demands: demands.to_vec(),
        })
    }

    /// Whether `to` keeps more traffic in its zone than `from`, or brings its busiest endpoint under the ceiling.
    pub fn is_gain(&self, from: Quality, to: Quality) -> bool {
        let limit = to.worst_overload.max(self.run.threshold().as_fraction());
        to.in_zone - from.in_zone >= MIN_RISE || from.worst_overload > limit + ROUNDING
    }

    /// The planner keeps its hints for a rise within `--keep-in-zone`, so other pods might not deliver a smaller one.
    pub fn is_worth_pods(&self, from: Quality, to: Quality) -> bool {
        let in_zone = to.in_zone - self.run.settings.keep.in_zone;
        self.is_gain(from, Quality { in_zone, ..to })
    }

    /// `None` if the changed Service has no plan.
    pub fn try_out(&self, kind: Kind, change: Change) -> Option<Suggestion> {
        let trial = change.apply(&self.trial);
        let planned = self.settle(&trial)?;
        let threshold = change.threshold.unwrap_or(self.run.threshold());
        let threshold = threshold.as_fraction();
        // A higher threshold also widens the loop's bound, so the loop does not vouch for it.
        let learns = change.threshold.is_none() && trial.params().is_some_and(|it| it.learns());
        let is_followed = |it: &&Demand| learns && it.source == Source::Load;
        let load = self.demands.iter().find(is_followed);
        let mut is_by_measurement = matches!(change.weights, Some(Weights::Pinned(_)));
        let mut holds = !self.needs_cordoned_zone(&change);
        let mut breach = (!holds).then_some((Source::Uncordoned, planned.quality));
        let (mut measured, mut no_gain, mut ends_overload) = (None, None, false);
        let mut needs_loop = false;
        for demand in &self.demands {
            // The loop reads only the load. Either reading of it can be the true one.
            let followed = Some(demand).filter(is_followed).or(load);
            let learned = followed.and_then(|it| self.learn(&trial, &planned, it));
            let slices = &learned.as_ref().unwrap_or(&planned).slices;
            let (decided, result) = (demand.decided?, demand.outcome(self.run, slices)?);
            let was_overloaded = is_overload(self.run, decided);
            let is_tolerated = load.is_some() && was_overloaded;
            let limit = threshold + if is_tolerated { TOLERANCE } else { MARGIN } + ROUNDING;
            let (breaks, gains) = (result.worst_overload > limit, self.is_gain(decided, result));
            holds &= !(breaks && self.binds_steps(demand.source, load.is_some()));
            let objection = (!demand.confirms_plan).then_some((demand.source, result));
            breach = breach.or(objection.filter(|_| breaks));
            no_gain = no_gain.or(objection.filter(|_| !gains));
            if let Some(first) = measured.filter(|_| demand.source == self.demands[0].source) {
                measured = Some(worst(first, result));
            } else if demand.source.is_measured() && measured.is_none() {
                measured = Some(result);
                ends_overload = gains && was_overloaded;
                needs_loop = learned.is_some();
                is_by_measurement |= needs_loop
                    || (ends_overload && demand.differs)
                    || (is_tolerated && !demand.confirms_plan && is_overload(self.run, result));
            }
        }
        let mut outcome = measured
            .filter(|_| is_by_measurement)
            .unwrap_or(planned.quality);
        let gains = |result| self.is_gain(self.current, result);
        let helps = ends_overload || (no_gain.is_none() && gains(outcome));
        let is_in_vain = !helps && (is_by_measurement || gains(planned.quality));
        let first = self.demands.first().map(|it| (it.source, outcome));
        // Pods that stay may keep their hints. If those are within the loop's bound, it never corrects them.
        if needs_loop && matches!(change.pods, Some(Pods::Move { .. })) {
            outcome.worst_overload = outcome.worst_overload.max(threshold + TOLERANCE);
        }
        Some(Suggestion {
            kind,
            change,
            planned,
            outcome,
            is_by_measurement,
            measured,
            holds,
            helps,
            objection: breach.or(no_gain.or(first).filter(|_| is_in_vain)),
        })
    }

    /// The hints once the loop has learned `load`. `None` if it would keep the `planned` ones.
    fn learn(&self, trial: &Trial<'_>, planned: &Settled, load: &Demand) -> Option<Settled> {
        let bound = self.run.threshold().as_fraction() + TOLERANCE + ROUNDING;
        if load.outcome(self.run, &planned.slices)?.worst_overload <= bound {
            return None;
        }
        // Fixed weights would plan without the floor, and promise too much traffic in zone.
        let learned = StoredWeights::learned(None, Timestamp::UNIX_EPOCH, &load.weights());
        let snapshot = self.run.snapshot.with_stored(learned);
        self.settle(&trial.in_snapshot(&snapshot))
    }

    /// Whether a step that answers the first demand must keep the limit under `source` too. A guess must not leave a measured
    /// overload without steps, and older bytes must not keep the loop from ending it.
    fn binds_steps(&self, source: Source, follows_load: bool) -> bool {
        match (self.demands[0].source, source) {
            (Source::Load, Source::Bytes) => !follows_load,
            (first, _) => first.is_measured() == source.is_measured(),
        }
    }

    fn settle(&self, trial: &Trial<'_>) -> Option<Settled> {
        if self.run.overall.reason == Some(Reason::LeftToKubernetes) && trial.params().is_none() {
            return trial.in_own_zones(&self.run.weights());
        }
        trial.settle(true)
    }

    pub fn needs_cordoned_zone(&self, change: &Change) -> bool {
        let adds_to = |zone: usize| match &change.pods {
            Some(Pods::Add(more)) => more.iter().any(|more| more[zone] > 0),
            Some(Pods::Move { from, to }) => to[zone] > from[zone],
            None => false,
        };
        let mut cordoned = self.run.snapshot.capacity().facts.cordoned_zones.iter();
        cordoned.any(|zone| adds_to(usize::from(*zone)))
    }
}
