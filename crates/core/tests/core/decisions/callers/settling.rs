//! Tests settling with two replicas whose clocks are an hour apart. Both answer every write, with the same bytes.

use std::time::Duration;

use serde_json::Value;
use zonewise_files::typed_slice;
use zonewise_hints::cluster::metadata::annotations::CALLERS;
use zonewise_hints::cluster::metadata::weights::{StoredWeights, WEIGHTS};
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::callers::CallerCounts;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::decide::repair::caller_settling::Settling;

use super::{answer, called_by, caller_slice, patched};
use crate::builders::Build as _;
use crate::decisions::{Fixture, annotate, slice_from};
use crate::dice::Dice;
use crate::for_all::cases;

const PERIOD: Duration = Duration::from_mins(1);
const WEB: &str = "shop/web";
const FRONT: &str = "shop/front";
const WORKER: &str = "batch/worker";

struct TwoReplicas {
    env: Fixture,
    replicas: [(Writer, Settling); 2],
    seconds: u64,
}

impl TwoReplicas {
    /// Replica 1, whose clock is ahead, has stored the first value.
    fn new() -> Self {
        let mut env = called_by("front, batch/worker=3");
        env.add(slice_from("web-1", "aaabbbccc", 1))
            .add(slice_from("web-2", "aabbcc", 20));
        let replicas = [(); 2].map(|()| (env.writer(), Settling::default()));
        let mut both = Self {
            env,
            replicas,
            seconds: 0,
        };
        assert_eq!(both.lead(1, 0).unwrap(), "a=2,b=1,c=3");
        both
    }

    fn slice(&mut self, name: &str) -> &mut Value {
        let mut slices = self.env.objects.slices.iter_mut();
        slices
            .find(|slice| slice["metadata"]["name"] == name)
            .unwrap()
    }

    fn write(&mut self, sent: Value) {
        let name = sent["metadata"]["name"].as_str().unwrap().to_owned();
        let old = self.slice(&name).clone();
        let answer = |replica: usize| {
            answer(
                &self.replicas[replica].0.cluster(),
                &self.env.settings,
                &sent,
                &old,
            )
        };
        let [first, second] = [0, 1].map(answer);
        assert_eq!(first, second);
        let stored = patched(sent, &first);
        for (writer, _) in &mut self.replicas {
            writer.apply_slice(&typed_slice(&stored).unwrap());
        }
        *self.slice(&name) = stored;
    }

    fn place(&mut self, caller: &str, zones: &str) {
        self.write(caller_slice(caller, zones, 1));
    }

    fn counts(&self, replica: usize) -> CallerCounts {
        let (cluster, settings) = (self.replicas[replica].0.cluster(), &self.env.settings);
        let snapshot = Snapshot::take(&cluster, Some(WEB));
        let callers = params_for(&snapshot, WEB, settings).unwrap().callers;
        CallerCounts::take(&snapshot, WEB, &callers.unwrap(), settings)
    }

    /// After `seconds`, `replica` acts as the leader. Returns the weights that it stores.
    fn lead(&mut self, replica: usize, seconds: u64) -> Option<String> {
        self.seconds += seconds;
        let now = crate::now() + Duration::from_secs(self.seconds + 3600 * replica as u64);
        let counts = self.counts(replica);
        let value = self.replicas[replica].1.observe(&counts, PERIOD, now)?;
        let sent = self.slice(["web-1", "web-2"][replica]).clone();
        self.write(sent.annotated(WEIGHTS, value.as_str()));
        assert_eq!(self.counts(1 - replica).stored.as_ref(), Some(&value));
        Some(without_time(&value))
    }
}

fn without_time(value: &StoredWeights) -> String {
    value.as_str()[value.time().len()..].trim().to_owned()
}

#[test]
fn a_count_settles_after_the_period_also_in_a_new_leader_whose_clock_is_behind() {
    for leader in [0, 1] {
        let mut both = TwoReplicas::new();
        both.place(FRONT, "bb");
        assert_eq!([both.lead(leader, 0), both.lead(leader, 59)], [None, None]);
        let due = crate::now() + Duration::from_hours(leader as u64) + PERIOD;
        assert_eq!(both.replicas[leader].1.wakes_at(), Some(due));
        assert_eq!(both.lead(leader, 1).unwrap(), "b=2,c=3");
        assert_eq!(both.replicas[leader].1.wakes_at(), None);
    }
}

#[test]
fn a_long_rollout_that_ends_where_it_began_stores_nothing() {
    let mut both = TwoReplicas::new();
    for zones in ["aaba", "aab", "aabb", "aab"].repeat(20) {
        both.place(FRONT, zones);
        assert_eq!(both.lead(1, 15), None);
    }
    assert_eq!(both.lead(1, 600), None);
}

#[test]
fn a_restless_caller_counts_after_ten_minutes_and_delays_no_other() {
    let mut both = TwoReplicas::new();
    both.place(WORKER, "cc");
    let stored = (0..50).filter_map(|step| {
        both.place(FRONT, ["b", "bb"][step % 2]);
        Some(format!("{}s {}", step * 15, both.lead(1, 15)?))
    });
    assert_eq!(
        stored.collect::<Vec<_>>(),
        ["60s a=2,b=1,c=6", "600s b=1,c=6"]
    );
}

#[test]
fn an_edited_annotation_is_stored_at_once() {
    let mut both = TwoReplicas::new();
    annotate(&mut both.env.objects.services[0], CALLERS, "front=2");
    for (writer, _) in &mut both.replicas {
        *writer = both.env.writer();
    }
    assert_eq!(both.lead(1, 0).unwrap(), "a=4,b=2");
}

#[test]
fn replicas_agree_through_restarts_and_two_leaders_do_not_fight() {
    for case in cases(200) {
        let (mut dice, mut both) = (Dice(case.into()), TwoReplicas::new());
        for _ in 0..60 {
            let (replica, before) = (dice.below(2), both.counts(0).stored);
            let zones = (0..dice.below(9)).map(|_| dice.pick(&['a', 'b', 'c', 'A', 'x']));
            let zones: String = zones.collect();
            match dice.below(8) {
                0 => {
                    dice.shuffle(&mut both.env.objects.slices);
                    both.replicas[replica] = (both.env.writer(), Settling::default());
                }
                1 => both.write(slice_from("web-1", &zones, 1)),
                2 => both.write(slice_from("web-2", &zones, 20)),
                3..6 => both.place(dice.pick(&[FRONT, WORKER]), &zones),
                _ => {}
            }
            assert_eq!(
                both.counts(replica).stored,
                before,
                "only leaders change it"
            );
            if both.lead(replica, dice.pick(&[0, 15, 45, 300])).is_some() {
                assert_eq!(
                    [both.lead(1 - replica, 0), both.lead(replica, 0)],
                    [None, None]
                );
            }
        }
        let leader = dice.below(2);
        both.lead(leader, 0);
        both.lead(leader, PERIOD.as_secs());
        let counts = both.counts(1 - leader);
        assert_eq!(
            counts.weights().to_string(),
            without_time(&counts.stored.unwrap())
        );
        assert_eq!([both.lead(0, 600), both.lead(1, 600)], [None, None]);
    }
}
