//! Tests of how often the plan changes when the callers' pods move but the Service's own pods stay.

use std::collections::BTreeMap;

use proptest::prelude::*;
use zonewise_hints::planner::heuristic::Heuristic;

use super::event::{Event, Pod, SimulatedNode};
use super::measurements::Measurements;
use super::trace::{Header, Trace, VERSION};
use super::{ReplayConfig, replay};
use crate::for_all::for_all;

/// Twelve pods. Each letter is the zone of one pod.
const EVEN: &str = "abcabcabcabc";

/// Builds a trace on three zones with one node each.
#[derive(Default)]
struct CallerScenario {
    events: Vec<Event>,
    /// The running callers, oldest first.
    callers: Vec<Pod>,
    pods_created: u32,
}

impl CallerScenario {
    fn start(endpoints: &str, callers: &str) -> Self {
        let mut scenario = Self::default();
        let mut pods: Vec<Pod> = endpoints.chars().map(|z| scenario.pod(z, false)).collect();
        pods.extend(callers.chars().map(|zone| scenario.pod(zone, true)));
        let node = |zone: char| SimulatedNode {
            node: zone.into(),
            zone: zone.into(),
            milli_cpu: 8000,
        };
        let nodes = "abc".chars().map(node).collect();
        scenario.then(Event::Start { nodes, pods })
    }

    fn pod(&mut self, zone: char, caller: bool) -> Pod {
        self.pods_created += 1;
        let pod = Pod {
            pod: format!("pod-{}", self.pods_created),
            node: zone.into(),
            ip: (0x0a00_0000 + self.pods_created).into(),
            caller,
        };
        if caller {
            self.callers.push(pod.clone());
        }
        pod
    }

    fn then(mut self, event: Event) -> Self {
        self.events.push(event);
        self
    }

    fn add(mut self, zones: &str) -> Self {
        for zone in zones.chars() {
            let pod = self.pod(zone, true);
            self.events.push(Event::PodAdded(pod));
        }
        self
    }

    fn remove(mut self, zones: &str) -> Self {
        for zone in zones.chars() {
            let oldest = self.callers.iter().position(|pod| pod.node.contains(zone));
            let pod = self.callers.remove(oldest.unwrap()).pod;
            self.events.push(Event::PodRemoved { pod });
        }
        self
    }

    /// For each zone, adds a caller and then removes the oldest caller, as with `maxSurge: 1`.
    fn roll(mut self, zones: &str) -> Self {
        for zone in zones.chars() {
            let pod = self.callers.remove(0).pod;
            self = self.add(&zone.to_string()).then(Event::PodRemoved { pod });
        }
        self
    }

    /// For each zone, replaces the oldest caller in a single event.
    fn replace(mut self, zones: &str) -> Self {
        for zone in zones.chars() {
            let pod = self.callers.remove(0).pod;
            let by = self.pod(zone, true);
            self.events.push(Event::PodReplaced { pod, by });
        }
        self
    }

    fn wait_two_minutes(mut self) -> Self {
        self.events.extend(vec![Event::Wait {}; 8]);
        self
    }

    /// Asserts that exactly the `expected` events (numbered from 1) change the plan. Also asserts that loads computed
    /// from the stored weights never exceed the ceiling.
    #[track_caller]
    fn changes_plan_at(self, expected: &[usize]) {
        let header = Header {
            version: VERSION,
            seed: None,
            zones: "abc".chars().map(String::from).collect(),
            regions: BTreeMap::new(),
        };
        let events = self.wait_two_minutes().events;
        let trace = Trace { header, events };
        for heuristic in [Heuristic::Auto, Heuristic::Overlap] {
            for config in [100, 5].map(ReplayConfig::with_slice_size) {
                let mut measured = Measurements::default();
                let mut totals = vec![0];
                replay(&trace, heuristic, &config, &mut measured, |point| {
                    totals.push(point.hint_changes);
                });
                let changes = (1..totals.len()).filter(|&event| totals[event] > totals[event - 1]);
                let case = format!("{heuristic:?}, slices of {}", config.slice_size);
                assert_eq!(changes.collect::<Vec<_>>(), expected, "{case}");
                assert_eq!(measured.plan_changes, expected.len() as u64, "{case}");
                assert_eq!(measured.violations, 0, "{case}");
                assert_eq!(measured.hinted_states, measured.total.events, "{case}");
            }
        }
    }
}

#[test]
fn a_rollout_that_ends_where_it_began_keeps_the_plan() {
    let start = || CallerScenario::start(EVEN, "aaaabbbbcccc");
    start().replace("bbbbccccaaaa").changes_plan_at(&[]);
    let orders = Just(EVEN.chars().collect::<Vec<_>>()).prop_shuffle();
    for_all(100, orders, |order| {
        start().roll(&String::from_iter(order)).changes_plan_at(&[]);
        Ok(())
    });
}

#[test]
fn a_rollout_that_ends_elsewhere_changes_the_plan_once_a_minute_later() {
    let rolled = CallerScenario::start(EVEN, EVEN).roll("aabaacaabaac");
    rolled.changes_plan_at(&[24 + 4]);
}

#[test]
fn a_spread_that_lasts_a_minute_settles_even_during_a_rollout() {
    // Two callers move to zone a, eight are replaced in their zones, and two move back.
    let rolled = CallerScenario::start(EVEN, "bbbbccccaaaa").replace("aabbccccaabb");
    rolled.changes_plan_at(&[2 + 4, 12 + 4]);
}

#[test]
fn scaling_from_3_to_12_and_back_changes_the_plan_once_each_way() {
    let scale = |zones| {
        let scaled_up = CallerScenario::start(EVEN, "abc").add(zones);
        scaled_up.wait_two_minutes().remove(zones)
    };
    scale("aaabaaaca").changes_plan_at(&[9 + 4, 26 + 4]);
    scale("aaabbbccc").changes_plan_at(&[]);
}

#[test]
fn callers_that_leave_a_zone_change_the_plan_once() {
    let moved = CallerScenario::start(EVEN, EVEN).remove("cccc").add("abab");
    moved.changes_plan_at(&[8 + 4]);
}

#[test]
fn a_zone_outage_changes_the_plan_at_once_and_not_again() {
    let outage = Event::ZoneLost { zone: "c".into() };
    let lost = CallerScenario::start("aaaaaaaaaabb", EVEN).then(outage);
    lost.add("abab").changes_plan_at(&[1]);
}

#[test]
fn callers_that_keep_changing_settle_after_ten_minutes() {
    let moved = CallerScenario::start(EVEN, EVEN).remove("cccc");
    moved.roll(&"ab".repeat(12)).changes_plan_at(&[1 + 40]);
}
