//! What the loop says about a Service or a zone: why its weights change, and why they stay.

pub(super) mod cause;
pub(super) mod failing;
pub(super) mod hold;
pub(crate) mod spread;
pub(super) mod stance;
