//! What reports and warnings conclude about the cluster. Decisions read only `skip`.

pub mod data_plane;
pub mod opt_in_change;
pub mod rewrite_limit;
pub mod signs;
pub mod skip;
