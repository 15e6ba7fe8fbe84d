//! What reports and warnings conclude about the cluster. Decisions read only `suitability`,
//! with its `protocol`.

pub mod data_plane;
pub mod opt_in_change;
pub mod protocol;
pub mod rewrite_limit;
pub mod signs;
mod spares;
pub mod suitability;
