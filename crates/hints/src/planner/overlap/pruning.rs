//! Removes the choices that are part of no plan that would beat the best one so far.
//!
//! Each such choice would make the search try all its combinations in vain. A zone that borrows
//! needs endpoints with room for its load. Another zone can make room on its own endpoints only by
//! using more endpoints, or by leaving out its own. Both cost in-zone share.
//!
//! Example: under the safety net, no zone leaves out its own endpoints. The ceiling is 1.1, and a
//! choice of zone a puts 0.9 on each endpoint that it borrows. Even if zones b and c use all
//! endpoints, each puts 0.25 on its own. So no endpoint has room.

use super::super::counts::ROUNDING;
use super::choice::Choice;
use super::population::{Population, UNCOUNTED};

/// Each round can make the next one remove more, but later rounds cost more than they save.
const ROUNDS: usize = 4;

/// `lists` has the choices of each zone, best first. A list may end up empty.
pub(super) fn prune(input: &Population, lists: &mut [Vec<Choice>], to_beat: f64) {
    let count = |lists: &[Vec<Choice>]| lists.iter().map(Vec::len).sum::<usize>();
    for _ in 0..ROUNDS {
        if lists.iter().any(Vec::is_empty) {
            return;
        }
        let before = count(lists);
        let floors = lists.iter().zip(input.free);
        let floors: Vec<LoadFloor> = floors.map(|(it, own)| LoadFloor::of(it, own)).collect();
        let total: f64 = lists.iter().map(|list| list[0].in_zone).sum();

        for (zone, list) in lists.iter_mut().enumerate() {
            let of_others = total - list[0].in_zone;
            list.retain(|choice| {
                let slack = of_others + choice.in_zone - to_beat + ROUNDING;
                slack >= 0.0 && may_fit(input, zone, choice, &floors, slack)
            });
        }
        if count(lists) == before {
            return;
        }
    }
}

/// Whether enough endpoints have room for the `choice` of a `zone`, if each other zone gives up
/// the whole `slack` of in-zone share.
fn may_fit(
    input: &Population,
    zone: usize,
    choice: &Choice,
    floors: &[LoadFloor],
    slack: f64,
) -> bool {
    // This test may only err on the generous side.
    let room = input.ceiling.limit() + ROUNDING - choice.part;
    let others = (0..input.zones).filter(|it| *it != zone);
    let lenders = others.filter(|it| floors[*it].within(slack).on_own <= room);
    let offered: u32 = lenders.chain([UNCOUNTED]).map(|it| input.free[it]).sum();
    if offered < choice.foreign {
        return false;
    }

    for group in &input.fixed {
        if choice.naming.is_shared() || group.mask.has(zone) {
            let others = group.mask.zones().filter(|it| *it != zone);
            let load: f64 = others.map(|it| floors[it].within(slack).on_serving).sum();
            if load > room {
                return false;
            }
        }
    }
    true
}

/// The least load that one zone must cause. It has a step for each choice, best first.
struct LoadFloor(Vec<Step>);

/// The least loads among the choices up to this one.
#[derive(Clone, Copy)]
struct Step {
    /// How much less this choice keeps in zone than the best.
    loss: f64,
    /// On an endpoint that serves the zone.
    on_serving: f64,
    /// On any free endpoint of the zone. It is 0 if the zone can leave one out.
    on_own: f64,
}

impl LoadFloor {
    /// `choices` are not empty. The zone has so many `own` free endpoints.
    fn of(choices: &[Choice], own: u32) -> Self {
        let mut steps = Vec::with_capacity(choices.len());
        let (mut on_serving, mut on_own) = (f64::INFINITY, f64::INFINITY);
        for choice in choices {
            on_serving = on_serving.min(choice.part);
            on_own = on_own.min(if choice.own == own { choice.part } else { 0.0 });
            steps.push(Step {
                loss: choices[0].in_zone - choice.in_zone,
                on_serving,
                on_own,
            });
        }
        Self(steps)
    }

    /// `slack` is not negative, so the best choice is always within it.
    fn within(&self, slack: f64) -> Step {
        self.0[self.0.partition_point(|step| step.loss <= slack) - 1]
    }
}

#[cfg(test)]
mod tests {
    use super::super::choice::{Choices, for_zone, in_zone};
    use super::super::packing::Packer;
    use super::super::population::{Group, MAX_ZONES, ZoneMask};
    use super::*;
    use crate::planner::allocation::Threshold;

    fn lists(input: &Population) -> Vec<Vec<Choice>> {
        (0..3).map(|zone| for_zone(input, zone, 0.0)).collect()
    }

    /// The combinations that beat `to_beat`, and that the packer can place.
    fn plans(input: &Population, lists: &[Vec<Choice>], to_beat: f64) -> Vec<Choices> {
        let mut packer = Packer::new(input, u32::MAX);
        let mut plans = Vec::new();
        for a in &lists[0] {
            for b in &lists[1] {
                for c in &lists[2] {
                    let mut choices = [Choice::EMPTY; MAX_ZONES];
                    choices[..3].copy_from_slice(&[*a, *b, *c]);
                    if in_zone(&choices) > to_beat && packer.pack(&choices).is_some() {
                        plans.push(choices);
                    }
                }
            }
        }
        plans
    }

    #[test]
    fn every_plan_that_fits_survives_and_many_choices_do_not() {
        let (mut found, mut removed) = (0, 0);
        // The digits of the number select the input.
        for number in (0..4 * 4 * 4 * 3 * 3 * 8 * 2 * 3 * 2 * 2_u32).step_by(53) {
            let mut rest = number;
            let mut digit = |base: u32| {
                let digit = rest % base;
                rest /= base;
                digit
            };
            let mut free = [0; MAX_ZONES + 1];
            free[..3].copy_from_slice(&[digit(4) + 1, digit(4), digit(4)]);
            let weights = [[1, 1, 1], [49, 24, 27], [1, 8, 3]][digit(3) as usize];
            let threshold =
                Threshold::from_millionths([50_000, 200_000, 700_000][digit(3) as usize]);
            let served = digit(8);
            let fixed = Group {
                home: 1,
                mask: ZoneMask::all((0..3).filter(|zone| served >> zone & 1 == 1)),
                count: 2,
            };
            let fixed = Vec::from_iter((served > 0).then_some(fixed));
            free[UNCOUNTED] = digit(2);
            let mut input = Population::new(&weights, threshold, free, fixed, digit(2) == 1);
            input.keeps_own_zones = digit(2) == 1;
            let to_beat = [0.0, 0.5, 0.7][digit(3) as usize];

            let all = lists(&input);
            let mut pruned = all.clone();
            prune(&input, &mut pruned, to_beat);
            let expected = plans(&input, &all, to_beat);
            assert_eq!(plans(&input, &pruned, to_beat), expected, "{input:?}");
            found += expected.len();
            removed += all.concat().len() - pruned.concat().len();
        }
        assert!(found > 1000 && removed > 1000, "{found}, {removed}");
    }
}
