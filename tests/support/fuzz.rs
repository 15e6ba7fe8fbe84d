//! Builds clusters and reviews from the bytes that a fuzz target gets.
//!
//! The library in `fuzz` can't hold these modules: `cargo package` allows an unpublished crate only as a dev-dependency.

pub mod choices;
pub mod cluster;
pub mod review;
