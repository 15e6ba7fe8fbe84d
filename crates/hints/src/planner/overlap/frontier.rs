//! Enumerates combinations of one choice per zone, highest in-zone share first. A choice says how many endpoints serve
//! a zone. The in-zone share is the fraction of traffic that stays in its zone.

use std::collections::BinaryHeap;

use super::choice::{Choice, Choices};
use super::population::{ByZone, MAX_ZONES};

/// A best-first queue. It starts with each zone's best choice; a successor moves one zone to its next choice.
pub(super) struct Frontier {
    /// For each zone, its choices, best first.
    lists: Vec<Vec<Choice>>,
    /// For each zone, the previous zone that is interchangeable with it.
    peers: Vec<Option<usize>>,
    /// Combinations must exceed this in-zone share.
    to_beat: f64,
    /// Every combination that has entered the queue.
    states: Vec<Combination>,
    queue: BinaryHeap<Rank>,
    /// Those of the last combination. A copy would take longer than most steps of the search.
    choices: Choices,
}

/// One choice per zone, as an index into the zone's list.
#[derive(Clone, Copy)]
struct Combination {
    in_zone: f64,
    indices: ByZone<u16>,
    /// The first zone that a successor may change. This limit prevents duplicate combinations: the indices (1, 1)
    /// follow from (1, 0), but not from (0, 1).
    from: usize,
}

/// Orders the combinations: highest in-zone share first, then oldest first. The queue takes most of
/// a search's time, and one integer compares faster than a pair.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank(u128);

impl Rank {
    /// `number` is the combination's index in [`Frontier::states`].
    fn new(in_zone: f64, number: usize) -> Self {
        // Positive floats sort like their bits, but rounding can leave a sum just below zero.
        let score = u128::from(in_zone.max(0.0).to_bits());
        Self((score << 64) | !number as u128)
    }

    fn number(self) -> usize {
        !(self.0 as usize)
    }
}

impl Frontier {
    /// Takes one list per zone, sorted by descending in-zone share. Returns `None` if a list is empty.
    pub(super) fn new(
        lists: Vec<Vec<Choice>>,
        peers: Vec<Option<usize>>,
        to_beat: f64,
    ) -> Option<Self> {
        let best: Vec<f64> = lists
            .iter()
            .map(|list| list.first().map(|choice| choice.in_zone))
            .collect::<Option<_>>()?;
        let mut frontier = Self {
            lists,
            peers,
            to_beat,
            states: Vec::new(),
            queue: BinaryHeap::new(),
            choices: [Choice::EMPTY; MAX_ZONES],
        };
        frontier.add(Combination {
            in_zone: best.iter().sum(),
            indices: [0; MAX_ZONES],
            from: 0,
        });
        Some(frontier)
    }

    /// Returns the best remaining combination.
    pub(super) fn next(&mut self) -> Option<&Choices> {
        let state = self.states[self.queue.pop()?.number()];

        // No successor is better than its predecessor, so the best remaining combination is always in the queue.
        for zone in state.from..self.lists.len() {
            if let Some(next) = self.step(&state, zone) {
                self.add(next);
            }
        }

        for (zone, list) in self.lists.iter().enumerate() {
            self.choices[zone] = list[usize::from(state.indices[zone])];
        }
        Some(&self.choices)
    }

    fn add(&mut self, state: Combination) {
        if state.in_zone > self.to_beat {
            self.queue.push(Rank::new(state.in_zone, self.states.len()));
            self.states.push(state);
        }
    }

    /// Advances `zone` to its next choice.
    fn step(&self, state: &Combination, zone: usize) -> Option<Combination> {
        let index = state.indices[zone];
        // If two zones are interchangeable, the indices (1, 0) and (0, 1) are equivalent. Try only (1, 0).
        if self.peers[zone].is_some_and(|peer| state.indices[peer] <= index) {
            return None;
        }

        let list = &self.lists[zone];
        let next = list.get(usize::from(index) + 1)?;
        Some(Combination {
            in_zone: state.in_zone - list[usize::from(index)].in_zone + next.in_zone,
            indices: std::array::from_fn(|it| state.indices[it] + u16::from(it == zone)),
            from: zone,
        })
    }
}
