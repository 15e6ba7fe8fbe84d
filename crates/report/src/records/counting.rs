//! Which part of a planned gain counts. `cost/credit.rs` turns that part into the saving.
//!
//! | the gain | counts |
//! |---|---|
//! | of hints that have narrowed | once half of the pods have been replaced, because clients may keep their connections |
//! | of a start's equal hints, also with `except=` | never |
//! | of a Service that lacks pods in a zone whose share is unknown | in the planned traffic in zone, but as no saving |

use zonewise_hints::planner::counts::ROUNDING;

use crate::trials::dry_run::DryRun;
use crate::trials::figures::{QualityReport, ServiceFigures};

/// Counts the gains of one Service.
pub(super) struct Counting<'a> {
    run: &'a DryRun<'a>,
    without_hints: Option<f64>,
}

impl<'a> Counting<'a> {
    pub(super) fn new(run: &'a DryRun<'a>, without_hints: QualityReport) -> Self {
        let without_hints = without_hints.in_zone_share;
        Self { run, without_hints }
    }

    /// Lowers the traffic in zone of the `report` to what counts. Returns the part that will count
    /// later, if there is one.
    pub(super) fn take_uncounted(&self, report: &mut QualityReport) -> Option<f64> {
        let (policy, snapshot) = (&self.run.policy, self.run.snapshot);
        let planned = report.in_zone_share?;
        let counted = policy.counted_share(snapshot, planned, self.without_hints?);
        report.in_zone_share = Some(counted);

        let uncounted = (planned - counted).min(f64::from(snapshot.unanswered()) / 100.0);
        Some(uncounted).filter(|it| *it > ROUNDING)
    }
}

/// Whether a zone has nodes but no pods, and nobody has stated its share.
///
/// Example: zones a and b have two pods each, and c has none. The pods have the same load whether
/// all clients are in c or none is. Hints keep nothing in zone in the first case, and all in the
/// second.
pub(super) fn has_unknown_share(run: &DryRun<'_>, figures: &ServiceFigures) -> bool {
    let annotations = [run.snapshot.annotations(), run.snapshot.inherited()];
    let has_callers = run.params.as_ref().is_some_and(|it| it.callers.is_some());
    if has_callers || annotations.iter().any(|it| it.zone_weights.is_some()) {
        return false;
    }
    let capacity = &figures.capacity.weights;
    let ports = figures.ports.iter();
    ports.filter(|it| !it.endpoints.is_empty()).any(|port| {
        let mut zones = capacity.iter().zip(port.located(capacity.len()));
        zones.any(|(capacity, pods)| *capacity > 0 && pods == 0)
    })
}
