//! `/validate`: checks the annotations and hints that a person writes. It changes nothing and makes no API calls.
//!
//! Each fault causes a warning. With `--validation enforce`, a write that introduces a fault is denied. Writes by
//! system users, service accounts and nodes are not checked.

mod annotations;
mod handover;
mod isolation;
mod namespace;
mod service;
mod slice;

use super::answer::{Answer, ValidationNotice, ValidationVerdict};
use super::review::{self, BadReview, Request};
use super::warnings::warning;
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::planner::reason::ReasonName;
use crate::settings::{Mode, Settings, Validation};

/// A problem that validation found in an object.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Fault {
    /// The `reason` label in metrics.
    reason: &'static str,
    /// The message, without a final period.
    sentence: String,
    /// Whether this write introduces the fault.
    is_new: bool,
}

impl Fault {
    /// A fault that never denies a write.
    fn warning(reason: &'static str, sentence: String) -> Self {
        Self {
            reason,
            sentence,
            is_new: false,
        }
    }
}

/// Why an object is not validated, as the `reason` label in metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct SkipReason(&'static str);

/// Answers an AdmissionReview.
///
/// # Errors
/// [`BadReview`] if the body is not a valid review.
///
/// # Panics
/// Only because of a bug. The caller catches the panic.
pub fn validate(body: &[u8], cluster: &Cluster, settings: &Settings) -> Result<Answer, BadReview> {
    let request = review::parse(body)?;
    let faults = match find_faults(&request, cluster, settings) {
        Ok(faults) => faults,
        Err(SkipReason(reason)) => {
            return Ok(answer(&request, ValidationVerdict::Allowed, reason, &[]));
        }
    };

    // Only a fault that this write introduces is denied. An older one must not block unrelated edits.
    let (verdict, reason) = if settings.validation == Validation::Enforce
        && let Some(new) = faults.iter().find(|fault| fault.is_new)
    {
        (ValidationVerdict::Denied, new.reason)
    } else if let Some(first) = faults.first() {
        (ValidationVerdict::Warned, first.reason)
    } else {
        (ValidationVerdict::Allowed, "")
    };
    Ok(answer(&request, verdict, reason, &faults))
}

/// Allows the write after [`validate`] panicked. `None` if the body is not a valid review.
pub fn allow_unvalidated(body: &[u8]) -> Option<Answer> {
    let request = review::parse(body).ok()?;
    Some(answer(
        &request,
        ValidationVerdict::Allowed,
        ReasonName::Panic.as_str(),
        &[],
    ))
}

/// Validates the object by its kind, unless the write is exempt.
fn find_faults(
    request: &Request<'_>,
    cluster: &Cluster,
    settings: &Settings,
) -> Result<Vec<Fault>, SkipReason> {
    if settings.validation == Validation::Off {
        return Err(SkipReason("ValidationOff"));
    }
    if !request.user.is_person() {
        return Err(SkipReason("NotAPerson"));
    }
    if request.is_being_deleted() {
        return Err(SkipReason("BeingDeleted"));
    }

    if let Some(texts) = request.core_json("Service") {
        return service::faults(request, texts, cluster, settings);
    }
    if let Some(texts) = request.core_json("Namespace") {
        return namespace::faults(request, texts, cluster, settings);
    }
    let slice = request.slice().ok_or(SkipReason("OtherKind"))?;
    slice::faults(request, slice, cluster, settings)
}

/// Returns the reason to skip the validation of the `service`, if there is one.
fn check_applies(
    snapshot: &Snapshot<'_>,
    service: &str,
    settings: &Settings,
) -> Result<(), SkipReason> {
    settings.inject_panic(service);
    let policy = Policy::of(snapshot, service, settings);
    if policy.is_reserved {
        return Err(SkipReason(ReasonName::ReservedService.as_str()));
    }
    if policy.mode == Mode::Off {
        return Err(SkipReason(ReasonName::ModeOff.as_str()));
    }
    if !snapshot.is_synced() {
        return Err(SkipReason(ReasonName::NotSynced.as_str()));
    }
    Ok(())
}

/// Builds the response. A denial lists the new faults; existing faults remain warnings.
fn answer(
    request: &Request<'_>,
    verdict: ValidationVerdict,
    reason: &'static str,
    faults: &[Fault],
) -> Answer {
    let (refused, warned): (Vec<&Fault>, Vec<&Fault>) = faults
        .iter()
        .partition(|fault| verdict == ValidationVerdict::Denied && fault.is_new);
    let warnings = warned.iter().map(|fault| warning(&fault.sentence));
    let warnings: Vec<String> = warnings.collect();
    let body = if refused.is_empty() {
        review::allow(request, None, &warnings)
    } else {
        let message = sentences(&refused) + ENFORCED;
        review::deny(request, &message, &warnings)
    };

    let mut notice = None;
    if verdict != ValidationVerdict::Allowed && !request.is_dry_run() {
        notice = Some(ValidationNotice {
            verdict,
            user: request.user.name.to_string(),
            object: request.object_name(),
            reason,
            sentence: sentences(&faults.iter().collect::<Vec<_>>()),
        });
    }
    Answer {
        body,
        operation: request.operation(),
        decision: verdict.as_str(),
        reason,
        log_entry: None,
        notice,
    }
}

/// Appended to a denial, so that the user can find the setting behind it.
const ENFORCED: &str = " (denied because zonewise runs with --validation enforce)";

fn sentences(faults: &[&Fault]) -> String {
    let sentences: Vec<&str> = faults.iter().map(|fault| &*fault.sentence).collect();
    sentences.join("; ")
}
