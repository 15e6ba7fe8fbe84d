//! Step 1: merges a Service's slices into one list of ready endpoints. Start at `merged.rs`.

pub(super) mod groups;
pub(super) mod merged;
pub(super) mod zoneless;
