//! What the loop says about a Service or a zone: why its weights change, and why they stay.

pub(super) mod cause;
pub(super) mod failing;
pub(crate) mod full_pod;
pub(super) mod hold;
pub(crate) mod net_reading;
pub(crate) mod replica;
pub(crate) mod spread;
pub(super) mod stance;
