//! Tests of the library that need no process, no network and no clock.
//!
//! `CASES` scales how many random cases the properties try (`tests/support/for_all.rs`).
#![allow(clippy::too_many_lines, reason = "a scenario reads best in one piece")]

mod advice;
mod annotations;
mod cases;
mod decisions;
mod files;
mod golden;
mod layers;
mod load;
mod measured;
mod money;
mod mutate;
mod naming;
mod opt_in;
mod properties;
mod regions;
mod released_paths;
mod replica_table;
mod reports;
mod rewrites;
mod sample;
mod strangers;
mod validate;

use jiff::Timestamp;
use zonewise_test_support::{builders, cluster, dice, dumps, for_all, geography, loads, tally};

/// A fixed time for loading clusters, because a node's age affects capacity.
fn now() -> Timestamp {
    // 2026-01-01T00:00:00Z. Parsing it on each call is slow, because jiff is not optimized.
    const { Timestamp::constant(1_767_225_600, 0) }
}
