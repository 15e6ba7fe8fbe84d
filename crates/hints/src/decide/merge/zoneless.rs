//! Detects ready endpoints with an unknown zone and finds the cause.

use super::merged::Merged;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::{Manager, SliceRecord};
use crate::decide::heuristics::strategy;
use crate::decide::input::endpoint_set::Member;
use crate::decide::input::snapshot::{EndpointZone, Snapshot};
use crate::planner::reason::Reason;
use crate::planner::zoneless::{Cause, Zoneless};
use crate::words::MAX_LISTED;

/// Checks that the heuristic can locate the ready endpoints.
///
/// Auto and PreferZone need the zone of every endpoint, as Kubernetes does. Overlap needs only one endpoint with a
/// zone. With several regions, all heuristics need the region of every endpoint, and Overlap needs no zones.
///
/// # Errors
/// [`Reason::NoZoneSpecified`] or [`Reason::NoBetterThanNone`].
pub(in crate::decide) fn check(merged: &Merged<'_>) -> Result<(), Reason> {
    let Merged {
        snapshot,
        slices,
        set,
        ..
    } = merged;
    let has_regions = merged.zones.regions().is_some();
    let is_allowed = strategy(merged.rules.heuristic).plans_zoneless();
    let is_zoneless = |member: &&Member<'_>| match member.region {
        None if has_regions => true,
        Some(_) if is_allowed => false,
        _ => member.zone == EndpointZone::Unknown,
    };
    let zoneless = || set.members().iter().filter(is_zoneless);
    let count = zoneless().count();
    let tolerates_some = is_allowed && !has_regions;
    if count == 0 || (tolerates_some && count < set.members().len()) {
        return Ok(());
    }

    let listed = zoneless().take(MAX_LISTED);
    let mut causes = Vec::new();
    for cause in listed.clone().map(|member| cause(snapshot, slices, member)) {
        if !causes.contains(&cause) {
            causes.push(cause);
        }
    }
    let first = listed.map(|member| member.record.address.to_string().into());
    let zoneless = Zoneless {
        first: first.collect(),
        more: count.saturating_sub(MAX_LISTED),
        causes: causes.into(),
    };
    if tolerates_some {
        let zoneless = Some(Box::new(zoneless));
        return Err(Reason::NoBetterThanNone { zoneless });
    }
    Err(Reason::NoZoneSpecified(zoneless))
}

/// Why the zone or region of `member` is unknown.
fn cause(snapshot: &Snapshot<'_>, slices: &[&SliceRecord], member: &Member<'_>) -> Cause {
    let slice = slices[member.slice];
    // The zone is known, so the member can be here only for lack of a region.
    if member.zone == EndpointZone::NoCapacity {
        return Cause::UnknownRegion;
    }
    if let Some(node) = member.record.node {
        return match name_of(snapshot, node) {
            Some(node) => Cause::UnlabelledNode { node },
            None => Cause::UnknownNode,
        };
    }
    match &slice.manager {
        Manager::EndpointSliceMirroringController => Cause::Mirrored,
        manager => Cause::Slice {
            slice: slice.name.clone(),
            manager: manager.as_str().map(Into::into),
        },
    }
}

/// Looks up the name of a Node without a zone. The capacity lists every such Node in `insufficient` or `ignored`.
fn name_of(snapshot: &Snapshot<'_>, node: NameHash) -> Option<Box<str>> {
    let capacity = &snapshot.capacity().capacity;
    let ignored = capacity.ignored.iter().map(|(name, _)| name);
    let insufficient = capacity.insufficient.iter().map(|node| &node.name);
    let mut names = ignored.chain(insufficient);
    names.find(|name| NameHash::of(name) == node).cloned()
}
