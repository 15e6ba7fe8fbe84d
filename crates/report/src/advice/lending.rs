//! Whether hints *lend* a pod behind a node port: they name only other zones than its own.

use std::sync::Arc;

use zonewise_hints::cluster::records::slice::{Address, SliceRecord};
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::checks::own_zone::at_risk;
use zonewise_hints::trials::Settled;

use crate::trials::dry_run::DryRun;

/// Whether the `hints` of a trial lend a pod.
pub(super) fn would_lend(run: &DryRun<'_>, hints: &Settled) -> bool {
    lent(run, &hints.slices).is_some()
}

pub(super) fn lent(run: &DryRun<'_>, slices: &[Arc<SliceRecord>]) -> Option<Address> {
    // Without a decision for each slice, the stored hints stay, and another heuristic would not change that.
    if run.is_excluded || matches!(run.overall.verdict(), Verdict::Kept | Verdict::Untouched) {
        return None;
    }
    let params = run.overall.params.as_ref()?;
    let slices = slices.iter().map(|slice| &**slice);
    at_risk(run.snapshot, slices, params, run.settings)
}
