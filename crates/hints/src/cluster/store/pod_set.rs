//! The pods that a Service had at some time. A connection ends with its pod, so once half of them
//! have gone, much of the traffic follows the present hints.

use std::hash::BuildHasher as _;

use super::ServiceState;

/// The sorted hashes of the pods' names and addresses. A StatefulSet's new pods have the old names.
#[derive(Debug, Clone)]
pub struct PodSet(Box<[u64]>);

impl PodSet {
    /// An unready pod keeps its connections, so it counts too.
    pub fn of(state: &ServiceState) -> Self {
        let hasher = foldhash::quality::FixedState::default();
        let endpoints = state.slices.iter().flat_map(|it| &it.endpoints);
        let mut pods: Vec<u64> = endpoints
            .map(|it| hasher.hash_one((it.pod, it.address)))
            .collect();
        pods.sort_unstable();
        pods.dedup();
        Self(pods.as_slice().into())
    }

    /// Whether at least half of these pods are gone from the `state`.
    pub fn is_half_replaced(&self, state: &ServiceState) -> bool {
        let Self(present) = Self::of(state);
        let remaining = self.0.iter().filter(|it| present.binary_search(it).is_ok());
        2 * remaining.count() <= self.0.len()
    }
}
