//! What reports and warnings conclude about the cluster. No decision reads it.

pub mod data_plane;
pub mod opt_in_change;
pub mod rewrite_limit;
pub mod signs;
