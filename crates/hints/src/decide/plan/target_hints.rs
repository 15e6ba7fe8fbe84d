//! Picks the *target*: the hints that a Service should have if every slice may change.
//!
//! The target starts from the stored hints, but slices get it one at a time. So it must not move away while it is being
//! written, or the slices would never come to rest.
//!
//! A plan that keeps some hints can move in that way if ports have different endpoints, a duplicate is not ready, or
//! Overlap has several slices and a zone without endpoints. The fresh plan can't move. So in these cases, the target is the
//! stored hints while they are within both margins of `planner::keep`, and otherwise the fresh plan.

use super::sequence::{Start, plan};
use crate::cluster::records::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::decide::heuristics::strategy;
use crate::decide::input::endpoint_set::Backend;
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::auto::Origin;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// The hint of each member.
///
/// # Errors
/// The reason why the slices get no hints.
pub(in crate::decide) fn target(merged: &Merged<'_>) -> Result<Vec<ZoneSet>, Reason> {
    if merged.has_several_views() || may_break_a_tie(merged) {
        return stored_or_fresh(merged);
    }
    if let Some(fresh) = unfinished_fresh_plan(merged) {
        return Ok(fresh);
    }
    plan(merged, Start::Stored)
}

/// Like [`target`], for all members of the slices. Overlap can complete half-written hints to a plan that it then replaces, and
/// the slices would strip each other in turns. The fresh plan takes the place of such a target.
///
/// # Errors
/// The reason why the slices get no hints.
pub(in crate::decide) fn lasting_target(merged: &Merged<'_>) -> Result<Vec<ZoneSet>, Reason> {
    let planned = target(merged)?;
    if merged.has_several_views() || !is_half_written(merged) {
        return Ok(planned);
    }
    let capacity = merged.snapshot.capacity();
    let mut written = Vec::new();
    for (number, slice) in merged.slices.iter().enumerate() {
        let hints = merged.set.project_onto(number, &planned);
        written.push(slice.with_zone_hints(|index, _| capacity.hint_set(&hints[index])));
    }
    let written = Vec::from_iter(&written);
    let after = Merged::new(merged.snapshot, merged.zones, merged.rules, &written)?;
    if target(&after).is_ok_and(|next| next != planned) {
        return Ok(plan(merged, Start::Fresh).unwrap_or(planned));
    }
    Ok(planned)
}

/// Whether Overlap plans several slices, and a zone with traffic has no endpoint. Its tie-break has no keep margin, so
/// half-written hints could move it back and forth.
fn may_break_a_tie(merged: &Merged<'_>) -> bool {
    if !strategy(merged.rules.heuristic).breaks_ties() || merged.slices.len() < 2 {
        return false;
    }
    let mut is_empty = vec![true; merged.zones.weights.len()];
    for member in merged.set.members() {
        if let Origin::Zone(zone) = merged.zones.origin(member.zone) {
            is_empty[usize::from(zone)] = false;
        }
    }
    let mut zones = merged.zones.with_weight();
    zones.any(|zone| is_empty[usize::from(zone)])
}

/// The stored hints if they are valid and within the keep margins on every port, or else the fresh plan.
///
/// A heuristic keeps hints that suit the endpoints that it sees. With several views it sees only a part, so each write
/// could lead it to another plan. The fresh plan ignores stored hints and therefore never moves: after one round, each
/// slice has that plan or no hints, and after two, all have it.
fn stored_or_fresh(merged: &Merged<'_>) -> Result<Vec<ZoneSet>, Reason> {
    let fresh = plan(merged, Start::Fresh);
    // Equal hints are within the keep margins of the first step, but would show no demand.
    if merged.rules.is_first_step {
        return fresh;
    }
    let mut members = 0..merged.set.members().len();
    if members.any(|member| *stored(merged, member) == HintSet::Empty) {
        return fresh;
    }
    if let Ok(hints) = &fresh
        && keeps_stored(merged, hints)
    {
        return fresh;
    }

    // Planning with every hint fixed puts the stored hints through the same checks as any plan.
    let Ok(kept) = plan(merged, Start::Fixed { except: None }) else {
        return fresh;
    };
    // A stored hint that names no zone with traffic comes back empty, and naming can add zones. In both cases, the stored hints
    // are not a valid plan as they are.
    if kept.contains(&ZoneSet::EMPTY) || !keeps_stored(merged, &kept) {
        return fresh;
    }

    let is_beaten = |port: &Port<'_>| {
        let evaluate = |plan: &[ZoneSet]| {
            merged.evaluate(port.members.iter().map(|&member| (member, plan[member])))
        };
        let kept = evaluate(&kept);
        let Ok(fresh) = &fresh else {
            // Without a fresh plan, the alternative is no hints.
            return !kept.gains();
        };
        let fresh = evaluate(fresh);
        let wins_tie = strategy(merged.rules.heuristic).breaks_ties() && fresh.wins_tie(&kept);
        wins_tie
            || merged
                .rules
                .keep
                .prefers_fresh(&kept.quality(), &fresh.quality())
    };
    let mut used = merged.ports.iter().filter(|port| !port.members.is_empty());
    if used.any(is_beaten) { fresh } else { Ok(kept) }
}

/// The fresh plan, if some slices have it and others have no hints yet. The keep rules would take the endpoints of the
/// others for new pods.
///
/// Example: zones with half, a quarter and a quarter of the traffic have 9, 9 and 6 endpoints, and the fresh plan gives
/// them 12, 6 and 6. New pods serve their own zone while the overload is within `--keep-overload`, so the second of two
/// slices would stop at 11, 7 and 6.
fn unfinished_fresh_plan(merged: &Merged<'_>) -> Option<Vec<ZoneSet>> {
    if !is_half_written(merged) {
        return None;
    }
    let fresh = plan(merged, Start::Fresh).ok();
    fresh.filter(|fresh| keeps_stored(merged, fresh))
}

/// Whether some slices have hints, and others that need them have none.
fn is_half_written(merged: &Merged<'_>) -> bool {
    let is_waiting = |slice: &&SliceRecord| {
        !slice.has_zone_hints() && slice.endpoints.iter().any(EndpointRecord::is_ready)
    };
    let slices = || merged.slices.iter();
    slices().any(is_waiting) && slices().any(|slice| slice.has_zone_hints())
}

/// Whether `plan` has each member's stored hint, if it has one. Zones without traffic do not count.
fn keeps_stored(merged: &Merged<'_>, plan: &[ZoneSet]) -> bool {
    let zones = merged.zones;
    (0..).zip(plan).all(|(member, planned)| {
        let stored = stored(merged, member);
        *stored == HintSet::Empty || zones.zone_set(stored) == zones.with_traffic(planned)
    })
}

fn stored<'a>(merged: &Merged<'a>, member: usize) -> &'a HintSet {
    merged.stored(Backend::behind_all(member), None)
}
