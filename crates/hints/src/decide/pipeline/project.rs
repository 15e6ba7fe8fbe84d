//! Projects a plan onto one slice, and checks that this single write is safe.
//!
//! A request can't change the other slices. So the webhook uses the first option that is safe next to their stored hints
//! (`checks/limits.rs`):
//!
//! 1. If the write changes endpoints, or the stored hints are unsafe: a *repair*, which is a plan with the siblings' hints
//!    fixed. So one pod change does not strip a Service.
//! 2. This slice's part of the target.
//! 3. No hints (`SiblingsOutOfStep`). kube-proxy then ignores all hints, so the other slices can change safely. If this
//!    slice has no ready endpoint, the other hints stay in force, and may be a [breach](crate::decide::repair::breach).
//!
//! The leader then writes the slices that differ from the target. Those that can keep hints go first, and those without
//! hints go last (`repair/drift.rs`).
//!
//! Example: two equal zones. One slice has two endpoints in zone a with the hints `b b`, and another has two in zone b
//! with `a a`. The target is `a a` and `b b`, but after either write alone, no endpoint would serve one zone:
//!
//! | write | first slice | second slice | kube-proxy uses |
//! |---|---|---|---|
//! | | `b b` | `a a` | the hints |
//! | first slice | `- -` | `a a` | all endpoints |
//! | second slice | `- -` | `b b` | all endpoints |
//! | first slice | `a a` | `b b` | the hints |

use crate::cluster::records::slice::SliceRecord;
use crate::decide::checks::limits::{self, Write};
use crate::decide::checks::not_ready::ServedByPort;
use crate::decide::checks::{overloaded, own_zone};
use crate::decide::merge::merged::Merged;
use crate::decide::plan::isolation::Isolated;
use crate::decide::plan::sequence::{Start, plan};
use crate::decide::plan::target_hints::lasting_target;
use crate::planner::auto::Origin;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// The index of the request's slice.
const SENT: usize = 0;

/// The hints of each endpoint of the first slice, for a write of that slice alone.
///
/// A write that changes endpoints, or finds unsafe hints, first tries to repair its own slice. One pod change then
/// rarely touches other slices. Any other write moves toward the target.
///
/// # Errors
/// The reason why the slice gets no hints.
pub(super) fn one(merged: &Merged<'_>, changes_endpoints: bool) -> Result<Vec<ZoneSet>, Reason> {
    if let Some(isolated) = Isolated::plan(merged) {
        return one_isolated(merged, &isolated, changes_endpoints);
    }
    check_capacity(merged)?;

    let has_siblings = merged.slices.len() > 1;
    let is_safe_as_stored = || {
        let mut ports = merged.ports_of(SENT);
        ports.all(|port| limits::holds(merged, port, Write::Nothing))
    };
    if has_siblings
        && (changes_endpoints || !is_safe_as_stored())
        && let Ok(repair) = plan(merged, Start::Fixed { except: Some(SENT) })
        && let Some(hints) = if_safe(merged, &repair)
    {
        return Ok(hints);
    }

    let target = lasting_target(merged).map_err(|reason| refusal(merged, reason, Some(SENT)))?;
    // The only slice gets the whole target in one write, and planning has already checked that.
    if !has_siblings {
        return Ok(ServedByPort::new(merged, &target).project_onto(SENT));
    }
    if_safe(merged, &target).ok_or(Reason::SiblingsOutOfStep {
        siblings: merged.slices.len() - 1,
    })
}

/// Like [`one`], during an isolation. The target comes first, because it is what ends the harm.
fn one_isolated(
    merged: &Merged<'_>,
    isolated: &Isolated<'_>,
    changes_endpoints: bool,
) -> Result<Vec<ZoneSet>, Reason> {
    let siblings = merged.slices.len() - 1;
    if siblings == 0 {
        return Ok(ServedByPort::new(merged, &isolated.target).project_onto(SENT));
    }
    let if_allowed = |plan: &[ZoneSet]| {
        if_safe_by(merged, plan, |slices| {
            let written = Merged::new(merged.snapshot, merged.zones, merged.rules, slices);
            written.is_ok_and(|written| {
                let mut ports = written.ports_of(SENT);
                ports.all(|port| isolated.allows(&written, port, Some(SENT)))
            })
        })
    };

    if let Some(hints) = if_allowed(&isolated.target) {
        return Ok(hints);
    }
    if changes_endpoints
        && let Some(repair) = isolated.repair(SENT)
        && let Some(hints) = if_allowed(&repair)
    {
        return Ok(hints);
    }
    Err(Reason::SiblingsOutOfStep { siblings })
}

/// Only an isolation gives hints despite an obstacle in the capacity.
fn check_capacity(merged: &Merged<'_>) -> Result<(), Reason> {
    match merged
        .rules
        .obstacle_in(&merged.snapshot.capacity().capacity)
    {
        Some(reason) => Err(reason),
        None => Ok(()),
    }
}

/// The hints of each endpoint of each slice, once all slices have the target.
///
/// # Errors
/// The reason why the slices get no hints.
pub(super) fn all(merged: &Merged<'_>) -> Result<Vec<Vec<ZoneSet>>, Reason> {
    let target = if let Some(isolated) = Isolated::plan(merged) {
        isolated.target
    } else {
        check_capacity(merged)?;
        lasting_target(merged).map_err(|reason| refusal(merged, reason, None))?
    };
    let served = ServedByPort::new(merged, &target);
    Ok((0..merged.slices.len())
        .map(|slice| served.project_onto(slice))
        .collect())
}

/// The projection of `plan` onto the request's slice, if that write is safe on each of its ports.
fn if_safe(merged: &Merged<'_>, plan: &[ZoneSet]) -> Option<Vec<ZoneSet>> {
    let write = Write::Slice(SENT, plan);
    let holds = |port| limits::holds(merged, port, write);
    if_safe_by(merged, plan, |slices| {
        merged.ports_of(SENT).all(holds) && names_zones_without_weight(merged, slices)
    })
}

/// Whether `slices`, which have the hints after the write, meet the naming rule. [`limits::holds`] sees only zones with
/// weight.
fn names_zones_without_weight(merged: &Merged<'_>, slices: &[&SliceRecord]) -> bool {
    if !merged.rules.requires_names() || !merged.zones.weights.contains(&0) {
        return true;
    }
    let written = Merged::new(merged.snapshot, merged.zones, merged.rules, slices);
    written.is_ok_and(|written| {
        let mut ports = written.ports_of(SENT);
        ports.all(|port| limits::unnamed_zone(&written, port).is_none())
    })
}

/// Whether `slices`, which have the hints after the write, meet the rule of [`own_zone`]. [`limits::holds`] sees only zones
/// with weight, and an isolation does not use it.
fn keeps_own_zones(merged: &Merged<'_>, slices: &[&SliceRecord]) -> bool {
    if !merged.keeps_own_zones() {
        return true;
    }
    let written = Merged::new(merged.snapshot, merged.zones, merged.rules, slices);
    written.is_ok_and(|written| {
        let mut ports = written.ports_of(SENT);
        ports.all(|port| own_zone::lent_on(&written, port, Some(SENT)).is_none())
    })
}

/// Like [`if_safe`], with another rule for the load. `holds` gets the slices after the write.
fn if_safe_by(
    merged: &Merged<'_>,
    plan: &[ZoneSet],
    holds: impl FnOnce(&[&SliceRecord]) -> bool,
) -> Option<Vec<ZoneSet>> {
    let hints = ServedByPort::new(merged, plan).project_onto(SENT);
    let capacity = merged.snapshot.capacity();
    let written = merged.slices[SENT].with_zone_hints(|index, _| capacity.hint_set(&hints[index]));
    let slices = [&[&written], &merged.slices[1..]].concat();

    // A repair copies the hint of a duplicate, which may name no zone with traffic.
    let mut ready = written.ready();
    let is_complete =
        written.ports.is_empty() || ready.all(|endpoint| !endpoint.hints.zones().is_empty());
    let write = Write::Slice(SENT, plan);
    let is_safe = merged
        .ports_of(SENT)
        .all(|port| limits::serves_unready_zones(merged, port, write, &slices));
    if is_complete && is_safe && holds(&slices) && keeps_own_zones(merged, &slices) {
        Some(hints)
    } else {
        None
    }
}

/// The reason to report if there is no target.
///
/// [`Reason::NoBetterThanNone`] can leave the hints to Kubernetes, which hints each endpoint for its own zone. That is
/// safe only if the ceiling holds at every stage: with the stored hints, with same-zone hints only in the slice
/// `written`, and with same-zone hints in all slices. Otherwise the reason becomes [`Reason::NoOverlap`], which strips
/// the slice.
fn refusal(merged: &Merged<'_>, reason: Reason, written: Option<usize>) -> Reason {
    // With several regions, the slice is stripped in any case, so the reason can stay.
    let may_leave = matches!(reason, Reason::NoBetterThanNone { zoneless: None });
    if !may_leave || merged.zones.regions().is_some() {
        return reason;
    }

    let members = merged.set.members().iter();
    let own = members.map(|member| match merged.zones.origin(member.zone) {
        Origin::Zone(zone) => ZoneSet::one(zone),
        Origin::Uncounted => ZoneSet::EMPTY,
    });
    let own: Vec<ZoneSet> = own.collect();

    let is_safe = merged.ports.iter().all(|port| {
        let holds = |write| limits::holds(merged, port, write);
        holds(Write::All(&own))
            && written.is_none_or(|slice| holds(Write::Slice(slice, &own)))
            && overloaded::find(merged, port, None).is_none()
    });
    if is_safe && own_zone::breach(merged).is_none() {
        return reason;
    }
    merged.rules.no_overlap(own.len())
}
