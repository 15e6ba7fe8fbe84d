//! Plans that keep the current hints and change only as many as the load ceiling requires.

use std::cmp::Reverse;

use super::super::allocation::Needs;
use super::super::auto::Origin;
use super::super::ranking::Ranking;
use super::{Endpoint, Hints, Planner, to_zone};

impl Planner<'_> {
    /// Plans with as few hint changes as possible. A new endpoint serves its own zone. Hints then move to zones with
    /// too few endpoints, and to zones with an overload above `limit`. Returns `None` if no endpoint has a hint or a
    /// zone can't get enough endpoints.
    pub(super) fn kept(&self, limit: f64) -> Option<Hints> {
        if self.free.iter().all(|endpoint| endpoint.hint.is_none()) {
            return None;
        }

        // 1. Each endpoint keeps its hint, and a new one serves its own zone.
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

        // 2. A new endpoint in a zone without capacity goes to the zone that is furthest below its target. Until its
        // turn, it counts for zone 0. Most Services have none, so the ranking is built on first use.
        let mut neediest = None;
        for index in unplaced {
            let neediest = neediest.get_or_insert_with(|| self.needs.furthest_below(&hinted));
            hinted[0] -= 1;
            neediest.set(0, Some(-self.needs.surplus(0, hinted[0])));
            let zone = neediest.best().map_or(0, |(zone, _)| zone);
            hinted[zone] += 1;
            neediest.set(zone, Some(-self.needs.surplus(zone, hinted[zone])));
            hints[index] = to_zone(zone);
        }

        // 3. Move hints, first to reach the minima and then to lower the worst overload.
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
    /// Built at the first move, because most plans need none.
    movable: Option<Movable>,
}

impl Rebalancer<'_> {
    /// Brings every zone to its minimum. Returns false if that is impossible.
    fn fill_minima(&mut self) -> bool {
        for receiver in self.needs.below_minimum(&self.hinted) {
            // A minimum is required, so any giver that keeps its own minimum qualifies, whatever its load.
            if self.shift_to(receiver, f64::INFINITY).is_none() {
                return false;
            }
        }
        true
    }

    /// Moves endpoints to the busiest zone while its overload exceeds `limit` and a move helps.
    fn unload(&mut self, limit: f64) {
        let average = 1.0 / f64::from(self.needs.endpoints());
        let max_load = (1.0 + limit) * average;

        let mut busiest = Ranking::new(self.needs.zones(), |zone| self.current_load(zone));
        while let Some((receiver, load)) = busiest.best()
            && load > max_load
        {
            let Some(giver) = self.shift_to(receiver, load) else {
                return;
            };
            busiest.set(giver, self.current_load(giver));
            busiest.set(receiver, self.current_load(receiver));
        }
    }

    /// A zone's load per endpoint; `None` if no endpoint serves it.
    fn current_load(&self, zone: usize) -> Option<f64> {
        if self.hinted[zone] == 0 {
            return None;
        }
        Some(self.load(zone, 0))
    }

    /// A zone's load per endpoint after it gives up `given` endpoints, as a fraction of all traffic.
    fn load(&self, zone: usize, given: u32) -> f64 {
        self.needs.share(zone) / f64::from(self.hinted[zone] - given)
    }

    /// Moves one hint to `receiver` from another zone. That zone must keep its minimum number of endpoints, and its
    /// load must stay below `load`. Returns that zone, if one qualifies.
    ///
    /// `load` must not rise from call to call, because a zone that fails this test leaves the ranking of givers.
    fn shift_to(&mut self, receiver: usize, load: f64) -> Option<usize> {
        let mut movable = self.movable.take().unwrap_or_else(|| {
            Movable::new(self.free, &self.hints, self.needs.zones(), |zone| {
                self.surplus(zone)
            })
        });
        let can_give = |zone: usize| {
            zone != receiver
                && self.hinted[zone] > self.needs.minimum()[zone]
                && self.load(zone, 1) < load
        };
        let index = movable.take_for(receiver, can_give, |zone| self.surplus(zone))?;

        let giver = usize::from(self.hints[index]);
        self.hinted[giver] -= 1;
        self.hinted[receiver] += 1;
        self.hints[index] = to_zone(receiver);

        movable.rank(giver, self.surplus(giver));
        movable.rank(receiver, self.surplus(receiver));
        self.movable = Some(movable);
        Some(giver)
    }

    fn surplus(&self, zone: usize) -> i128 {
        self.needs.surplus(zone, self.hinted[zone])
    }
}

/// Endpoints that could serve another zone. Endpoints within a group are interchangeable.
struct Movable {
    groups: Vec<MovableGroup>,
    /// For each zone, the groups that serve it, with the best move last.
    serving: Vec<Vec<usize>>,
    /// For each zone, the groups that run in it and serve another zone.
    away: Vec<Vec<usize>>,
    /// The zones by their best move, then by surplus. A zone that can't give leaves the ranking until its hints change.
    givers: Ranking<(Reverse<Move>, i128)>,
}

struct MovableGroup {
    serves: u16,
    origin: Origin,
    is_new: bool,
    /// Endpoint indices in reverse order, for `pop`.
    indices: Vec<usize>,
}

/// The kinds of move to a zone other than the endpoint's own, best first. Moving a new endpoint changes no stored hint,
/// and moving one that already serves another zone costs no in-zone traffic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Move {
    NewEndpoint,
    FromOtherZone,
    FromOwnZone,
}

impl Movable {
    fn new(
        free: &[Endpoint],
        hints: &[u16],
        zones: usize,
        surplus: impl Fn(usize) -> i128,
    ) -> Self {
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
        let groups: Vec<MovableGroup> = indices
            .chunk_by(|&a, &b| key(a) == key(b))
            .map(group)
            .collect();

        let mut serving = vec![Vec::new(); zones];
        let mut away = vec![Vec::new(); zones];
        for (number, group) in groups.iter().enumerate() {
            serving[usize::from(group.serves)].push(number);
            if let Origin::Zone(home) = group.origin
                && home != group.serves
            {
                away[usize::from(home)].push(number);
            }
        }
        for numbers in &mut serving {
            numbers.sort_unstable_by_key(|&number| Reverse((groups[number].kind(), number)));
        }

        let mut movable = Self {
            groups,
            serving,
            away,
            givers: Ranking::new(zones, |_| None),
        };
        for zone in 0..zones {
            movable.rank(zone, surplus(zone));
        }
        movable
    }

    /// Updates the rank of a zone whose hints have changed.
    fn rank(&mut self, zone: usize, surplus: i128) {
        let serving = &mut self.serving[zone];
        while let Some(&group) = serving.last()
            && self.groups[group].indices.is_empty()
        {
            serving.pop();
        }

        let best = serving.last().map(|&group| self.groups[group].kind());
        self.givers
            .set(zone, best.map(|kind| (Reverse(kind), surplus)));
    }

    /// Takes the best endpoint for `receiver` from a zone that can spare one. An endpoint that runs in `receiver` beats
    /// even a new endpoint, because a same-zone hint rarely has to change again.
    fn take_for(
        &mut self,
        receiver: usize,
        can_give: impl Fn(usize) -> bool,
        surplus: impl Fn(usize) -> i128,
    ) -> Option<usize> {
        let serves = |group: &usize| usize::from(self.groups[*group].serves);
        let away = self.away[receiver].iter().copied();
        let away =
            away.filter(|group| !self.groups[*group].indices.is_empty() && can_give(serves(group)));
        // The zone with the largest surplus gives. `min_by_key` lets the first group win a tie; `max_by_key` would pick
        // the last.
        if let Some(group) = away.min_by_key(|group| -surplus(serves(group))) {
            return self.groups[group].indices.pop();
        }

        loop {
            let (zone, _) = self.givers.best()?;
            if can_give(zone) {
                return self.groups[*self.serving[zone].last()?].indices.pop();
            }
            self.givers.set(zone, None);
        }
    }
}

impl MovableGroup {
    fn kind(&self) -> Move {
        if self.is_new {
            Move::NewEndpoint
        } else if self.origin == Origin::Zone(self.serves) {
            Move::FromOwnZone
        } else {
            Move::FromOtherZone
        }
    }
}
