//! How full the pods of a Service are if all of them share its traffic: in the sample, or at the
//! week's peak. Advice multiplies that by the load that hints would give the busiest pod.
//!
//! The CPU of pods that are not ready counts as traffic, because their clients can move to the
//! ready pods. If such a pod lacks a container of the ready pods, all of its CPU counts toward that
//! container.

use std::sync::Arc;

use zonewise_hints::cluster::usage::threads::SEVERAL;
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::floor::EVEN;
use zonewise_load::{Silence, UNEVEN, pods};

use super::NoForecast;
use super::assumption::with_field;
use super::caveats::{self, PodCaveat, THROTTLED};
use super::demand::{Container, Demand};
use super::history::{Peaks, Week};
use super::zoneless::require_zones;
use crate::input::survey::Survey;
use crate::records::connections::MeanLoad;

/// The figures are shares of the CPU capacity of the smallest pod.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct PeakLoad {
    /// That of the average pod.
    pub mean: f64,
    /// The same without the guess that the pods have one thread.
    pub mean_with_threads: f64,
    /// That of the busiest pod, unless hints explain its load.
    pub busiest: f64,
    /// The one of these two figures that stands for every pod under `PreferSameZone`.
    pub counted: f64,
    /// The part of all three figures that comes from pods that are not ready.
    pub unready: f64,
    /// Whether such a pod has no sample, so that the figures lack its part.
    pub lacks_unready_sample: bool,
    /// Whether the capacity is the pods' CPU limit.
    pub is_of_limit: bool,
    /// Whether the capacity is a guess.
    pub is_capacity_assumed: bool,
    /// Whether the figures are shares of one core, although the pods may use more.
    pub assumes_one_thread: bool,
    /// Whether the pods use next to no CPU, which says nothing about their peak.
    pub is_idle: bool,
    /// Whether a whole history has raised or confirmed the figures.
    pub has_history: bool,
    /// Whether the sample counts only if a recent change was small.
    pub assumes_small_change: bool,
    /// Why the pods may have less headroom than the figures show, as sentences.
    pub caveat: Option<&'static str>,
}

impl PeakLoad {
    /// For the Service `namespace/name`.
    pub(crate) fn measure(survey: &Survey<'_>, name: &Arc<str>) -> Result<Self, NoForecast> {
        let snapshot = Snapshot::take(survey.cluster, Some(name));
        let has_hints = snapshot.slices().any(|it| it.has_zone_hints());
        let measure = |survey: &Survey<'_>| Self::under_hints(survey, name, has_hints);
        if Cover::of(&snapshot, name, survey.settings).is_some() {
            return measure(survey);
        }
        // Samples are read only under hints, and any hints show the same total.
        let measured = survey.assuming(name, with_field, measure);
        measured.unwrap_or(Err(NoForecast::Resources))
    }

    /// Whether the Service `namespace/name` can't be measured only `because` its pods have just
    /// changed. One sampled pod has then shown its signs and its limits, as a later sample would.
    pub(crate) fn awaits_sample(survey: &Survey<'_>, name: &str, because: &NoForecast) -> bool {
        let NoForecast::Load(Silence::RecentChange | Silence::Rollout) = because else {
            return false;
        };
        let load = survey.load(name);
        let service = load.service(name, survey.timing(name).moment.now);
        let all = pods(&service.snapshot);
        let mut samples = all
            .iter()
            .filter_map(|(pod, _)| service.current_sample(*pod));
        load.samples.is_cpu()
            && samples.any(|it| load.samples.resources(it).is_some())
            && caveats::hiding_load(&service).is_none()
    }

    /// Whether a pod is nearly full without any hints.
    pub(crate) fn is_busy(&self) -> bool {
        self.busiest >= BUSY - ROUNDING
    }

    pub(crate) fn mean_load(&self) -> MeanLoad {
        MeanLoad {
            least: self.mean_with_threads,
            most: self.mean,
            is_peak_unknown: self.shows_no_peak(),
        }
    }

    /// Whether the pods are idle, and no history shows their traffic.
    pub(crate) fn shows_no_peak(&self) -> bool {
        self.is_idle && !self.has_history
    }

    /// `has_real_hints` is false if the hints in the cluster are only assumed.
    fn under_hints(
        survey: &Survey<'_>,
        name: &str,
        has_real_hints: bool,
    ) -> Result<Self, NoForecast> {
        let load = survey.load(name);
        let timing = survey.timing(name);
        let service = load.service(name, timing.moment.now);
        if !has_real_hints {
            require_zones(&service)?;
        }
        let demand = Demand::measure(&load, name, timing.moment)?;
        let week = Week::of(survey, name, &demand);
        let has_history = week.as_ref().is_some_and(|it| it.gap.is_none());
        let peaks = week.unwrap_or_default().highest;
        let fullness = Fullness::of(&demand, &peaks, &|it| usable_cores(&demand, &peaks, it));
        let with_threads = Fullness::of(&demand, &peaks, &|_| f64::INFINITY);
        let assumes_one_thread = fullness.mean > with_threads.mean;

        // Hints explain an uneven load. But a pod at its limit hides how much its clients need.
        let mut busiest = fullness.mean;
        let mut counted = fullness.mean;
        let is_even = !has_real_hints || service.tuning().spread == EVEN;
        if is_even || demand.has_hot_pod || fullness.busiest >= THROTTLED {
            busiest = fullness.mean.max(fullness.busiest);
            counted = fullness.counted;
        }
        let unready = fullness.unready;
        let lacks_unready_sample = pods(&service.snapshot).iter().any(|(pod, endpoint)| {
            !endpoint.is_ready() && !endpoint.terminating && service.current_sample(*pod).is_none()
        });
        Ok(Self {
            mean: fullness.mean + unready,
            mean_with_threads: with_threads.mean + with_threads.unready,
            busiest: busiest + unready,
            counted: counted + unready,
            unready,
            lacks_unready_sample,
            is_of_limit: !demand.is_capacity_assumed && !demand.is_annotated && !assumes_one_thread,
            is_capacity_assumed: demand.is_capacity_assumed,
            assumes_one_thread,
            is_idle: demand.is_idle,
            has_history,
            assumes_small_change: timing.assumes_small_change,
            caveat: caveats::hiding_load(&service).map(PodCaveat::message),
        })
    }
}

/// The most cores that advice gives a container. One thread is full at one core, so only the
/// owner, the sample or the `peaks` can show that the rest of a limit is of use.
pub(super) fn usable_cores(demand: &Demand, peaks: &Peaks, container: &Container) -> f64 {
    let shown = match container.name {
        Some(_) => container.most_cores.max(peaks.cores(container)),
        // The pod counts as a whole, and the sum of its containers would show no threads.
        None => demand.largest_cores.max(peaks.largest_cores()),
    };
    if demand.is_annotated || demand.states_threads || shown > SEVERAL {
        return f64::INFINITY;
    }
    1.0
}

/// Shares of the smallest capacity, for the container that limits the pods most.
pub(super) struct Fullness {
    /// That of the average pod, once the traffic has grown to the peaks.
    pub mean: f64,
    /// That of the busiest pod of the sample.
    pub busiest: f64,
    /// The one of these two figures that stands for every pod.
    pub counted: f64,
    /// What each ready pod gets on top once the clients of the unready pods have moved.
    pub unready: f64,
}

impl Fullness {
    /// No container has more than its `usable` cores.
    pub(super) fn of(demand: &Demand, peaks: &Peaks, usable: &dyn Fn(&Container) -> f64) -> Self {
        let share = |cores: &dyn Fn(&Container) -> f64| {
            demand.highest(|it| cores(it) / it.least_capacity.min(usable(it)))
        };
        let busiest = share(&|it| it.most_cores);
        let mut sampled_mean = share(&|it| it.mean_cores);
        // Idle pods don't show how even the load is, so all count as the busiest one.
        if demand.is_idle {
            sampled_mean = busiest;
        }
        // The history has only the busiest pod, so every pod may have been as busy.
        let mean = sampled_mean.max(share(&|it| peaks.cores(it)));

        let mut counted = mean;
        // Noise does not explain such a pod. It may be slower, and would get the same traffic.
        if busiest > UNEVEN * sampled_mean {
            counted = mean.max(busiest);
        }
        Self {
            mean,
            busiest,
            counted,
            unready: share(&|it| it.unready_cores),
        }
    }
}
