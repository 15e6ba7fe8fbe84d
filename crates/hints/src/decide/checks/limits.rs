//! Checks the hints that kube-proxy sees after a write: new hints in one slice, and stored hints in the others.

use std::collections::BTreeSet;

use super::overloaded;
use crate::cluster::records::slice::{HintSet, SliceRecord};
use crate::decide::input::endpoint_set::Backend;
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::counts::count;
use crate::planner::evaluation::Evaluation;
use crate::planner::kube_proxy::follows_hints;
use crate::planner::zone_set::ZoneSet;

/// The slices that get a plan's hints. A plan has one hint for each member.
#[derive(Clone, Copy)]
pub(in crate::decide) enum Write<'a> {
    Nothing,
    Slice(usize, &'a [ZoneSet]),
    All(&'a [ZoneSet]),
}

/// The zones with traffic that a hinted endpoint serves, taking its duplicates into account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Coverage {
    Zones(ZoneSet),
    /// Duplicates disagree, and each has at most one zone.
    OneOfSeveral,
    /// Duplicates disagree, and at least one has several zones.
    Ambiguous,
}

/// Whether the ceiling and the other limits of a plan hold on `port` after `write`, whichever duplicates kube-proxy picks.
///
/// An endpoint is *absent* if kube-proxy picks its unready duplicate. The check runs with all such endpoints, with each
/// one alone, and with none. To be safe, absent endpoints still count toward the average, which lowers the ceiling.
///
/// Example: two equal zones and the hints `a a b b`. Another slice lists the last endpoint as not ready. With it, the
/// load is even. Without it, one endpoint gets half of the traffic, twice the average of four, so the check fails.
pub(in crate::decide) fn holds(merged: &Merged<'_>, port: &Port<'_>, write: Write<'_>) -> bool {
    const NO_ZONE: Coverage = Coverage::Zones(ZoneSet::EMPTY);
    if port.members.is_empty() {
        return true;
    }

    // In `present`, an absent endpoint serves no zone. `absent` has its index, and what it serves if it is there.
    let mut present = Vec::with_capacity(port.members.len());
    let mut absent = Vec::new();
    for (index, backend) in port.backends().enumerate() {
        let serves = coverage(merged, backend, write);
        if merged.set.may_be_absent(backend) {
            absent.push((index, serves));
            present.push(Some(NO_ZONE));
        } else {
            present.push(serves);
        }
    }

    // If kube-proxy ignores the hints, it spreads the traffic evenly, which is safe.
    let is_safe = |serving: &[Option<Coverage>]| {
        !follows_hints(serving.iter().map(Option::is_some)) || meets_ceiling(merged, port, serving)
    };
    let is_safe_with = |added: &[(usize, Option<Coverage>)]| {
        let mut serving = present.clone();
        for &(index, serves) in added {
            serving[index] = serves;
        }
        is_safe(&serving)
    };
    if !is_safe(&present) {
        return false;
    }

    // Endpoints with the same region and hints have the same effect, so only the first is tried.
    let mut seen = BTreeSet::new();
    for &(index, serves) in &absent {
        let region = merged.set.members()[port.members[index]].region;
        let is_first = seen.insert((region, serves));
        if is_first && !is_safe_with(&[(index, serves)]) {
            return false;
        }
    }
    // With fewer than two absent endpoints, the checks above have covered every case.
    absent.len() < 2 || is_safe_with(&absent)
}

/// Whether ready endpoints on `port` serve every zone that an unready endpoint names, after `write`. `slices` have the
/// hints after the write. See [`not_ready`](super::not_ready).
pub(in crate::decide) fn serves_unready_zones(
    merged: &Merged<'_>,
    port: &Port<'_>,
    write: Write<'_>,
    slices: &[&SliceRecord],
) -> bool {
    let behind = (0..slices.len()).filter(|slice| merged.has_port(*slice, port));
    let endpoints = behind.flat_map(|slice| &slices[slice].endpoints);
    let named = endpoints
        .filter(|endpoint| !endpoint.is_ready())
        .flat_map(|endpoint| endpoint.hints.zones());
    let mut named = named
        .filter_map(|zone| merged.zones.number(*zone))
        .peekable();
    if named.peek().is_none() {
        return true;
    }

    // If kube-proxy ignores the hints, it uses all ready endpoints, which is safe.
    let has_hint = |backend| coverage(merged, backend, write).is_some();
    if !follows_hints(port.backends().map(has_hint)) {
        return true;
    }

    let mut is_served = vec![false; merged.zones.weights.len()];
    for backend in port.backends() {
        if let Some(Coverage::Zones(zones)) = coverage(merged, backend, write) {
            for &zone in zones.zones() {
                is_served[usize::from(zone)] = true;
            }
        }
    }
    named.all(|zone| is_served[usize::from(zone)])
}

/// A zone with capacity, even without weight, that no stored hint on `port` names although kube-proxy follows them.
pub(in crate::decide) fn unnamed_zone(merged: &Merged<'_>, port: &Port<'_>) -> Option<usize> {
    let hints = overloaded::followed_hints(merged, port, None)?;
    merged.snapshot.capacity().unnamed_zone(hints.into_iter())
}

/// `serving` has an item for each endpoint behind `port`.
fn meets_ceiling(merged: &Merged<'_>, port: &Port<'_>, serving: &[Option<Coverage>]) -> bool {
    let rules = merged.rules;
    let counts = rules
        .heuristic
        .counts_endpoints(merged.zones.regions().is_some());
    // `None` means that the load can't be bounded, which counts as unsafe.
    let zones = |serves: &Option<Coverage>| match (*serves)? {
        // Counting endpoints bounds the load only if each serves one zone.
        Coverage::Zones(zones) if counts && zones.zones().len() > 1 => None,
        Coverage::Zones(zones) => Some(zones),
        // Every zone must have its minimum without this endpoint.
        Coverage::OneOfSeveral if counts => Some(ZoneSet::EMPTY),
        Coverage::OneOfSeveral | Coverage::Ambiguous => None,
    };
    let Some(hints) = serving.iter().map(zones).collect::<Option<Vec<_>>>() else {
        return false;
    };

    let evaluation = merged.evaluate(port.members.iter().copied().zip(hints.iter().copied()));
    (!rules.requires_names() || evaluation.names_every_zone())
        && (!merged.keeps_own_zones() || evaluation.keeps_own_zones())
        && (counts || evaluation.meets(rules.threshold))
        && evaluation.holds(rules.heuristic, rules.threshold)
        && meets_floor(merged, port, &evaluation)
}

/// Whether each zone has its floor. With several regions, a floor depends on the port's endpoints in the zone's region.
pub(in crate::decide) fn meets_floor(
    merged: &Merged<'_>,
    port: &Port<'_>,
    hints: &Evaluation<'_>,
) -> bool {
    let floor = &merged.zones.floor;
    match merged.zones.regions() {
        Some(regions) if !floor.is_none() => {
            let members = merged.set.members();
            let located = port
                .members
                .iter()
                .filter_map(|member| members[*member].region);
            let endpoints = count(located, regions.names.len());
            floor.holds_in_regions(hints, |region| endpoints[region])
        }
        _ => floor.holds(hints),
    }
}

/// `None` if the backend has no hint.
fn coverage(merged: &Merged<'_>, backend: Backend<'_>, write: Write<'_>) -> Option<Coverage> {
    let planned = |plan: &[ZoneSet]| merged.zones.with_traffic(&plan[backend.member]);
    let hints = merged.set.usable(backend).filter_map(|entry| match write {
        Write::All(plan) => Some(planned(plan)),
        Write::Slice(slice, plan) if slice == entry.slice => Some(planned(plan)),
        // If kube-proxy picks a duplicate without a hint, it ignores all hints, which is safe.
        _ if entry.record.hints == HintSet::Empty => None,
        _ => Some(merged.zones.zone_set(&entry.record.hints)),
    });
    let is_single = |serves: Coverage| match serves {
        Coverage::Zones(zones) => zones.zones().len() <= 1,
        Coverage::OneOfSeveral => true,
        Coverage::Ambiguous => false,
    };
    hints.map(Coverage::Zones).reduce(|one, other| {
        if one == other {
            one
        } else if is_single(one) && is_single(other) {
            Coverage::OneOfSeveral
        } else {
            Coverage::Ambiguous
        }
    })
}
