//! Removes the hints that zonewise may have set: selects the slices, rehearses, and writes them one by one.

pub(crate) mod candidate;
pub(crate) mod opt_ins;
pub(crate) mod rehearsal;
pub(crate) mod selection;
pub(crate) mod uninstall;
pub(crate) mod write;
