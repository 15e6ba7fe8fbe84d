//! What the fuzz targets in `targets` share. `fuzz/README.md` describes how to run them.
//!
//! Files from other folders are symbolic links, which `cargo package` follows.

mod builders;
pub mod choices;
#[cfg(fuzzing)]
pub mod clock;
pub mod cluster;
pub mod dice;
pub mod geography;
pub mod harness;
pub mod loads;
pub mod review;
