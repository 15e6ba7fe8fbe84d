//! Decides the hints of one slice for a write, or of all slices for an evaluation.

use std::collections::BTreeMap;

use super::decision::{Action, Decision};
use super::kept::KeptHints;
use super::safety_net::{check_return, keeps_kubernetes_hints, kubernetes_hints};
use super::steps::{plan_all, plan_one};
use crate::cluster::records::slice::{AddressType, EndpointRecord, Manager, SliceRecord};
use crate::cluster::store::ServiceState;
use crate::decide::input::siblings::{is_ignored, with_siblings};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::stored::StoredHints;
use crate::decide::input::zones::Zones;
use crate::decide::policy::{PlanParams, Policy};
use crate::decide::verdict::{NoPlan, Planned, Verdict};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;
use crate::settings::{Mode, Settings};

/// Decides the hints of the slice `sent`, for a write of that slice alone. `service` is its Service as
/// `namespace/name`, if it has one.
///
/// The plan starts from the `stored` hints and keeps as many as it can. It covers the whole Service, so use
/// [`decide_all`] instead of a loop over slices.
pub fn decide(
    snapshot: &Snapshot<'_>,
    service: Option<&str>,
    sent: &SliceRecord,
    stored: &StoredHints,
    settings: &Settings,
) -> Decision {
    let name = service.unwrap_or_default();
    let policy = Policy::of(snapshot, name, settings);
    let decision = decide_under(&policy, snapshot, service, sent, stored, settings);

    // The policy has judged only the cached hints, and this write can make the kept ones harmful.
    if let Some(Reason::InvalidAnnotation { .. }) = decision.reason
        && let Action::Keep(kept) = &decision.action
        && let Some(state) = snapshot.service()
        && let Some(slices) = state.slices.with(kept.apply(sent, stored))
    {
        let written = snapshot.with_slices(slices.iter().cloned().collect());
        let policy = Policy::of(&written, name, settings);
        return decide_under(&policy, snapshot, service, sent, stored, settings);
    }
    decision
}

fn decide_under(
    policy: &Policy,
    snapshot: &Snapshot<'_>,
    service: Option<&str>,
    sent: &SliceRecord,
    stored: &StoredHints,
    settings: &Settings,
) -> Decision {
    let plan = |state: &ServiceState, params: &PlanParams| {
        let slice = stored.apply_to(sent);
        let slices = with_siblings(state, &slice, settings);
        let terms = policy.for_slices(params, snapshot, &slices, settings);
        if keeps_kubernetes_hints(snapshot, &slices, &terms.params, policy) {
            check_return(snapshot, &slices, &terms.params)?;
            return kubernetes_hints(snapshot, sent);
        }
        plan_one(snapshot, state, &slices, &terms, settings)
    };
    decide_by(policy, snapshot, service, sent, stored, settings, plan)
}

/// Decides the hints that the Service's cached slices have once all of them are written. Returns one decision for each
/// slice, in the order of the cache. All slices share one plan.
///
/// A slice has drifted if its decision differs from its stored hints. On the way there, [`decide`] may strip it.
pub fn decide_all(
    snapshot: &Snapshot<'_>,
    service: Option<&str>,
    settings: &Settings,
) -> Vec<Decision> {
    let policy = Policy::of(snapshot, service.unwrap_or_default(), settings);
    let Some(cached) = snapshot.service() else {
        return Vec::new();
    };

    // The first slice of an address type plans for its siblings too. Their results wait here for their turn.
    let mut waiting = BTreeMap::new();
    let decisions = cached.slices.iter().map(|slice| {
        let plan = |_: &ServiceState, params: &PlanParams| {
            if !waiting.contains_key(&*slice.name) {
                let slices = with_siblings(cached, slice, settings);
                let terms = policy.for_slices(params, snapshot, &slices, settings);
                let planned = if keeps_kubernetes_hints(snapshot, &slices, &terms.params, &policy) {
                    slices
                        .iter()
                        .map(|it| kubernetes_hints(snapshot, it))
                        .collect()
                } else {
                    plan_all(snapshot, &slices, &terms, settings)
                };
                waiting.extend(slices.iter().map(|slice| &*slice.name).zip(planned));
            }
            waiting
                .remove(&*slice.name)
                .expect("a slice is among the planned slices")
        };
        let stored = &StoredHints::AsSent;
        decide_by(&policy, snapshot, service, slice, stored, settings, plan)
    });
    decisions.collect()
}

/// Runs `plan` if zonewise may hint the slice, and turns the result into a decision.
fn decide_by(
    policy: &Policy,
    snapshot: &Snapshot<'_>,
    service: Option<&str>,
    sent: &SliceRecord,
    stored: &StoredHints,
    settings: &Settings,
    plan: impl FnOnce(&ServiceState, &PlanParams) -> Planned,
) -> Decision {
    let eligibility = check_slice(service, sent, settings, policy);
    let is_eligible = eligibility.is_ok();
    let (planned, params) = match may_hint(snapshot, sent, policy, eligibility) {
        Ok((state, params)) => (plan(state, &params), Some(params)),
        Err(no_plan) => (Err(no_plan), None),
    };

    let named = planned.iter().flatten().flat_map(ZoneSet::zones);
    let capacity = snapshot.capacity.covering(named.copied()).clone();
    let (action, reason) = match planned {
        Ok(hints) => (Action::Hint(hints), None),
        Err(NoPlan { verdict, reason }) => {
            let action = match verdict {
                // No constructor of `NoPlan` gives `Hints`.
                Verdict::Hints | Verdict::Strip => Action::Strip,
                Verdict::Kept => {
                    let zones = match &params {
                        Some(params) => params.zones(&capacity),
                        None => Zones::of(&capacity, None),
                    };
                    let zone_of = |record: &EndpointRecord| snapshot.zone_of(record);
                    Action::Keep(KeptHints::of(sent, stored, &zones, zone_of))
                }
                Verdict::Untouched => Action::Leave,
            };
            (action, Some(reason))
        }
    };
    Decision {
        action,
        reason,
        params,
        mode: policy.mode,
        is_eligible,
        capacity,
    }
}

/// Like [`decide`], for a slice that is resubmitted as it is stored.
pub fn decide_stored(
    snapshot: &Snapshot<'_>,
    service: Option<&str>,
    slice: &SliceRecord,
    settings: &Settings,
) -> Decision {
    decide(snapshot, service, slice, &StoredHints::AsSent, settings)
}

/// Checks for what keeps zonewise from the slice in every mode, and under every opt-in.
fn check_slice(
    service: Option<&str>,
    slice: &SliceRecord,
    settings: &Settings,
    policy: &Policy,
) -> Result<(), NoPlan> {
    if slice.address_type == AddressType::Other {
        return Err(NoPlan::untouched(Reason::UnsupportedAddressType));
    }
    if service.is_none() {
        return Err(NoPlan::untouched(Reason::UnknownService {
            has_label: false,
        }));
    }
    if is_ignored(slice, settings) {
        let manager = slice.manager.as_str().unwrap_or_default().into();
        return Err(NoPlan::untouched(Reason::IgnoredManager { manager }));
    }
    if policy.is_reserved {
        return Err(NoPlan::untouched(Reason::ReservedService));
    }
    Ok(())
}

/// Checks that zonewise may hint the slice, whose `eligibility` comes from [`check_slice`].
/// Returns its Service and the plan parameters.
fn may_hint<'a>(
    snapshot: &'a Snapshot<'_>,
    slice: &SliceRecord,
    policy: &Policy,
    eligibility: Result<(), NoPlan>,
) -> Result<(&'a ServiceState, PlanParams), NoPlan> {
    if policy.mode == Mode::Off {
        return Err(NoPlan::untouched(Reason::ModeOff));
    }
    eligibility?;
    // The checks above need no cached Service. Until the caches sync, a Service may exist without being cached, so this check
    // comes before the lookup.
    if !snapshot.synced {
        return Err(NoPlan::kept(Reason::NotSynced));
    }
    let state = snapshot.service.as_deref();
    let known = state.filter(|state| state.service.is_some());
    let Some(state) = known else {
        return Err(NoPlan::untouched(Reason::UnknownService {
            has_label: true,
        }));
    };
    // The policy knows only the cached slices. Nothing would remove the hints from a new foreign one.
    if policy.is_covered && slice.manager != Manager::EndpointSliceController {
        return Err(NoPlan::untouched(Reason::LeftToKubernetes));
    }
    policy.params.clone().map(|params| (state, params))
}
