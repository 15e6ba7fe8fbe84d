//! How full the pods of a Service are if all of them share its traffic: in the sample, or at the
//! week's peak. Advice multiplies that by the load that hints would give the busiest pod.

use std::sync::Arc;

use super::assumption::with_field;
use super::caveats::{self, PodCaveat, THROTTLED};
use super::demand::Demand;
use super::history::{Peaks, Week};
use super::zoneless::require_zones;
use super::{PreviewInput, Unknown};
use crate::cluster::utilization::BUSY;
use crate::decide::Snapshot;
use crate::decide::policy::Cover;
use crate::planner::counts::ROUNDING;

/// The figures are shares of the CPU capacity of the smallest pod.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct PeakLoad {
    /// That of the average pod.
    pub mean: f64,
    /// That of the busiest pod, unless hints explain its load.
    pub busiest: f64,
    /// The part of both figures that comes from pods that are not ready.
    pub unready: f64,
    /// Whether the capacity is the pods' CPU limit.
    pub is_of_limit: bool,
    /// Whether the capacity is a guess.
    pub is_capacity_assumed: bool,
    /// Whether a whole history has raised or confirmed the figures.
    pub has_history: bool,
    /// Whether the sample counts only if a recent change was small.
    pub assumes_small_change: bool,
    /// Why the pods may have less headroom than the figures show, as sentences.
    pub caveat: Option<&'static str>,
}

impl PeakLoad {
    /// For the Service `namespace/name`.
    pub(crate) fn measure(input: &PreviewInput<'_>, name: &Arc<str>) -> Result<Self, Unknown> {
        let snapshot = Snapshot::take(input.cluster, Some(name));
        let mut slices = snapshot
            .service()
            .into_iter()
            .flat_map(|it| it.slices.iter());
        let has_hints = slices.any(|it| it.has_zone_hints());
        let measure = || Self::under_hints(input, name, has_hints);
        if Cover::of(&snapshot, name, input.settings).is_some() {
            return measure();
        }
        // Samples are read only under hints, and any hints show the same total.
        let measured = input.cluster.assuming(name, with_field, measure);
        measured.unwrap_or(Err(Unknown::Resources))
    }

    /// Whether a pod is nearly full without any hints.
    pub(crate) fn is_busy(&self) -> bool {
        self.busiest >= BUSY - ROUNDING
    }

    /// `has_real_hints` is false if the hints in the cluster are only assumed.
    fn under_hints(
        input: &PreviewInput<'_>,
        name: &str,
        has_real_hints: bool,
    ) -> Result<Self, Unknown> {
        let load = input.load(name);
        let timing = input.timing(name);
        let service = load.service(name, timing.moment.now);
        if !has_real_hints {
            require_zones(&service)?;
        }
        let demand = Demand::measure(&load, name, timing.moment)?;
        let week = Week::of(input, name, &demand);
        let has_history = week.as_ref().is_some_and(|it| it.gap.is_none());
        let mean = mean_fullness(&demand, &week.unwrap_or_default().highest);

        // Hints explain an uneven load. But a pod at its limit hides how much its clients need.
        let sampled = busiest_fullness(&demand);
        let mut busiest = mean;
        if !has_real_hints || demand.has_hot_pod || sampled >= THROTTLED {
            busiest = mean.max(sampled);
        }
        let state = service.snapshot.service();
        let is_annotated = state.is_some_and(|it| it.cpu_capacity().is_some());
        let mut containers = demand.containers.iter();
        let counts_one_thread = containers.any(|it| it.counted_capacity < it.capacity);
        let unready = unready_fullness(&demand);
        Ok(Self {
            mean: mean + unready,
            busiest: busiest + unready,
            unready,
            is_of_limit: !demand.is_capacity_assumed && !is_annotated && !counts_one_thread,
            is_capacity_assumed: demand.is_capacity_assumed,
            has_history,
            assumes_small_change: timing.assumes_small_change,
            caveat: caveats::hiding_load(&service).map(PodCaveat::message),
        })
    }
}

/// The average pod's share of the smallest capacity, once the traffic has grown to the `peaks`.
pub(super) fn mean_fullness(demand: &Demand, peaks: &Peaks) -> f64 {
    demand.highest(|container| {
        // Idle pods don't show how even the load is, so all count as the busiest one.
        let mean = if demand.is_idle {
            container.most_cores
        } else {
            container.mean_cores
        };
        // The history has only the busiest pod, so every pod may have been as busy.
        mean.max(peaks.cores(container)) / container.least_capacity
    })
}

/// The same for the busiest pod of the sample.
pub(super) fn busiest_fullness(demand: &Demand) -> f64 {
    demand.highest(|it| it.most_cores / it.least_capacity)
}

/// What each ready pod gets on top once the clients of the unready pods have moved.
pub(super) fn unready_fullness(demand: &Demand) -> f64 {
    demand.highest(|it| it.unready_cores / it.least_capacity)
}
