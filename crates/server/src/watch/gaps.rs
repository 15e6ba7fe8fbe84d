//! Knows since when the cache may be old: from the end of a watch until the next one works.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::store::Resource;

/// Every watch ends after two minutes, and the next one needs a moment to show that it works.
const USUAL_GAP: SignedDuration = SignedDuration::from_secs(5);

/// The resources that no watch follows, each with the time at which the last one did.
#[derive(Debug, Default)]
pub(crate) struct WatchGaps(Mutex<HashMap<Resource, Timestamp>>);

impl WatchGaps {
    /// A gap that is already open keeps its time.
    pub(super) fn open(&self, resource: Resource, since: Timestamp) {
        self.lock().entry(resource).or_insert(since);
    }

    pub(super) fn close(&self, resource: Resource) {
        self.lock().remove(&resource);
    }

    /// The start of the oldest gap, if that is longer than usual.
    pub(crate) fn stale_since(&self, now: Timestamp) -> Option<Timestamp> {
        let oldest = self.lock().values().min().copied();
        oldest.filter(|since| now.duration_since(*since) > USUAL_GAP)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Resource, Timestamp>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_stale_from_the_first_failure_until_every_watch_works() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let gaps = WatchGaps::default();
        gaps.open(Resource::Nodes, at(100));
        assert_eq!(gaps.stale_since(at(102)), None);

        gaps.open(Resource::Services, at(103));
        gaps.open(Resource::Nodes, at(104));
        assert_eq!(gaps.stale_since(at(110)), Some(at(100)));
        gaps.close(Resource::Nodes);
        assert_eq!(gaps.stale_since(at(110)), Some(at(103)));
        gaps.close(Resource::Services);
        assert_eq!(gaps.stale_since(at(110)), None);
    }
}
