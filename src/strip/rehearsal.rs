//! Finds out with dry runs whether stripping can work.

use kube::Client;

use super::opt_ins::OptIns;
use super::selection::StripPlan;
use super::write::{self, StripOutcome};

const MAX_DRY_RUNS: usize = 10;

pub(crate) enum RehearsalFailure {
    /// A webhook restores the hints of this slice.
    Restored(String),
    /// The error of each slice.
    AllFail(Vec<String>),
}

/// Stops at the first dry run that writes. If a dry run fails, tries the next slice.
pub(crate) async fn rehearse(
    client: &Client,
    services: &OptIns,
    plan: &StripPlan,
) -> Result<(), RehearsalFailure> {
    let mut failed = Vec::new();
    // Slices with hints go first. One that has only weights may belong to a Service that the webhook leaves alone.
    let mut candidates: Vec<_> = plan.candidates.iter().collect();
    candidates.sort_by_key(|candidate| candidate.hints.is_none());
    for candidate in candidates.into_iter().take(MAX_DRY_RUNS) {
        match write::strip(client, services, candidate, true).await {
            Ok(StripOutcome::Skipped) => {}
            Ok(StripOutcome::Stripped(_)) => return Ok(()),
            Ok(StripOutcome::Restored(_)) => {
                return Err(RehearsalFailure::Restored(candidate.full_name()));
            }
            Err(why) => failed.push(format!("{}: {why}", candidate.full_name())),
        }
    }

    // With more candidates than dry runs, the untried ones may still work.
    if failed.len() == plan.candidates.len() {
        return Err(RehearsalFailure::AllFail(failed));
    }
    Ok(())
}
