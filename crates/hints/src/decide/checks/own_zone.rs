//! An endpoint behind a node port, a load balancer or an external IP keeps its own zone. So does one
//! under the [safety net](crate::decide::pipeline::safety_net).
//!
//! Calico with eBPF, and Cilium before 1.20, filter even a node's local backends by the hints. If a pod is *lent*, which is
//! hinted only for other zones while a hint names its own, its node has no backend. The node still passes the load
//! balancer's health check, so `externalTrafficPolicy: Local` loses traffic. On Calico, so does a node port that another
//! node forwards, under either policy.
//!
//! So for such a Service, Overlap follows this rule on each port: **if a ready endpoint's hint names a zone, every hinted
//! endpoint in that zone names it too.** A zone that no ready endpoint names uses all endpoints, and stays unnamed.
//!
//! Example: three equal zones with 3, 2 and 1 endpoints. Overlap would plan `a a c b b c`, which lends the third. Under the
//! rule, zone c shares that zone's endpoints instead: `a+c a+c a+c b b c`.
//!
//! The search and the checks of a plan follow the rule if [`Merged::keeps_own_zones`], and so do the hints of unready
//! endpoints and of an isolation. This module finds the stored hints that break it. Auto is exempt, because it has one zone
//! for each endpoint.

use std::collections::HashSet;

use super::not_ready::ServedByPort;
use super::overloaded::followed_hints;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::{Address, HintSet, SliceRecord};
use crate::decide::input::endpoint_set::Backend;
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::merge::merged::{Merged, Port};
use crate::decide::policy::PlanParams;
use crate::planner::zone_set::ZoneSet;
use crate::settings::Settings;

/// An endpoint whose stored hint breaks the rule, if that applies.
pub(in crate::decide) fn breach(merged: &Merged<'_>) -> Option<Address> {
    if !merged.keeps_own_zones() {
        return None;
    }
    lent_ready(merged).or_else(|| lent_unready(merged))
}

/// A ready endpoint that the hints of `slices` put at risk, whatever the heuristic. The slices have one address type.
pub fn at_risk<'a>(
    snapshot: &Snapshot<'_>,
    slices: impl Iterator<Item = &'a SliceRecord>,
    params: &PlanParams,
    settings: &Settings,
) -> Option<Address> {
    if !snapshot.is_exposed() {
        return None;
    }
    let slices: Vec<&SliceRecord> = slices.filter(|it| !is_ignored(it, settings)).collect();
    let zones = params.zones(snapshot.capacity());
    lent_ready(&Merged::new(snapshot, &zones, params.rules(settings), &slices).ok()?)
}

fn lent_ready(merged: &Merged<'_>) -> Option<Address> {
    let mut ports = merged.ports.iter();
    ports.find_map(|port| lent_on(merged, port, None))
}

/// The first ready endpoint that the [`followed_hints`] of `port` lend. Zones go by name, because a stored hint can name
/// one without weight or capacity.
pub(in crate::decide) fn lent_on(
    merged: &Merged<'_>,
    port: &Port<'_>,
    preferred: Option<usize>,
) -> Option<Address> {
    let hints = followed_hints(merged, port, preferred)?;
    let named: HashSet<&NameHash> = hints.iter().flat_map(|hint| hint.zones()).collect();
    for (&member, hint) in port.members.iter().zip(&hints) {
        if let Some(own) = own_zone(merged, member)
            && named.contains(&own)
            && !hint.zones().contains(&own)
        {
            return Some(merged.set.members()[member].record.address);
        }
    }
    None
}

/// `None` if the member's duplicates name different zones. Slices without a common port have plans of their own, and each
/// plan then follows another duplicate, so no write could repair what the other zone makes look lent.
fn own_zone(merged: &Merged<'_>, member: usize) -> Option<NameHash> {
    let records = merged.set.records_of(member);
    let mut zones = records.map(|record| merged.snapshot.zone_name_at(record.location()));
    let first = zones.next()?;
    if zones.any(|zone| zone != first) {
        return None;
    }
    first
}

/// The first unready endpoint whose hint lacks its own zone, although the stored hints of the ready ones would give it that.
///
/// It takes no new connections, so no write of another slice waits for its repair.
fn lent_unready(merged: &Merged<'_>) -> Option<Address> {
    let capacity = merged.snapshot.capacity();
    let numbers = |hint: &HintSet| capacity.zone_set(hint);
    let members = 0..merged.set.members().len();
    let stored = members.map(|member| numbers(merged.stored(Backend::behind_all(member), None)));
    let stored: Vec<ZoneSet> = stored.collect();
    // A ready endpoint without a hint turns all hints off.
    if stored.contains(&ZoneSet::EMPTY) {
        return None;
    }

    let served = ServedByPort::new(merged, &stored);
    for (index, slice) in merged.slices.iter().enumerate() {
        let mut wanted = vec![ZoneSet::EMPTY; slice.endpoints.len()];
        served.hint_not_ready(index, &mut wanted);
        for (endpoint, wanted) in slice.endpoints.iter().zip(wanted) {
            if let Some(own) = merged.snapshot.zone_of(endpoint).counted()
                && wanted.contains(own)
                && endpoint.hints != HintSet::Empty
                && !numbers(&endpoint.hints).contains(own)
            {
                return Some(endpoint.address);
            }
        }
    }
    None
}
