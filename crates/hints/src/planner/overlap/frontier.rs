//! Enumerates combinations of one choice per zone, highest in-zone share first. A choice says how many endpoints serve
//! a zone. The in-zone share is the fraction of traffic that stays in its zone.

use std::cmp::Reverse;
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
    /// Indices into `states`: highest in-zone share first, then oldest first.
    queue: BinaryHeap<(Score, Reverse<usize>)>,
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

/// An in-zone share that implements `Ord`: positive floats sort like their bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Score(u64);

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
        };
        frontier.add(Combination {
            in_zone: best.iter().sum(),
            indices: [0; MAX_ZONES],
            from: 0,
        });
        Some(frontier)
    }

    /// Returns the best remaining combination.
    pub(super) fn next(&mut self) -> Option<Choices> {
        let (_, Reverse(number)) = self.queue.pop()?;
        let state = self.states[number];

        // No successor is better than its predecessor, so the best remaining combination is always in the queue.
        for zone in state.from..self.lists.len() {
            if let Some(next) = self.step(&state, zone) {
                self.add(next);
            }
        }

        let mut choices = [Choice::EMPTY; MAX_ZONES];
        for (zone, list) in self.lists.iter().enumerate() {
            choices[zone] = list[usize::from(state.indices[zone])];
        }
        Some(choices)
    }

    fn add(&mut self, state: Combination) {
        if state.in_zone > self.to_beat {
            // Rounding can leave a sum just below zero, and the bits of a negative float would sort above all others.
            let score = Score(state.in_zone.max(0.0).to_bits());
            self.queue.push((score, Reverse(self.states.len())));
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
        let mut indices = state.indices;
        indices[zone] += 1;
        Some(Combination {
            in_zone: state.in_zone - list[usize::from(index)].in_zone + next.in_zone,
            indices,
            from: zone,
        })
    }
}
