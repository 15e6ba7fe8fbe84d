//! Among plans with the same in-zone share, prefers the one that depends least on the weights of zones without endpoints.
//!
//! Such a zone is often cordoned or drained, and then sends less than its weight says. If it uses all endpoints, its
//! real traffic makes no load uneven.
//!
//! Example: three equal zones with 6, 6 and 0 endpoints. Reserving four endpoints for zone c keeps 67 % in zone, but the
//! other eight carry +50 % if c sends nothing. If c uses all twelve, 67 % stays in zone too, and the load is always even.

use std::cmp::Reverse;

use super::super::counts::ROUNDING;
use super::population::{Group, Population, ZoneMask};
use super::search::search;

/// The search steps for all zones together.
const BUDGET: u32 = 3_000;

/// Lets each zone without endpoints use all of them, heaviest first, if the in-zone share stays at `in_zone`. `best` is
/// the plan that reaches it, and no endpoint is fixed. Returns these zones and their plan.
pub(super) fn share(
    input: &Population,
    mut best: Vec<Group>,
    in_zone: f64,
) -> (ZoneMask, Vec<Group>) {
    let mut empty: Vec<usize> = (0..input.zones)
        .filter(|zone| input.free[*zone] == 0)
        .collect();
    empty.sort_by_key(|zone| Reverse(input.weights[*zone]));

    let mut shared = ZoneMask::NONE;
    let mut budget = BUDGET;
    let mut failed_weight = None;
    for zone in empty {
        let wanted = shared.with(ZoneMask::one(zone));
        if is_shared(best.iter().map(|group| group.mask), zone) {
            shared = wanted;
            continue;
        }
        // Empty zones with the same weight are interchangeable. If one failed, the others would fail too.
        if failed_weight == Some(input.weights[zone]) {
            continue;
        }

        let input = Population {
            shared: wanted,
            ..input.clone()
        };
        // The search must beat its bound by `ROUNDING`. Lowering the bound by twice that admits a tie.
        let found = search(&input, in_zone - 2.0 * ROUNDING, budget);
        budget -= found.expansions;
        if let Some(groups) = found.groups {
            shared = wanted;
            best = groups;
        } else {
            failed_weight = Some(input.weights[zone]);
        }
    }
    (shared, best)
}

/// Whether `zone` uses all endpoints: all of their `hints` name it, or none does.
pub(super) fn is_shared(mut hints: impl Iterator<Item = ZoneMask>, zone: usize) -> bool {
    let first = hints.next().is_some_and(|hint| hint.has(zone));
    hints.all(|hint| hint.has(zone) == first)
}
