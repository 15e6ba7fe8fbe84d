//! What the leader rewrites, and when. The webhook changes only the slice that is being written, so
//! the leader repairs the others.

pub mod breach;
pub mod caller_settling;
pub mod drift;
pub mod priority;
pub mod removal;
pub mod rounds;
pub mod withdrawal;
