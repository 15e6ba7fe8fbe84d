//! The spread of a Service, and the least one at which no move of its clients can make a pod busy.
//!
//! Under a spread `s`, no demand loads a pod above `1 / s` times the average of its region.
//!
//! Example: six pods use half of their CPU capacity on average, and all clients move to one zone. Three pods would be
//! full, and four would use 75 %. So each zone needs four, which is a spread of 66 %.

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::trials::Stripping;
use zonewise_hints::words::{at_least_of_pods, share};
use zonewise_load::would_be_nearly_busy;

use super::row::ServiceRow;
use crate::trials::command;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::QualityReport;

/// The spread of a Service: the percentage of its region's pods that serves each zone at least.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SpreadReport {
    /// The spread in force, which is the larger of `fixed` and the load loop's; 0 for none.
    pub percent: u8,
    /// `zonewise.dev/spread`; 0 if it is absent or has no effect.
    pub fixed: u8,
    /// `None` if the pods' share of their CPU capacity is unknown, if pods are busy, or if no spread can prevent that.
    pub safe: Option<SafeSpread>,
    /// Whether the spread is that of the safe start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) starting: bool,
    /// Whether the spread is the first step from equal hints, which is uneven on purpose.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) first_step: bool,
}

/// The least spread at which no move of the clients within a region can make a pod busy at the measured load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SafeSpread {
    /// The value for `zonewise.dev/spread`, rounded to whole pods.
    pub percent: u8,
    /// The planned result, once the load loop adds no spread of its own.
    #[serde(flatten)]
    pub result: QualityReport,
    /// The shell command that sets it.
    pub command: String,
}

impl SpreadReport {
    /// `None` unless the Service is opted in. `row` has the figures of `run`.
    pub(crate) fn of(run: &DryRun<'_>, row: &ServiceRow, ports_differ: bool) -> Option<Self> {
        if run.gap.is_some() {
            return None;
        }
        run.overall.params.as_ref()?;
        run.snapshot.service()?;
        let fixed = run.fixed_spread();
        let of_loop = run.learned_weights().map(|it| it.tuning());
        let of_loop = of_loop.unwrap_or_default();
        Some(Self {
            percent: fixed.max(of_loop.spread),
            fixed,
            safe: SafeSpread::of(run, row, ports_differ),
            starting: of_loop.is_start,
            first_step: run.is_at_first_step(),
        })
    }

    /// The notes of the record. The findings describe the load loop's spread, and a fixed one of 100 %.
    pub(crate) fn sentences(&self, row: &ServiceRow) -> Vec<String> {
        let mut sentences = Vec::new();
        if (1..EVEN).contains(&self.fixed) {
            sentences.push(format!(
                "Because of {SPREAD}, each zone is served by {}. No move of the clients loads a pod above {} times the \
                 average.",
                at_least_of_pods(self.fixed),
                (10_000.0 / f64::from(self.fixed)).ceil() / 100.0
            ));
        }
        if let Some(safe) = &self.safe {
            sentences.push(format!(
                "At today's load, no move of the clients can make a pod busy with {SPREAD}={}% or more. That keeps {} in \
                 zone, against {} with the present settings and {} without hints.",
                safe.percent,
                share(safe.result.in_zone_share),
                share(row.planned_in_zone),
                share(row.without_hints.in_zone_share)
            ));
        }
        sentences
    }
}

impl SafeSpread {
    fn of(run: &DryRun<'_>, row: &ServiceRow, ports_differ: bool) -> Option<Self> {
        let utilization = run.cpu.pods?;
        // The start's own spread would override any that the user sets.
        if run.snapshot.tuning().is_start {
            return None;
        }
        // A full pod uses less CPU than its traffic needs, so the mean is too low to promise anything.
        if utilization.pressure.is_some() {
            return None;
        }
        let mean = utilization.mean_fullness()?;
        let pods = row.ready_endpoints;
        // An isolation overrides every spread.
        if mean >= BUSY || pods < 2 || !run.snapshot.capacity().isolation.is_empty() {
            return None;
        }

        // Each region and each port has its own number of pods, so no rounding suits all of them.
        let has_one_count = run.snapshot.capacity().regions().is_none() && !ports_differ;
        let pods = if has_one_count { pods as u64 } else { 100 };
        let percent = least_spread(pods, |load| !would_be_nearly_busy(&utilization, load - 1.0));

        let snapshot = with_fixed_spread(run, percent)?;
        let trial = run.trial_in(&snapshot)?;
        // The heuristic ignores the value, or the Namespace has a larger one.
        if trial.policy().spread != percent {
            return None;
        }
        Some(Self {
            percent,
            result: Some(trial.settle(Stripping::Allowed)?.quality).into(),
            command: command::annotate(run.service, &format!("{SPREAD}={percent}%")),
        })
    }
}

/// The Service with a fixed spread of `percent`, once the load loop adds no spread of its own.
pub(crate) fn with_fixed_spread<'a>(run: &DryRun<'a>, percent: u8) -> Option<Snapshot<'a>> {
    let mut stored = run.snapshot.service()?.stored_weights();
    if let Some(weights) = stored {
        let tuning = Tuning {
            spread: 0,
            ..weights.tuning()
        };
        stored = Some(weights.with_tuning(tuning));
    }
    let mut service = run.record()?.clone();
    service.annotations.spread = Some(Ok(percent));
    Some(run.snapshot.with_stored(stored).with_service(service))
}

/// The percentage that gives each zone the fewest of `pods` under which the worst load is safe.
/// `is_safe` takes that load as a multiple of the average. Of the percentages that give so many
/// pods, the largest is nearest to their true share.
pub(crate) fn least_spread(pods: u64, is_safe: impl Fn(f64) -> bool) -> u8 {
    let serving = |percent: u8| (pods * u64::from(percent)).div_ceil(100);
    let is_enough = |percent: &u8| is_safe(ratio(pods, serving(*percent)));
    let least = (1..=EVEN).find(is_enough).unwrap_or(EVEN);
    let same = (least..=EVEN).take_while(|percent| serving(*percent) == serving(least));
    same.last().unwrap_or(least)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_rounded_up_to_whole_pods() {
        for (needed, pods, percent) in [
            (0.51, 6, 66),
            (0.665, 6, 66),
            (0.67, 6, 83),
            (0.5, 6, 50),
            (0.0, 6, 16),
            (0.84, 6, 100),
            (1.05, 6, 100),
            (0.601, 100, 61),
            (0.601, 1000, 61),
        ] {
            let found = least_spread(pods, |load| needed * load <= 1.0);
            assert_eq!(found, percent, "{needed} of {pods}");
        }
    }
}
