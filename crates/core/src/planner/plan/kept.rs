//! Plans that keep the current hints and change only as many as the load ceiling requires.

use super::super::allocation::{self, Needs};
use super::super::auto::Origin;
use super::{Endpoint, Hints, Planner, to_zone};

impl Planner<'_> {
    /// Plans with as few hint changes as possible. A new endpoint serves its own zone. Hints then move to zones with
    /// too few endpoints, and to zones with an overload above `limit`. Returns `None` if no endpoint has a hint or a
    /// zone can't get enough endpoints.
    pub(super) fn kept(&self, limit: f64) -> Option<Hints> {
        if self.free.iter().all(|endpoint| endpoint.hint.is_none()) {
            return None;
        }
        let mut hinted = self.fixed.hinted.clone();
        let mut unplaced = Vec::new();
        let mut hints = Vec::with_capacity(self.free.len());
        for (index, endpoint) in self.free.iter().enumerate() {
            let zone = match (endpoint.hint, endpoint.origin) {
                (Some(zone), _) | (None, Origin::Zone(zone)) => zone,
                (None, Origin::Uncounted) => {
                    unplaced.push(index);
                    0
                }
            };
            hints.push(zone);
            hinted[usize::from(zone)] += 1;
        }
        for index in unplaced {
            hinted[usize::from(hints[index])] -= 1;
            let zone = self.needs.furthest_below(&hinted);
            hinted[zone] += 1;
            hints[index] = to_zone(zone);
        }
        let mut rebalancer = Rebalancer {
            needs: &self.needs,
            free: self.free,
            hints,
            hinted,
            movable: None,
        };
        if !rebalancer.fill_minima() {
            return None;
        }
        rebalancer.unload(limit);
        Some(rebalancer.hints)
    }
}

/// Moves hints between zones, one at a time.
struct Rebalancer<'a> {
    needs: &'a Needs,
    free: &'a [Endpoint],
    hints: Hints,
    /// The number of hints per zone, including fixed hints.
    hinted: Vec<u32>,
    movable: Option<Movable>,
}

impl Rebalancer<'_> {
    /// Brings every zone to its minimum. Returns false if that is impossible.
    fn fill_minima(&mut self) -> bool {
        while let Some(receiver) = self.needs.furthest_below_minimum(&self.hinted) {
            if !self.shift_to(receiver, f64::INFINITY) {
                return false;
            }
        }
        true
    }

    /// Moves endpoints to the busiest zone while its overload exceeds `limit` and a move helps.
    fn unload(&mut self, limit: f64) {
        let average = 1.0 / f64::from(self.needs.endpoints());
        loop {
            let busiest = (0..self.needs.zones()).map(|zone| (zone, self.load(zone, 0)));
            let Some((receiver, load)) = allocation::arg_max(busiest) else {
                return;
            };
            if load <= (1.0 + limit) * average || !self.shift_to(receiver, load) {
                return;
            }
        }
    }

    /// A zone's load per endpoint after it gives up `given` endpoints, as a fraction of all traffic.
    fn load(&self, zone: usize, given: u32) -> f64 {
        self.needs.share(zone) / f64::from(self.hinted[zone] - given)
    }

    /// Moves one hint to `receiver` from another zone. That zone must keep its minimum number of endpoints, and its
    /// load must stay below `load`. Returns false if no zone qualifies.
    fn shift_to(&mut self, receiver: usize, load: f64) -> bool {
        let mut movable = self
            .movable
            .take()
            .unwrap_or_else(|| Movable::new(self.free, &self.hints));
        let can_give = |zone: usize| {
            zone != receiver
                && self.hinted[zone] > self.needs.minimum()[zone]
                && self.load(zone, 1) < load
        };
        let surplus = |zone: usize| self.needs.surplus(zone, self.hinted[zone]);
        let index = movable.take_for(to_zone(receiver), can_give, surplus);
        self.movable = Some(movable);
        let Some(index) = index else { return false };
        self.hinted[usize::from(self.hints[index])] -= 1;
        self.hinted[receiver] += 1;
        self.hints[index] = to_zone(receiver);
        true
    }
}

/// Endpoints that could serve another zone. Endpoints within a group are interchangeable.
struct Movable {
    groups: Vec<MovableGroup>,
}

struct MovableGroup {
    serves: u16,
    origin: Origin,
    is_new: bool,
    /// Endpoint indices in reverse order, for `pop`.
    indices: Vec<usize>,
}

/// The kinds of move, best first. `ToOwnZone` beats `NewEndpoint` even though it changes an existing hint, because a
/// same-zone hint rarely has to change again.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Move {
    ToOwnZone,
    NewEndpoint,
    FromOtherZone,
    FromOwnZone,
}

impl Movable {
    fn new(free: &[Endpoint], hints: &[u16]) -> Self {
        let key = |index: usize| (hints[index], free[index].origin, free[index].hint.is_none());
        let mut indices: Vec<usize> = (0..free.len()).rev().collect();
        indices.sort_by_key(|&index| key(index));
        let group = |indices: &[usize]| {
            let (serves, origin, is_new) = key(indices[0]);
            MovableGroup {
                serves,
                origin,
                is_new,
                indices: indices.to_vec(),
            }
        };
        Self {
            groups: indices
                .chunk_by(|&a, &b| key(a) == key(b))
                .map(group)
                .collect(),
        }
    }

    /// Takes the best endpoint for `receiver` from a zone that can spare one.
    fn take_for(
        &mut self,
        receiver: u16,
        can_give: impl Fn(usize) -> bool,
        surplus: impl Fn(usize) -> i128,
    ) -> Option<usize> {
        let givers = self
            .groups
            .iter_mut()
            .filter(|group| !group.indices.is_empty() && can_give(usize::from(group.serves)));
        let best = givers.min_by_key(|group| {
            let surplus = surplus(usize::from(group.serves));
            (group.moving_to(receiver), -surplus)
        });
        best?.indices.pop()
    }
}

impl MovableGroup {
    fn moving_to(&self, receiver: u16) -> Move {
        if self.origin == Origin::Zone(receiver) {
            Move::ToOwnZone
        } else if self.is_new {
            Move::NewEndpoint
        } else if self.origin == Origin::Zone(self.serves) {
            Move::FromOwnZone
        } else {
            Move::FromOtherZone
        }
    }
}
