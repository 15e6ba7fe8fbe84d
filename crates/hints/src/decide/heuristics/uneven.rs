//! The hints of the load loop's first step from equal hints. Zones give up different endpoints, so
//! a sample shows each zone's demand. The best plan for the same spread can give two zones the same
//! endpoints, and then shows only their sum.
//!
//! Each zone gives up as many endpoints as the spread allows, one of each following zone in turn.
//! Example: `a a b b c c` with a spread of 83 % get `ab abc bc abc ac abc`. Three endpoints then
//! have 1.2 times the average load under every demand, and the others 0.8 times on average.

use super::area::{Area, Endpoint};
use crate::planner::auto::Origin;
use crate::planner::zone_set::ZoneSet;

/// A zone gives up one endpoint, or one in so many. The narrow spread of a small Service would
/// otherwise double the load of some endpoints once the Service grows.
const ENDPOINTS_PER_GAP: u32 = 6;

pub(super) fn plan(area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Vec<ZoneSet> {
    // The zones that do not fit into a hint use all endpoints, because no hint names them.
    let zones: Vec<u16> = area.zones.with_weight().take(ZoneSet::MAX).collect();
    let by_zone = candidates(area, endpoints, &zones);
    let count = u32::try_from(endpoints.len()).unwrap_or(u32::MAX);

    let mut hints = vec![zones.clone(); endpoints.len()];
    for (own, zone) in zones.iter().enumerate() {
        // One of two endpoints would keep too little traffic, and this zone has nothing to gain.
        if count == 2 && endpoints.iter().all(|it| it.origin != Origin::Zone(*zone)) {
            continue;
        }
        let allowed = count.saturating_sub(area.zones.floor.of((*zone).into(), count));
        let given_up = allowed.min((count / ENDPOINTS_PER_GAP).max(1));

        let following = by_zone[own + 1..].iter().chain(&by_zone[..own]);
        let in_turn = |turn| following.clone().filter_map(move |it| it.get(turn));
        let in_turns = (0..endpoints.len()).flat_map(in_turn);
        for index in in_turns.take(given_up as usize) {
            hints[*index].retain(|it| it != zone);
        }
    }

    let mut planned = Vec::new();
    for (endpoint, zones) in endpoints.iter().zip(hints) {
        planned.push(endpoint.fixed.unwrap_or(zones.into_iter().collect()));
    }
    planned
}

/// For each of `zones`, its endpoints that other zones may give up.
fn candidates(area: &Area<'_>, endpoints: &[Endpoint<'_>], zones: &[u16]) -> Vec<Vec<usize>> {
    let stored = area.stored(endpoints);
    let mut by_zone = Vec::new();
    for zone in zones {
        let mut members: Vec<usize> = (0..endpoints.len()).collect();
        members.retain(|it| endpoints[*it].origin == Origin::Zone(*zone));
        // Those that lack zones come first, so that they keep their hints when others come and go.
        members.sort_by_key(|it| (stored[*it].is_empty(), stored[*it].zones().len()));
        by_zone.push(members);
    }
    // One endpoint always serves all zones. Three zones with one each would otherwise stay even.
    if let Some(largest) = by_zone.iter_mut().max_by_key(|it| it.len()) {
        largest.pop();
    }
    by_zone
}
