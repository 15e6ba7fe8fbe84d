//! Freezes capacity while more than a configured fraction of the nodes is NotReady. A failure on that scale rarely
//! means that the capacity is really gone.
//!
//! A freeze applies to individual nodes, because a frozen total would miss added and deleted nodes. A NotReady node is
//! *held* (it keeps counting) if it was Ready during the freeze or in the two minutes before. The two minutes are needed
//! because nodes turn NotReady one by one, some before the freeze starts.

use jiff::{SignedDuration, Timestamp};

use crate::cluster::records::node::NodeRecord;
use crate::planner::capacity::{Assessment, Capacity, CapacityRules, Measure, assess};
use crate::planner::counts::ratio;

/// How far a freeze reaches back. In an outage, Kubernetes takes up to a minute to mark all failed nodes as NotReady.
const WINDOW: SignedDuration = SignedDuration::from_mins(2);

/// The current or most recent freeze.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Freeze {
    since: Timestamp,
    /// `None` while the freeze is active.
    until: Option<Timestamp>,
}

impl Freeze {
    /// A freeze that has already ended keeps its time.
    fn ended(self, now: Timestamp) -> Self {
        Self {
            since: self.since,
            until: Some(self.until.unwrap_or(now)),
        }
    }

    /// Whether a NotReady node is treated as if it were still Ready.
    pub(super) fn holds(self, record: &NodeRecord) -> bool {
        if self.until.is_some() {
            return false;
        }
        let Some(ready_until) = record.ready_until else {
            return false;
        };
        self.since.duration_since(ready_until) <= WINDOW
    }
}

/// The result of [`measure`].
#[derive(Debug)]
pub struct FreezeResult {
    /// The capacity, including held nodes.
    pub capacity: Capacity,
    /// Whether any NotReady node is held.
    pub frozen: bool,
    /// The state to pass to the next call.
    pub freeze: Option<Freeze>,
}

/// Computes capacity at `now`. `limit` is the fraction of nodes that may be NotReady, from 0 to 1. `before` is the
/// freeze from the previous call.
pub fn measure<'a>(
    nodes: impl Iterator<Item = &'a NodeRecord> + Clone,
    rules: CapacityRules,
    limit: f64,
    before: Option<Freeze>,
    now: Timestamp,
) -> FreezeResult {
    let measured = Capacity::measure(nodes.clone().map(|record| &record.node), rules);
    let freeze = match start_time(nodes.clone(), rules.measure, limit, now) {
        Some(since) => Some(start_or_resume(before, since, now)),
        None => before.map(|freeze| freeze.ended(now)),
    };

    let is_held = |record: &NodeRecord| {
        // An excluded node would not count even if it were Ready, so it must not make the capacity frozen.
        record.node.excluded.is_none() && freeze.is_some_and(|freeze| freeze.holds(record))
    };
    let frozen = nodes.clone().any(is_held);
    let capacity = if frozen {
        let counting = nodes.map(|record| (&record.node, record.node.ready || is_held(record)));
        Capacity {
            // Reports still show the actual state of each ignored node.
            ignored: measured.ignored,
            ..Capacity::measure_as(counting, rules)
        }
    } else {
        measured
    };
    FreezeResult {
        capacity,
        frozen,
        freeze,
    }
}

/// Whether the node has ever been Ready. Assumed true for an initialized node whose initial grace period is over.
fn was_ready(record: &NodeRecord) -> bool {
    record.node.ready || record.ready_until.is_some() || !record.node.settling
}

/// Resumes the previous freeze if it ended less than [`WINDOW`] ago, so that the same nodes are held again.
fn start_or_resume(before: Option<Freeze>, since: Timestamp, now: Timestamp) -> Freeze {
    let is_recent = |until: Timestamp| now.duration_since(until) < WINDOW;
    let since = match before {
        Some(freeze) if freeze.until.is_none_or(is_recent) => freeze.since,
        _ => since,
    };
    Freeze { since, until: None }
}

/// When the fraction of NotReady nodes rose above `limit`, possibly before this process started. `None` if it is within
/// the limit. A NotReady node counts only if it has capacity and was once Ready.
///
/// Example: with 10 nodes and a limit of 0.55, the sixth failure starts the freeze. So the result is the sixth of the times
/// at which nodes stopped being Ready.
fn start_time<'a>(
    nodes: impl Iterator<Item = &'a NodeRecord>,
    measure: Measure,
    limit: f64,
    now: Timestamp,
) -> Option<Timestamp> {
    let mut ready = 0;
    // When each of the NotReady nodes stopped being Ready, if that is known.
    let mut lost = Vec::new();
    for record in nodes {
        // Each node is assessed as if it were Ready, to find out whether it would count.
        match assess(&record.node, true, measure) {
            Assessment::Counts { .. } | Assessment::Insufficient(_) if record.node.ready => {
                ready += 1;
            }
            Assessment::Counts { .. } if was_ready(record) => lost.push(record.ready_until),
            _ => {}
        }
    }

    let all = ready + lost.len() as u64;
    let exceeds_limit = |count: &usize| ratio(*count as u64, all) > limit;
    let needed = (1..=lost.len()).find(exceeds_limit)?;
    lost.sort_unstable();
    Some(lost[needed - 1].unwrap_or(now))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use zonewise_test_support::builders;
    use zonewise_test_support::builders::Build as _;

    use super::*;
    use crate::cluster::records::node::NodeRules;

    fn now() -> Timestamp {
        "2026-01-01T12:00:00Z".parse().unwrap()
    }

    /// Four cores in zone a, created a day ago.
    fn node(name: &str, ready: &str) -> Value {
        let node = builders::node(name, "a", 4).readiness(ready);
        node.created("2025-12-31T12:00:00Z")
    }

    fn is_freeze(nodes: &[Value], limit: f64) -> bool {
        let rules = NodeRules::default();
        let read = |node: &Value| {
            let wire = serde_json::from_value(node.clone()).unwrap();
            NodeRecord::read(&wire, &rules, now())
        };
        let records: Vec<NodeRecord> = nodes.iter().map(read).collect();
        start_time(records.iter(), Measure::Cpu, limit, now()).is_some()
    }

    #[test]
    fn a_freeze_starts_only_above_the_limit() {
        let nodes = |down: usize, up: usize| -> Vec<Value> {
            let down = (0..down).map(|i| node(&format!("d{i}"), "Unknown"));
            down.chain((0..up).map(|i| node(&format!("u{i}"), "True")))
                .collect()
        };
        assert!(!is_freeze(&nodes(11, 9), 0.55));
        assert!(is_freeze(&nodes(12, 9), 0.55));
        assert!(!is_freeze(&[], 0.55));
    }

    #[test]
    fn new_and_uncounted_nodes_cause_no_freeze() {
        let down = || node("down", "False");
        let zone = "/metadata/labels/topology.kubernetes.io~1zone";
        for lost in [
            down().created("2026-01-01T12:00:00Z"),
            down().labelled("node-role.kubernetes.io/control-plane", ""),
            down().without(zone),
            down().with("/status/allocatable/cpu", "0"),
        ] {
            let nodes = [node("up", "True"), lost];
            assert!(!is_freeze(&nodes, 0.0), "{}", nodes[1]);
        }
        let insufficient = [node("up", "True").without(zone), down()];
        assert!(
            !is_freeze(&insufficient, 0.5),
            "both nodes are in the total"
        );
    }
}
