//! The key `load` of `/api/v1/summary`: the state of measuring.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use zonewise_hints::words::Keyword;
use zonewise_load::HoldReport;

use crate::samples::source::SourceError;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LoadSummary {
    pub state: LoadState,
    pub problem: Option<SourceError>,
    /// Why the cluster has no source of load, if only the defaults want one. The state is then `Off`.
    pub unavailable: Option<SourceError>,
    pub window_seconds: Option<f64>,
    /// How many Services need measuring.
    pub services: usize,
    /// How many of them had a result in their last window.
    pub measured: usize,
    /// How many Services have learned weights.
    pub learned: usize,
    pub failing_zones: Vec<FailingZone>,
    /// The lasting overloads, the worst first.
    pub overloaded: Vec<Overloaded>,
    /// The holds and pauses. Those of a failing zone come first.
    pub holds: Vec<Held>,
    /// The longest time that the usual sample of a namespace covers.
    pub sample_seconds: Option<f64>,
    /// How many Services follow their load by samples that come seldom, and have no fixed spread.
    pub with_slow_samples: usize,
    /// Those of them that have a CPU target.
    pub slow_cpu_targets: Vec<Arc<str>>,
    /// For how many of the measured Services the CPU capacity of the pods is unknown.
    pub without_capacity: usize,
    /// Why the requests and limits of some pods can't be read.
    pub capacity_problem: Option<SourceError>,
    /// The Services whose pods have been short of CPU for three windows, the fullest first.
    pub busy: Vec<BusyService>,
    /// The Services whose spread has long waited for the load to follow.
    pub staying_spreads: Vec<StayingSpread>,
    /// `None` if the replica has no timelines, as on a follower.
    pub needed_help: Option<NeededHelp>,
}

/// The Services whose traffic the loop has spread for full pods, or where some or all pods stayed busy.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NeededHelp {
    pub services: usize,
    /// A day ago, or the leader's first reading if that is later.
    pub since: Time,
    pub whole_day: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BusyService {
    pub service: Arc<str>,
    /// The share of its CPU capacity that the busiest pod uses.
    pub utilization: f64,
    /// Whether no pod has headroom, so that hints can't help.
    pub all_full: bool,
    /// A pod that stays nearly full although hints don't explain it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub full_pod: Option<NamedPod>,
    /// Whether the pods are short of CPU only by the guess that they have one thread.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub assumes_one_thread: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct StayingSpread {
    pub service: Arc<str>,
    /// A lowercase clause that also says what would end the wait.
    pub why: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NamedPod {
    pub name: Arc<str>,
    pub ready: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoadState {
    /// No Service needs measuring, or the cluster has no source.
    Off,
    /// Only the leader measures.
    Follower,
    /// The first read has not ended.
    Pending,
    Ok,
    /// The source has a problem in some namespace.
    Failing,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct FailingZone {
    pub zone: Arc<str>,
    /// The latest end of the hold.
    pub until: Time,
    pub message: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Overloaded {
    pub service: Arc<str>,
    /// In the last window.
    pub overload: f64,
    /// Whether every pod is known to have headroom.
    pub uneven: bool,
    pub follows_load: bool,
    /// Why weights that follow the load stay. Without it, they are changing.
    pub hold: Option<HoldReport>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Held {
    pub service: Arc<str>,
    pub reason: Keyword,
    pub message: String,
    /// The end of a pause.
    pub until: Option<Time>,
}
