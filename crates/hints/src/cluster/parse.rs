//! Parses objects as the API server sends them, and keeps their names small. Start at `wire.rs`.

pub mod interner;
pub mod loose;
pub mod name_hash;
pub mod pod_id;
pub mod selector;
pub(super) mod value;
pub mod wire;
