//! Property tests of the overload guarantee on random traces. Every run uses the same traces.

use std::cell::Cell;

use proptest::prelude::*;
use zonewise_hints::planner::heuristic::Heuristic;

use super::ReplayConfig;
use super::event::Event;
use super::generate::{TraceShape, generate};
use super::simulator::{Simulator, WriteKind};
use super::trace::Trace;
use crate::for_all::{for_all, is_often};

/// Small Services are the hard cases, and short traces allow many runs.
fn traces(regions: usize) -> impl Strategy<Value = Trace> {
    let shape = (1..6usize, 3..18 * regions);
    (any::<u64>(), shape).prop_map(move |(seed, (events, pods))| {
        let shape = TraceShape {
            events,
            pods: (2, pods),
            regions,
            ..TraceShape::default()
        };
        generate(seed, shape)
    })
}

/// Turns every third pod into a caller. Waits after every second event, so that some caller counts stay stable long
/// enough to become zone weights.
fn with_callers(mut trace: Trace) -> Trace {
    let pods = trace.events.iter_mut().flat_map(|event| match event {
        Event::Start { pods, .. } => pods.as_mut_slice(),
        Event::PodAdded(pod) | Event::PodReplaced { by: pod, .. } => std::slice::from_mut(pod),
        _ => &mut [],
    });
    pods.step_by(3).for_each(|pod| pod.caller = true);
    let minute = vec![Event::Wait {}; 4];
    let pairs = trace.events.chunks(2);
    trace.events = pairs.flat_map(|pair| [pair, &minute].concat()).collect();
    trace
}

/// Checks that no slice write breaks the guarantee. After every event, the guarantee must hold and all hints must be up
/// to date. Returns the number of states with hints.
fn check(trace: &Trace, heuristic: Heuristic, slice_size: usize) -> Result<u32, TestCaseError> {
    let mut simulator = Simulator::new(trace, heuristic, ReplayConfig::with_slice_size(slice_size));
    let mut hinted = 0;
    for event in &trace.events {
        let mut broken = false;
        // A capacity change may break the guarantee before the first write.
        let mut held = !event.changes_nodes();
        let writes = simulator.apply_with(event, |now, write| {
            let holds = !now.measure().is_violation;
            broken |= held && !holds && write == WriteKind::Admitted;
            held = holds;
        });
        let writes = writes.map_err(|error| TestCaseError::fail(error.problem))?;
        prop_assert!(!broken, "a write breaks the guarantee: {:?}", event);
        let after = simulator.measure();
        prop_assert!(!after.is_violation, "{:?} leads to {:?}", event, after);
        prop_assert!(!writes.is_unsettled, "{:?}", event);
        hinted += u32::from(after.is_hinted);
    }
    Ok(hinted)
}

fn for_all_traces(cases: u32, heuristic: Heuristic, slice_size: usize) {
    check_all(cases, cases, traces(1), heuristic, slice_size);
}

fn check_all(
    cases: u32,
    min_hinted: u32,
    traces: impl Strategy<Value = Trace>,
    heuristic: Heuristic,
    slice_size: usize,
) {
    let hinted = Cell::new(0);
    for_all(cases, traces, |trace| {
        hinted.set(hinted.get() + check(&trace, heuristic, slice_size)?);
        Ok(())
    });
    let hinted = hinted.get();
    assert!(
        is_often(hinted, min_hinted),
        "only {hinted} states have hints"
    );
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

#[test]
fn hints_stay_under_the_ceiling_across_regions() {
    for heuristic in Heuristic::ALL {
        check_all(400, 100, traces(2), heuristic, 100);
        check_all(400, 100, (2..4usize).prop_flat_map(traces), heuristic, 5);
    }
}

#[test]
fn several_slices_come_to_rest_beside_a_zone_without_endpoints() {
    let text = include_str!("empty_zone.jsonl");
    let traces = super::trace::read("empty_zone.jsonl", text.as_bytes()).unwrap();
    assert_eq!(check(&traces[0], Heuristic::Overlap, 5).unwrap(), 2);
}

#[test]
fn the_guarantee_holds_by_the_stored_weights_of_callers() {
    let traces = || (1..3usize).prop_flat_map(traces).prop_map(with_callers);
    for heuristic in Heuristic::ALL {
        check_all(300, 100, traces(), heuristic, 100);
        check_all(300, 100, traces(), heuristic, 5);
    }
}
