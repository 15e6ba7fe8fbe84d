//! Traces of `simulate`: an error names a line. A valid trace survives writing, and its replay keeps the guarantee.
#![cfg_attr(fuzzing, no_main)]

use std::time::Duration;

use serde_json::{Value, json};
use zonewise_fuzz::harness::next_operation;
use zonewise_hints::cluster::store::{ClusterOptions, StoreRules};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::Settings;
use zonewise_simulator::measurements::Measurements;
use zonewise_simulator::trace::{read, write};
use zonewise_simulator::{ReplayConfig, replay};
use zonewise_test_support::fuzz::choices::Choices;

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let (heuristic, slice_size, text) = match &mut Choices::of(data) {
        Some(choices) => (
            choices.pick(&Heuristic::ALL),
            choices.pick(&[100, 5, 3]),
            lines(choices).into_bytes(),
        ),
        None => (Heuristic::Overlap, 100, data.to_vec()),
    };
    let traces = match read("input", &text[..]) {
        Ok(traces) => traces,
        Err(error) => {
            let error = error.to_string();
            let lines = text.split(|byte| b"\r\n".contains(byte)).count();
            let line = error.split(':').nth(1).and_then(|line| line.parse().ok());
            let has_line = line.is_some_and(|line| (1..=lines).contains(&line));
            return assert!(has_line && !error.contains(char::is_control), "{error:?}");
        }
    };
    let config = ReplayConfig {
        slice_size,
        settings: Settings::default(),
        // A freeze plans for nodes that send no traffic, which the simulation counts as a violation.
        options: ClusterOptions::new(StoreRules {
            freeze_not_ready: 1.0,
            ..StoreRules::default()
        }),
        callers_settle: Duration::from_secs(15),
        ignore_callers: false,
    };
    let (mut written, mut measurements) = (Vec::new(), Measurements::default());
    for trace in &traces {
        write(&mut written, trace).expect("a Vec can grow");
        replay(trace, heuristic, &config, &mut measurements, |point| {
            next_operation();
            let is_share = point
                .in_zone_share
                .is_none_or(|share| (0.0..1.000_001).contains(&share));
            assert!(
                is_share && point.worst_overload.is_none_or(f64::is_finite),
                "{point:?}"
            );
        });
    }
    assert_eq!(
        measurements.violations,
        0,
        "{heuristic:?}, {slice_size}:\n{}",
        String::from_utf8_lossy(&written)
    );
    assert_eq!(read("written", &written[..]).expect("it is valid"), traces);
}

/// A trace whose events may name a pod or a node that is gone.
fn lines(choices: &mut Choices<'_>) -> String {
    let zones = &["a", "b", "c", "d", "e"][..=choices.below(5)];
    let mut header = json!({"version": 1, "zones": zones});
    if choices.one_in(2) {
        header["regions"] = zones
            .iter()
            .map(|zone| (*zone, choices.pick(&["east", "west", "north"])))
            .collect();
    }
    let cpu = |choices: &mut Choices<'_>| {
        (1 + choices.below(10)) * choices.pick(&[1000, 1001, 1, 100_000_000])
    };
    let mut last = 0;
    let mut pod = |choices: &mut Choices<'_>| {
        last += 1;
        json!({"pod": last.to_string(), "ip": format!("10.0.0.{last}"), "node": choices.pick(zones), "caller": choices.one_in(8)})
    };
    // The first node of a zone has the zone's name.
    let nodes: Value = zones
        .iter()
        .map(|zone| json!({"node": zone, "zone": zone, "milliCpu": cpu(choices)}))
        .collect();
    let start = json!({"start": {"nodes": nodes, "pods": choices.list(16, &mut pod)}});
    let events = choices.list(12, |choices| {
        let (zone, name) = (choices.pick(zones), (1 + choices.below(16)).to_string());
        let event = match choices.below(9) {
            0 => json!({"wait": {}}),
            1 => json!({"podAdded": pod(choices)}),
            2 => json!({"podRemoved": {"pod": name}}),
            3 => json!({"podReplaced": {"pod": name, "by": pod(choices)}}),
            4 => json!({"nodeAdded": {"node": name, "zone": zone, "milliCpu": cpu(choices)}}),
            5 => json!({"nodeRemoved": {"node": zone}}),
            6 => json!({"nodeResized": {"node": zone, "milliCpu": cpu(choices)}}),
            7 => json!({"zoneLost": {"zone": zone}}),
            _ => json!({"zoneBack": {"zone": zone}}),
        };
        event.to_string()
    });
    format!(
        "{}\n{start}\n{}",
        json!({"header": header}),
        events.join("\n")
    )
}
