//! Decides which hints a slice gets. The webhook, the controller and the CLI all use this module.
//!
//! [`decide`] takes the slice in a request, its siblings (the Service's other cached slices of the same address type)
//! and the zone capacity, and returns a [`Decision`]. It does no I/O. There are three steps:
//!
//! 1. **Merge** the slices into one list of ready endpoints (`merge.rs`).
//! 2. **Plan** a hint for every endpoint of the Service (`plan.rs`, `target.rs`).
//! 3. **Project** that plan onto the slice, and check that this single write is safe (`project.rs`).
//!
//! [`decide_all`] projects one plan onto all slices.

pub mod breach;
#[doc(hidden)]
pub mod callers;
mod decision;
#[doc(hidden)]
pub mod drift;
#[doc(hidden)]
pub mod endpoint_set;
mod heuristics;
mod isolation;
mod kept;
mod merge;
mod not_ready;
mod overloaded;
mod plan;
mod plan_rules;
#[doc(hidden)]
pub mod policy;
#[doc(hidden)]
pub mod ports;
mod project;
#[doc(hidden)]
pub mod removal;
#[doc(hidden)]
pub mod rounds;
mod safety;
#[doc(hidden)]
pub mod service;
#[doc(hidden)]
pub mod settling;
mod siblings;
mod slice;
mod snapshot;
pub mod stored;
mod target;
#[doc(hidden)]
pub mod traffic;
#[doc(hidden)]
pub mod validation;
mod verdict;
#[doc(hidden)]
pub mod weights;
mod zoneless;
#[doc(hidden)]
pub mod zones;

pub use self::decision::{Action, Decision};
#[doc(hidden)]
pub use self::kept::EndpointHints;
#[doc(hidden)]
pub use self::overloaded::{Overloaded, ShortZone};
#[doc(hidden)]
pub use self::siblings::{is_eligible, is_ignored};
pub use self::slice::{decide, decide_all};
#[doc(hidden)]
pub use self::slice::{decide_stored, params_for};
pub use self::snapshot::Snapshot;
pub use self::verdict::Verdict;
// Released paths.
#[doc(hidden)]
pub use crate::advice::{remedy, summary, trial};
