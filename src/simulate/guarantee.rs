//! Property tests of the overload guarantee on random traces. Every run uses the same traces.

use std::cell::Cell;

use super::PlayRules;
use super::generate::{TraceShape, generate};
use super::measures::MeasuredState;
use super::player::{Player, Write};
use super::trace::Trace;
use proptest::prelude::*;
use zonewise_core::cluster::store::StoreRules;
use zonewise_core::planner::heuristic::Heuristic;
use zonewise_core::settings::Settings;

use crate::for_all::{for_all, is_often};

/// Small Services are the hard cases, and short traces allow many runs.
fn traces() -> impl Strategy<Value = Trace> {
    let shape = (1..6usize, 3..18usize);
    (any::<u64>(), shape).prop_map(|(seed, (events, pods))| {
        let shape = TraceShape {
            events,
            pods: (2, pods),
            ..TraceShape::default()
        };
        generate(seed, shape)
    })
}

fn player(trace: &Trace, heuristic: Heuristic, slice_size: usize) -> Player {
    let rules = PlayRules {
        slice_size,
        settings: Settings::default(),
        store: StoreRules::default(),
    };
    Player::new(&trace.header.zones, heuristic, rules)
}

fn state(player: &Player, heuristic: Heuristic) -> MeasuredState {
    MeasuredState::of(
        player.world(),
        player.endpoints(),
        heuristic,
        Settings::default().threshold,
    )
}

/// Checks that no slice write breaks the guarantee, and that after every event the guarantee holds and no slice has
/// drifted. Returns the number of states with hints.
fn check(trace: &Trace, heuristic: Heuristic, slice_size: usize) -> Result<u32, TestCaseError> {
    let mut player = player(trace, heuristic, slice_size);
    let mut hinted = 0;
    for event in &trace.events {
        let mut broken = false;
        // A capacity change may break the guarantee before the first write.
        let mut held = !event.changes_nodes();
        let writes = player.play_watched(event, |now, write| {
            let holds = !state(now, heuristic).is_violation;
            broken |= held && !holds && write == Write::Admitted;
            held = holds;
        });
        writes.map_err(|refused| TestCaseError::fail(refused.problem))?;
        prop_assert!(!broken, "a write breaks the guarantee: {:?}", event);
        let after = state(&player, heuristic);
        prop_assert!(!after.is_violation, "{:?} leads to {:?}", event, after);
        prop_assert_eq!(player.unsettled(), Vec::<&str>::new(), "{:?}", event);
        hinted += u32::from(after.is_hinted);
    }
    Ok(hinted)
}

fn for_all_traces(cases: u32, heuristic: Heuristic, slice_size: usize) {
    let hinted = Cell::new(0);
    for_all(cases, traces(), |trace| {
        hinted.set(hinted.get() + check(&trace, heuristic, slice_size)?);
        Ok(())
    });
    let hinted = hinted.get();
    assert!(
        is_often(hinted, cases),
        "{hinted} of many states are hinted"
    );
}

#[test]
fn the_guarantee_holds_after_every_event_and_decisions_stay_with_one_slice() {
    for_all_traces(10_000, Heuristic::Auto, 100);
}

#[test]
fn the_guarantee_holds_after_every_event_and_decisions_stay_with_several_slices() {
    for_all_traces(10_000, Heuristic::Auto, 5);
}

#[test]
fn no_endpoint_that_is_shared_is_above_the_ceiling_with_one_slice() {
    for_all_traces(3_000, Heuristic::Overlap, 100);
    for_all_traces(1_000, Heuristic::PreferZone, 100);
}

#[test]
fn no_endpoint_that_is_shared_is_above_the_ceiling_with_several_slices() {
    for_all_traces(3_000, Heuristic::Overlap, 5);
    for_all_traces(1_000, Heuristic::PreferZone, 5);
}
