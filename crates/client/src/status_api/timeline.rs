//! The key `timeline` of `/api/v1/services/{namespace}/{name}`: what the leader has measured and done in the last day.
//!
//! CPU is a fraction of a pod's capacity.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use zonewise_hints::words::Keyword;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TimelineReport {
    /// When this leader began to measure the Service.
    pub since: Time,
    /// The length of each point.
    pub step_seconds: u32,
    /// The oldest first. A step without a reading has no point.
    pub points: Vec<TimelinePoint>,
    /// Always true: a point's `mean_cpu` comes from the sample of its peak.
    pub same_sample: bool,
    /// When the Service last [needed help](super::load::NeededHelp).
    pub needed_help: Option<Time>,
    /// The loop's last changes, the newest first.
    pub changes: Vec<ChangeReport>,
    /// That of the busiest pod in the last reading.
    pub cpu: Option<f64>,
    /// `None` under the usual plan.
    pub spread: Option<PresentSpread>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TimelinePoint {
    /// The start of the step.
    pub time: Time,
    /// The lowest planned share under the stored hints.
    pub in_zone_share: Option<f64>,
    /// That of the average pod, in the sample that has `peak_cpu`.
    pub mean_cpu: Option<f64>,
    /// That of the busiest pod in any reading.
    pub peak_cpu: Option<f64>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChangeReport {
    pub time: Time,
    /// A name such as `Busy`.
    pub cause: Keyword,
    /// Whether it spread the traffic for pods that were full.
    pub help: bool,
    /// The pod that led to the change, if one did.
    pub pod: Option<String>,
    pub cpu: Option<f64>,
    /// The least share of the pods that serves each zone after the change; 0 under the usual plan.
    pub spread: f64,
    /// All of that, as sentences.
    pub message: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PresentSpread {
    /// The least share of the pods that serves each zone.
    pub share: f64,
    pub since: Time,
    /// Why the spread stays and what would end it, as a lowercase clause. `None` until the next reading after a change.
    pub why: Option<String>,
    /// Whether the spread belongs to the Service's safe start.
    pub starting: bool,
}
