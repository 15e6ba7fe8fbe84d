//! Convergence and the ceiling in clusters with regions, for every heuristic and source of weights.

use std::collections::BTreeSet;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::TestCaseResult;
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Decision, Snapshot, Verdict, decide};
use zonewise_hints::settings::Settings;

use super::checks::HINTED_FAMILIES;
use super::cluster::{CLEAR_DUPS, Duplicate, SERVICE, World, small_worlds, worlds};
use super::decisions::has_uneven_ports;
use super::model::{self, KUBERNETES, Position};
use super::remedies::{TOPOLOGY_MODE, records};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::for_all;
use crate::geography::{Geography, SOURCES, Target, add_regions, set_region};
use crate::now;
use crate::regions::own_ceilings;
use crate::tally::Tally;

const MODES: &[&str] = &["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];

/// The most rounds that may change a slice.
const MAX_ROUNDS: usize = 4;

/// A world, a heuristic and a seed.
pub fn cases(dups: &'static [Duplicate]) -> impl Strategy<Value = (World, &'static str, u64)> {
    let worlds = prop_oneof![3 => small_worlds(dups), 1 => worlds(dups)];
    (worlds, select(MODES), any::<u64>())
}

/// The objects with random stored hints, which ignore regions. Some hints name two zones.
pub fn hinted_objects(world: &World, mode: &str, dice: &mut Dice) -> Objects {
    let mut world = world.clone();
    if !dice.one_in(8) {
        world.hint_randomly(dice);
    }
    let mut objects = world.objects();
    annotate(&mut objects.services[0], TOPOLOGY_MODE, mode);
    for slice in &mut objects.slices {
        let second = json!({"name": dice.pick(&["zone-a", "zone-b", "zone-c"])});
        for endpoint in slice["endpoints"].as_array_mut().expect("a list") {
            if let Some(Value::Array(zones)) = endpoint.pointer_mut("/hints/forZones")
                && !zones.contains(&second)
                && dice.one_in(10)
            {
                zones.push(second.clone());
            }
        }
    }
    objects
}

/// Selects the heuristic with zonewise's own annotation, and lets the Service say `Auto`.
pub fn beside_auto(objects: &mut Objects, mode: &str) {
    annotate(&mut objects.services[0], TOPOLOGY_MODE, "Auto");
    annotate(&mut objects.services[0], "zonewise.dev/heuristic", mode);
}

fn decide_slice(snapshot: &Snapshot<'_>, slice: &SliceRecord, settings: &Settings) -> Decision {
    decide(
        snapshot,
        Some(SERVICE),
        slice,
        &StoredHints::AsSent,
        settings,
    )
}

/// A Service whose slices are written one at a time.
pub struct Convergence {
    pub world: World,
    pub objects: Objects,
    pub geography: Geography,
    /// The slices with their current hints.
    pub slices: Vec<Arc<SliceRecord>>,
}

impl Convergence {
    /// In the other half of the clusters, each region has its own.
    fn has_one_ceiling(&self) -> bool {
        self.objects.nodes.len().is_multiple_of(2)
    }

    /// Decides and stores each slice, in random order, and checks the ceiling after each write. Returns the reasons.
    pub fn run_round(
        &mut self,
        snapshot: &Snapshot<'_>,
        dice: &mut Dice,
    ) -> Result<Vec<&'static str>, TestCaseError> {
        let mut order: Vec<usize> = (0..self.slices.len()).collect();
        let mut reasons = vec![""; order.len()];
        dice.shuffle(&mut order);
        let mut settings = own_ceilings();
        if self.has_one_ceiling() {
            settings = Settings::default();
        }
        for index in order {
            let snapshot = snapshot.with_slices(self.slices.clone());
            let decision = decide_slice(&snapshot, &self.slices[index], &settings);
            self.slices[index] = Arc::new(decision.apply(&self.slices[index]));
            reasons[index] = decision.reason_str();
            if decision.verdict() != Verdict::Hints {
                continue;
            }
            for targets in self.ports(index).into_iter().flatten() {
                let mut loads = self.geography.loads(&targets);
                if self.has_one_ceiling() {
                    loads = self.geography.loads_in_cluster(&targets);
                }
                prop_assert!(loads.meets(KUBERNETES), "slice {}: {:?}", index, targets);
            }
        }
        Ok(reasons)
    }

    /// The endpoints behind each port on which a slice has a ready endpoint; `None` if kube-proxy ignores the hints.
    fn ports(&self, index: usize) -> Vec<Option<Vec<Target>>> {
        let hints = |&(s, e): &Position| self.slices[s].endpoints[e].hints.zones();
        let target = |position: &Position| {
            let endpoint = &self.objects.slices[position.0]["endpoints"][position.1];
            let serves = |zone: &str| hints(position).contains(&NameHash::of(zone));
            self.geography.target(endpoint, serves)
        };
        let followed = |ready: Vec<Position>| {
            let is_followed = ready.iter().all(|position| !hints(position).is_empty());
            is_followed.then(|| ready.iter().map(target).collect())
        };
        let ports = model::behind_each_port(&self.world, self.world.slices[index].family);
        let own = |ready: &Vec<Position>| ready.iter().any(|(slice, _)| *slice == index);
        ports.into_values().filter(own).map(followed).collect()
    }

    /// No slice waits, slices with the same ports agree, and hints keep one ceiling, or the regions apart.
    fn check_converged(&self, reasons: &[&str]) -> TestCaseResult {
        prop_assert!(!reasons.contains(&"SiblingsOutOfStep"), "{:?}", reasons);
        for family in HINTED_FAMILIES {
            let slices = self.world.slices.iter().zip(reasons);
            let slices = slices.filter(|(s, _)| s.family == family && s.ports.are_usable());
            let hinted: BTreeSet<bool> = slices.map(|(_, reason)| reason.is_empty()).collect();
            let may_differ = has_uneven_ports(&self.world, family);
            prop_assert!(hinted.len() <= 1 || may_differ, "{:?}", reasons);
        }
        let hinted = (0..reasons.len()).filter(|&index| reasons[index].is_empty());
        for targets in hinted.flat_map(|index| self.ports(index)) {
            let holds = targets.as_ref().is_some_and(|targets| {
                if self.has_one_ceiling() {
                    return self.geography.loads_in_cluster(targets).meets(KUBERNETES);
                }
                self.geography.keeps_regions_apart(targets)
                    && !self.geography.overloads_a_region(targets)
            });
            prop_assert!(holds, "{:?}: {:?}", reasons, targets);
        }
        Ok(())
    }

    /// Runs rounds until one changes nothing, after which no order changes anything. Returns the reasons of each round.
    fn run(&mut self, dice: &mut Dice) -> Result<Vec<Vec<&'static str>>, TestCaseError> {
        let cluster = self.objects.load(StoreRules::default(), now()).cluster();
        let snapshot = Snapshot::take(&cluster, Some(SERVICE));
        let mut rounds = Vec::new();
        for round in 0..=MAX_ROUNDS {
            let before = self.slices.clone();
            rounds.push(self.run_round(&snapshot, dice)?);
            if self.slices == before {
                self.check_converged(&rounds[round])?;
                return Ok(rounds);
            }
        }
        Err(TestCaseError::fail(format!("no convergence: {rounds:?}")))
    }
}

fn check_convergence(dups: &'static [Duplicate]) {
    let tally = Tally::default();
    for_all(10_000, cases(dups), |(world, mode, seed)| {
        let dice = &mut Dice(seed);
        let mut objects = hinted_objects(&world, mode, dice);
        if dice.one_in(3) {
            beside_auto(&mut objects, mode);
        }
        let mut service = Convergence {
            geography: Geography::random(&mut objects, dice),
            slices: records(&objects),
            world,
            objects,
        };
        if !service.geography.has_regions() {
            return Ok(());
        }
        let rounds = service.run(dice).map_err(|error| {
            let slices = json!(service.objects.slices[..service.slices.len()]);
            TestCaseError::fail(format!("{error}\n{}\n{slices}", service.geography))
        })?;
        let mut seen: BTreeSet<&str> = rounds.concat().into_iter().collect();
        if rounds.last().is_some_and(|reasons| reasons.contains(&"")) {
            seen.extend([mode, service.geography.source]);
        }
        tally.add(seen);
        Ok(())
    });
    let reasons = ["SiblingsOutOfStep", "RegionOverloaded", "NoZoneSpecified"];
    tally.assert_often(&[MODES, &SOURCES, &reasons].concat(), 150);
}

#[test]
fn slices_with_random_hints_stay_under_their_regions_ceilings_and_converge() {
    check_convergence(&[]);
}

#[test]
fn duplicates_with_random_hints_stay_under_their_regions_ceilings_and_converge() {
    check_convergence(CLEAR_DUPS);
}

#[test]
fn one_region_or_an_empty_region_label_decides_as_no_labels_do() {
    let decided = |objects: &Objects, rules: StoreRules| -> Vec<_> {
        let cluster = objects.load(rules, now()).cluster();
        let snapshot = Snapshot::take(&cluster, Some(SERVICE));
        let decide = |slice: &Arc<SliceRecord>| {
            let decision = decide_slice(&snapshot, slice, &Settings::default());
            (decision.message(), decision.apply(slice))
        };
        records(objects).iter().map(decide).collect()
    };
    for_all(1000, cases(CLEAR_DUPS), |(world, mode, seed)| {
        let dice = &mut Dice(seed);
        let mut objects = hinted_objects(&world, mode, dice);
        add_regions(&mut objects, dice);
        let mut rules = StoreRules::default();
        rules.nodes.region_label.clear();
        let label_ignored = decided(&objects, rules);
        let [one_region, no_labels] = [0, 2].map(|region| {
            for node in &mut objects.nodes {
                set_region(node, region);
            }
            decided(&objects, StoreRules::default())
        });
        prop_assert_eq!(&label_ignored, &no_labels);
        prop_assert_eq!(&one_region, &no_labels);
        Ok(())
    });
}
