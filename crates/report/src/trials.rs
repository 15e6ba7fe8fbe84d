//! Trials of a decision: the slices once they stop changing, and where traffic then goes.

pub(super) mod command;
pub(super) mod dry_run;
pub(super) mod endpoint_loads;
pub(super) mod figures;
pub(super) mod gaps;
pub(super) mod regions;
pub(super) mod routing;
pub(super) mod runs;
pub mod summary;
