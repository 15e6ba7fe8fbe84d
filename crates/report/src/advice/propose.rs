//! The changes to the pods that are worth trying by the weights. Each is tried on a copy of the Service, and comes with its verdict.
//!
//! The advice to move pods follows these rules:
//!
//! - A placement must keep more traffic in its zone, by `--keep-in-zone` and one more percentage point: 6 by default. It is
//!   also enough if it ends a planned overload and keeps as much in zone.
//! - Only the long form shows a placement that empties a zone, or puts most pods in one.
//! - There is none for Services that call themselves, have different pods behind their ports, or have slices from other
//!   controllers.

use zonewise_hints::cluster::records::slice::Manager;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::trials::{MIN_CHANGE, Settled, Stripping, Trial};
use zonewise_load::is_overload;

use super::demand::{AssumedDemand, is_stateful};
use super::judge::{ChangeVerdict, Results, Source, Table, judge};
use super::lending::would_lend;
use super::placement::{by_weights, even_spreads, more_for_own_zones, more_for_regions};
use super::remedy;
use super::suggestion::{Kind, Pods, Suggestion};
use crate::trials::dry_run::DryRun;

const PERFECT: Quality = Quality {
    worst_overload: 0.0,
    in_zone: 1.0,
};

/// Whether more pods could give hints to a Service that has none for this `reason`.
fn may_have_remedy(reason: &Reason) -> bool {
    matches!(
        reason,
        Reason::Shortfall(_)
            | Reason::InRegion { .. }
            | Reason::RegionOverloaded { .. }
            | Reason::TooManyZones { .. }
            | Reason::NoBetterThanNone { zoneless: None }
            | Reason::NoOverlap { .. }
            | Reason::OwnZonesOverloaded { .. }
            | Reason::PortBelowMinimum { .. }
            | Reason::PortOverloaded { .. }
    )
}

/// Tries changes on one Service.
pub(super) struct Proposer<'a> {
    pub run: &'a DryRun<'a>,
    pub trial: Trial<'a>,
    /// The planned results of the stored and of the decided hints.
    pub now: Quality,
    pub decided: Quality,
    /// The demands that a change must hold under, besides the weights.
    demands: Vec<AssumedDemand>,
}

impl<'a> Proposer<'a> {
    /// `None` if hints can't affect the Service, or during an isolation: the advice would outlast its figures, and could
    /// send pods into the sick zone.
    pub fn new(
        run: &'a DryRun<'a>,
        now: Quality,
        decided: Quality,
        demands: &[AssumedDemand],
    ) -> Option<Self> {
        if run.is_excluded || !run.snapshot.capacity().isolation.is_empty() {
            return None;
        }

        Some(Self {
            run,
            trial: run.trial()?,
            now,
            decided,
            demands: demands.to_vec(),
        })
    }

    /// Plans the Service with `change`, and judges the result. `None` if the changed Service has no plan.
    pub fn try_out(&self, kind: Kind, change: Pods) -> Option<Suggestion> {
        let hints = self.settle(&change.apply(&self.trial))?;
        let planned = Results {
            now: self.now,
            decided: self.decided,
            changed: hints.quality,
        };

        let mut others = Vec::new();
        for demand in &self.demands {
            others.push((demand.source, demand.results(self.run, &hints.slices)?));
        }

        let overloads = others
            .iter()
            .map(|(_, results)| results.changed.worst_overload);
        let worst_overload = overloads.fold(planned.changed.worst_overload, f64::max);

        // `judge` would not reject a change that needs a cordoned zone, because a trial can add pods to any zone.
        let verdict = if self.needs_cordoned_zone(&change) {
            ChangeVerdict::Rejected(Source::Uncordoned, hints.quality)
        } else {
            judge(&Table { planned, others }, self.run.threshold())
        };
        Some(Suggestion {
            kind,
            change,
            hints,
            planned,
            worst_overload,
            verdict,
        })
    }

    /// The hints that `trial` ends up with. They are those of Kubernetes if the Service has these and does not opt in.
    pub fn settle(&self, trial: &Trial<'_>) -> Option<Settled> {
        if self.run.is_left_to_kubernetes() && trial.params().is_none() {
            return trial.in_own_zones(&self.run.weights());
        }
        trial.settle(Stripping::Allowed)
    }

    /// Whether `change` puts more pods into a zone in which none can start.
    pub fn needs_cordoned_zone(&self, change: &Pods) -> bool {
        let adds_to = |zone: usize| match change {
            Pods::Add(more) => more.iter().any(|more| more[zone] > 0),
            Pods::Move { from, to } => to[zone] > from[zone],
        };
        let mut cordoned = self.run.snapshot.capacity().facts.cordoned_zones.iter();
        cordoned.any(|zone| adds_to(usize::from(*zone)))
    }

    /// Whether the Service asks for hints that the data plane sees, and only its pods limit them.
    pub fn takes_advice(&self) -> bool {
        let depends_on_pods = |it: &Reason| {
            may_have_remedy(it)
                || matches!(
                    it,
                    Reason::LeftToKubernetes | Reason::ZoneWithoutEndpoints { .. }
                )
        };
        !self.run.hides_hints() && self.run.overall.reason.as_ref().is_none_or(depends_on_pods)
    }

    /// The pods to add so that the Service gets hints.
    pub fn pods_for_hints(&self) -> Option<Suggestion> {
        if !may_have_remedy(self.run.overall.reason.as_ref()?) {
            return None;
        }
        self.try_out(Kind::Endpoints, Pods::Add(remedy::more_pods(&self.trial)?))
    }

    /// The ready pods in each zone. `None` if such counts do not describe the Service.
    pub fn pods(&self) -> Option<Vec<u32>> {
        // The endpoints of other managers need not be pods of this cluster.
        let is_own =
            |it: &Manager| matches!(it, Manager::Unknown | Manager::EndpointSliceController);
        // The pods of a Service that calls itself would take its weights with them.
        if !self.trial.port_sets().all(|it| is_own(&it.manager)) || self.trial.calls_itself() {
            return None;
        }

        let trial = self.trial.joined();
        let pods = trial.ready_in_zones(trial.port_sets().next()?);
        // The counts miss pods if one is in no zone with capacity, or if the Service has several port sets.
        if pods.iter().sum::<u32>() != trial.ready()? {
            return None;
        }
        Some(pods)
    }

    /// The pods to add so that each zone serves itself under the ceiling, and no region is overloaded.
    pub fn pods_for_own_zones(&self) -> Option<Suggestion> {
        let pods = self.pods()?;
        let weights = self.run.weights();
        let regions = self.run.snapshot.capacity().regions();

        // First give each region enough pods, and then each zone within its region.
        let mut grown = pods.clone();
        if let Some(regions) = regions {
            let limit = self.run.settings.region_overload.or_twice_the_average();
            grown = more_for_regions(&weights, &pods, regions, limit)?;
        }
        let extra = more_for_own_zones(&weights, &grown, regions, self.run.threshold());
        // If the zones need no more pods, or too many, the pods for the regions are tried alone.
        let extra = extra.unwrap_or_else(|| vec![0; pods.len()]);
        let more = (0..pods.len()).map(|zone| grown[zone] + extra[zone] - pods[zone]);
        let more: Vec<u32> = more.collect();
        // The overload then comes from a stale hint, and not from the pods.
        if more.iter().all(|count| *count == 0) {
            return None;
        }

        let found = self.try_out(Kind::Endpoints, Pods::Add(vec![more]))?;
        if !self.keeps_ceiling(found.result()) {
            return None;
        }
        Some(found)
    }

    /// The hints of Kubernetes have no ceiling, so a trial with them can exceed it.
    fn keeps_ceiling(&self, result: Quality) -> bool {
        result.worst_overload <= self.run.threshold().as_fraction() + ROUNDING
    }

    /// Whether other pods are worth it: they keep more traffic in its zone than the decided hints, or end their overload at no loss.
    /// The planner keeps its hints for a rise within `--keep-in-zone`, so other pods might not deliver a smaller one.
    fn is_worth_pods(&self, result: Quality) -> bool {
        let rise = result.in_zone - self.decided.in_zone;
        if is_overload(self.decided.worst_overload, self.run.threshold()) {
            return rise >= -ROUNDING;
        }
        rise >= self.run.settings.keep.in_zone + MIN_CHANGE
    }

    /// The placements by the weights that are worth it, the best first.
    pub fn moves(&self) -> Vec<Suggestion> {
        // If even a perfect result is not worth it, no placement needs a plan.
        if !self.is_worth_pods(PERFECT) {
            return Vec::new();
        }
        let Some(pods) = self.pods() else {
            return Vec::new();
        };

        let mut targets = by_weights(&self.run.weights(), &pods);
        targets.retain(|target| *target != pods);
        let moves = targets
            .iter()
            .filter_map(|target| self.moved(&pods, target));
        let mut moves: Vec<Suggestion> = moves.collect();

        // Placements that concentrate pods come last. Rounding makes equal shares tie, so that
        // these keep their order.
        let rank = |it: &Suggestion| {
            let in_zone = (it.result().in_zone / ROUNDING).round();
            (it.change.concentrates(), -in_zone)
        };
        moves.sort_by(|a, b| rank(a).partial_cmp(&rank(b)).expect("no figure is NaN"));
        moves
    }

    /// Tries moving the pods. `None` unless the result keeps the ceiling and is worth it.
    fn moved(&self, from: &[u32], to: &[u32]) -> Option<Suggestion> {
        let change = Pods::Move {
            from: from.to_vec(),
            to: to.to_vec(),
        };
        if self.needs_cordoned_zone(&change) {
            return None;
        }

        let found = self.try_out(Kind::Move, change)?;
        let result = found.result();
        if !found.hints.has_hints || !self.keeps_ceiling(result) {
            return None;
        }
        // A row shows no placement that concentrates pods, so it shows no objection to one either.
        if found.change.concentrates() && found.is_rejected() {
            return None;
        }
        if !self.is_worth_pods(result) {
            return None;
        }
        Some(found)
    }

    /// An even spread in place of `moved`, with its worst result, if every result is worth it. The scheduler knows no
    /// weights.
    pub fn spread(&self, moved: &Suggestion) -> Option<Suggestion> {
        // Volumes can tie the pods of a StatefulSet to their zones, and no pod can start in a cordoned zone.
        if is_stateful(self.run) || !self.run.snapshot.capacity().facts.cordoned_zones.is_empty() {
            return None;
        }
        let pods = self.pods()?;
        let mut worst = PERFECT;
        for target in even_spreads(pods.len(), pods.iter().sum())? {
            let found = self.moved(&pods, &target)?;
            if found.is_rejected() || would_lend(self.run, &found.hints) {
                return None;
            }
            worst.worst_overload = worst.worst_overload.max(found.result().worst_overload);
            worst.in_zone = worst.in_zone.min(found.result().in_zone);
        }

        let mut spread = moved.clone();
        spread.kind = Kind::Spread;
        spread.planned.changed = worst;
        Some(spread)
    }
}
