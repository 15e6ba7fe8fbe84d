//! What Overlap would give a Service, and what makes its first hints safe.
//!
//! Without hints, the load does not show where the clients are. So the first hints must hold if all
//! of them are in the zone that the fewest pods serve. The webhook's safe start (`decide/pipeline/safe_start.rs`)
//! sees to that. A Service that does not get it gets no Overlap.
//!
//! Example: 2/2/2 pods are at 45 %. Overlap would give each zone two pods, which all clients would
//! take to 135 %. The first step, a spread of 66 %, gives each zone four, which stay at 68 %.
//!
//! The forecast follows the steps of the load loop. The first must be safe wherever the clients
//! are, and each later one under the planned load and its noise. The threshold of each follows the
//! need, up to the default limit. Under `--region-overload`, the pods
//! of the smallest region must be able to carry all traffic, because even the first hints then keep
//! traffic in its region.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::traffic::{PortTraffic, by_port};
use zonewise_hints::decide::pipeline::safe_start::{first_value, would_start};
use zonewise_hints::decide::policy::headroom::{
    DEFAULT_LIMIT, NET_TARGET, cached_ready_pods, spends_spare_cpu,
};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::settings::Settings;
use zonewise_hints::trials::Stripping;
use zonewise_load::{
    FIRST_STEPS, MARGIN, STEPS, float, step_overload, would_be_busy, would_be_nearly_busy_from,
};

use crate::preview::{FULL, PeakLoad};
use crate::records::spread::{least_spread, with_fixed_spread};
use crate::trials::dry_run::DryRun;

/// The hints of Overlap under one fixed spread.
#[derive(Clone, Copy)]
pub(super) struct OverlapPlan {
    /// In percent.
    pub spread: u8,
    /// The threshold, if the load loop has raised the default one.
    pub raised: Option<Threshold>,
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
    pub starts: bool,
}

impl OverlapPlan {
    /// Whether no move of the clients can make a pod busy.
    fn is_safe(&self, load: &PeakLoad) -> bool {
        is_safe(load, self.crowding)
    }

    /// Whether the load loop would take the step to this plan from the `present` one, if the
    /// weakest pod uses this share of its capacity with the average traffic.
    fn is_safe_step_from(&self, present: &Self, weakest: f64) -> bool {
        let growth = self.crowding / present.crowding;
        let overload = if present.spread == EVEN {
            // An even load does not show where the clients are, so all may be in one zone.
            growth - 1.0
        } else {
            // The load shows them only up to its noise, which counts more with fewer pods.
            let planned = self.quality.worst_overload;
            step_overload(planned, planned + MARGIN * growth)
        };
        let gains = self.quality.in_zone > present.quality.in_zone + ROUNDING;
        gains && !would_be_busy(weakest, overload)
    }

    /// For a `spread` of the load loop, at or above the `fixed` one. The two kinds differ only
    /// where there are regions, which the loop's spread joins. `None` if the address type gets no
    /// hints.
    fn of(run: &DryRun<'_>, spread: u8, fixed: u8, raised: Option<Threshold>) -> Option<Self> {
        let mut snapshot = with_fixed_spread(run, spread)?;
        if spread != fixed && run.snapshot.capacity().regions().is_some() {
            snapshot = with_fixed_spread(run, fixed)?;
            let tuning = Tuning {
                spread,
                ..Tuning::START
            };
            let stored = first_value(&snapshot, &run.weights())?.with_tuning(tuning);
            snapshot = snapshot.with_stored(Some(stored));
        }
        if let Some(raised) = raised {
            let mut service = snapshot.service()?.service.as_deref()?.clone();
            service.annotations.threshold = Some(Ok(raised));
            snapshot = snapshot.with_service(service);
        }
        let plan = Self::in_snapshot(run, &snapshot, spread)?;
        Some(Self { raised, ..plan })
    }

    fn in_snapshot(run: &DryRun<'_>, snapshot: &Snapshot<'_>, spread: u8) -> Option<Self> {
        let trial = run.trial_in(snapshot)?;
        let trial = trial.with_heuristic(Heuristic::Overlap);
        let params = trial.params()?;
        let settled = trial.settle(Stripping::Fails)?;
        let slices: Vec<&SliceRecord> = settled.slices.iter().map(Arc::as_ref).collect();
        let ports = by_port(snapshot, &slices, &trial.weights(&params));

        let count = run.rewrite_counter();
        let rewrites = |service, slices| i64::try_from(count(service, slices)).unwrap_or(i64::MAX);
        let service = run.record()?;
        let mut opted_in = service.clone();
        run.opt_in(Heuristic::Overlap).apply(&mut opted_in);
        let first_write = run.snapshot.with_service(opted_in.clone());
        Some(Self {
            spread,
            raised: None,
            quality: settled.quality,
            crowding: crowding(&ports),
            pods: ports.iter().map(|it| it.endpoints.len() as u64).max()?,
            added_rewrites: rewrites(&opted_in, &settled.slices) - rewrites(service, &run.after),
            learns: params.learns(),
            starts: spread == EVEN && would_start(&first_write, run.service, run.settings),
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

/// The threshold that follows the need of pods with this `fullness`, up to a `limit` in percent.
/// `None` unless it raises the default one.
pub(super) fn raised_threshold(
    snapshot: &Snapshot<'_>,
    settings: &Settings,
    fullness: f64,
    limit: u8,
) -> Option<Threshold> {
    let pods = cached_ready_pods(snapshot, settings);
    let need = Need::of(RESERVE * fullness / NET_TARGET * float(pods));
    let threshold = need.threshold(pods).min(Threshold::from_percent(limit));
    Some(threshold).filter(|it| *it > settings.threshold && spends_spare_cpu(snapshot))
}

/// A spread of the load loop, the fixed one, and the raised threshold.
type Step = (u8, u8, Option<Threshold>);

/// Plans one Service with Overlap.
pub(super) struct OverlapTrial<'a> {
    /// One for each address type.
    runs: &'a [DryRun<'a>],
    /// Several rules ask for the same plan.
    steps: RefCell<BTreeMap<Step, Option<OverlapPlan>>>,
}

impl<'a> OverlapTrial<'a> {
    pub(super) fn new(runs: &'a [DryRun<'a>]) -> Self {
        let steps = RefCell::default();
        Self { runs, steps }
    }

    /// The plan under a `spread` in percent, once the load loop adds none of its own.
    pub(super) fn plan(&self, spread: u8) -> Option<OverlapPlan> {
        self.step(spread, spread, None)
    }

    /// The plan once the load loop has narrowed its `spread` so far toward the `fixed` one.
    fn step(&self, spread: u8, fixed: u8, raised: Option<Threshold>) -> Option<OverlapPlan> {
        let plan = || {
            let runs = self.runs.iter();
            let plans = runs.filter_map(|run| OverlapPlan::of(run, spread, fixed, raised));
            plans.reduce(|all, next| all.with_other_type(&next))
        };
        let mut steps = self.steps.borrow_mut();
        *steps.entry((spread, fixed, raised)).or_insert_with(plan)
    }

    /// The hints of the webhook's safe start. `None` if the Service would get none, or if they
    /// could fill a pod. Without a `load`, only an even one is known to be safe.
    pub(super) fn safe_start(&self, load: Option<&PeakLoad>) -> Option<OverlapPlan> {
        // `--region-overload` keeps even these hints in their region, and all clients may be in one.
        let plan = self.plan(EVEN)?;
        if plan.starts && (plan.crowding <= 1.0 || load.is_some_and(|it| plan.is_safe(it))) {
            return Some(plan);
        }
        None
    }

    /// The plan once the load loop has narrowed the one `from` toward the `fixed` spread, as far as
    /// its steps are safe for the `weakest` pod, which uses that share of its capacity with the
    /// average traffic. `None` if it takes no step.
    pub(super) fn narrowed(
        &self,
        from: &OverlapPlan,
        fixed: u8,
        weakest: f64,
    ) -> Option<OverlapPlan> {
        self.narrowed_under(DEFAULT_LIMIT, from, fixed, weakest)
    }

    /// The same if the threshold follows the need up to another `limit` in percent.
    pub(super) fn narrowed_under(
        &self,
        limit: u8,
        from: &OverlapPlan,
        fixed: u8,
        weakest: f64,
    ) -> Option<OverlapPlan> {
        if !from.learns {
            return None;
        }
        let run = self.runs.first()?;
        let raised = raised_threshold(run.snapshot, run.settings, weakest, limit);
        let safe_step = |spread: u8, present: &OverlapPlan| {
            let step = self.step(spread.max(fixed), fixed, raised)?;
            let is_narrower = step.spread < present.spread;
            Some(step).filter(|it| is_narrower && it.is_safe_step_from(present, weakest))
        };

        let mut present = *from;
        if from.spread == EVEN {
            let first_steps = FIRST_STEPS.into_iter().filter(|it| *it > fixed);
            present = first_steps
                .chain([fixed])
                .find_map(|it| safe_step(it, from))?;
        }
        while let Some(step) = STEPS.iter().rev().find_map(|it| safe_step(*it, &present)) {
            present = step;
        }
        Some(present).filter(|it| it.spread < from.spread)
    }

    /// Like [`OverlapPlan::crowding`], for the hints that zonewise decides without any change.
    pub(super) fn decided_crowding(&self) -> f64 {
        let all = self.runs.iter().map(|run| {
            let slices: Vec<&SliceRecord> = run.after.iter().map(Arc::as_ref).collect();
            crowding(&by_port(run.snapshot, &slices, &run.weights()))
        });
        all.fold(1.0, f64::max)
    }

    /// The lowest safe spread. `None` if only an even load would be safe.
    pub(super) fn least_safe_spread(&self, load: &PeakLoad) -> Option<u8> {
        let mut pods = self.plan(0)?.pods;
        let mut of_region = 1.0;
        // A spread counts the pods of a region, and all clients may be in the smallest one. No
        // rounding suits all regions. Only a spread of 100 % can join them.
        if self.runs.first()?.snapshot.capacity().regions().is_some() {
            of_region = self.plan(EVEN - 1)?.crowding;
            pods = 100;
        }
        let spread = least_spread(pods, |crowding| is_safe(load, of_region * crowding));
        if spread == EVEN {
            return None;
        }
        // Ports can have different pods, so only the plan itself shows that the spread is enough.
        if !self.plan(spread)?.is_safe(load) {
            return None;
        }
        Some(spread)
    }
}
