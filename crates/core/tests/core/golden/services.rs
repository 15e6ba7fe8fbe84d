//! Hashes of the decisions for random Services with regions and callers, apart for each way to spread the endpoints
//! over slices. A change to the rules for several slices must leave the lines of `OneSlice` as they are.

use std::fmt::Write as _;

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::slice::decide_stored;

use super::{FNV_OFFSET, fnv, update_golden, update_help};
use crate::dice::Dice;
use crate::sample::{SERVICE, Sample, Shape};

const BATCHES: u64 = 10;

#[test]
fn decisions_for_each_shape_of_service_match_the_golden_hashes() {
    let mut lines = String::new();
    for shape in Shape::ALL {
        let services = if shape == Shape::OneSlice { 800 } else { 100 };
        for batch in 0..BATCHES {
            let (mut hash, mut hinted) = (FNV_OFFSET, 0);
            for seed in batch * services..(batch + 1) * services {
                let (decisions, is_hinted) = decisions(shape, seed);
                hash = fnv(hash, decisions.as_bytes());
                hinted += u32::from(is_hinted);
            }
            writeln!(lines, "{shape:?} {batch} {hash:016x} {hinted} hinted")
                .expect("a String can grow");
        }
    }
    if !update_golden("services.txt", &lines) {
        let golden = include_str!("../../golden/services.txt");
        let new = lines.lines().filter(|line| !golden.contains(line));
        assert_eq!(new.collect::<Vec<_>>(), [""; 0], "{}", update_help());
    }
}

/// Writes each slice three times. Also returns whether all slices end with hints.
fn decisions(shape: Shape, seed: u64) -> (String, bool) {
    let mut sample = Sample::random(shape, &mut Dice(seed));
    let cluster = sample.load();
    let snapshot = Snapshot::take(&cluster, Some(SERVICE));
    let (mut text, mut is_hinted) = (String::new(), true);
    for _ in 0..3 {
        is_hinted = true;
        for index in 0..sample.slices.len() {
            let snapshot = snapshot.with_slices(sample.slices.clone());
            let slice = &mut sample.slices[index];
            let decision = decide_stored(&snapshot, Some(SERVICE), slice, &sample.settings);
            let hints = (0..slice.endpoints.len()).map(|index| decision.endpoint(index));
            let (verdict, reason) = (decision.verdict(), decision.reason_str());
            writeln!(text, "{verdict:?} {reason} {:?}", hints.collect::<Vec<_>>())
                .expect("a String can grow");
            is_hinted &= decision.reason.is_none();
            *slice = decision.apply(slice).into();
        }
    }
    (text, is_hinted)
}
