//! The cached state of the cluster.
//!
//! Objects come from the API server or from [`files`](crate::files). They are parsed into [`wire`] types, which have only
//! the fields that zonewise needs. The modules [`node`], [`namespace`], [`service`], [`annotations`] and [`mod@slice`]
//! convert them to compact records. The [`store`] holds the records, and requests read the store without a lock.
//!
//! ```text
//! API server ──watch──┐
//!                     ├─ wire ─ records ─ Writer (one) ─▶ Cluster ◀─ read ─ decide
//! YAML, JSON ──files──┘
//! ```

pub mod annotations;
pub mod byte_rates;
pub mod callers;
pub mod changes;
pub mod freeze;
pub mod interner;
pub mod isolation;
pub mod loose;
pub mod name_hash;
pub mod namespace;
pub mod node;
pub mod pod_id;
pub mod pod_metrics;
pub mod provider;
pub mod rewrites;
pub mod samples;
pub mod sampling;
pub mod selector;
pub mod service;
pub mod signs;
pub mod slice;
pub mod slices;
pub mod store;
pub mod weights;
pub mod wire;

#[doc(hidden)]
pub use crate::files;

/// Splits `namespace/name`. Without a slash, the namespace is empty.
pub fn split(full_name: &str) -> (&str, &str) {
    full_name.split_once('/').unwrap_or(("", full_name))
}
