//! Plans a hint for every ready endpoint of the merged slices.
//!
//! The sequence is the same for all heuristics. [`regions`] splits the endpoints by region,
//! [`ports`] runs the heuristic until every port meets the ceiling, and [`naming`] adds the zones
//! that the hints must name. `target_hints.rs` picks the plan that a Service should have.

use super::{naming, ports, regions};
use crate::cluster::records::slice::HintSet;
use crate::decide::checks::limits::{self, Write};
use crate::decide::heuristics::plan_rules::PlanRules;
use crate::decide::heuristics::{Area, Endpoint};
use crate::decide::input::endpoint_set::Backend;
use crate::decide::input::ports::port_set_ids;
use crate::decide::merge::merged::Merged;
use crate::decide::merge::zoneless;
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::{Overload, Reason};
use crate::planner::zone_set::ZoneSet;

/// What a plan does with the stored hints.
#[derive(Clone, Copy)]
pub(in crate::decide) enum Start {
    /// It ignores them.
    Fresh,
    /// It keeps as many as it can.
    Stored,
    /// It must keep them, except in the slice with this index.
    Fixed { except: Option<usize> },
}

/// Plans a hint for each member.
///
/// # Errors
/// Why there is no such plan.
pub(in crate::decide) fn plan(merged: &Merged<'_>, start: Start) -> Result<Vec<ZoneSet>, Reason> {
    zoneless::check(merged)?;
    let endpoints = endpoints(merged, start);

    let mut hints = match merged.zones.regions() {
        // Without endpoints, no region has anything to plan, and `plan_cluster` gives the reason.
        Some(regions) if !endpoints.is_empty() => regions::plan(merged, regions, &endpoints)?,
        _ => plan_cluster(merged, &endpoints)?,
    };

    let naming_fault = naming::name_zones_with_traffic(merged, &mut hints)?;
    // The heuristic has checked each port, but neither the added names nor the unready duplicates.
    if merged.has_several_views() {
        check_ports(merged, &hints, naming_fault)?;
    }
    // These names change no load, so they can follow the check.
    naming::name_zones_without_traffic(merged, &mut hints)?;
    Ok(hints)
}

/// The heuristics' input for each member.
fn endpoints<'a>(merged: &Merged<'a>, start: Start) -> Vec<Endpoint<'a>> {
    let port_sets = port_set_ids(merged.slices);
    // Slices are numbered by their first address, so that the plan does not depend on their order.
    let mut numbers = vec![None; merged.slices.len()];
    let mut next = 0..;
    let members = merged.set.members().iter().enumerate();
    let endpoints = members.map(|(index, member)| {
        let backend = Backend::behind_all(index);
        let (stored, fixed) = match start {
            Start::Stored => (merged.stored(backend, None), None),
            Start::Fresh => (&HintSet::Empty, None),
            Start::Fixed { except } => match merged.stored(backend, except) {
                // No other slice has a hint for this member, so it is free.
                HintSet::Empty => (merged.stored(backend, None), None),
                fixed => (fixed, Some(merged.zones.zone_set(fixed))),
            },
        };
        let number = numbers[member.slice].get_or_insert_with(|| next.next().unwrap_or(u32::MAX));
        Endpoint {
            origin: merged.zones.origin(member.zone),
            stored,
            fixed,
            slice: *number,
            port_set: port_sets[member.slice],
        }
    });
    endpoints.collect()
}

/// Plans all endpoints together, without regard to regions.
fn plan_cluster(merged: &Merged<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
    let heuristic = match endpoints {
        // Auto's reason says that endpoints are missing.
        [] => Heuristic::Auto,
        _ => merged.rules.heuristic,
    };
    let area = Area {
        zones: merged.zones,
        rules: PlanRules {
            heuristic,
            ..merged.rules
        },
        is_region: false,
        has_several_slices: merged.slices.len() > 1,
        keeps_own_zones: merged.keeps_own_zones(),
    };
    let ports = merged
        .ports
        .iter()
        .map(|port| (port.name(), &*port.members));
    ports::plan(&area, endpoints, &ports.collect::<Vec<_>>())
}

/// Checks the finished plan by the rule for writes. So the last write on the way to a target is always safe.
fn check_ports(
    merged: &Merged<'_>,
    hints: &[ZoneSet],
    naming_fault: Option<Reason>,
) -> Result<(), Reason> {
    let mut ports = merged.ports.iter();
    let Some(port) = ports.find(|port| !limits::holds(merged, port, Write::All(hints))) else {
        return Ok(());
    };

    // The plan fails on this port. The reason names the most specific cause: an unready duplicate, then an added name.
    if let Some(absent) = port
        .backends()
        .find(|backend| merged.set.may_be_absent(*backend))
    {
        let address = merged.set.members()[absent.member].record.address;
        return Err(Reason::DuplicatesDisagree {
            address: address.to_string().into(),
            across_regions: false,
        });
    }
    if let Some(reason) = naming_fault {
        return Err(reason);
    }
    let evaluation = merged.evaluate(port.members.iter().map(|&member| (member, hints[member])));
    Err(Reason::PortOverloaded {
        port: port.name().unwrap_or_default().into(),
        worst_overload: Overload::of(evaluation.worst_overload()),
        threshold: merged.rules.threshold,
    })
}
