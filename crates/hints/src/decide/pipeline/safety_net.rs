//! The safety net: a Service with `PreferSameZone` keeps Kubernetes' hints until its samples show a need for others.
//!
//! The nodes only suggest a demand, so they never count here. Until the load loop has stored the
//! measured demand and the [need](crate::cluster::metadata::need), Kubernetes' hints are the plan.
//! From then on, they are the plan while they keep each pod within the target under that demand.
//! Neither the floor of learned weights nor a keep margin displaces them, because the EndpointSlice
//! controller rewrites every slice that has other hints.
//!
//! Help only adds: a pod always serves its own zone (`checks/own_zone.rs`), so an outdated demand takes no
//! pod from a zone. It plans no busy pod that an even load avoids (`policy/headroom.rs`). Without a plan,
//! every pod serves every zone of its region. A zone without pods keeps all of them, because no
//! sample shows its share.
//!
//! Example: three zones have two pods each and send 50, 25 and 25 %, and the traffic needs three pods. The first zone needs one
//! and a half, so the hints stay. The write that removes one of its pods lets it borrow.

use crate::cluster::records::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::same_zone::{is_hinted_elsewhere, with_kubernetes_hints};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::traffic;
use crate::decide::policy::{Net, PlanParams, Policy};
use crate::decide::verdict::{NoPlan, Planned};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// Whether Kubernetes' hints are the plan for `slices`, which have one address type. `params` are those for these slices.
pub(in crate::decide) fn keeps_kubernetes_hints(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    params: &PlanParams,
    policy: &Policy,
) -> bool {
    let Some(net @ (Net::Unmeasured | Net::Measured)) = policy.net else {
        return false;
    };
    let has_spread = policy.spread > 0 || snapshot.tuning().spread > 0;
    let is_malformed = slices.iter().any(|slice| slice.malformed_field.is_some());
    if has_spread || is_malformed || is_split_by_isolation(snapshot, slices) {
        return false;
    }
    if net == Net::Unmeasured {
        return true;
    }

    let own: Vec<SliceRecord> = slices.iter().copied().map(with_kubernetes_hints).collect();
    let own = Vec::from_iter(&own);
    if DeadPods::are_in_use(snapshot, &own) {
        return false;
    }
    meets_threshold(snapshot, &own, params)
}

/// Checks that the first of `slices` may return to Kubernetes' hints while its siblings still lend
/// their pods. If not, it loses its hints, as in `project.rs`, so that they can return safely.
///
/// This can't block the return: with either result, one slice fewer lends its pods. The floor is
/// no part of the check, because Kubernetes' hints need not meet it.
pub(super) fn check_return(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    params: &PlanParams,
) -> Result<(), NoPlan> {
    let siblings = &slices[1..];
    if !ready_endpoints(siblings).any(is_hinted_elsewhere) {
        return Ok(());
    }
    let written = with_kubernetes_hints(slices[0]);
    if meets_threshold(snapshot, &[&[&written], siblings].concat(), params) {
        return Ok(());
    }
    let siblings = siblings.len();
    Err(NoPlan::strip(Reason::SiblingsOutOfStep { siblings }))
}

/// Whether the hints of `slices` load no pod so much that it needs help.
fn meets_threshold(snapshot: &Snapshot<'_>, slices: &[&SliceRecord], params: &PlanParams) -> bool {
    let weights = params.zones(snapshot.capacity()).weights;
    traffic::meets_threshold(snapshot, slices, &weights, params.threshold)
}

/// The numbers of the zones in which `slices` have no ready endpoint.
pub(super) fn zones_without_pods(snapshot: &Snapshot<'_>, slices: &[&SliceRecord]) -> Vec<usize> {
    let mut has_pods = vec![false; snapshot.capacity().weights.len()];
    for endpoint in ready_endpoints(slices) {
        if let Some(zone) = snapshot.zone_of(endpoint).counted() {
            has_pods[usize::from(zone)] = true;
        }
    }
    (0..has_pods.len())
        .filter(|zone| !has_pods[*zone])
        .collect()
}

fn ready_endpoints<'a>(slices: &[&'a SliceRecord]) -> impl Iterator<Item = &'a EndpointRecord> {
    slices.iter().copied().flat_map(SliceRecord::ready)
}

/// Whether there are ready endpoints both inside and outside the isolated zones.
pub fn is_split_by_isolation(snapshot: &Snapshot<'_>, slices: &[&SliceRecord]) -> bool {
    let capacity = snapshot.capacity();
    if capacity.isolation.is_empty() {
        return false;
    }
    let is_isolated = |endpoint: &EndpointRecord| {
        let zone = snapshot.zone_of(endpoint).counted();
        zone.is_some_and(|zone| capacity.is_isolated(zone))
    };
    ready_endpoints(slices).any(is_isolated) && !ready_endpoints(slices).all(is_isolated)
}

/// The hints that Kubernetes gives the slice. They equal those that its controller has `sent`, so its writes get no patch.
pub(super) fn kubernetes_hints(snapshot: &Snapshot<'_>, sent: &SliceRecord) -> Planned {
    let mut hints = Vec::with_capacity(sent.endpoints.len());
    for endpoint in &sent.endpoints {
        // The controller gives an unready endpoint no hint, but may leave it that for its own zone.
        if !endpoint.is_ready()
            && (endpoint.hints == HintSet::Empty || is_hinted_elsewhere(endpoint))
        {
            hints.push(ZoneSet::EMPTY);
            continue;
        }
        let own = endpoint
            .zone
            .and_then(|zone| snapshot.capacity().hint_number(zone));
        let own = own.ok_or(NoPlan::untouched(Reason::LeftToKubernetes))?;
        hints.push(ZoneSet::one(own));
    }
    Ok(hints)
}
