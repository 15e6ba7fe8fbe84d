//! The flags that several commands share, their values, and what the user has typed.

pub(super) mod bytes;
pub(super) mod connect;
pub(super) mod controller;
pub(super) mod decisions;
pub(super) mod files;
pub(super) mod given;
pub(super) mod price;
pub(super) mod prometheus;
pub(super) mod repeat;
pub(super) mod replicas;
pub(super) mod selection;
pub(super) mod values;
pub(super) mod variables;
