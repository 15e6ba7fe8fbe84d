//! `/mutate`: sets the hints of a slice. It reads the cache and makes no API calls.

use super::answer::Answer;
use super::decision_log::DecisionLogEntry;
use super::review::{self, BadReview, Operation, Request};
use super::stranger::{MISSING_UID, knows_slice};
use super::warnings::warning;
use super::{probe, trigger_time, weights};
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::records::slice::{self, Manager, SliceRecord};
use crate::cluster::store::Cluster;
use crate::decide::input::stored::StoredHints;
use crate::decide::pipeline::safe_start::decide_write;
use crate::decide::pipeline::weights::WeightsAction;
use crate::decide::{Snapshot, Verdict};
use crate::patch::patch;
use crate::planner::reason::ReasonName;
use crate::settings::{Mode, Settings, Validation};

/// Answers an AdmissionReview.
///
/// # Errors
/// [`BadReview`] if the body is not a valid review. Every valid request is allowed.
///
/// # Panics
/// Only because of a bug. The caller catches the panic.
pub fn mutate(body: &[u8], cluster: &Cluster, settings: &Settings) -> Result<Answer, BadReview> {
    let request = review::parse(body)?;
    let operation = request.operation();
    let Some(object) = request.slice() else {
        return Ok(untouched(&request, "OtherKind", &[]));
    };
    // Use the request's namespace, because the object may omit it.
    let service = slice::service_in(request.namespace(), object);
    if let Some(service) = &service {
        settings.inject_panic(service);
    }

    let mut warnings = Vec::from_iter(probe::warning(&request, &settings.replica));
    let cached = Snapshot::take(cluster, service.as_deref());
    if !knows_slice(&request, cached.service().map(|it| &**it)) {
        return Ok(untouched(&request, MISSING_UID, &warnings));
    }

    let sent = SliceRecord::read(object);
    // The cache can lag behind the API server, so either version of the slice may have newer weights.
    let mut snapshot = cached
        .with_weights(sent.weights.clone())
        .with_weights(request.stored().and_then(StoredWeights::read));
    let stored = StoredHints::of(object, request.stored());
    let decision = decide_write(&mut snapshot, service.as_deref(), &sent, &stored, settings);

    let patch = match decision.mode {
        Mode::Active => {
            let old = request.stored();
            let mut patch = patch(&decision, object, old, None);
            let action = WeightsAction::of(&snapshot, &decision);
            let changes_weights = weights::apply(&mut patch, action, &request);
            if !changes_weights {
                trigger_time::restore(&mut patch, &decision, object, old, || request.no_op());
            } else if sent.manager == Manager::EndpointSliceMirroringController {
                weights::restore_order(&mut patch, &stored);
            }
            patch.finish()
        }
        Mode::Observe | Mode::Off => None,
    };

    // Without a patch, as in mode `Observe`, the sent hints stay, so the warning would be false.
    if patch.is_some() && decision.differs(&sent) && is_manual_edit(&request, &sent, settings) {
        warnings.push(warning(REPLACED));
    }

    let mut answer = Answer {
        body: review::allow(&request, patch.as_deref(), &warnings),
        operation,
        decision: decision.verdict().as_str(),
        reason: decision.reason_str(),
        log_entry: None,
        notice: None,
    };
    // A dry run stores nothing, so it must not count as the Service's last decision.
    if !request.is_dry_run()
        && let Some(state) = snapshot.service()
        && let Some(service) = service
    {
        answer.log_entry = Some(DecisionLogEntry {
            state: state.clone(),
            service,
            slice: sent.name,
            address_type: sent.address_type,
            decision,
        });
    }
    Ok(answer)
}

/// The warning for a person whose hints are overridden.
const REPLACED: &str =
    "zonewise manages the hints of this slice and overrides the hints that you sent";

/// Whether a person set hints by hand: on a new slice, or on otherwise unchanged endpoints. False if validation is off.
fn is_manual_edit(request: &Request<'_>, sent: &SliceRecord, settings: &Settings) -> bool {
    if settings.validation == Validation::Off || !request.user.is_person() {
        return false;
    }
    match request.operation() {
        Operation::Create => sent.has_zone_hints(),
        _ => request.object.changes_only_hints_of(&request.old_object),
    }
}

/// Allows the write without a patch.
fn untouched(request: &Request<'_>, reason: &'static str, warnings: &[String]) -> Answer {
    Answer {
        body: review::allow(request, None, warnings),
        operation: request.operation(),
        decision: Verdict::Untouched.as_str(),
        reason,
        log_entry: None,
        notice: None,
    }
}

/// Allows the write unchanged after [`mutate`] panicked. `None` if the body is not a valid review.
pub fn allow_untouched(body: &[u8]) -> Option<Answer> {
    let request = review::parse(body).ok()?;
    Some(Answer {
        operation: Operation::Other,
        ..untouched(&request, ReasonName::Panic.as_str(), &[])
    })
}
