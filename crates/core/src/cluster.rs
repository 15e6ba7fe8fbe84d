//! The cached state of the cluster.
//!
//! Objects come from the API server or from [`files`]. They are parsed into [`wire`] types, which have only
//! the fields that zonewise needs. The modules [`node`], `namespace`, `service`, `annotations` and [`mod@slice`]
//! convert them to compact records. The [`store`] holds the records, and requests read the store without a lock.
//!
//! ```text
//! API server ──watch──┐
//!                     ├─ wire ─ records ─ Writer (one) ─▶ Cluster ◀─ read ─ decide
//! YAML, JSON ──files──┘
//! ```

#[doc(hidden)]
pub mod annotations;
#[doc(hidden)]
pub mod byte_rates;
#[doc(hidden)]
pub mod callers;
#[doc(hidden)]
pub mod changes;
#[doc(hidden)]
pub mod cpu_annotations;
#[doc(hidden)]
pub mod freeze;
#[doc(hidden)]
pub mod interner;
#[doc(hidden)]
pub mod isolation;
#[doc(hidden)]
pub mod loose;
#[doc(hidden)]
pub mod name_hash;
#[doc(hidden)]
pub mod namespace;
pub mod node;
#[doc(hidden)]
pub mod pod_id;
#[doc(hidden)]
pub mod pod_metrics;
#[doc(hidden)]
pub mod pod_resources;
#[doc(hidden)]
pub mod provider;
#[doc(hidden)]
pub mod rewrites;
#[doc(hidden)]
pub mod samples;
#[doc(hidden)]
pub mod sampling;
#[doc(hidden)]
pub mod selector;
#[doc(hidden)]
pub mod service;
#[doc(hidden)]
pub mod signs;
pub mod slice;
#[doc(hidden)]
pub mod slices;
pub mod store;
#[doc(hidden)]
pub mod tuning;
#[doc(hidden)]
pub mod utilization;
#[doc(hidden)]
pub mod weights;
pub mod wire;

#[doc(hidden)]
pub use crate::files;

/// Splits `namespace/name`. Without a slash, the namespace is empty.
#[doc(hidden)]
pub fn split(full_name: &str) -> (&str, &str) {
    full_name.split_once('/').unwrap_or(("", full_name))
}
