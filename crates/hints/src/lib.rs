//! From nodes, Services and EndpointSlices to topology hints: everything that answers a review.
//!
//! The crate does no I/O. `crates/core/README.md` names the file of each rule.
//!
//! ```text
//! webhook ─ patch ─ decide ─ cluster ─ planner
//! ```

pub mod cluster;
pub mod decide;
pub mod helm_test;
pub mod patch;
pub mod planner;
pub mod settings;
pub mod webhook;
pub mod words;

/// The version of the program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
