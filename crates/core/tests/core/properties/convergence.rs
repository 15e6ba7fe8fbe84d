//! The slices of a Service are written one at a time: each write is safe, hints come to rest, and the result is as good
//! as with one slice. This holds for all heuristics, with regions, uneven ports and conflicting duplicates. Behind a load
//! balancer, Overlap also keeps each endpoint in its own zone.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::{EndpointRecord, HintSet, Readiness, SliceRecord};
use zonewise_hints::decide::input::traffic::{by_port, quality};
use zonewise_hints::decide::pipeline::kept::EndpointHints;
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::decide::repair::breach::Breach;
use zonewise_hints::decide::repair::drift::sort_writes;
use zonewise_hints::decide::repair::rounds::MAX_ROUNDS;
use zonewise_hints::decide::{Snapshot, Verdict, decide_all};

use super::model::{KUBERNETES, Position};
use crate::dice::Dice;
use crate::for_all::{cases, is_often};
use crate::geography::Target;
use crate::sample::{SERVICE, Sample, Shape};
use crate::tally::Tally;

pub(super) struct Run<'a> {
    pub sample: Sample,
    pub snapshot: Snapshot<'a>,
    /// The writes so far, for the message of a failure.
    pub log: Vec<String>,
}

fn run(shape: Shape, seed: u32, check: impl FnOnce(&mut Run<'_>, &mut Dice)) {
    let mut dice = Dice(u64::from(seed) << 20);
    let mut sample = Sample::random(shape, &mut dice);
    sample.sometimes_expose(seed);
    let cluster = sample.load();
    let mut run = Run {
        snapshot: Snapshot::take(&cluster, Some(SERVICE)),
        sample,
        log: Vec::new(),
    };
    check(&mut run, &mut dice);
}

impl Run<'_> {
    pub fn describe(&self) -> String {
        let Sample {
            objects, geography, ..
        } = &self.sample;
        let slices = json!(objects.slices[..self.sample.slices.len()]);
        let (service, log) = (&objects.services[0], self.log.join("\n"));
        format!("{geography}\n{service}\n{slices}\n{log}")
    }

    /// Writes `sent` to the slice at `index`, and checks the ceiling. Returns whether its hints change.
    fn write(&mut self, index: usize, sent: &SliceRecord) -> bool {
        let decision = decide_stored(&self.snapshot, Some(SERVICE), sent, &self.sample.settings);
        self.sample.slices[index] = Arc::new(decision.apply(sent));
        self.snapshot = self.snapshot.with_slices(self.sample.slices.clone());
        let hints = (0..sent.endpoints.len()).map(|it| match decision.endpoint(it) {
            EndpointHints::Zones(zones) => zones.zones().to_vec(),
            _ => Vec::new(),
        });
        let (reason, hints) = (decision.reason_str(), hints.collect::<Vec<_>>());
        self.log.push(format!("{index}: {reason} {hints:?}"));
        if decision.verdict() == Verdict::Hints {
            self.check_ceiling(index);
            self.check_own_zones(index, EndpointRecord::is_ready);
        }
        decision.differs(sent)
    }

    pub fn resubmit(&mut self, index: usize) -> bool {
        self.write(index, &self.sample.slices[index].clone())
    }

    /// Resubmits all slices in random orders until nothing changes. Returns the number of rounds with a change.
    pub fn settle(&mut self, dice: &mut Dice) -> u32 {
        let mut order: Vec<usize> = (0..self.sample.slices.len()).collect();
        let rounds = (0..=MAX_ROUNDS).find(|_| {
            dice.shuffle(&mut order);
            order.iter().filter(|index| self.resubmit(**index)).count() == 0
        });
        let rounds = rounds.unwrap_or_else(|| panic!("no rest: {}", self.describe()));
        assert_eq!(
            self.next_write(),
            None,
            "drift at rest: {}",
            self.describe()
        );
        if self.sample.keeps_own_zones() {
            self.check_own_zones_at_rest();
        }
        rounds
    }

    fn check_own_zones_at_rest(&self) {
        let breach = Breach::find(&self.snapshot, SERVICE, &self.sample.settings);
        let is_lent = matches!(breach, Some(Breach::LosesOwnZone { .. }));
        assert!(!is_lent, "{breach:?}: {}", self.describe());

        // An unready endpoint can't name a zone that is unserved on one of its ports, or that only terminating endpoints serve.
        let slices = &self.sample.slices;
        let has_even_ports = slices.iter().all(|it| it.ports == slices[0].ports);
        let mut endpoints = slices.iter().flat_map(|it| &it.endpoints);
        let is_plain = has_even_ports && !endpoints.any(|it| it.is_ready() && it.terminating);
        if self.is_hinted() {
            for index in 0..slices.len() {
                self.check_own_zones(index, |endpoint| endpoint.is_ready() || is_plain);
            }
        }
    }

    /// On each port of a slice: if a ready endpoint names a zone, so does each hinted endpoint in it that `counts`.
    fn check_own_zones(&self, index: usize, counts: impl Fn(&EndpointRecord) -> bool) {
        if !self.sample.keeps_own_zones() {
            return;
        }
        let ports = self.sample.objects.slices[index]["ports"].as_array();
        for port in ports.expect("a list") {
            for view in self.views(&port["name"]) {
                let records = view.iter().map(|it| self.record(*it));
                let ready: Vec<_> = records.filter(|it| it.is_ready()).collect();
                if ready.iter().any(|it| it.hints == HintSet::Empty) {
                    continue;
                }
                for &position in &view {
                    let (record, Some(zone)) = (self.record(position), self.zone(position)) else {
                        continue;
                    };
                    let names = |it: &EndpointRecord| it.hints.zones().contains(&zone);
                    let is_lent = ready.iter().any(|it| names(it)) && !names(record);
                    let is_hinted = record.hints != HintSet::Empty;
                    assert!(
                        !(is_lent && is_hinted && counts(record)),
                        "{position:?} is lent: {}",
                        self.describe()
                    );
                }
            }
        }
    }

    /// The zone in an endpoint's `zone` field. `None` if a duplicate names another, because both share one hint.
    fn zone(&self, position: Position) -> Option<NameHash> {
        let record = self.record(position);
        let mut all = self.sample.slices.iter().flat_map(|it| &it.endpoints);
        if all.any(|it| it.address == record.address && it.zone != record.zone) {
            return None;
        }
        record.zone
    }

    /// The slice that the leader would write.
    fn next_write(&self) -> Option<usize> {
        let settings = &self.sample.settings;
        let decisions = decide_all(&self.snapshot, Some(SERVICE), settings);
        let slices = self.sample.slices.iter().map(|slice| &**slice).zip(0..);
        let mut drifted: Vec<_> = slices
            .filter(|(it, index)| decisions[*index].differs(it))
            .collect();
        sort_writes(&self.snapshot, SERVICE, &mut drifted, settings);
        drifted.first().map(|(_, index)| *index)
    }

    fn record(&self, (slice, endpoint): Position) -> &EndpointRecord {
        &self.sample.slices[slice].endpoints[endpoint]
    }

    /// Checks each port of a slice, whichever duplicates kube-proxy picks.
    fn check_ceiling(&self, index: usize) {
        for targets in self.hinted_views(index) {
            let geography = &self.sample.geography;
            let mut loads = geography.loads(&targets);
            if self.sample.has_one_ceiling() {
                loads = geography.loads_in_cluster(&targets);
            }
            assert!(loads.meets(KUBERNETES), "{targets:?}: {}", self.describe());
        }
    }

    /// The ready endpoints behind each port of a slice, in each view in which kube-proxy follows their hints.
    pub fn hinted_views(&self, index: usize) -> Vec<Vec<Target>> {
        let Sample {
            objects, geography, ..
        } = &self.sample;
        let target = |&(slice, endpoint): &Position| {
            let hints = self.record((slice, endpoint)).hints.zones();
            let endpoint = &objects.slices[slice]["endpoints"][endpoint];
            geography.target(endpoint, |zone| hints.contains(&NameHash::of(zone)))
        };
        let mut hinted = Vec::new();
        for port in objects.slices[index]["ports"].as_array().expect("a list") {
            for mut view in self.views(&port["name"]) {
                view.retain(|it| self.record(*it).is_ready());
                let is_bare = |it: &Position| self.record(*it).hints == HintSet::Empty;
                if !view.is_empty() && !view.iter().any(is_bare) {
                    hinted.push(view.iter().map(target).collect());
                }
            }
        }
        hinted
    }

    /// Every set of endpoints that kube-proxy may see behind a port. It reads the slices in any order, and replaces a
    /// known endpoint with a duplicate that is not terminating.
    fn views(&self, name: &Value) -> Vec<Vec<Position>> {
        let mut duplicates: BTreeMap<_, BTreeMap<usize, usize>> = BTreeMap::new();
        for (number, slice) in self.sample.slices.iter().enumerate() {
            let Some(port) = slice.ports.iter().position(|it| *name == *it.name) else {
                continue;
            };
            for (index, endpoint) in slice.endpoints.iter().enumerate() {
                let key = (endpoint.address, slice.port_numbers[port]);
                let picked = duplicates
                    .entry(key)
                    .or_default()
                    .entry(number)
                    .or_insert(index);
                if !endpoint.terminating {
                    *picked = index;
                }
            }
        }
        duplicates
            .into_values()
            .fold(vec![Vec::new()], |views, by_slice| {
                let mut picks: Vec<Position> = by_slice.into_iter().collect();
                let all_terminate = picks.iter().all(|it| self.record(*it).terminating);
                picks.retain(|it| all_terminate || !self.record(*it).terminating);
                let with = |pick| views.iter().map(move |view| [&view[..], &[pick]].concat());
                picks.into_iter().flat_map(with).collect()
            })
    }

    pub fn is_hinted(&self) -> bool {
        let decisions = decide_all(&self.snapshot, Some(SERVICE), &self.sample.settings);
        decisions.iter().all(|it| it.verdict() == Verdict::Hints)
    }

    fn in_zone(&self) -> Option<f64> {
        let slices: Vec<&SliceRecord> = self.sample.slices.iter().map(|it| &**it).collect();
        let ports = by_port(&self.snapshot, &slices, &self.sample.geography.weights);
        quality(&ports).map(|quality| quality.in_zone)
    }
}

const SEVERAL: [Shape; 3] = [Shape::Slices, Shape::Ports, Shape::Duplicates];

#[test]
fn every_write_is_safe_and_hints_come_to_rest_in_any_order() {
    let mut rounds = BTreeMap::new();
    for shape in Shape::ALL {
        let tally = Tally::default();
        for seed in cases(6000) {
            run(shape, seed, |run, dice| {
                *rounds.entry(run.settle(dice)).or_insert(0) += 1;
                let regions = run.sample.geography.has_regions().then_some("regions");
                if run.is_hinted() {
                    tally.add(regions.into_iter().chain([run.sample.heuristic.as_str()]));
                    tally.add(run.sample.keeps_own_zones().then_some("exposed"));
                }
            });
        }
        tally.assert_often(
            &["Auto", "Overlap", "PreferZone", "regions", "exposed"],
            150,
        );
    }
    println!("Services by rounds: {rounds:?}");
}

#[test]
fn each_write_of_the_leader_changes_hints_until_none_is_needed() {
    for shape in SEVERAL {
        for seed in cases(3000) {
            run(shape, seed, |run, _| {
                let most = MAX_ROUNDS as usize * run.sample.slices.len();
                while let Some(index) = run.next_write() {
                    let is_progress = run.resubmit(index) && run.log.len() <= most;
                    assert!(is_progress, "{}", run.describe());
                }
            });
        }
    }
}

#[test]
fn a_write_that_changes_readiness_is_safe_and_hints_come_to_rest_again() {
    for shape in SEVERAL {
        for seed in cases(2000) {
            run(shape, seed, |run, dice| {
                for _ in 0..3 {
                    let index = dice.below(run.sample.slices.len());
                    let mut sent = SliceRecord::clone(&run.sample.slices[index]);
                    let changed = dice.below(sent.endpoints.len().max(1));
                    if let Some(endpoint) = sent.endpoints.get_mut(changed) {
                        endpoint.readiness = if endpoint.is_ready() {
                            Readiness::Unready
                        } else {
                            Readiness::Ready
                        };
                    }
                    run.log.push(format!("{index}: endpoint {changed} changes"));
                    run.write(index, &sent);
                    run.settle(dice);
                }
            });
        }
    }
}

#[test]
fn several_slices_end_within_the_margin_of_the_plan_for_one_slice() {
    let (mut compared, mut behind) = (0, 0);
    for seed in cases(6000) {
        run(Shape::Slices, seed, |run, dice| {
            run.settle(dice);
            let several = run.in_zone();
            let all = run.sample.slices.iter().flat_map(|it| it.endpoints.clone());
            let joined = SliceRecord {
                endpoints: all.collect(),
                ..SliceRecord::clone(&run.sample.slices[0])
            };
            let joined = joined.with_zone_hints(|_, _| HintSet::Empty);
            let alone = run.snapshot.with_slices(Vec::new());
            let decision = decide_stored(&alone, Some(SERVICE), &joined, &run.sample.settings);
            run.sample.slices = vec![decision.apply(&joined).into()];
            if decision.verdict() == Verdict::Hints {
                let margin = run.sample.settings.keep.in_zone + 1e-9;
                compared += 1;
                behind += u32::from(several < run.in_zone().map(|one| one - margin));
            }
        });
    }
    println!("{behind} of {compared} Services end behind");
    assert!(is_often(compared, 2000), "{compared}");
    assert!(100 * behind <= compared, "{behind} of {compared}");
}
