//! Searches for the plan with the highest in-zone share: the fraction of traffic that stays in its zone.
//!
//! 1. Try the simple plans of `single`. They are few, and one of them is often the best.
//! 2. Combine one choice per zone. A choice says how many endpoints serve the zone. Try the combinations that would
//!    beat step 1, best first. The first one that fits under the load ceiling is optimal.

use super::super::counts::ROUNDING;
use super::choice::{self, Choices, in_zone};
use super::frontier::Frontier;
use super::packing::Packer;
use super::population::{Group, Population, ZoneMask};
use super::pruning::prune;
use super::single;

/// How many sizes of a part step 1 tries with [`single::sharing`].
const SHARING_STEPS: u32 = 48;

#[derive(Debug)]
pub(super) struct SearchResult {
    /// The best plan found. It covers only the free endpoints, whose hints may change.
    pub(super) groups: Option<Vec<Group>>,
    /// Whether the search hit a limit, so that a better plan may exist.
    pub(super) ended_early: bool,
    /// The number of combinations tried, plus their packing steps.
    pub(super) expansions: u32,
}

/// Searches for the best hints for the free endpoints. The in-zone share must exceed `to_beat`.
pub(super) fn search(input: &Population, to_beat: f64, budget: u32) -> SearchResult {
    let mut search = PlanSearch {
        input,
        packer: Packer::new(input, budget),
        best: None,
        // A gain that may be a rounding error is no gain.
        to_beat: to_beat + ROUNDING,
    };
    let exhaustive = search.run();
    SearchResult {
        groups: search.best,
        ended_early: !exhaustive || search.packer.gave_up,
        expansions: budget - search.packer.expansions_left,
    }
}

struct PlanSearch<'a> {
    input: &'a Population,
    packer: Packer<'a>,
    best: Option<Vec<Group>>,
    /// Plans must exceed this in-zone share.
    to_beat: f64,
}

impl PlanSearch<'_> {
    /// Returns whether the search was exhaustive.
    fn run(&mut self) -> bool {
        let zones = 0..self.input.zones;
        let best: Vec<f64> = zones
            .map(|zone| choice::best_in_zone(self.input, zone))
            .collect();

        // No plan is better than one in which every zone gets its best choice.
        let upper_bound: f64 = best.iter().sum();
        if upper_bound > self.to_beat {
            self.try_single();
        }
        // Step 1 raises `to_beat`, and may already have reached the bound.
        if upper_bound <= self.to_beat {
            return true;
        }
        self.best_first(&best)
    }

    /// Step 1.
    fn try_single(&mut self) {
        let subsets = ZoneMask::subsets(self.input.zones);
        let mut plans: Vec<Choices> = subsets
            .filter_map(|shared| single::choose(self.input, shared))
            .collect();
        if self.input.keeps_own_zones {
            let step = self.input.ceiling.limit() / f64::from(SHARING_STEPS);
            let parts = (1..=SHARING_STEPS).map(|steps| step * f64::from(steps));
            plans.extend(parts.filter_map(|part| single::sharing(self.input, part)));
            plans.dedup();
        }
        plans.retain(|choices| in_zone(choices) > self.to_beat);
        plans.sort_by(|a, b| in_zone(b).total_cmp(&in_zone(a)));

        for choices in &plans {
            if self.try_pack(choices) {
                return;
            }
        }
    }

    /// Step 2. `best` is each zone's highest possible in-zone share. Returns whether the search was exhaustive.
    fn best_first(&mut self, best: &[f64]) -> bool {
        let zones = 0..self.input.zones;
        // If one zone falls short of its `best` by more than this, the total can't beat the best plan so far.
        let slack = best.iter().sum::<f64>() - self.to_beat;
        let list = |zone| choice::for_zone(self.input, zone, best[zone] - slack);
        let mut lists: Vec<_> = zones.clone().map(list).collect();
        prune(self.input, &mut lists, self.to_beat);
        let peers = zones.map(|zone| self.input.previous_peer(zone)).collect();
        let Some(mut frontier) = Frontier::new(lists, peers, self.to_beat) else {
            // A zone has no choice that is good enough, so no better plan exists.
            return true;
        };

        while let Some(choices) = frontier.next() {
            if self.try_pack(choices) {
                return true;
            }
            if self.packer.expansions_left == 0 {
                return false;
            }
        }
        true
    }

    /// Looks for hints that match `choices` and meet the load ceiling. On success, the result becomes the best plan so
    /// far.
    fn try_pack(&mut self, choices: &Choices) -> bool {
        let Some(groups) = self.packer.pack(choices) else {
            return false;
        };
        self.best = Some(groups);
        self.to_beat = in_zone(choices) + ROUNDING;
        true
    }
}
