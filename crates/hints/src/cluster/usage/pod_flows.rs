//! What only zonewise's own crates need of [`PodFlows`]. A release would freeze each public method
//! or field of that type.

use super::byte_rates::{Flow, PodFlows};
use super::counter_gaps::CounterGaps;

impl CounterGaps {
    /// The gaps of these `flows`.
    pub fn of(flows: &PodFlows) -> &Self {
        &flows.gaps
    }

    /// Like [`Self::of`], for the source that finds the gaps.
    pub fn of_mut(flows: &mut PodFlows) -> &mut Self {
        &mut flows.gaps
    }
}

/// Adds a pod that is behind no Service.
pub fn add_to_rest(flows: &mut PodFlows, pod: Flow) {
    if pod.only_reads() {
        flows.rest_readers += pod;
    } else {
        flows.rest += pod;
    }
}
