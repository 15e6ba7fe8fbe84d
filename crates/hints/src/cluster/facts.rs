//! What reports and warnings conclude about the cluster. Decisions read only `suitability`.

pub mod data_plane;
pub mod opt_in_change;
pub mod rewrite_limit;
pub mod signs;
pub mod suitability;
