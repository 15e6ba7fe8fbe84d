//! Released paths of modules that are in [`report`](crate::report).

#[doc(hidden)]
pub use crate::report::advice::remedy;
#[doc(hidden)]
pub use crate::report::{summary, trial};
