//! Follows the rescues of the safety net. Most help happens in the webhook's write, so this reads
//! the stored slices, whoever wrote them.
//!
//! An autoscaler or a rollout starts and ends a borrowing many times. All of that is one *rescue*,
//! which ends once the Service has not borrowed for ten windows. Followers keep track too, so that
//! a new leader repeats nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use zonewise_core::cluster::name_hash::NameHash;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::decide::Snapshot;
use zonewise_core::decide::removal::is_hinted_elsewhere;
use zonewise_core::internal::Borrowing;
use zonewise_core::settings::Settings;

const QUIET_WINDOWS: u32 = 10;

/// Services are named as `namespace/name`.
#[derive(Debug, Default)]
pub(super) struct Rescues {
    /// The rescues that have not ended.
    open: BTreeMap<Arc<str>, Rescue>,
    /// The Services that borrow for a fixed spread, an isolation or an opt-in. Their hints outlast
    /// that cause for a while, which is no rescue either.
    on_request: BTreeSet<Arc<str>>,
}

#[derive(Debug)]
struct Rescue {
    uid: Option<NameHash>,
    /// `None` if it began before this replica did.
    start: Option<RescueChange>,
    /// Since when no zone borrows.
    quiet_since: Option<Timestamp>,
}

/// What the slices of a Service show at one time.
#[derive(Debug)]
pub(crate) struct Sighting {
    uid: Option<NameHash>,
    /// Whether a pod serves another zone, for whatever cause.
    has_lent_pods: bool,
    /// What the safety net has done, if that is the cause.
    rescue: Option<String>,
    pub time: Timestamp,
    /// Whether the Service was like this when the replica started.
    pub is_initial: bool,
}

impl Sighting {
    pub(crate) fn of(
        cluster: &Cluster,
        settings: &Settings,
        service: &str,
        time: Timestamp,
    ) -> Self {
        let snapshot = Snapshot::take(cluster, Some(service));
        let slices = snapshot
            .service()
            .into_iter()
            .flat_map(|it| it.slices.iter());
        let mut endpoints = slices.flat_map(|slice| &slice.endpoints);
        let has_lent_pods = endpoints.any(|it| it.ready && is_hinted_elsewhere(it));
        let borrowing = Borrowing::of(&snapshot, service, settings);
        Self {
            uid: NameHash::of_present(snapshot.service().and_then(|it| it.uid.as_deref())),
            has_lent_pods,
            rescue: borrowing.filter(|it| it.rescue).map(|it| it.message),
            time,
            is_initial: false,
        }
    }
}

/// The start or the end of a rescue.
#[derive(Debug, Clone)]
pub(crate) struct RescueChange {
    pub is_start: bool,
    pub time: Timestamp,
    pub message: String,
}

impl Rescues {
    pub(super) fn observe(
        &mut self,
        service: &Arc<str>,
        seen: Sighting,
        window: Duration,
    ) -> Option<RescueChange> {
        // The Service was deleted, and perhaps created again.
        if self.open.get(service).is_some_and(|it| it.uid != seen.uid) {
            self.open.remove(service);
        }
        if !seen.has_lent_pods {
            self.on_request.remove(service);
        } else if seen.rescue.is_none() {
            self.on_request.insert(service.clone());
        }
        let Some(rescue) = self.open.get_mut(service) else {
            return self.start(service, seen);
        };
        if seen.rescue.is_some() {
            rescue.quiet_since = None;
            return None;
        }

        let time = *rescue.quiet_since.get_or_insert(seen.time);
        if seen.time < self.end(service, window)? {
            return None;
        }
        self.open.remove(service);
        Some(RescueChange {
            is_start: false,
            time,
            message: format!("No zone has borrowed pods for lack of CPU since {time:.0}."),
        })
    }

    fn start(&mut self, service: &Arc<str>, seen: Sighting) -> Option<RescueChange> {
        if self.on_request.contains(service) {
            return None;
        }
        let change = RescueChange {
            is_start: true,
            time: seen.time,
            message: seen.rescue?,
        };
        let start = if seen.is_initial { None } else { Some(change) };
        let rescue = Rescue {
            uid: seen.uid,
            start: start.clone(),
            quiet_since: None,
        };
        self.open.insert(service.clone(), rescue);
        start
    }

    /// When the rescue ends, unless a zone borrows again.
    pub(super) fn end(&self, service: &str, window: Duration) -> Option<Timestamp> {
        let quiet_since = self.open.get(service)?.quiet_since?;
        quiet_since.checked_add(window * QUIET_WINDOWS).ok()
    }

    /// The start of the open rescue, if this replica saw it.
    pub(super) fn start_of(&self, service: &str) -> Option<&RescueChange> {
        self.open.get(service)?.start.as_ref()
    }

    pub(super) fn is_borrowing(&self, service: &str) -> bool {
        self.open
            .get(service)
            .is_some_and(|it| it.quiet_since.is_none())
    }
}
