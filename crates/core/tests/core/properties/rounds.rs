//! Convergence: slices are decided one at a time, and each result is stored before the next decision.

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::repair::rounds::MAX_ROUNDS;

use super::checks::{
    HINTED_FAMILIES, check_completeness, check_followed_hints, check_guarantee, check_not_ready,
};
use super::cluster::{CLEAR_DUPS, World, worlds};
use super::decisions::has_uneven_ports;
use super::model;
use crate::dice::Dice;
use crate::for_all::for_all;

impl World {
    /// Decides and stores each slice, in random order. Checks that no decision breaks the guarantee behind a port.
    ///
    /// `writer` must hold this world. All rounds share it, because loading it takes most of a case's time.
    fn run_round(&mut self, writer: &mut Writer, dice: &mut Dice) -> TestCaseResult {
        let mut order: Vec<usize> = (0..self.slices.len()).collect();
        dice.shuffle(&mut order);
        for index in order {
            let slice = &mut self.slices[index];
            let decision = slice.decide_stored(&writer.cluster());
            let hints = slice.hints_after(&decision);
            if slice.endpoints.iter().map(|e| &e.hint).ne(&hints) {
                for (endpoint, hint) in slice.endpoints.iter_mut().zip(hints) {
                    endpoint.hint = hint;
                }
                writer.apply_slice(&slice.to_wire());
            }
            if decision.verdict() == Verdict::Hints {
                check_followed_hints(self, index)?;
            }
        }
        Ok(())
    }

    /// Stores random hints: half for the endpoint's own zone, most others for a random zone.
    pub fn hint_randomly(&mut self, dice: &mut Dice) {
        let zones: Vec<String> = model::capacity(self)
            .unwrap_or_default()
            .into_keys()
            .collect();
        for endpoint in self
            .slices
            .iter_mut()
            .flat_map(|slice| &mut slice.endpoints)
        {
            endpoint.hint = match dice.below(40) {
                0 => None,
                1 => Some("zone-gone".to_owned()),
                2..22 => endpoint.location.zone.clone(),
                _ if zones.is_empty() => None,
                _ => Some(zones[dice.below(zones.len())].clone()),
            };
        }
    }

    /// Every slice is complete, and each family that is hinted meets the guarantee.
    fn check_stored_hints(&self) -> TestCaseResult {
        let hints = self.stored_hints();
        let cpus = model::capacity(self).unwrap_or_default();
        check_completeness(self, &hints, &cpus)?;
        check_not_ready(self, &hints)?;
        for family in HINTED_FAMILIES {
            let mut of_family = self.slices.iter().filter(|slice| slice.family == family);
            if of_family.any(|slice| {
                slice
                    .endpoints
                    .iter()
                    .any(|endpoint| endpoint.hint.is_some())
            }) {
                check_guarantee(self, &hints, &cpus, family)?;
            }
        }
        Ok(())
    }
}

/// Starting without hints, two rounds reach a complete plan, and a third changes nothing.
fn settles(mut world: World, seed: u64) -> TestCaseResult {
    let (mut writer, mut dice) = (world.load(), Dice(seed));
    world.run_round(&mut writer, &mut dice)?;
    world.run_round(&mut writer, &mut dice)?;
    world.check_stored_hints()?;
    let settled = world.stored_hints();
    world.run_round(&mut writer, &mut dice)?;
    prop_assert_eq!(world.stored_hints(), settled);
    Ok(())
}

#[test]
fn slices_without_hints_meet_the_guarantee_after_two_rounds_and_then_stay() {
    for_all(20_000, (worlds(&[]), any::<u64>()), |(world, seed)| {
        settles(world, seed)
    });
}

#[test]
fn slices_with_duplicates_and_equal_ports_converge_in_two_rounds() {
    for_all(
        20_000,
        (worlds(CLEAR_DUPS), any::<u64>()),
        |(world, seed)| {
            let is_uneven = |family| has_uneven_ports(&world, family);
            if HINTED_FAMILIES.into_iter().any(is_uneven) {
                return Ok(());
            }
            settles(world, seed)
        },
    );
}

#[test]
fn slices_with_random_hints_converge_and_then_meet_the_guarantee() {
    for_all(20_000, (worlds(&[]), any::<u64>()), |(mut world, seed)| {
        let mut dice = Dice(seed);
        world.hint_randomly(&mut dice);
        let mut writer = world.load();
        world.run_round(&mut writer, &mut dice)?;
        for _ in 0..MAX_ROUNDS {
            let before = world.stored_hints();
            world.run_round(&mut writer, &mut dice)?;
            if world.stored_hints() == before {
                return world.check_stored_hints();
            }
        }
        Err(TestCaseError::fail("the hints do not converge"))
    });
}

#[test]
fn duplicates_with_random_hints_keep_the_guarantee_while_they_converge() {
    for_all(
        20_000,
        (worlds(CLEAR_DUPS), any::<u64>()),
        |(mut world, seed)| {
            let mut dice = Dice(seed);
            world.hint_randomly(&mut dice);
            let mut writer = world.load();
            for _ in 0..3 {
                world.run_round(&mut writer, &mut dice)?;
            }
            Ok(())
        },
    );
}
