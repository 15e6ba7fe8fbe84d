//! The connections that carry a Service's requests. Hints route only new connections, so the load follows them late.
//!
//! Every connection lasts equally long, and their ages are spread evenly. Example: with a lifetime of five minutes, a
//! fifth of the requests follows new hints after one minute.

use std::collections::{BTreeMap, VecDeque};

use super::float;
use super::population::TrueDemand;

/// For each pod, the share of each zone's connections that it gets.
pub(super) type Split = BTreeMap<u32, TrueDemand>;

pub(super) struct Connections {
    /// In minutes. With 0, each request has a connection of its own.
    lifetime: f64,
    /// How new connections were split, the newest first, and since which minute. The last is older than every connection.
    splits: VecDeque<(f64, Split)>,
}

impl Connections {
    pub(super) fn new(lifetime: usize) -> Self {
        Self {
            lifetime: float(lifetime),
            splits: VecDeque::new(),
        }
    }

    /// From `now` on, new connections follow `split`. Times are in minutes.
    pub(super) fn route(&mut self, now: f64, split: Split) {
        // Forget the splits that no connection has followed in the last minute.
        let oldest_opened = now - 1.0 - self.lifetime;
        if let Some(last) = self
            .splits
            .iter()
            .position(|(since, _)| *since <= oldest_opened)
        {
            self.splits.truncate(last + 1);
        }
        // The connections that are open at the start follow the first split too.
        let since = if self.splits.is_empty() {
            f64::NEG_INFINITY
        } else {
            now
        };
        self.splits.push_front((since, split));
    }

    /// How new connections are split.
    pub(super) fn newest(&self) -> Option<&Split> {
        self.splits.front().map(|(_, split)| split)
    }

    /// How the connections that were open at `time` are split. That may be up to a minute before the last change.
    pub(super) fn open_at(&self, time: f64) -> Split {
        let splits = self.splits.iter().skip_while(|(since, _)| *since > time);
        let (_, newest) = splits.clone().next().expect("one is older than all");
        if self.lifetime == 0.0 {
            return newest.clone();
        }
        let mut open: Split = newest
            .keys()
            .map(|pod| (*pod, TrueDemand::default()))
            .collect();
        // The connections of a pod that is gone are opened again, like new ones.
        let mut reopened = TrueDemand::default();
        let mut until = time;
        for (since, split) in splits {
            // The connections that were opened from `from` to `until` follow this split.
            let from = since.max(time - self.lifetime);
            let share = (until - from) / self.lifetime;
            until = from;
            for (pod, parts) in split {
                let sums = open.get_mut(pod).unwrap_or(&mut reopened);
                for (sum, part) in sums.iter_mut().zip(parts) {
                    *sum += share * part;
                }
            }
        }
        for (pod, sums) in &mut open {
            for (zone, sum) in sums.iter_mut().enumerate() {
                *sum += reopened[zone] * newest[pod][zone];
            }
        }
        open
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All connections of zone a go to this pod, and all others to pod 0.
    fn to_pod(pod: u32) -> Split {
        let mut split = Split::from([(0, [0.0, 1.0, 1.0]), (1, [0.0; 3])]);
        split.entry(pod).or_default()[0] = 1.0;
        split
    }

    #[test]
    fn connections_follow_new_hints_evenly_over_their_lifetime() {
        let mut connections = Connections::new(4);
        connections.route(0.0, to_pod(0));
        connections.route(2.0, to_pod(1));
        let moved = [1.5, 3.0, 6.0, 9.0].map(|time| connections.open_at(time)[&1][0]);
        assert_eq!(moved.map(|it| it.to_string()), ["0", "0.25", "1", "1"]);
    }

    #[test]
    fn the_connections_of_a_removed_pod_move_at_once() {
        let mut connections = Connections::new(100);
        connections.route(0.0, to_pod(2));
        connections.route(1.0, to_pod(1));
        assert!((connections.open_at(1.5)[&1][0] - 1.0).abs() < 1e-9);
    }
}
