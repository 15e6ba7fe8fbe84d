//! Step 2: plans the hints that a Service should have. `sequence.rs` makes one plan, and
//! `target_hints.rs` picks among plans. During an isolation, `isolation.rs` supplies the target and
//! the rule for single writes.

pub(super) mod isolation;
mod naming;
mod ports;
mod regions;
pub(super) mod sequence;
pub(super) mod target_hints;
