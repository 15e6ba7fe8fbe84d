//! Counts the writes of other clients that bypassed the webhook.
//!
//! A slice with Kubernetes' hints in place of the decided ones may have bypassed it. But a replica
//! whose cache lags gives the same result. So such a write counts only in two cases:
//!
//! - The repairs, which come later, change nothing either.
//! - Nothing else that the decision reads had changed within [`WATCH_WAIT`], so all caches agreed.
//!   The write counts once the slice gets other hints, which shows that the leader did not lag.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::cluster::store::changes::ChangeSet;
use zonewise_hints::decide::input::same_zone::has_kubernetes_hints;

use crate::controller::evaluation::{Bypass, ServiceEvaluation};
use crate::controller::work_queue::WATCH_WAIT;

/// How long changes are kept. The evaluation of a write can wait for a quiet period.
const HISTORY: Duration = Duration::from_mins(1);

pub(super) struct Bypasses {
    /// All changes since `known_since`, the oldest first.
    changes: VecDeque<(Instant, Input)>,
    known_since: Instant,
    /// By Service and slice. A Service has an entry only while it drifts.
    suspects: HashMap<Arc<str>, HashMap<Box<str>, Suspects>>,
}

/// Something that a decision reads from the cache.
#[derive(PartialEq, Eq)]
enum Input {
    Capacity,
    Settings { service: NameHash },
    Slice { service: NameHash, slice: NameHash },
}

/// The writes that left Kubernetes' hints on a slice, and are not counted yet.
#[derive(Default)]
struct Suspects {
    all: u64,
    /// Those that no lagging cache explains.
    unexplained: u64,
}

impl Bypasses {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            changes: VecDeque::new(),
            known_since: now,
            suspects: HashMap::new(),
        }
    }

    /// `edited` has the Services of which something other than a slice has changed.
    pub(super) fn record_changes(
        &mut self,
        changed: &ChangeSet,
        edited: Vec<NameHash>,
        now: Instant,
    ) {
        while let Some((at, _)) = self.changes.front()
            && now - *at > HISTORY
        {
            self.known_since = *at;
            self.changes.pop_front();
        }
        if self.changes.len() < self.changes.capacity() / 4 {
            self.changes.shrink_to_fit();
        }

        if changed.capacity {
            self.changes.push_back((now, Input::Capacity));
        }
        for service in edited {
            self.changes.push_back((now, Input::Settings { service }));
        }
        for (name, change) in &changed.services {
            let service = NameHash::of(name);
            for (slice, _) in &change.written {
                let slice = NameHash::of(slice);
                self.changes
                    .push_back((now, Input::Slice { service, slice }));
            }
        }
    }

    /// Returns how many writes the evaluation shows to be bypasses. Only a slice that another
    /// client has just `written` adds one. Otherwise, each evaluation would count it again.
    pub(super) fn count(
        &mut self,
        name: &Arc<str>,
        evaluation: &ServiceEvaluation,
        written: &HashSet<Box<str>>,
        repairs_change_nothing: bool,
    ) -> u64 {
        let mut suspects = self.suspects.remove(name).unwrap_or_default();
        let Some(state) = &evaluation.service else {
            return 0;
        };
        if !evaluation.is_active() {
            return 0;
        }

        let mut count = 0;
        let drifted = || evaluation.drifted.iter();
        for slice in drifted().filter(|it| written.contains(&it.name)) {
            match slice.bypass {
                Some(Bypass::Evident) => count += 1,
                Some(Bypass::Suspected) => {
                    let writes = suspects.entry(slice.name.clone()).or_default();
                    writes.all += 1;
                    if self.caches_agreed(name, state, &slice.name) {
                        writes.unexplained += 1;
                    }
                }
                None => {}
            }
        }

        for (slice, writes) in suspects {
            let stored = state.slices.get(&slice);
            if repairs_change_nothing {
                count += writes.all;
            } else if stored.is_some_and(|it| !has_kubernetes_hints(it)) {
                count += writes.unexplained;
            } else if drifted().any(|it| it.name == slice) {
                let waiting = self.suspects.entry(name.clone()).or_default();
                waiting.insert(slice, writes);
            }
        }
        count
    }

    /// Whether every replica would have decided the last write of a slice as the leader does now.
    /// Earlier writes of that slice do not matter, because a review has the slice itself.
    fn caches_agreed(&self, name: &str, state: &ServiceState, slice: &str) -> bool {
        let service = NameHash::of(name);
        let own = Input::Slice {
            service,
            slice: NameHash::of(slice),
        };
        let write = self.changes.iter().rfind(|(_, input)| *input == own);
        let (Some((written_at, _)), Some(record)) = (write, state.slices.get(slice)) else {
            return false;
        };
        let is_recent = |at: Instant| at + WATCH_WAIT > *written_at;
        if is_recent(self.known_since) || record.weights != state.stored_weights() {
            return false;
        }

        // Kubernetes writes both address types of a Service together, and each has its own plan.
        let has_other_type = |slice: NameHash| {
            let mut all = state.slices.iter();
            all.any(|it| it.address_type != record.address_type && NameHash::of(&it.name) == slice)
        };
        let newest_first = self.changes.iter().rev();
        let mut recent = newest_first.take_while(|(at, _)| is_recent(*at));
        recent.all(|(_, input)| match *input {
            Input::Capacity => false,
            Input::Settings { service: of } => of != service,
            Input::Slice { service: of, slice } => {
                of != service || *input == own || has_other_type(slice)
            }
        })
    }
}
