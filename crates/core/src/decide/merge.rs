//! Step 1: merges a Service's slices into one list of ready endpoints, and checks hints against
//! that list. Start at `merged.rs`.

pub(super) mod groups;
pub(super) mod limits;
pub(super) mod merged;
pub(super) mod not_ready;
pub(super) mod overloaded;
pub(crate) mod own_zone;
pub(super) mod zoneless;
