//! The controller: drift, Events and self-managed certificates.
//!
//! Every replica answers reviews and evaluates what differs from fresh decisions; writing to the cluster is the work of the
//! one that holds the [`lease`].

pub(crate) mod agenda;
mod calls;
pub mod certificates;
pub(crate) mod drift;
pub mod evaluation;
pub mod events;
pub mod lease;
pub(crate) mod metrics;
pub(crate) mod owner;
pub(crate) mod removal;
