//! Decides the hints of one slice for a write, or of all slices for an evaluation.

use std::collections::BTreeMap;

use super::decision::{Action, Decision};
use super::kept::KeptHints;
use super::project;
use super::safety_net::{
    check_return, keeps_kubernetes_hints, kubernetes_hints, zones_without_pods,
};
use crate::cluster::slice::{AddressType, EndpointRecord, Manager, SliceRecord};
use crate::cluster::store::ServiceState;
use crate::decide::heuristics::plan_rules::Naming;
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::ports;
use crate::decide::input::siblings::{is_ignored, with_siblings};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::stored::StoredHints;
use crate::decide::input::zones::Zones;
use crate::decide::merge::merged::{self, Merged};
use crate::decide::policy::{
    OptInSource, PlanParams, Policy, Terms, configured_threshold, uses_confirmed,
};
use crate::decide::verdict::{NoPlan, Planned, Verdict};
use crate::planner::capacity::MAX_ZONES;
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
    let allowed = may_hint(snapshot, service, sent, settings, policy);
    let planned = match &allowed {
        Ok((state, params)) => {
            let slice = stored.apply_to(sent);
            let slices = with_siblings(state, &slice, settings);
            let terms = policy.for_slices(params, snapshot, &slices, settings);
            if keeps_kubernetes_hints(snapshot, &slices, &terms.params, policy) {
                check_return(snapshot, &slices, &terms.params)
                    .and_then(|()| kubernetes_hints(snapshot, sent))
            } else {
                plan_one(snapshot, state, &slices, &terms, settings)
            }
        }
        Err(no_plan) => Err(no_plan.clone()),
    };
    let params = allowed.ok().map(|(_, params)| params);
    conclude(snapshot, sent, stored, policy.mode, params, planned)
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
        let allowed = may_hint(snapshot, service, slice, settings, &policy);
        let planned = match &allowed {
            Ok((state, params)) => {
                if !waiting.contains_key(&*slice.name) {
                    let slices = with_siblings(state, slice, settings);
                    let terms = policy.for_slices(params, snapshot, &slices, settings);
                    let planned =
                        if keeps_kubernetes_hints(snapshot, &slices, &terms.params, &policy) {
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
            }
            Err(no_plan) => Err(no_plan.clone()),
        };
        let params = allowed.ok().map(|(_, params)| params);
        conclude(
            snapshot,
            slice,
            &StoredHints::AsSent,
            policy.mode,
            params,
            planned,
        )
    });
    decisions.collect()
}

/// Turns the result of planning into a decision.
fn conclude(
    snapshot: &Snapshot<'_>,
    sent: &SliceRecord,
    stored: &StoredHints,
    mode: Mode,
    params: Option<PlanParams>,
    planned: Planned,
) -> Decision {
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
        mode,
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

/// Checks that zonewise may hint the slice. Returns its Service and the plan parameters.
fn may_hint<'a>(
    snapshot: &'a Snapshot<'_>,
    service: Option<&str>,
    slice: &SliceRecord,
    settings: &Settings,
    policy: &Policy,
) -> Result<(&'a ServiceState, PlanParams), NoPlan> {
    if policy.mode == Mode::Off {
        return Err(NoPlan::untouched(Reason::ModeOff));
    }
    if slice.address_type == AddressType::Other {
        return Err(NoPlan::untouched(Reason::UnsupportedAddressType));
    }
    let unknown = |has_label| NoPlan::untouched(Reason::UnknownService { has_label });
    if service.is_none() {
        return Err(unknown(false));
    }
    if is_ignored(slice, settings) {
        let manager = slice.manager.as_str().unwrap_or_default().into();
        return Err(NoPlan::untouched(Reason::IgnoredManager { manager }));
    }
    if policy.is_reserved {
        return Err(NoPlan::untouched(Reason::ReservedService));
    }
    // The checks above need no cached Service. Until the caches sync, a Service may exist without being cached, so this check
    // comes before the lookup.
    if !snapshot.synced {
        return Err(NoPlan::kept(Reason::NotSynced));
    }
    let state = snapshot.service.as_deref();
    let known = state.filter(|state| state.service.is_some());
    let state = known.ok_or_else(|| unknown(true))?;
    // The policy knows only the cached slices. Nothing would remove the hints from a new foreign one.
    if policy.is_covered_by_switch && slice.manager != Manager::EndpointSliceController {
        return Err(NoPlan::untouched(Reason::LeftToKubernetes));
    }
    policy.params.clone().map(|params| (state, params))
}

/// The plan parameters of the Service `name` (`namespace/name`); `None` if it is unknown or its policy allows no plan.
pub fn params_for(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<PlanParams> {
    snapshot.service()?.service.as_ref()?;
    Policy::of(snapshot, name, settings).params()
}

/// Plans the hints of the first of `slices` for a single write. Its siblings keep their stored hints.
fn plan_one(
    snapshot: &Snapshot<'_>,
    state: &ServiceState,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
) -> Planned {
    let slice = slices[0];
    if DeadPods::among(snapshot, slices).is_some() {
        return plan_all(snapshot, slices, terms, settings).swap_remove(0);
    }
    let zones = usable_zones(snapshot, slices, terms, settings)?;
    let groups = merged::groups(slices, terms.rules.heuristic).map_err(NoPlan::strip)?;
    let cached = state.slices.get(&slice.name);
    let changes_endpoints = cached.is_none_or(|cached| !has_same_endpoints(cached, slice));

    // `slice` is the first of `slices`, so it is in the first group.
    Merged::new(snapshot, &zones, terms.rules, &groups[0])
        .and_then(|merged| project::one(&merged, changes_endpoints))
        .map_err(|reason| without_plan(reason, &terms.params, &zones))
}

/// The result for each of `slices`, once all of them are written.
fn plan_all(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
) -> Vec<Planned> {
    let plan = |slices: &[&SliceRecord], terms: &Terms<'_>| {
        plan_groups(snapshot, slices, terms, settings)
            .unwrap_or_else(|no_plan| vec![Err(no_plan); slices.len()])
    };
    let Some(dead_pods) = DeadPods::among(snapshot, slices) else {
        return plan(slices, terms);
    };

    let marked = dead_pods.marked();
    let mut terms = terms.clone();
    terms.rules.naming = Naming::Required;
    let planned = plan(&Vec::from_iter(&marked), &terms);
    let results = slices.iter().zip(planned);
    results
        .map(|(slice, planned)| dead_pods.complete(slice, planned))
        .collect()
}

/// Plans each group of `slices` that share ports. The results are in the order of the slices.
fn plan_groups(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
) -> Result<Vec<Planned>, NoPlan> {
    let zones = usable_zones(snapshot, slices, terms, settings)?;
    let mut by_name = BTreeMap::new();
    for group in merged::groups(slices, terms.rules.heuristic).map_err(NoPlan::strip)? {
        let merged = Merged::new(snapshot, &zones, terms.rules, &group);
        let planned = match merged.and_then(|merged| project::all(&merged)) {
            Ok(hints) => hints.into_iter().map(Ok).collect(),
            Err(reason) => vec![Err(without_plan(reason, &terms.params, &zones)); group.len()],
        };
        by_name.extend(group.iter().map(|slice| &*slice.name).zip(planned));
    }
    let results = slices
        .iter()
        .filter_map(|slice| by_name.remove(&*slice.name));
    Ok(results.collect())
}

/// Whether two versions of a slice are the same to a plan, apart from their hints.
fn has_same_endpoints(one: &SliceRecord, other: &SliceRecord) -> bool {
    let facts = |endpoint: &EndpointRecord| {
        (
            endpoint.address,
            endpoint.zone,
            endpoint.node,
            endpoint.ready,
            endpoint.terminating,
            endpoint.fails_probes(),
        )
    };
    let endpoints = one.endpoints.iter().map(facts);
    ports::are_same(one, other) && endpoints.eq(other.endpoints.iter().map(facts))
}

/// The weighted zones, if they and `slices` allow a plan.
pub(in crate::decide) fn usable_zones<'a>(
    snapshot: &'a Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
) -> Result<Zones<'a>, NoPlan> {
    let params = &*terms.params;
    let spread = terms.spread;
    // A malformed slice has unknown endpoints, so no plan for its siblings could be trusted either.
    for slice in slices {
        if let Some(field) = slice.malformed_field {
            return Err(NoPlan::kept(Reason::UnreadableObject {
                kind: "EndpointSlice",
                name: slice.name.clone(),
                field,
            }));
        }
    }

    // An isolation needs hints despite an obstacle in the capacity.
    let capacity = &snapshot.capacity.capacity;
    // With one zone, there is no other to keep out. Above `MAX_ZONES`, no Service gets hints.
    let can_isolate = (2..=MAX_ZONES).contains(&capacity.zones.len());
    let is_isolating = can_isolate && !snapshot.capacity.isolation.is_empty();
    if !is_isolating && let Some(reason) = terms.rules.obstacle_in(capacity) {
        return Err(NoPlan::strip(reason));
    }

    let zones = params.zones(&snapshot.capacity);
    if zones.weights.iter().all(|weight| *weight == 0) {
        return Err(NoPlan::strip(Reason::WeighedZonesWithoutCapacity));
    }
    // Learned weights describe the past, so a floor limits the overload when clients move. A raised threshold must not
    // lower it.
    if let Some(stored) = &snapshot.weights
        && params.has_learned(stored)
    {
        let threshold = configured_threshold(snapshot, settings);
        let tuning = stored.tuning();
        let mut zones = zones.with_floor(threshold, spread.max(tuning.spread));
        if terms.rules.is_help {
            for zone in zones_without_pods(snapshot, slices) {
                zones.floor.raise_to_all(zone);
            }
        }
        // A fixed spread promises a bound for every zone, and an isolation needs the endpoints of all other zones.
        if spread == 0 && !is_isolating {
            zones.unlent = tuning
                .unlent
                .and_then(|zone| snapshot.capacity.zone_number(zone));
        }
        return Ok(zones);
    }
    // So do confirmed weights, once the capacity has changed.
    if uses_confirmed(params, snapshot) {
        return Ok(zones.with_floor(params.threshold, spread));
    }
    Ok(zones.with_spread(spread))
}

/// Strips the slice, but keeps Kubernetes' hints if they are at least as good as zonewise's plan. Does so only in a
/// single-region cluster, because Kubernetes' hints could send traffic across regions, and not under a spread, which they
/// ignore.
fn without_plan(reason: Reason, params: &PlanParams, zones: &Zones<'_>) -> NoPlan {
    let is_left = matches!(reason, Reason::NoBetterThanNone { .. })
        && params.source == OptInSource::TrafficDistribution
        && zones.regions().is_none()
        && !zones.floor.has_spread();
    if is_left {
        return NoPlan::untouched(reason);
    }
    NoPlan::strip(reason)
}
