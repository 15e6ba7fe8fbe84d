//! The cached state of the cluster.
//!
//! Objects come as lean [`wire`] types, from the API server or from [`files`], are read for their meaning
//! ([`node`], [`namespace`], [`service`], [`annotations`], [`mod@slice`]) and end as compact records in the one [`store`], which requests read without a
//! lock.
//!
//! ```text
//! API server ──watch──┐
//!                     ├─ wire ─ records ─ Writer (one) ─▶ Cluster ◀─ read ─ decide
//! YAML, JSON ──files──┘
//! ```

pub mod annotations;
pub mod changes;
pub mod files;
pub mod freeze;
pub mod key;
pub mod loose;
pub mod namespace;
pub mod node;
pub mod selector;
pub mod service;
pub mod slice;
pub mod slices;
pub mod store;
pub mod wire;
