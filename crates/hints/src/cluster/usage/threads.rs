//! What a container's CPU says about its threads, and what reports say about the *statement*
//! `cpu.zonewise.dev/threads`.

use std::ops::Range;
use std::sync::Arc;

use crate::cluster::metadata::annotations::{CPU_CAPACITY, InvalidValue, THREADS};
use crate::words;

/// One thread, its runtime's helpers and the error of a sample stay below so many cores.
pub const SEVERAL: f64 = 1.25;

/// The cores of a thread that has no pause, with those of its runtime's helpers.
pub const PINNED: Range<f64> = 0.95..1.1;

/// Whether the `invalid` value gets a warning where others are rejected. It has a safe meaning, and
/// a later release may know it.
pub fn is_only_warned(invalid: &InvalidValue) -> bool {
    invalid.key == THREADS
}

/// The pods of a Service that speak against its statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PinnedPods {
    /// Their names, sorted.
    pub names: Arc<[Box<str>]>,
}

impl PinnedPods {
    /// The fact, its effect and the remedy, as sentences.
    pub fn message(&self) -> String {
        format!(
            "{THREADS} says several, but a container has stayed at one core in {} ({}), and \
             zonewise has never seen it use more. So zonewise ignores that annotation. If the \
             container has one thread, set {THREADS}=auto on the Service. Otherwise, set \
             {CPU_CAPACITY}.",
            words::count(self.names.len(), "pod"),
            words::short_list(&self.names),
        )
    }
}
