//! Tries a change of a Service in memory. The picks and the reports both ask such questions.

mod replay;
mod trial;

pub use self::replay::{Replay, Step};
pub use self::trial::{Settled, Stripping, Trial, without_hints};

/// The smallest change of the in-zone share that is worth a change of the hints, or a word.
pub const MIN_CHANGE: f64 = 0.01;
