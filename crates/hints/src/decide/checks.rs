//! Checks hints against the merged list of a Service's endpoints. Start at `limits.rs`.

pub(super) mod limits;
pub(super) mod not_ready;
pub(super) mod overloaded;
pub mod own_zone;
