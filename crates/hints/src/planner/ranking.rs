//! Finds the zone with the greatest value while values change one at a time.

/// A tournament between zones. A change replays only the matches of one zone, so moving an endpoint does not cost a
/// pass over all zones.
#[derive(Debug)]
pub(super) struct Ranking<T> {
    /// Node `n` holds the winner of nodes `2n` and `2n + 1`. The second half holds the zones, in order.
    nodes: Vec<Option<(usize, T)>>,
}

impl<T: PartialOrd + Copy> Ranking<T> {
    /// Ranks the zones `0..zones`. A zone whose `value` is `None` does not take part.
    pub fn new(zones: usize, value: impl Fn(usize) -> Option<T>) -> Self {
        let leaves = zones.next_power_of_two();
        let mut ranking = Self {
            nodes: vec![None; 2 * leaves],
        };
        for zone in 0..zones {
            ranking.nodes[leaves + zone] = value(zone).map(|value| (zone, value));
        }
        // A match needs the winners of the two below it, so the root comes last.
        for node in (1..leaves).rev() {
            ranking.play(node);
        }
        ranking
    }

    /// The zone with the greatest value, and that value. The first zone wins a tie.
    pub fn best(&self) -> Option<(usize, T)> {
        self.nodes[1]
    }

    /// Changes the value of a zone.
    pub fn set(&mut self, zone: usize, value: Option<T>) {
        let mut node = self.nodes.len() / 2 + zone;
        self.nodes[node] = value.map(|value| (zone, value));
        while node > 1 {
            node /= 2;
            self.play(node);
        }
    }

    fn play(&mut self, node: usize) {
        self.nodes[node] = match (self.nodes[2 * node], self.nodes[2 * node + 1]) {
            (Some(first), Some(second)) if second.1 > first.1 => Some(second),
            (first, second) => first.or(second),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_of_the_greatest_values_wins_after_every_change() {
        assert_eq!(Ranking::new(0, |_| Some(1)).best(), None);
        for zones in 1..20 {
            let mut values: Vec<_> = (0..zones).map(|zone| Some(zone % 3)).collect();
            let mut ranking = Ranking::new(zones, |zone| values[zone]);
            for step in 0..100 {
                let all = (0..zones).filter_map(|zone| Some((zone, values[zone]?)));
                assert_eq!(ranking.best(), all.rev().max_by_key(|(_, value)| *value));
                let zone = step * 23 % zones;
                let value = (step % 4 > 0).then_some(step % 5);
                values[zone] = value;
                ranking.set(zone, value);
            }
        }
    }
}
