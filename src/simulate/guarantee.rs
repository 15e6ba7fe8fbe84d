//! Property tests of the overload guarantee on random traces. Every run uses the same traces.

use std::cell::Cell;

use super::ReplayConfig;
use super::generate::{TraceShape, generate};
use super::measurements::MeasuredState;
use super::simulator::{Simulator, WriteKind};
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

fn simulator(trace: &Trace, heuristic: Heuristic, slice_size: usize) -> Simulator {
    let config = ReplayConfig {
        slice_size,
        settings: Settings::default(),
        store: StoreRules::default(),
    };
    Simulator::new(&trace.header.zones, heuristic, config)
}

fn state(simulator: &Simulator, heuristic: Heuristic) -> MeasuredState {
    MeasuredState::of(
        simulator.topology(),
        simulator.endpoints(),
        heuristic,
        Settings::default().threshold,
    )
}

/// Checks that no slice write breaks the guarantee, and that after every event the guarantee holds and no slice has
/// drifted. Returns the number of states with hints.
fn check(trace: &Trace, heuristic: Heuristic, slice_size: usize) -> Result<u32, TestCaseError> {
    let mut simulator = simulator(trace, heuristic, slice_size);
    let mut hinted = 0;
    for event in &trace.events {
        let mut broken = false;
        // A capacity change may break the guarantee before the first write.
        let mut held = !event.changes_nodes();
        let writes = simulator.apply_with(event, |now, write| {
            let holds = !state(now, heuristic).is_violation;
            broken |= held && !holds && write == WriteKind::Admitted;
            held = holds;
        });
        writes.map_err(|error| TestCaseError::fail(error.problem))?;
        prop_assert!(!broken, "a write breaks the guarantee: {:?}", event);
        let after = state(&simulator, heuristic);
        prop_assert!(!after.is_violation, "{:?} leads to {:?}", event, after);
        prop_assert_eq!(
            simulator.drifted_slices(),
            Vec::<&str>::new(),
            "{:?}",
            event
        );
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
    assert!(is_often(hinted, cases), "only {hinted} states have hints");
}

#[test]
fn auto_keeps_the_guarantee_and_converges_with_one_slice() {
    for_all_traces(10_000, Heuristic::Auto, 100);
}

#[test]
fn auto_keeps_the_guarantee_and_converges_with_several_slices() {
    for_all_traces(10_000, Heuristic::Auto, 5);
}

#[test]
fn overlap_and_prefer_zone_stay_under_the_ceiling_with_one_slice() {
    for_all_traces(3_000, Heuristic::Overlap, 100);
    for_all_traces(1_000, Heuristic::PreferZone, 100);
}

#[test]
fn overlap_and_prefer_zone_stay_under_the_ceiling_with_several_slices() {
    for_all_traces(3_000, Heuristic::Overlap, 5);
    for_all_traces(1_000, Heuristic::PreferZone, 5);
}
