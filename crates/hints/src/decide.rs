//! Decides which hints a slice gets. The webhook, the controller and the CLI all use this module.
//!
//! [`decide`] takes the slice in a request, its siblings (the Service's other cached slices of the same address type)
//! and the zone capacity, and returns a [`Decision`]. It does no I/O. It *merges* the slices into
//! one list of ready endpoints, *plans* a hint for each, and *projects* that plan onto the slice
//! that is being written. [`decide_all`] projects one plan onto all slices.
//!
//! Start at `pipeline/slice.rs`. `pipeline/steps.rs` runs the three steps. Each part uses only
//! those above it:
//!
//! | part | its question |
//! |---|---|
//! | `verdict` | Which kinds of decisions are there? |
//! | `input` | What does a decision read? |
//! | `heuristics` | Which zones does each endpoint serve? |
//! | `policy` | What does the Service ask for? |
//! | `merge` | Step 1: which endpoints count? |
//! | `checks` | Are hints safe for these endpoints? |
//! | `plan` | Step 2: which hints should the Service have? |
//! | `pipeline` | All steps in order, up to step 3: what does this one slice get? |
//! | `repair` | What does the leader rewrite, and when? |
//!
//! Each review merges and plans the whole Service, without a cache. A second, faster planner would have to give the same
//! answers in every state.
//!
//! | term | meaning |
//! |---|---|
//! | plan | the zones that each endpoint of a Service serves. A Service has one for each address type |
//! | target | the plan that a Service should have if every slice may change |
//! | decision | the result for a slice: `Hints` (set hints), `Strip` (remove them), `Kept` (keep the stored hints) or `Untouched` (leave the write alone) |
//! | member | a ready endpoint, after duplicates are merged |
//! | free, fixed | a plan may change the hint of a *free* endpoint, but not that of a *fixed* one |
//! | breach | drift that does harm: stored hints exceed the ceiling, leave a zone or a node without a backend, lend a dead pod, or ignore an isolation |

pub mod checks;
mod heuristics;
pub mod input;
mod merge;
pub mod pipeline;
mod plan;
pub mod policy;
pub mod repair;
mod verdict;

pub use self::input::snapshot::Snapshot;
pub use self::pipeline::decision::{Action, Decision};
pub use self::pipeline::slice::{decide, decide_all};
pub use self::verdict::Verdict;
