//! What a threshold above the default limit would add to the saving. Only the owner of a Service
//! knows whether something other than CPU limits its pods, so no action sets one.
//!
//! Example: 2/2/1 pods keep 75 % in zone. With all traffic in zone, the lone pod gets 67 % more
//! than the average. So a threshold of 70 % adds 25 points.

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::headroom::DEFAULT_LIMIT;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::heuristic::Heuristic;

use super::overlap::OverlapTrial;
use super::savings::cost_of_all_bytes;
use super::threads::CLEARLY_MORE;
use super::verdict::{Choice, ThresholdGain};
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::lists::bypassed::bypass_caveat;

/// In percent. No proposal takes a pod above twice the average.
const HIGHEST: u8 = 100;

/// A proposal is rounded up to a multiple of this.
const UNIT: f64 = 0.05;

/// `None` unless the Service of the `choice` would keep clearly more in zone.
pub(super) fn threshold_gain(survey: &Survey<'_>, choice: &Choice) -> Option<ThresholdGain> {
    let in_zone = choice.in_zone()?.end;
    if 1.0 - in_zone < CLEARLY_MORE || !gains_from_overlap(choice) {
        return None;
    }
    let name = &choice.service;
    let weakest = choice.measure(survey)?.counted;
    let snapshot = Snapshot::take(survey.cluster, Some(name));
    let runs = survey.dry_runs(&snapshot, name);
    let trial = OverlapTrial::new(&runs);
    let even = trial.plan(EVEN)?;
    let under = |limit| trial.narrowed_under(limit, &even, snapshot.fixed_spread(), weakest);

    let higher = under(HIGHEST)?.quality;
    let gain = higher.in_zone - in_zone.max(under(DEFAULT_LIMIT)?.quality.in_zone);
    if gain < CLEARLY_MORE {
        return None;
    }
    Some(ThresholdGain {
        threshold: (higher.worst_overload / UNIT - ROUNDING).ceil() / UNIT.recip(),
        in_zone: gain,
        monthly_saving: cost_of_all_bytes(survey, name).map(|it| it * gain),
    })
}

/// Whether the Service has Overlap or gets it, and nothing speaks against less even hints.
fn gains_from_overlap(choice: &Choice) -> bool {
    let row = &choice.row;
    let has_overlap = row.heuristic.as_deref() == Some(Heuristic::Overlap.as_str())
        && row.safety_net.is_none()
        && !row.problem;
    (has_overlap || choice.verdict.action == Action::Overlap) && bypass_caveat(row).is_none()
}
