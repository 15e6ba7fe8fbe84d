//! Runs a heuristic so that every port meets the ceiling. One hint applies to all ports of its slice.
//!
//! Example: two equal zones. In a rollout that adds a port, the old slice has `http` and two endpoints in zone a. The
//! new slice has `http` and `grpc`, and two endpoints in zone b. The hints `a a` and `b b` are perfect for `http`, but
//! leave zone a without an endpoint on `grpc`. Planned one at a time, each slice gets `a b`, which suits both ports.
//!
//! The first option that works is used: one plan for each set of slices with the same ports, one plan for all slices, one
//! plan for each port, or no hints.

use std::collections::BTreeMap;

use crate::decide::heuristics::{Area, Endpoint};
use crate::planner::allocation::{Needs, PortScope, Shortfall};
use crate::planner::evaluation::Evaluation;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// A port's name and its endpoints, as ascending indexes. The name is `None` if all ports have the same endpoints.
pub(super) type Port<'a> = (Option<&'a str>, &'a [usize]);

/// Returns the first plan that the heuristic accepts on every port:
///
/// 1. one plan for each set of slices with the same ports
/// 2. one plan for all slices
/// 3. one plan for each port
/// 4. the heuristic's last resort
///
/// # Errors
/// Why the second plan fails.
pub(super) fn plan(
    area: &Area<'_>,
    endpoints: &[Endpoint<'_>],
    ports: &[Port<'_>],
) -> Result<Vec<ZoneSet>, Reason> {
    let is_uneven = !endpoints.is_empty() && ports.iter().any(|(name, _)| name.is_some());
    let in_turn = |parts: fn(&[Endpoint<'_>], &[Port<'_>]) -> Vec<Vec<usize>>| {
        // If all ports have the same endpoints, there is only one part, which the plan for all slices covers.
        if !is_uneven {
            return None;
        }
        let hints = plan_in_turn(area, endpoints, parts(endpoints, ports))?;
        check(area, endpoints, ports, &hints).ok()?;
        Some(hints)
    };

    if let Some(hints) = in_turn(by_port_set) {
        return Ok(hints);
    }

    let together = area.strategy().plan(area, endpoints);
    let together = together.map_err(|reason| name_port(area, reason, ports))?;
    let Err(reason) = check(area, endpoints, ports, &together) else {
        return Ok(together);
    };

    if let Some(hints) = in_turn(by_port) {
        return Ok(hints);
    }

    let hint = area.strategy().last_resort(area, reason)?;
    Ok(vec![hint; endpoints.len()])
}

fn by_port_set(endpoints: &[Endpoint<'_>], _: &[Port<'_>]) -> Vec<Vec<usize>> {
    let mut parts: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (index, endpoint) in endpoints.iter().enumerate() {
        parts.entry(endpoint.port_set).or_default().push(index);
    }
    parts.into_values().collect()
}

/// The port with the fewest endpoints comes first, because it has the fewest plans.
fn by_port(endpoints: &[Endpoint<'_>], ports: &[Port<'_>]) -> Vec<Vec<usize>> {
    let mut lists: Vec<Vec<usize>> = ports.iter().map(|(_, behind)| behind.to_vec()).collect();
    lists.retain(|list| !list.is_empty());
    // An endpoint with several numbers on one port appears several times, but has one hint.
    lists.iter_mut().for_each(Vec::dedup);
    lists.sort_by_key(Vec::len);
    // The last part covers any endpoint that no port lists.
    lists.push((0..endpoints.len()).collect());
    lists
}

/// Plans one part after the other. The hints of earlier parts are fixed.
fn plan_in_turn(
    area: &Area<'_>,
    endpoints: &[Endpoint<'_>],
    parts: Vec<Vec<usize>>,
) -> Option<Vec<ZoneSet>> {
    let mut hints: Vec<Option<ZoneSet>> = endpoints.iter().map(|endpoint| endpoint.fixed).collect();
    for part in parts {
        let endpoint = |&index: &usize| Endpoint {
            fixed: hints[index],
            ..endpoints[index]
        };
        let input: Vec<Endpoint<'_>> = part.iter().map(endpoint).collect();
        let planned = area.strategy().plan(area, &input).ok()?;
        for (index, zones) in part.into_iter().zip(planned) {
            hints[index] = Some(zones);
        }
    }
    hints.into_iter().collect()
}

/// Has the heuristic check `hints` on each port that has endpoints.
fn check(
    area: &Area<'_>,
    endpoints: &[Endpoint<'_>],
    ports: &[Port<'_>],
    hints: &[ZoneSet],
) -> Result<(), Reason> {
    for (name, behind) in ports {
        if behind.is_empty() {
            continue;
        }
        let behind = behind
            .iter()
            .map(|&index| (endpoints[index].origin, hints[index]));
        let evaluation = Evaluation::of(&area.zones.weights, behind);
        area.strategy().check(area, &evaluation, *name)?;
    }
    Ok(())
}

/// If all endpoints together are too few, reports the first port that has too few.
fn name_port(area: &Area<'_>, reason: Reason, ports: &[Port<'_>]) -> Reason {
    let has_uneven_ports = matches!(ports.first(), Some((Some(_), _)));
    let together = match reason {
        Reason::Shortfall(shortfall) if has_uneven_ports => shortfall,
        other => return other,
    };

    // A port without endpoints carries no traffic, so it can't be the cause.
    for (name, behind) in ports {
        if let Some(name) = *name
            && let Ok(endpoints @ 1..) = u32::try_from(behind.len())
            && let Err(shortfall) = Needs::new(&area.zones.weights, endpoints, area.rules.threshold)
        {
            return Reason::Shortfall(Shortfall {
                behind: PortScope::Port(name.into()),
                ..shortfall
            });
        }
    }
    Reason::Shortfall(Shortfall {
        behind: PortScope::SomePort,
        ..together
    })
}
