//! Property tests on random clusters. The seeds are fixed, so every run uses the same cases.
//!
//! `cluster` and `malformed_json` generate inputs, `model` is a simple reference implementation, and `checks` has
//! shared assertions. The other modules hold the properties.

#![expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    reason = "all numbers that are cast here are small"
)]

mod checks;
mod cluster;
mod consumers;
mod convergence;
mod decisions;
mod duplicates;
mod floor;
mod isolation;
mod json;
mod malformed;
mod malformed_json;
mod model;
mod overlap;
mod plans;
mod quantities;
mod regions;
pub mod remedies;
mod rivals;
mod rounds;
mod spread;
mod traffic;
