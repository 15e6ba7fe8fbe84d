//! Reports the measured load of a Service.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_files::Problem;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::words;
use zonewise_hints::words::Keyword;
use zonewise_load::{Fit, HoldReport, OverloadLimit, ServiceLoad, Silence};

use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;
use crate::trials::gaps;

/// The measured load of a Service under its stored hints. All of its address types have the same figures.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredReport {
    /// The busiest pod's load above the mean of its region.
    pub worst_overload: Option<f64>,
    /// Each zone's share of the demand; `None` if the load says nothing about zones.
    pub weights: Option<Shares>,
    /// The name of the busiest pod.
    pub hottest_pod: Option<Box<str>>,
    /// Why a figure is missing, as a lowercase clause.
    pub why: Option<Box<str>>,
    /// The name of that reason, such as `NoHints`.
    pub reason: Option<Keyword>,
    /// Whether `worst_overload` exceeds the threshold by more than [`MARGIN`](zonewise_load::MARGIN).
    /// Under the safety net, whether a pod is nearly full, if the pods' CPU capacity is known.
    pub overloaded: bool,
    /// How many pods the demand leaves out, because they are far busier than all others with the same hints.
    pub outliers: usize,
    /// Whether the samples were read once.
    pub one_sample: bool,
    /// Why weights that follow the load stay as they are.
    pub hold: Option<Box<HoldReport>>,
    /// Only in a full record that has `worst_overload`.
    #[serde(flatten)]
    pub details: Option<Box<MeasuredDetails>>,
}

/// The measured figures that a row omits.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredDetails {
    /// The zones with capacity.
    pub zones: Vec<MeasuredZone>,
    /// How far the sample of the hottest pod exceeds the mean of the samples in its region.
    pub hottest_overload: f64,
    /// Whether the hottest pod is one of the outliers.
    pub hottest_is_outlier: bool,
    /// The end of the oldest sample, in RFC 3339.
    pub sampled_at: String,
    /// The hottest pod and the outliers, as sentences.
    pub message: String,
}

/// The planned and the measured figures of a zone, both with the stored hints.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredZone {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// The zone's share of the weights.
    pub planned_share: Option<f64>,
    /// Its share of the demand; `None` if the load says nothing about zones.
    pub share: Option<f64>,
    /// How far the busiest pod that serves the zone would be above the mean, if the weights were right.
    pub planned_overload: Option<f64>,
    /// How far the load of that pod is above the mean.
    pub overload: f64,
}

/// The report on a Service's load, and the fit behind its figures.
pub(crate) struct Measured {
    pub report: MeasuredReport,
    pub fit: Option<Fit>,
    /// The zone whose load fell far below that of the others.
    pub failing_zone: Option<Arc<str>>,
}

impl Measured {
    pub fn new(run: &DryRun<'_>, load: ServiceLoad) -> Self {
        // The load of a Service can be measured without the slices of its callers.
        let Some(gap) = run.missing.filter(|gap| *gap != Problem::NoCallerSlices) else {
            let limit = OverloadLimit::of(
                run.snapshot,
                run.service,
                run.settings,
                run.threshold(),
                run.cpu.pods,
            );
            return Self {
                report: MeasuredReport::new(&load, limit),
                failing_zone: load.failing_zone().cloned(),
                fit: load.measurement.ok(),
            };
        };
        let reason: &str = ReasonName::IncompleteInput.into();
        let report = MeasuredReport {
            why: Some(gaps::brief(gap).into()),
            reason: Some(reason.into()),
            one_sample: load.is_one_sample,
            ..MeasuredReport::default()
        };
        Self {
            report,
            fit: None,
            failing_zone: None,
        }
    }
}

impl MeasuredDetails {
    /// `now` has the figures of the stored hints. `is_doubtful` if the sample shows an overload that may not last.
    pub(crate) fn new(fit: &Fit, now: &ServiceFigures, is_doubtful: bool) -> Self {
        let mut message = about_pods(fit);
        if is_doubtful {
            message += " One sample can't tell uneven clients from failing pods, one busy connection or idle CPU.";
        }

        // A pod's load is not split by port, so the first port group with ready endpoints supplies the planned figures.
        let ports = now.ports().into_iter().find(|it| it.ready_endpoints > 0);
        let planned = ports.map_or_default(|ports| ports.zones);
        let zones = fit.zones.iter().enumerate().map(|(index, zone)| {
            // The leader's last window can be older than the capacity.
            let planned = planned.get(index).filter(|it| it.name == zone.name);
            MeasuredZone {
                name: zone.name.clone(),
                planned_share: planned.map(|it| it.share),
                share: if fit.reveals_demand {
                    Some(zone.share)
                } else {
                    None
                },
                planned_overload: planned.and_then(|it| it.overload),
                overload: zone.overload,
            }
        });
        Self {
            zones: zones.collect(),
            hottest_overload: fit.hottest.overload,
            hottest_is_outlier: fit.hottest.is_outlier,
            sampled_at: fit.sampled_at.to_string(),
            message,
        }
    }
}

/// Names the busiest pod, and explains the outliers if there are any.
fn about_pods(fit: &Fit) -> String {
    let busiest = format!("The busiest pod is {}.", fit.hottest.name);
    if fit.outliers == 0 {
        return busiest;
    }
    let outliers = match (fit.hottest.is_outlier, fit.outliers) {
        (true, 1) => "It is".into(),
        (true, all) => format!("It and {} are", words::count(all - 1, "other pod")),
        (false, 1) => "Another pod is".into(),
        (false, all) => format!("{all} other pods are"),
    };
    format!(
        "{busiest} {outliers} far above all pods with the same hints, as with a leader or one gRPC connection. Hints can't \
         help such a pod, so the demand leaves it out."
    )
}

/// Zones with their shares, from 0 to 1. In JSON, this is an object. A map would take four times the memory.
#[derive(Debug, Clone, PartialEq)]
pub struct Shares(pub Box<[(Arc<str>, f64)]>);

impl Serialize for Shares {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(zone, share)| (zone, share)))
    }
}

impl<'de> Deserialize<'de> for Shares {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let zones = std::collections::BTreeMap::deserialize(deserializer)?;
        Ok(Self(zones.into_iter().collect()))
    }
}

impl MeasuredReport {
    /// Reports the figures that `load` has, and why the others are missing.
    pub(crate) fn new(load: &ServiceLoad, limit: OverloadLimit) -> Self {
        let mut report = Self {
            one_sample: load.is_one_sample,
            hold: load.hold.as_ref().map(|it| it.report().into()),
            ..Self::default()
        };

        let fit = match &load.measurement {
            Ok(fit) => fit,
            Err(silence) => {
                report.why = Some(silence.to_string().into());
                report.reason = Some(silence.as_str().into());
                return report;
            }
        };
        if fit.reveals_demand {
            let shares = fit.zones.iter().map(|zone| (zone.name.clone(), zone.share));
            report.weights = Some(Shares(shares.collect()));
        } else {
            let (reason, why) = why_no_demand(fit);
            report.reason = Some(reason.into());
            report.why = Some(why.into());
        }
        Self {
            worst_overload: Some(fit.worst_overload),
            hottest_pod: Some(fit.hottest.name.clone()),
            overloaded: limit.is_exceeded_by(fit),
            outliers: fit.outliers,
            ..report
        }
    }
}

/// The name of the reason for which a fit reveals no demand, and that reason as a lowercase clause.
fn why_no_demand(fit: &Fit) -> (&'static str, String) {
    // Under equal hints and under the first step, the clients of every zone use the busiest pod.
    if fit.zones.iter().all(|it| it.overload >= fit.worst_overload) {
        let why = "the zones share all or most pods, so the load says nothing about zones";
        return ("SameHints", why.into());
    }
    if fit.outliers > 0 {
        let uneven = Silence::UnevenPeers;
        return (uneven.as_str(), uneven.to_string());
    }
    ("NotFollowed", "the load does not follow the hints".into())
}
