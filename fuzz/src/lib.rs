//! What the fuzz targets in `targets` share. `fuzz/README.md` describes how to run them.

#[cfg(fuzzing)]
pub mod clock;
pub mod harness;
