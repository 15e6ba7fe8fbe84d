//! Removes the hints and the weights of one slice.

use kube::Client;

use super::candidate::{Candidate, is_restored};
use super::opt_ins::{self, OptIns};
use zonewise_client::api::ApiError;
use zonewise_client::removal::{self, Removal};

/// Limits the attempts for a slice that other clients keep changing.
const MAX_ATTEMPTS: usize = 5;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum StripOutcome {
    Stripped(Removal),
    /// Another client stripped or deleted the slice, or its Service is no longer opted in.
    Skipped,
    /// The API server's response still has the hints or the weights, so a webhook restored them.
    Restored(Removal),
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum StripError {
    #[error("its Service {0} can't be read: {1}{advice}", advice = advice(.1))]
    Service(Box<str>, ApiError),
    #[error(transparent)]
    Slice(#[from] ApiError),
    #[error("{MAX_ATTEMPTS} attempts conflicted with other writes; run strip again")]
    Overwritten,
}

fn advice(error: &ApiError) -> &'static str {
    match error {
        ApiError::Forbidden(_) => "; strip needs permission to get services",
        _ => "",
    }
}

/// On a conflict, reads the slice again and retries.
pub(crate) async fn strip(
    client: &Client,
    services: &OptIns,
    candidate: &Candidate,
    dry_run: bool,
) -> Result<StripOutcome, StripError> {
    let mut reread: Option<Candidate> = None;
    for _ in 0..MAX_ATTEMPTS {
        let current = reread.as_ref().unwrap_or(candidate);
        let Candidate {
            namespace, name, ..
        } = current;
        let service = opt_ins::fetch(client, &current.service).await;
        let service =
            service.map_err(|error| StripError::Service((&*current.service).into(), error))?;
        let rule = services.rule(current, service.as_ref());
        let Some(removal) = services.removal(current, rule) else {
            return Ok(StripOutcome::Skipped);
        };

        let patched = removal.patch(client, namespace, name, dry_run).await;
        let failed = match patched {
            Ok(stored) if is_restored(&removal, &stored) => {
                return Ok(StripOutcome::Restored(removal));
            }
            Ok(_) => return Ok(StripOutcome::Stripped(removal)),
            Err(ApiError::NotFound(_)) => return Ok(StripOutcome::Skipped),
            // The patch tests the resourceVersion, so either error can mean that the slice has changed.
            Err(failed @ (ApiError::Conflict(_) | ApiError::Invalid(_))) => failed,
            Err(failed) => return Err(failed.into()),
        };

        let Some(slice) = removal::read(client, namespace, name).await? else {
            return Ok(StripOutcome::Skipped);
        };
        // The slice is unchanged, so the patch failed for a reason other than a conflict.
        if removal.matches_version(&slice) {
            return Err(failed.into());
        }
        reread = Candidate::of(&slice, services.settings());
        // The slice has changed into one that zonewise never hints.
        if reread.is_none() {
            return Ok(StripOutcome::Skipped);
        }
    }
    Err(StripError::Overwritten)
}
