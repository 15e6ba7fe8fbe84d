//! What users and the load loop write into the metadata of objects. Start at `annotations.rs`.

pub mod annotations;
pub(crate) mod callers;
pub mod isolation;
pub mod near_keys;
pub mod need;
pub mod pick;
pub mod tuning;
pub mod weights;
