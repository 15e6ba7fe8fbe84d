//! Shares the limit on rewrites among the Services that want a place.
//!
//! Example: there is room for 3 slices. The holders save 9, 4 and 1, and the challengers 3 and 2,
//! each with one slice. The first challenger saves three times as much as the last holder, which is
//! outranked. The second saves less than twice 4, so nothing else changes.

/// A place changes hands only for so many times the saving, because a new start takes long.
const CLEAR_GAIN: f64 = 2.0;

/// What a Service offers for a place, and what it needs.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim {
    /// Identifies the Service, and breaks ties.
    pub index: usize,
    /// In any unit that all claims share.
    pub saving: f64,
    /// In slices.
    pub cost: i64,
}

/// Why a Service should lose its place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Displacement {
    /// The rewrites are over the limit, and it saves the least.
    Excess,
    /// The Service with this index has no place, and would save far more.
    Outranked(usize),
}

/// The indices of the Services for which something should change.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Outcome {
    pub admitted: Vec<usize>,
    pub displaced: Vec<(usize, Displacement)>,
}

/// `room` is what the `holders` of a place and the `challengers` may use together. A challenger is
/// admitted only to a place that is free now.
pub(super) fn share(mut holders: Vec<Claim>, mut challengers: Vec<Claim>, room: i64) -> Outcome {
    let largest_first = |one: &Claim, other: &Claim| {
        let by_saving = other.saving.total_cmp(&one.saving);
        by_saving.then(one.index.cmp(&other.index))
    };
    holders.retain(|it| it.cost > 0);
    holders.sort_by(largest_first);
    challengers.sort_by(largest_first);

    // 1. The smallest holders give way until the rest fit.
    let mut outcome = Outcome::default();
    let mut free = room - holders.iter().map(|it| it.cost).sum::<i64>();
    let mut is_full = free < 0;
    while free < 0
        && let Some(smallest) = holders.pop()
    {
        free += smallest.cost;
        let displaced = (smallest.index, Displacement::Excess);
        outcome.displaced.push(displaced);
    }

    for challenger in challengers {
        // 2. Once a challenger waits for holders to leave, no smaller one takes a free place.
        if challenger.cost == 0 || (!is_full && challenger.cost <= free) {
            free -= challenger.cost;
            outcome.admitted.push(challenger.index);
            continue;
        }

        // 3. It outranks the smallest holders that would make room for it, or else none.
        let mut freed = free;
        let mut lost = 0.0;
        let mut staying = holders.len();
        while freed < challenger.cost && staying > 0 {
            staying -= 1;
            freed += holders[staying].cost;
            lost += holders[staying].saving;
        }
        if freed >= challenger.cost && challenger.saving > CLEAR_GAIN * lost {
            is_full = true;
            free = freed - challenger.cost;
            let outranked = holders.drain(staying..).map(|it| it.index);
            let cause = Displacement::Outranked(challenger.index);
            let displaced = outranked.map(|index| (index, cause));
            outcome.displaced.extend(displaced);
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::Displacement::{Excess, Outranked};
    use super::*;

    /// Each claim is a saving and a cost. Holders have the indices from 0, and challengers from 10.
    fn outcome(holders: &[(f64, i64)], challengers: &[(f64, i64)], room: i64) -> Outcome {
        let claims = |all: &[(f64, i64)], first: usize| {
            let claim = |(&(saving, cost), index)| Claim {
                index,
                saving,
                cost,
            };
            all.iter().zip(first..).map(claim).collect()
        };
        share(claims(holders, 0), claims(challengers, 10), room)
    }

    #[test]
    fn free_places_go_to_the_largest_savings() {
        let outcome = outcome(&[(1.0, 1)], &[(1.1, 1), (1.5, 1), (1.2, 1)], 3);
        assert_eq!(outcome.admitted, [11, 12]);
        assert_eq!(outcome.displaced, []);
    }

    #[test]
    fn a_place_changes_hands_only_for_more_than_twice_the_saving() {
        let holders = [(9.0, 1), (4.0, 1), (1.0, 1)];
        let clear = outcome(&holders, &[(3.0, 1), (2.0, 1)], 3);
        assert_eq!(clear.admitted, [] as [usize; 0]);
        assert_eq!(clear.displaced, [(2, Outranked(10))]);
        assert_eq!(outcome(&holders, &[(2.0, 1)], 3), Outcome::default());
    }

    #[test]
    fn a_large_service_must_beat_all_that_it_displaces() {
        let holders = [(2.0, 1), (1.0, 1)];
        assert_eq!(outcome(&holders, &[(5.0, 2)], 2), Outcome::default());
        let displaced = outcome(&holders, &[(7.0, 2)], 2).displaced;
        assert_eq!(displaced, [(0, Outranked(10)), (1, Outranked(10))]);
    }

    #[test]
    fn a_freed_place_waits_for_the_service_that_it_was_freed_for() {
        let outcome = outcome(&[(1.0, 1)], &[(7.0, 2), (0.5, 1)], 2);
        assert_eq!(outcome.admitted, [] as [usize; 0]);
        assert_eq!(outcome.displaced, [(0, Outranked(10))]);
    }

    #[test]
    fn a_service_that_can_never_fit_blocks_no_other() {
        assert_eq!(outcome(&[], &[(9.0, 3), (1.0, 1)], 2).admitted, [11]);
    }

    #[test]
    fn over_the_limit_the_smallest_give_way_and_only_those_without_rewrites_join() {
        let holders = [(1.0, 1), (3.0, 1), (2.0, 2), (0.1, 0)];
        let outcome = outcome(&holders, &[(0.5, 1), (0.2, 0)], 2);
        assert_eq!(outcome.displaced, [(0, Excess), (2, Excess)]);
        assert_eq!(outcome.admitted, [11]);
    }
}
