//! Runs the three steps, merge, plan and project, on the slices of one address type.

use std::collections::BTreeMap;

use super::project;
use super::usable_zones::usable_zones;
use crate::cluster::records::slice::{EndpointRecord, SliceRecord};
use crate::cluster::store::ServiceState;
use crate::decide::heuristics::plan_rules::Naming;
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::ports;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::merge::groups;
use crate::decide::merge::merged::Merged;
use crate::decide::policy::{OptInSource, PlanParams, Terms};
use crate::decide::verdict::{NoPlan, Planned};
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// Plans the hints of the first of `slices` for a single write. Its siblings keep their stored hints.
pub(super) fn plan_one(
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
    let groups = groups::split(slices, terms.rules.heuristic).map_err(NoPlan::strip)?;
    let cached = state.slices.get(&slice.name);
    let changes_endpoints = cached.is_none_or(|cached| !has_same_endpoints(cached, slice));

    // `slice` is the first of `slices`, so it is in the first group.
    Merged::new(snapshot, &zones, terms.rules, &groups[0])
        .and_then(|merged| project::one(&merged, changes_endpoints))
        .map_err(|reason| without_plan(reason, &terms.params, &zones))
}

/// The result for each of `slices`, once all of them are written.
pub(super) fn plan_all(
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
    for group in groups::split(slices, terms.rules.heuristic).map_err(NoPlan::strip)? {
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
            endpoint.is_ready(),
            endpoint.terminating,
            endpoint.fails_probes(),
        )
    };
    let endpoints = one.endpoints.iter().map(facts);
    ports::are_same(one, other) && endpoints.eq(other.endpoints.iter().map(facts))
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
