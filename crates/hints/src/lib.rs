//! From nodes, Services and EndpointSlices to topology hints: everything that answers a review,
//! and the picks of an inherited Overlap.
//!
//! The crate does no I/O. `crates/core/README.md` names the file of each rule.
//!
//! ```text
//! webhook ─ patch ─┬─ decide ─ cluster ─ planner
//!  picks ─ trials ─┘
//! ```
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is
//! the library.
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

pub mod cluster;
pub mod decide;
pub mod helm_test;
pub mod patch;
pub mod picks;
pub mod planner;
pub mod settings;
pub mod trials;
pub mod webhook;
pub mod words;

/// The version of the program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
