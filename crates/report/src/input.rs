//! The one input of every report, and its parts.

pub(super) mod cores;
pub(super) mod filter;
pub(crate) mod history;
pub(super) mod known_gaps;
pub(crate) mod one_sample;
pub(crate) mod recommended;
pub(super) mod source;
pub(crate) mod survey;
pub(crate) mod traffic;
