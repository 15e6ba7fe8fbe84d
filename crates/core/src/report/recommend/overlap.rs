//! What Overlap would give a Service, and what makes its first hints safe.
//!
//! Without hints, the load does not show where the clients are. So the first hints must hold if all
//! of them are in the zone that the fewest pods serve. The webhook's safe start (`decide/start.rs`)
//! sees to that. A Service that does not get it needs a starting spread.
//!
//! Example: 2/2/2 pods are at 45 %. Overlap would give each zone two pods, which all clients would
//! take to 135 %. A spread of 66 % gives each zone four, which stay at 68 %.

use std::sync::Arc;

use crate::cluster::slice::SliceRecord;
use crate::decide::opt_in::AnnotationChange;
use crate::decide::start::would_start;
use crate::decide::traffic::{PortTraffic, by_port};
use crate::load::first_steps;
use crate::load::judge::fullness::{would_be_busy, would_be_nearly_busy_from};
use crate::planner::counts::ROUNDING;
use crate::planner::floor::EVEN;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::Quality;
use crate::report::input::survey::Survey;
use crate::report::preview::{FULL, PeakLoad};
use crate::report::records::spread::{least_spread, with_fixed_spread};
use crate::report::trials::dry_run::DryRun;
use crate::report::trials::trial::Stripping;

/// The hints of Overlap under one fixed spread.
#[derive(Clone)]
pub(super) struct OverlapPlan {
    /// Under the Service's weights.
    pub quality: Quality,
    /// A pod's load as a multiple of the average, if all clients are in the worst zone.
    pub crowding: f64,
    /// The ready endpoints.
    pods: u64,
    /// How many more slices Kubernetes would rewrite than with the decided hints.
    pub added_rewrites: i64,
    /// Whether the load loop would follow the clients.
    pub learns: bool,
    /// Whether the webhook would give the opted-in Service these hints as a safe start.
    starts: bool,
    /// The annotations that select Overlap.
    pub opt_in: Vec<AnnotationChange>,
}

impl OverlapPlan {
    /// Whether no move of the clients can make a pod busy.
    pub(super) fn is_safe(&self, load: &PeakLoad) -> bool {
        is_safe(load, self.crowding)
    }

    /// The traffic in zone, if the load loop would narrow a spread to this plan for pods that are
    /// at `mean` on average.
    pub(super) fn in_zone_at(&self, mean: f64) -> Option<f64> {
        if !self.learns || would_be_nearly_busy_from(mean, self.quality.worst_overload) {
            return None;
        }
        Some(self.quality.in_zone)
    }

    /// `None` if the address type gets no hints.
    fn of(run: &DryRun<'_>, spread: u8) -> Option<Self> {
        let snapshot = with_fixed_spread(run, spread)?;
        let trial = run.trial()?.in_snapshot(&snapshot);
        let trial = trial.with_heuristic(Heuristic::Overlap);
        let params = trial.params()?;
        let settled = trial.settle(Stripping::Fails)?;
        let slices: Vec<&SliceRecord> = settled.slices.iter().map(Arc::as_ref).collect();
        let ports = by_port(&snapshot, &slices, &trial.weights(&params));

        let count = run.rewrite_counter();
        let rewrites = |service, slices| i64::try_from(count(service, slices)).unwrap_or(i64::MAX);
        let service = run.record()?;
        let opt_in = run.opt_in(Heuristic::Overlap);
        let mut opted_in = service.clone();
        opt_in.apply(&mut opted_in);
        let first_write = run.snapshot.with_service(opted_in.clone());
        Some(Self {
            quality: settled.quality,
            crowding: crowding(&ports),
            pods: ports.iter().map(|it| it.endpoints.len() as u64).max()?,
            added_rewrites: rewrites(&opted_in, &settled.slices) - rewrites(service, &run.after),
            learns: params.learns(),
            starts: spread == EVEN && would_start(&first_write, run.service, run.settings),
            opt_in: opt_in.values(service),
        })
    }

    /// The worse figures of two address types, which share their annotations.
    fn with_other_type(mut self, other: &Self) -> Self {
        self.quality.in_zone = self.quality.in_zone.min(other.quality.in_zone);
        self.quality.worst_overload = other
            .quality
            .worst_overload
            .max(self.quality.worst_overload);
        self.crowding = self.crowding.max(other.crowding);
        self.starts &= other.starts;
        self.added_rewrites += other.added_rewrites;
        self
    }
}

fn crowding(ports: &[PortTraffic]) -> f64 {
    ports.iter().map(PortTraffic::crowding).fold(1.0, f64::max)
}

/// Whether a load of `crowding` times the average leaves headroom, and fills not even the busiest
/// pod.
fn is_safe(load: &PeakLoad, crowding: f64) -> bool {
    !load.is_busy()
        && !would_be_nearly_busy_from(load.mean, crowding - 1.0)
        && load.busiest * crowding < FULL
}

/// Plans one Service with Overlap.
pub(super) struct OverlapTrial<'a> {
    pub survey: &'a Survey<'a>,
    pub service: &'a str,
}

impl OverlapTrial<'_> {
    /// The plan under a `spread` in percent, once the load loop adds none of its own.
    pub(super) fn plan(&self, spread: u8) -> Option<OverlapPlan> {
        let plan = |run: &DryRun<'_>| OverlapPlan::of(run, spread);
        let plans = self.survey.by_address_type(self.service, plan);
        let plans = plans.into_iter().flatten();
        plans.reduce(|all, next| all.with_other_type(&next))
    }

    /// The hints of the webhook's safe start. `None` if the Service would get none, or if they
    /// could fill a pod.
    pub(super) fn safe_start(&self, load: &PeakLoad) -> Option<OverlapPlan> {
        // Even these hints keep traffic in its region, and all clients may be in the smallest one.
        let plan = self.plan(EVEN)?;
        if plan.starts && (plan.crowding <= 1.0 || plan.is_safe(load)) {
            return Some(plan);
        }
        None
    }

    /// The traffic in zone once the load loop has narrowed an `even` load to the `fixed` spread,
    /// for pods that are at `mean` on average. `None` if no step is safe.
    pub(super) fn in_zone_after(&self, even: &OverlapPlan, fixed: u8, mean: f64) -> Option<f64> {
        // With two pods, only the last step changes any hint.
        let steps = first_steps().filter(|it| *it > fixed);
        let mut plans = steps.chain([fixed]).filter_map(|it| self.plan(it));
        let first = plans.find(|step| {
            let gains = step.quality.in_zone > even.quality.in_zone + ROUNDING;
            gains && !would_be_busy(mean, step.crowding / even.crowding - 1.0)
        })?;
        let end = self.plan(fixed)?.in_zone_at(mean);
        Some(end.unwrap_or(first.quality.in_zone))
    }

    /// Like [`OverlapPlan::crowding`], for the hints that zonewise decides without any change.
    pub(super) fn decided_crowding(&self) -> f64 {
        let all = self.survey.by_address_type(self.service, |run| {
            let slices: Vec<&SliceRecord> = run.after.iter().map(Arc::as_ref).collect();
            crowding(&by_port(run.snapshot, &slices, &run.weights()))
        });
        all.into_iter().fold(1.0, f64::max)
    }

    /// The lowest safe spread, and its plan. `None` if only an even load would be safe.
    pub(super) fn least_safe_spread(&self, load: &PeakLoad) -> Option<(u8, OverlapPlan)> {
        let mut pods = self.plan(0)?.pods;
        let mut of_region = 1.0;
        // A spread counts the pods of a region, and all clients may be in the smallest one. No
        // rounding suits all regions.
        if self.survey.cluster.capacity().regions().is_some() {
            of_region = self.plan(EVEN)?.crowding;
            pods = 100;
        }
        let spread = least_spread(pods, |crowding| is_safe(load, of_region * crowding));
        if spread == EVEN {
            return None;
        }
        // Ports can have different pods, so only the plan itself shows that the spread is enough.
        let plan = self.plan(spread).filter(|it| it.is_safe(load))?;
        Some((spread, plan))
    }
}
