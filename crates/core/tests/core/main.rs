//! Tests of the library that need no process, no network and no clock.
//!
//! `CASES` scales how many random cases the properties try (`tests/support/for_all.rs`).
#![allow(clippy::too_many_lines, reason = "a scenario reads best in one piece")]

mod advice;
mod annotations;
mod auto_vectors;
#[path = "../../../../tests/support/builders.rs"]
mod builders;
mod cases;
#[path = "../../../../tests/support/cluster.rs"]
mod cluster;
mod decisions;
#[path = "../../../../tests/support/dice.rs"]
mod dice;
#[path = "../../../../tests/support/dumps.rs"]
mod dumps;
mod files;
#[path = "../../../../tests/support/for_all.rs"]
mod for_all;
#[path = "../../../../tests/support/geography.rs"]
mod geography;
mod golden;
mod layers;
mod load;
#[path = "../../../../tests/support/loads.rs"]
mod loads;
mod measured;
mod money;
mod mutate;
mod naming;
mod opt_in;
mod properties;
mod quantity_vectors;
mod record_api;
mod regions;
#[rustfmt::skip]
mod released;
mod replica_table;
mod reports;
mod rewrites;
mod sample;
#[path = "../../../../tests/support/tally.rs"]
mod tally;

use jiff::Timestamp;

/// A fixed time for loading clusters, because a node's age affects capacity.
fn now() -> Timestamp {
    // 2026-01-01T00:00:00Z. Parsing it on each call is slow, because jiff is not optimized.
    const { Timestamp::constant(1_767_225_600, 0) }
}
