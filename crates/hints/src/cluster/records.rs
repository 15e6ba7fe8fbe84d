//! The compact record of each kind of object, and what follows from the records alone.

pub(crate) mod detours;
pub mod namespace;
pub mod node;
pub(crate) mod open_connections;
pub mod provider;
pub mod rewrites;
pub mod service;
pub mod service_facts;
pub mod slice;
pub mod slices;
