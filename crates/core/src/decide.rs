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
//!
//! Each review merges and plans the whole Service, without a cache. A second, faster planner would have to give the same
//! answers in every state. During an isolation, `isolation.rs` supplies the target and the rule for single writes, and
//! plans the other zones with the usual steps.
//!
//! | term | meaning |
//! |---|---|
//! | plan | the zones that each endpoint of a Service serves. A Service has one for each address type |
//! | target | the plan that a Service should have if every slice may change |
//! | decision | the result for a slice: `Hints` (set hints), `Strip` (remove them), `Kept` (keep the stored hints) or `Untouched` (leave the write alone) |
//! | member | a ready endpoint, after duplicates are merged |
//! | free, fixed | a plan may change the hint of a *free* endpoint, but not that of a *fixed* one |
//! | breach | drift that does harm: stored hints exceed the ceiling, leave a zone or a node without a backend, lend a dead pod, or ignore an isolation |

pub mod breach;
#[doc(hidden)]
pub mod callers;
pub(crate) mod dead_pods;
mod decision;
#[doc(hidden)]
pub mod drift;
#[doc(hidden)]
pub mod endpoint_set;
pub(crate) mod fallback;
pub(crate) mod headroom;
mod heuristics;
mod isolation;
mod kept;
mod merge;
mod not_ready;
mod overloaded;
pub(crate) mod own_zone;
mod plan;
mod plan_rules;
#[doc(hidden)]
pub mod policy;
#[doc(hidden)]
pub mod ports;
pub(crate) mod priority;
mod project;
#[doc(hidden)]
pub mod removal;
#[doc(hidden)]
pub mod rounds;
mod safety;
pub(crate) mod safety_net;
#[doc(hidden)]
pub mod service;
#[doc(hidden)]
pub mod settling;
mod siblings;
mod slice;
mod snapshot;
pub(crate) mod start;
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
pub(crate) use self::snapshot::EndpointZone;
pub use self::snapshot::Snapshot;
pub use self::verdict::Verdict;
// Released paths.
#[doc(hidden)]
pub use crate::advice::{remedy, summary, trial};
