//! `/validate`: checks the annotations and hints that a person writes. It changes nothing and makes no API calls.
//!
//! Each fault causes a warning. With `--validation enforce`, a write that introduces a fault is denied. Writes by
//! programs are not checked.

mod annotations;
mod namespace;
mod service;
mod slice;

use super::answer::{Answer, ValidationNotice, ValidationVerdict};
use super::review::{self, BadReview, Request};
use super::warnings::warning;
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::settings::{Mode, Settings, Validation};

/// A problem that validation found in an object.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Fault {
    /// Its word in metrics.
    word: &'static str,
    /// What is wrong, without a full stop.
    sentence: String,
    /// Whether this write makes it, and does not find it there.
    made_now: bool,
}

/// Why an object is not validated, as the `reason` label in metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct NotJudged(&'static str);

/// Answers an AdmissionReview.
///
/// # Errors
/// [`BadReview`] for a body that is none.
///
/// # Panics
/// Only because of a bug. The caller catches the panic.
pub fn validate(body: &[u8], cluster: &Cluster, settings: &Settings) -> Result<Answer, BadReview> {
    let request = review::parse(body)?;
    let faults = match judge(&request, cluster, settings) {
        Ok(faults) => faults,
        Err(NotJudged(reason)) => {
            return Ok(answer(&request, ValidationVerdict::Allowed, reason, &[]));
        }
    };
    let enforces = settings.validation == Validation::Enforce;
    let denying = |fault: &&Fault| enforces && fault.made_now;
    let denied = faults.iter().find(denying);
    let (verdict, first) = match denied {
        Some(fault) => (ValidationVerdict::Denied, Some(fault)),
        None if faults.is_empty() => (ValidationVerdict::Allowed, None),
        None => (ValidationVerdict::Warned, faults.first()),
    };
    let reason = first.map_or("", |fault| fault.word);
    Ok(answer(&request, verdict, reason, &faults))
}

/// The answer when judging failed in a way that should never be: allowed.
pub fn allow_unjudged(body: &[u8]) -> Option<Answer> {
    let request = review::parse(body).ok()?;
    Some(answer(&request, ValidationVerdict::Allowed, "Panic", &[]))
}

/// What is wrong with the object that is written.
fn judge(
    request: &Request<'_>,
    cluster: &Cluster,
    settings: &Settings,
) -> Result<Vec<Fault>, NotJudged> {
    if settings.validation == Validation::Off {
        return Err(NotJudged("ValidationOff"));
    }
    if !request.user.is_person() {
        return Err(NotJudged("NotAPerson"));
    }
    if request.is_of_deleted() {
        return Err(NotJudged("BeingDeleted"));
    }
    if let Some(texts) = request.core("Service") {
        return service::faults(request, texts, cluster, settings);
    }
    if let Some(texts) = request.core("Namespace") {
        return namespace::faults(texts, settings);
    }
    let slice = request.slice().ok_or(NotJudged("OtherKind"))?;
    slice::faults(request, slice, cluster, settings)
}

/// Takes a snapshot of a Service (`namespace/name`), or returns the reason to skip its validation.
fn snapshot<'a>(
    cluster: &'a Cluster,
    service: &str,
    settings: &Settings,
) -> Result<Snapshot<'a>, NotJudged> {
    settings.panic_where_asked(service);
    let snapshot = Snapshot::take(cluster, Some(service));
    let policy = Policy::of(&snapshot, service, settings);
    if policy.is_reserved {
        return Err(NotJudged("ReservedService"));
    }
    if policy.mode == Mode::Off {
        return Err(NotJudged("ModeOff"));
    }
    if !snapshot.is_synced() {
        return Err(NotJudged("NotSynced"));
    }
    Ok(snapshot)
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
        .partition(|fault| verdict == ValidationVerdict::Denied && fault.made_now);
    let warnings = warned.iter().map(|fault| warning(&fault.sentence));
    let warnings: Vec<String> = warnings.collect();
    let body = if refused.is_empty() {
        review::allow(request, None, &warnings)
    } else {
        let message = sentences(&refused) + ENFORCED;
        review::deny(request, &message, &warnings)
    };
    let is_logged = verdict != ValidationVerdict::Allowed && !request.is_dry_run();
    Answer {
        body,
        operation: request.operation(),
        decision: verdict.word(),
        reason,
        decided: None,
        notice: is_logged.then(|| ValidationNotice {
            verdict,
            user: request.user.name.to_string(),
            object: request.object_name(),
            reason,
            sentence: sentences(&faults.iter().collect::<Vec<_>>()),
        }),
    }
}

/// Whoever is refused something may want to know who decided that.
const ENFORCED: &str = " (zonewise refuses this since it runs with --validation enforce)";

fn sentences(faults: &[&Fault]) -> String {
    let sentences: Vec<&str> = faults.iter().map(|fault| &*fault.sentence).collect();
    sentences.join("; ")
}

#[cfg(test)]
mod tests;
