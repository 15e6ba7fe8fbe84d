//! The cached state of the cluster.
//!
//! Objects come from the API server or from files. They are parsed into [`parse::wire`] types, which
//! have only the fields that zonewise needs. The modules of [`records`] convert
//! them to compact records. The [`store`] holds the records, and requests read the store without a
//! lock.
//!
//! ```text
//! API server ──watch──┐
//!                     ├─ wire ─ records ─ Writer (one) ─▶ Cluster ◀─ read ─ decide
//! YAML, JSON ──files──┘
//! ```
//!
//! Each part uses only those above it:
//!
//! | part | job |
//! |---|---|
//! | `parse` | the wire types, and names |
//! | `metadata` | what users and the load loop write on objects |
//! | `records` | a compact record of each object |
//! | `usage` | samples of CPU and bytes, and how full the pods are |
//! | `store` | the cache, and its one writer |
//! | `facts` | conclusions for reports and warnings, and which Services hints suit |
//!
//! Only the `Writer` changes the cache. The cache has these properties:
//!
//! - A malformed object does not fail the whole list. A Service with a malformed slice has unknown endpoints, so it keeps
//!   its hints (`Kept`).
//! - Each endpoint is a small numeric record. Names of zones, nodes and pods become 64-bit hashes (`name_hash`).
//! - The `Writer` replaces the capacity, or one Service, atomically. A Service's slices are stored in chunks of at most
//!   128, so changing one slice does not copy them all.
//! - Equal ports, Service settings and status figures are stored once (`interner`).
//! - When a caller scales or moves, the `Writer` reports a change for each Service that lists it.
//! - After a relist, the `Writer` removes the objects that are gone.
//! - A node change updates capacity only if zone, readiness, role, CPU, taints or a cordon changed. Many changes at once
//!   cause one update.

pub mod facts;
pub mod metadata;
pub mod parse;
pub mod records;
pub mod store;
pub mod usage;

/// Splits `namespace/name`. Without a slash, the namespace is empty.
pub fn split(full_name: &str) -> (&str, &str) {
    full_name.split_once('/').unwrap_or(("", full_name))
}

/// Groups sorted `namespace/name`s: each namespace, with the names that are in it.
pub fn by_namespace<T: AsRef<str>>(names: &[T]) -> impl Iterator<Item = (&str, &[T])> {
    let groups = names.chunk_by(|one, other| split(one.as_ref()).0 == split(other.as_ref()).0);
    groups.map(|group| (split(group[0].as_ref()).0, group))
}
