//! Follows the rescues of the safety net. Most help happens in the webhook's write, so this reads
//! the stored slices, whoever wrote them.
//!
//! An autoscaler or a rollout starts and ends a borrowing many times. All of that is one *rescue*,
//! which ends once the Service has not borrowed for ten windows, or is switched off. Followers keep
//! track too, so that a new leader repeats nothing.
//!
//! Events can be missing. A restart can lose the end of a rescue, a borrowing of a few seconds can
//! go unseen, and one that begins while no replica leads has no Event for its start.

pub(crate) mod borrowing;
pub(crate) mod pods;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Net, Policy};
use zonewise_hints::settings::{Mode, Settings};

use self::borrowing::{Borrowing, BorrowingCause};
use crate::published::Utilizations;

const QUIET_WINDOWS: u32 = 10;

/// Services are named as `namespace/name`.
#[derive(Debug, Default)]
pub struct Rescues {
    /// The rescues that have not ended.
    open: BTreeMap<Arc<str>, Rescue>,
}

#[derive(Debug)]
struct Rescue {
    uid: Option<NameHash>,
    /// `None` if it began before this replica did.
    start: Option<RescueChange>,
    /// Since when no zone borrows.
    quiet_since: Option<Timestamp>,
    /// Whether a pod needed the help in the last sighting.
    is_needed: bool,
}

/// What the slices of a Service show at one time.
#[derive(Debug)]
pub struct Sighting {
    uid: Option<NameHash>,
    net: Option<Net>,
    mode: Mode,
    borrowing: Option<Borrowing>,
    time: Timestamp,
    /// Whether the stored hints differ from the decided ones.
    pub is_drifted: bool,
    /// Whether the Service was like this when the replica started.
    pub is_initial: bool,
}

impl Sighting {
    /// Looks at the Service `namespace/name`.
    pub fn of(
        cluster: &Cluster,
        settings: &Settings,
        cpu: &Utilizations,
        service: &str,
        time: Timestamp,
    ) -> Self {
        let snapshot = Snapshot::take(cluster, Some(service));
        let policy = Policy::of(&snapshot, service, settings);
        Self {
            uid: NameHash::of_present(snapshot.service().and_then(|it| it.uid.as_deref())),
            net: policy.net,
            mode: policy.mode,
            borrowing: Borrowing::of(&snapshot, service, settings, &cpu.net_reading(service)),
            is_drifted: false,
            time,
            is_initial: false,
        }
    }

    /// Whether the net lends pods of its own accord. Each measurement can then change the record.
    pub fn has_help(&self) -> bool {
        let cause = self.borrowing.as_ref().map(|it| it.cause);
        cause.is_some_and(|it| {
            !matches!(it, BorrowingCause::FixedSpread | BorrowingCause::Isolation)
        })
    }

    /// Whether no zone borrows, although the net has decided on other hints.
    fn lacks_help(&self) -> bool {
        self.net == Some(Net::Measured) && self.is_drifted && self.borrowing.is_none()
    }
}

/// The start or the end of a rescue.
#[derive(Debug, Clone)]
pub struct RescueChange {
    /// False for the end.
    pub is_start: bool,
    /// When the borrowing began or ceased.
    pub time: Timestamp,
    /// The text of the Event.
    pub message: String,
}

impl Rescues {
    /// Returns the start or the end of a rescue, if the sighting shows one.
    pub fn observe(
        &mut self,
        service: &Arc<str>,
        seen: Sighting,
        window: Duration,
    ) -> Option<RescueChange> {
        // The Service was deleted, and perhaps created again.
        if self.open.get(service).is_some_and(|it| it.uid != seen.uid) {
            self.open.remove(service);
        }
        if seen.mode == Mode::Off {
            let rescue = self.open.remove(service)?;
            return Some(RescueChange {
                is_start: false,
                time: rescue.quiet_since.unwrap_or(seen.time),
                message: "The borrowing has ended, and the Service is switched off.".to_owned(),
            });
        }
        let Some(rescue) = self.open.get_mut(service) else {
            return self.start(service, seen);
        };
        rescue.is_needed = seen.lacks_help() || seen.borrowing.as_ref().is_some_and(|it| it.rescue);
        if seen.has_help() || seen.lacks_help() {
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
        let borrowing = seen.borrowing.filter(|it| it.rescue)?;
        // The hints of a fixed spread, an isolation or an opt-in outlast that cause for a while.
        let is_by_net = seen.net == Some(Net::Measured) && !seen.is_drifted;
        if borrowing.cause == BorrowingCause::Unmeasured && !is_by_net && !seen.is_initial {
            return None;
        }
        let change = RescueChange {
            is_start: true,
            time: seen.time,
            message: borrowing.message,
        };
        let start = if seen.is_initial { None } else { Some(change) };
        let rescue = Rescue {
            uid: seen.uid,
            start: start.clone(),
            quiet_since: None,
            is_needed: true,
        };
        self.open.insert(service.clone(), rescue);
        start
    }

    /// When the rescue ends, unless a zone borrows again.
    pub fn end(&self, service: &str, window: Duration) -> Option<Timestamp> {
        let quiet_since = self.open.get(service)?.quiet_since?;
        quiet_since.checked_add(window * QUIET_WINDOWS).ok()
    }

    /// The start of the open rescue, if this replica saw it.
    pub fn start_of(&self, service: &str) -> Option<&RescueChange> {
        self.open.get(service)?.start.as_ref()
    }

    /// Whether a rescue is open, and the pods still need it.
    pub fn is_needed(&self, service: &str) -> bool {
        self.open.get(service).is_some_and(|it| it.is_needed)
    }
}
