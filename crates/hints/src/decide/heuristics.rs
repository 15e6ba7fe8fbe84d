//! One interface for all heuristics: free and fixed endpoints in, hints out.
//!
//! A heuristic knows nothing of ports, other regions or duplicates. `plan` handles these.
//!
//! # Add a heuristic
//!
//! 1. In `planner/heuristic.rs`, add the variant, and extend `ALL`, `annotation` and `counts_endpoints`.
//! 2. Write the plan in `planner/NAME.rs`. Declare it in `planner.rs`, and add it to the table of rules in
//!    `crates/core/README.md`.
//! 3. Implement `Strategy` in `decide/heuristics/NAME.rs`, and select it here. Ports, regions, duplicates and slices need
//!    no code. The compiler reports the other missing arms.
//! 4. `git grep PreferZone` finds the lists that are written by hand: in messages, help texts, the chart, the fuzzers'
//!    dictionary and the modes of random tests.
//! 5. Test it in `tests/core/decisions/heuristics.rs`, and write the golden answers again (`tests/golden/README.md`).
//! 6. Describe it in `docs/how-it-works.md`, and run `make chart-readme reference`.

mod area;
mod auto;
mod overlap;
pub(super) mod plan_rules;
mod prefer_zone;
mod uneven;

pub(super) use self::area::{Area, Endpoint, Strategy};
use crate::planner::heuristic::Heuristic;

/// How a heuristic plans, and how it differs from the others.
pub(super) fn strategy(heuristic: Heuristic) -> &'static dyn Strategy {
    match heuristic {
        Heuristic::Auto => &auto::Auto,
        Heuristic::Overlap => &overlap::Overlap,
        Heuristic::PreferZone => &prefer_zone::PreferZone,
    }
}

impl Area<'_> {
    /// The heuristic that the rules select.
    pub fn strategy(&self) -> &'static dyn Strategy {
        strategy(self.rules.heuristic)
    }
}
