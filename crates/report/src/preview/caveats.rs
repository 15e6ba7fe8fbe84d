//! What can make a Service look safer in the preview than it is.

use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::metadata::annotations::Annotations;
use zonewise_hints::cluster::records::service::{HintsUnused, TrafficDistribution};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::decide::policy::net::has_unknown_opt_in;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::settings::Settings;
use zonewise_load::{CachedService, PodHistory, assess, pods};

use super::demand::{Demand, Routes};
use super::history::Peaks;
use super::{FULL, LossForecast, Risk};

/// A reason to distrust what the preview says about a Service, or that it omits one.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Caveat {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// One or more sentences, or a lowercase clause for a caveat or a cause.
    pub message: String,
    /// Whether it says why hints may not move the traffic.
    #[serde(rename = "isDoubt")]
    pub is_about_traffic: bool,
}

impl Caveat {
    pub(super) fn new(service: &Arc<str>, message: &str) -> Self {
        Self {
            service: service.clone(),
            message: message.into(),
            is_about_traffic: false,
        }
    }

    /// `clause` keeps the words that the list has for the caveat.
    pub(super) fn on_traffic(service: &Arc<str>, clause: &str) -> Self {
        Self {
            is_about_traffic: true,
            ..Self::new(service, clause)
        }
    }
}

/// The sample of a throttled pod can be a little below its limit.
pub(super) const THROTTLED: f64 = 0.97;

const MISTYPED: &str = "An annotation is invalid. It is ignored, or excludes the Service if it is \
                        zonewise.dev/safety-net. --fail-on invalid names it.";
const UNKNOWN_OPT_IN: &str = "The safety net does not cover a Service with an unknown heuristic \
                              or topology-mode. If that is a typo, --fail-on invalid names it.";
const ABOVE_LIMIT: &str = "zonewise.dev/cpu-capacity is above the CPU limit or the node, so the pods are fuller than shown.";
const MIXED_LIMITS: &str =
    "The pods differ in their CPU limit or their node, so the smaller ones fill sooner than shown.";
const IGNORED_CONTAINER: &str = "The figures omit a container that is near its limit or above its \
                                 request in most pods. If requests pass through it, give it more CPU.";
const FULL_NOW: &str = "A pod is full now, so the forecasts are lower bounds.";
const FULL_AT_PEAK: &str = "A pod was full at the peak, so that forecast is a lower bound.";
const TOO_FEW_AT_PEAK: &str = "At the peak, a loss leaves too few pods even with the net.";
const ONE_THREAD: &str = "The net would lend early, in case the pods have one thread. If they can \
                          use several cores, set zonewise.dev/cpu-capacity.";

/// Why kube-proxy ignores the `PreferSameZone` of a Service, if it has that.
pub(super) fn without_effect(snapshot: &Snapshot<'_>) -> Option<&'static str> {
    let service = snapshot.service()?.service.as_deref()?;
    if service.traffic_distribution != Some(TrafficDistribution::SameZone) {
        return None;
    }
    Some(match service.hints_unused? {
        HintsUnused::Headless => "no cluster IP",
        HintsUnused::OtherServiceProxy => "not served by kube-proxy",
        HintsUnused::InternalTrafficPolicyLocal => "internalTrafficPolicy: Local",
    })
}

pub(super) fn of_forecast(forecast: &LossForecast) -> Vec<&'static str> {
    let mut caveats = Vec::new();
    if forecast.fullest_now >= THROTTLED {
        caveats.push(FULL_NOW);
    }
    if forecast.lends_for_thread {
        caveats.push(ONE_THREAD);
    }
    caveats
}

pub(super) fn of_peaks(
    forecast: &LossForecast,
    demand: &Demand,
    peaks: &Peaks,
) -> Vec<&'static str> {
    let mut caveats = Vec::new();
    if forecast.fullest_now < THROTTLED
        && demand.highest(|it| peaks.cores(it) / it.capacity) >= THROTTLED
    {
        caveats.push(FULL_AT_PEAK);
    }
    // No hints do better than an even load.
    let even = Routes::Even {
        pods: forecast.pods.values().sum::<usize>() - 1,
    };
    if forecast.risk != Risk::NeedsPods
        && demand.highest(|it| even.cores_at_peak(it, peaks.cores(it)) / it.capacity) >= FULL
    {
        caveats.push(TOO_FEW_AT_PEAK);
    }
    caveats
}

/// Also applies to a Service that the net does not cover, because a typo can be the cause of that.
pub(super) fn of_annotations(
    cluster: &Cluster,
    name: &str,
    settings: &Settings,
) -> Option<&'static str> {
    let snapshot = Snapshot::take(cluster, Some(name));
    let service = snapshot.service()?.service.as_deref()?;
    if service.traffic_distribution != Some(TrafficDistribution::SameZone) {
        return None;
    }
    let is_covered = Cover::of(&snapshot, name, settings).is_some();
    if !is_covered && has_unknown_opt_in(service, snapshot.namespace(), settings) {
        return Some(UNKNOWN_OPT_IN);
    }

    let is_mistyped = |it: &Annotations| {
        let has_bad_size =
            matches!(it.cpu_capacity, Some(Err(_))) || matches!(it.cpu_target, Some(Err(_)));
        if is_covered {
            return has_bad_size || matches!(it.spread, Some(Err(_)));
        }
        matches!(it.safety_net, Some(Err(_)))
    };
    if is_mistyped(snapshot.annotations()) || is_mistyped(snapshot.inherited()) {
        return Some(MISTYPED);
    }
    None
}

/// Why pods can have less headroom than a forecast shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PodCaveat {
    AboveLimit,
    MixedLimits,
    IgnoredContainer,
}

impl PodCaveat {
    pub(super) fn message(self) -> &'static str {
        match self {
            Self::AboveLimit => ABOVE_LIMIT,
            Self::MixedLimits => MIXED_LIMITS,
            Self::IgnoredContainer => IGNORED_CONTAINER,
        }
    }
}

/// The first caveat that hides load even if the smallest pod stands for all.
pub(super) fn hiding_load(service: &CachedService<'_>) -> Option<PodCaveat> {
    let mut all = of_pods(service).into_iter();
    all.find(|it| *it != PodCaveat::MixedLimits)
}

pub(super) fn of_pods(service: &CachedService<'_>) -> Vec<PodCaveat> {
    let limit_of = |pod, endpoint| {
        let resources = service.samples().resources(service.current_sample(pod)?)?;
        let Some(limit) = resources.limit() else {
            return Some(f64::INFINITY);
        };
        let node = service.snapshot.cores_of_node(endpoint);
        Some(limit.min(node.unwrap_or(limit)))
    };
    let all = pods(&service.snapshot);
    let limits = all
        .iter()
        .filter_map(|(pod, endpoint)| limit_of(*pod, *endpoint));
    let least = limits.clone().fold(f64::INFINITY, f64::min);

    let mut caveats = Vec::new();
    if let Some(annotated) = service.snapshot.service().and_then(|it| it.cpu_capacity()) {
        if annotated > least + ROUNDING {
            caveats.push(PodCaveat::AboveLimit);
        }
    } else if limits.fold(0.0, f64::max) > least + ROUNDING {
        caveats.push(PodCaveat::MixedLimits);
    }

    let assessment = assess(service, &PodHistory::default(), &[], None);
    if assessment.is_some_and(|it| !it.ignored.is_empty()) {
        caveats.push(PodCaveat::IgnoredContainer);
    }
    caveats
}
