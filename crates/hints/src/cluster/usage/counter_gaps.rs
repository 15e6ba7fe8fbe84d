//! What the pods' byte counters miss.

use std::collections::BTreeSet;

/// The gaps in the counters of all pods.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct CounterGaps {
    /// The workloads of which no pod has counters, as `namespace/name`.
    pub without_counters: BTreeSet<String>,
    /// Whether the counters of some nodes miss a direction. What all pods send or receive is then
    /// unknown, and bounds nothing.
    pub lacks_a_direction: bool,
}
