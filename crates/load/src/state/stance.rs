//! What the loop does about a Service, as its users see it.

use std::sync::Arc;

/// What the loop does about a Service whose weights follow its load.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Stance {
    /// The estimate of the demand is within the tolerance.
    #[default]
    Content,
    /// The weights change, or will if the next windows agree.
    Correcting,
    /// The last window taught nothing, because the load does not follow the hints.
    Doubting {
        /// The zone whose pods have the least load. It may well be healthy.
        zone: Arc<str>,
    },
    /// That lasted, so the starting weights apply. Under a spread, the pods of `zone` serve no other zone instead.
    Paused {
        /// The zone whose pods had the least load.
        zone: Arc<str>,
        /// The length of the whole pause.
        windows: usize,
    },
    /// A pod is overloaded but has headroom, and other weights could fill a pod.
    NoSafeWeights,
}

impl Stance {
    /// Whether the load follows the hints, as far as the loop knows.
    pub(crate) fn follows_hints(&self) -> bool {
        !matches!(self, Self::Doubting { .. } | Self::Paused { .. })
    }
}
