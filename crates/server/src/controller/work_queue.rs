//! The work queue: schedules Service evaluations and slice writes. Reads no clock and makes no API calls.
//!
//! A write is "foreign" if another client made it, usually the EndpointSlice controller. A slice has "drifted" if it
//! differs from a fresh decision. A "resync" evaluates all Services again.
//!
//! Writes go in the order of their [`Priority`]. An urgent repair, such as that of a breach, also ignores the quiet period.
//! Backoff still applies.

mod resting;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::changes::ServiceChange;
use zonewise_hints::decide::repair::priority::Priority;

use self::resting::Resting;

#[derive(Debug, Clone, Copy)]
pub struct Delays {
    /// How long changes to Services and capacity are collected.
    pub debounce: Duration,
    /// How long to wait after a foreign write before writing any slice of the same Service. Writing sooner causes
    /// conflicts for the EndpointSlice controller, which then backs off.
    pub quiet_period: Duration,
    /// The longest wait for a quiet period.
    pub max_quiet_wait: Duration,
}

/// Continuous capacity changes delay a resync by at most this many debounce periods.
const MAX_DEBOUNCES: u32 = 5;

/// A slice that still drifts after this many writes is parked: it is not retried until something changes.
const MAX_TRIES: u32 = 8;

/// A repair counts as failing if the slice still drifts after this many writes.
pub(super) const FAILING_TRIES: u32 = 2;

const MAX_BACKOFF: Duration = Duration::from_mins(1);

/// How long to wait for the watch to show a write by this replica.
pub(super) const WATCH_WAIT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone)]
pub(crate) struct SliceName {
    /// As `namespace/name`.
    pub service: Arc<str>,
    pub slice: Box<str>,
}

/// A slice that still drifts after repeated writes.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct FailingSlice {
    pub name: Box<str>,
    pub tries: u32,
    pub parked: bool,
}

/// The failing slices of each Service (`namespace/name`), sorted by name.
pub(crate) type FailingSlices = BTreeMap<Arc<str>, Vec<FailingSlice>>;

/// Its name is the value of the `result` label in metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum WriteOutcome {
    /// Holds the hash of the new resourceVersion.
    Stored(NameHash),
    Unchanged,
    /// The slice was deleted.
    Gone,
    /// A foreign write came first, so the slice must be evaluated again.
    Conflict,
    Failed,
}

/// A place in the queue of writes. The number gives the order of arrival.
type Position = (Priority, u64);

#[derive(Debug)]
pub(crate) struct WorkQueue {
    delays: Delays,
    /// The entries are large, and the table keeps its size after a busy time. With boxes, an empty
    /// slot takes little memory.
    services: HashMap<Arc<str>, Box<ServiceEntry>>,
    resting: Resting,
    schedule: BTreeSet<(Instant, Arc<str>)>,
    /// Services that await a resync and are not in `services` yet. [`Self::next_due`] adds them one at a time, to save
    /// memory.
    resyncing: BTreeMap<Arc<str>, Instant>,
    /// Each Service's next slice to write, keyed by queue position.
    ready: BTreeMap<Position, SliceName>,
    arrivals: u64,
    resync: Option<PendingResync>,
}

/// A resync that waits for the capacity to stop changing.
#[derive(Debug, Clone, Copy)]
struct PendingResync {
    first_change: Instant,
    due_at: Instant,
}

#[derive(Debug, Default)]
struct ServiceEntry {
    due_at: Option<Instant>,
    burst: Option<WriteBurst>,
    /// Slices with foreign writes since the last evaluation.
    written: HashSet<Box<str>>,
    /// Slices that differ from a fresh decision.
    slices: HashMap<Box<str>, RetryState>,
    /// Slices that this replica changed recently.
    stored: HashMap<Box<str>, RevertBackoff>,
    /// The failed writes of an urgent repair. Foreign writes do not reset this backoff; otherwise each
    /// would cause a useless write while the webhook is down.
    urgent_retry: Option<RetryState>,
    /// The last evaluation found an urgent repair that is not backing off.
    is_urgent: bool,
    position: Option<Position>,
    /// The number of the last position.
    arrival: Option<u64>,
    own: Option<OwnWrite>,
    /// `zonewise.dev/spread` in percent, as of the last change.
    spread: u8,
}

/// A series of foreign writes without a quiet period between them.
#[derive(Debug)]
struct WriteBurst {
    since: Instant,
    last: Instant,
    /// The burst exceeded `max_quiet_wait`, so it no longer delays this replica's writes.
    timed_out: bool,
}

/// A write by this replica that is in flight or has not appeared in the watch yet.
#[derive(Debug)]
struct OwnWrite {
    slice: Box<str>,
    /// The versions of the slice that the watch showed during the call.
    seen: Vec<NameHash>,
    /// After the call: the stored version, and the deadline for the watch to show it.
    awaited: Option<(NameHash, Instant)>,
}

/// The retry state of a drifted slice or of an urgent repair.
#[derive(Debug, Default)]
struct RetryState {
    /// The number of write attempts since the last reset.
    tries: u32,
    retry_at: Option<Instant>,
}

impl WorkQueue {
    pub(crate) fn new(delays: Delays) -> Self {
        Self {
            delays,
            services: HashMap::new(),
            resting: Resting::default(),
            schedule: BTreeSet::new(),
            resyncing: BTreeMap::new(),
            ready: BTreeMap::new(),
            arrivals: 0,
            resync: None,
        }
    }

    /// Records a change to a Service or its slices, and schedules an evaluation.
    pub(crate) fn record_change(&mut self, name: &Arc<str>, change: &ServiceChange, now: Instant) {
        let service = self.resting.wake(&mut self.services, name);
        let mut is_foreign = false;
        for (slice, version) in &change.written {
            if service.match_own_write(slice, *version) {
                continue;
            }
            is_foreign = true;
            // A deleted slice has no version.
            if version.is_some() {
                service.written.insert(slice.clone());
                if let Some(stored) = service.stored.get_mut(slice) {
                    stored.is_reverted = true;
                }
            }
        }

        if is_foreign {
            service.reset_retries();
            self.wait_for_quiet(name, now);
        } else if change.written.is_empty() {
            // No slice was written: the change is to the Service, or to something else that its plan depends on.
            service.reset_retries();
            self.schedule_by(name, now + self.delays.debounce);
        } else {
            // The watch shows this replica's own write, so the Service's next slice can follow at once.
            self.schedule_by(name, now);
        }
    }

    /// Records the Service's `zonewise.dev/spread`. A wider one ends its backoff, because it is the switch for an incident.
    pub(crate) fn record_spread(&mut self, name: &str, spread: u8) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        if spread > service.spread {
            service.forget_failures();
        }
        service.spread = spread;
    }

    /// Records a capacity change and schedules a debounced resync.
    pub(crate) fn record_capacity(&mut self, now: Instant) {
        let first_change = match self.resync {
            Some(pending) => pending.first_change,
            None => now,
        };
        let latest = first_change + self.delays.debounce * MAX_DEBOUNCES;
        self.resync = Some(PendingResync {
            first_change,
            due_at: (now + self.delays.debounce).min(latest),
        });
    }

    /// Returns whether the scheduled resync is due. If so, removes it from the schedule.
    pub(crate) fn take_resync(&mut self, now: Instant) -> bool {
        self.resync
            .take_if(|pending| pending.due_at <= now)
            .is_some()
    }

    /// Resets the retry counters of these Services and schedules their evaluation. Quiet periods still apply.
    pub(crate) fn resync(&mut self, names: impl IntoIterator<Item = Arc<str>>, now: Instant) {
        for name in names {
            if let Some(service) = self.services.get_mut(&name) {
                service.reset_retries();
                service.reset_urgent_retries();
                self.schedule_by(&name, now);
            } else {
                self.resyncing.insert(name, now);
            }
        }
    }

    /// Ends every backoff, so that earlier failures do not delay the writes that an operator asks for.
    pub(crate) fn forget_failures(&mut self) {
        self.resting = Resting::default();
        for service in self.services.values_mut() {
            service.forget_failures();
        }
    }

    /// Ends the Service's backoff, and evaluates it at once. Full pods fail their probes, and the foreign writes that follow
    /// would otherwise delay their help.
    pub(crate) fn start_afresh(&mut self, name: &Arc<str>, now: Instant) {
        self.resting
            .wake(&mut self.services, name)
            .forget_failures();
        self.expedite(name, now);
    }

    /// Schedules an evaluation despite the debounce and the quiet period: at once, unless a repair is backing off.
    pub(crate) fn expedite(&mut self, name: &Arc<str>, now: Instant) {
        let service = self.resting.wake(&mut self.services, name);
        let mut at = now;
        if let Some(retry) = &service.urgent_retry
            && let Some(retry_at) = retry.retry_at
        {
            at = at.max(retry_at);
        }
        if service.due_at.is_none_or(|planned| at < planned) {
            self.schedule_at(name, at);
        }
    }

    /// Whether the Service's evaluation is scheduled for `now` or earlier.
    pub(crate) fn is_due(&self, name: &str, now: Instant) -> bool {
        let due_at = self.services.get(name).and_then(|service| service.due_at);
        due_at.is_some_and(|at| at <= now)
    }

    /// Takes the next due Service, with the slices that had foreign writes since its last evaluation.
    pub(crate) fn next_due(&mut self, now: Instant) -> Option<(Arc<str>, HashSet<Box<str>>)> {
        // A resync adds its next Service only when no other is due.
        while self.schedule.first().is_none_or(|(at, _)| *at > now) {
            let (name, at) = self.resyncing.pop_first()?;
            self.schedule_by(&name, at);
        }

        let (_, name) = self.schedule.pop_first()?;
        let service = self.services.get_mut(&name)?;
        service.due_at = None;

        // End the waits that have run out: for a quiet period, and for the watch to show a write.
        let is_over = |burst: &mut WriteBurst| burst.last + self.delays.quiet_period <= now;
        service.burst.take_if(is_over);
        if let Some(burst) = &mut service.burst {
            burst.timed_out = burst.since + self.delays.max_quiet_wait <= now;
        }
        service
            .own
            .take_if(|own| own.awaited.is_some_and(|(_, until)| until <= now));

        let written = std::mem::take(&mut service.written);
        Some((name, written))
    }

    /// Records the drifted slices of a Service, and queues the first one that may be written.
    pub(crate) fn record_drift(
        &mut self,
        name: &Arc<str>,
        drifted: &[Box<str>],
        priority: Priority,
        now: Instant,
    ) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };

        let keeps_place = service.urgent_retry.is_some() && priority.is_urgent();
        service.record_priority(priority, now);
        let next = service.record_drifted_slices(drifted, now);

        let queued = service.position.take();
        if let Some(position) = &queued {
            self.ready.remove(position);
        }
        if let Some(slice) = next {
            // A Service keeps its place in the order of arrival while it is queued, and until an urgent repair ends. Otherwise
            // one failed write would send that repair to the end of the queue.
            if queued.is_none() && !keeps_place {
                service.arrival = None;
            }
            self.arrivals += 1;
            let arrival = *service.arrival.get_or_insert(self.arrivals);
            // While an urgent repair backs off, its writes do not go before those of other Services.
            let priority = if service.is_urgent {
                priority
            } else {
                Priority::Drift
            };
            let position = (priority, arrival);
            service.position = Some(position);
            let slice = SliceName {
                service: name.clone(),
                slice,
            };
            self.ready.insert(position, slice);
        }

        if let Some(at) = service.next_deadline(now, self.delays.quiet_period) {
            self.schedule_by(name, at);
        } else if service.slices.is_empty()
            && service.own.is_none()
            && let Some(entry) = self.services.remove(name)
        {
            // The Service has no timer, no drift and no write in flight.
            self.resting.add(name, *entry, now);
        }
    }

    /// Takes the next slice to write. Its Service gets no other write until [`Self::record_outcome`].
    pub(crate) fn next_slice(&mut self) -> Option<SliceName> {
        while let Some((_, next)) = self.ready.pop_first() {
            let Some(service) = self.services.get_mut(&next.service) else {
                continue;
            };
            service.position = None;
            // The next evaluation queues the slice again.
            if service.own.is_some() || service.awaits_quiet() {
                continue;
            }
            service.own = Some(OwnWrite {
                slice: next.slice.clone(),
                seen: Vec::new(),
                awaited: None,
            });
            return Some(next);
        }
        None
    }

    /// Cancels a write from [`Self::next_slice`] and schedules a new evaluation.
    pub(crate) fn cancel_write(&mut self, slice: &SliceName, now: Instant) {
        if let Some(service) = self.services.get_mut(&slice.service) {
            service.own = None;
        }
        self.schedule_by(&slice.service, now);
    }

    /// Completes a write from [`Self::next_slice`].
    pub(crate) fn record_outcome(
        &mut self,
        written: &SliceName,
        outcome: WriteOutcome,
        now: Instant,
    ) {
        let SliceName {
            service: name,
            slice,
        } = written;
        let service = self.resting.wake(&mut self.services, name);
        let seen = match service.own.take() {
            Some(own) => own.seen,
            None => Vec::new(),
        };

        // Even a stored write counts as a try, because the slice may still drift. The next evaluation forgets a slice that does
        // not.
        let mut version = None;
        match outcome {
            WriteOutcome::Gone => {
                service.stored.remove(slice);
                service.slices.remove(slice);
            }
            WriteOutcome::Stored(stored) => {
                version = Some(stored);
                let before = service.stored.get(slice);
                let mut backoff = RevertBackoff::after(before, now);
                // The watch may already have shown another client's write on top of this one.
                backoff.is_reverted = seen.last().is_some_and(|last| *last != stored);
                service.stored.insert(slice.clone(), backoff);
                service.try_later(slice, now);
                service.reset_urgent_retries();
            }
            // A conflict does not show that an urgent repair fails, so only the slice backs off.
            WriteOutcome::Conflict => service.try_later(slice, now),
            WriteOutcome::Unchanged | WriteOutcome::Failed => {
                service.try_later(slice, now);
                if let Some(retry) = &mut service.urgent_retry {
                    retry.back_off(now);
                }
            }
        }

        if seen.iter().any(|seen| Some(*seen) != version) {
            // Some version that arrived during the call was not the one that this replica stored.
            self.wait_for_quiet(name, now);
        } else if let Some(version) = version
            && seen.is_empty()
        {
            // Until the watch shows the write, an evaluation would read the old slice.
            service.own = Some(OwnWrite {
                slice: slice.clone(),
                seen,
                awaited: Some((version, now + WATCH_WAIT)),
            });
            self.schedule_by(name, now + WATCH_WAIT);
        } else {
            self.schedule_by(name, now);
        }
    }

    /// The time of the next evaluation or resync.
    pub(crate) fn wakes_at(&self) -> Option<Instant> {
        let due = self.schedule.first().map(|(at, _)| *at);
        let resync = self.resync.map(|pending| pending.due_at);
        let resyncing = self.resyncing.values().next().copied();
        due.into_iter().chain(resync).chain(resyncing).min()
    }

    /// The priority of the next write; `None` if no slice is queued.
    pub(crate) fn next_priority(&self) -> Option<Priority> {
        self.ready.keys().next().map(|(priority, _)| *priority)
    }

    /// Counts the Services whose next write waits only for its turn.
    pub(crate) fn queued(&self) -> usize {
        self.ready.len()
    }

    /// Counts the drifted slices that wait for a write, and the parked ones.
    pub(crate) fn waiting_and_parked(&self) -> (usize, usize) {
        let slices = || {
            self.services
                .values()
                .flat_map(|service| service.slices.values())
        };
        let parked = slices().filter(|slice| slice.is_parked()).count();
        (slices().count() - parked, parked)
    }

    /// Counts the urgent repairs whose last `FAILING_TRIES` writes failed or changed nothing. The others only wait for their turn.
    pub(crate) fn failing_urgent_repairs(&self) -> usize {
        let repairs = self.services.values().flat_map(|it| &it.urgent_retry);
        repairs.filter(|retry| retry.tries >= FAILING_TRIES).count()
    }

    /// The slices that still drift after `FAILING_TRIES` writes, for the status API.
    pub(crate) fn failing(&self) -> FailingSlices {
        let mut failing = FailingSlices::new();
        for (service, entry) in &self.services {
            let mut slices = Vec::new();
            for (name, retry) in &entry.slices {
                if retry.tries >= FAILING_TRIES {
                    slices.push(FailingSlice {
                        name: name.clone(),
                        tries: retry.tries,
                        parked: retry.is_parked(),
                    });
                }
            }
            if !slices.is_empty() {
                slices.sort_unstable();
                failing.insert(service.clone(), slices);
            }
        }
        failing
    }

    /// Records a foreign write. Delays the evaluation until a quiet period has passed, up to `max_quiet_wait`.
    fn wait_for_quiet(&mut self, name: &Arc<str>, now: Instant) {
        let service = self.resting.wake(&mut self.services, name);
        let burst = service.burst.get_or_insert(WriteBurst {
            since: now,
            last: now,
            timed_out: false,
        });
        burst.last = now;

        let has_urgent_repair = service.urgent_retry.is_some();
        let quiet_at = now + self.delays.quiet_period;
        // After the longest wait, further foreign writes no longer postpone a planned evaluation.
        if burst.timed_out {
            self.schedule_by(name, quiet_at);
        } else {
            let latest = burst.since + self.delays.max_quiet_wait;
            self.schedule_at(name, quiet_at.min(latest).max(now));
        }
        // An urgent repair does not wait for the quiet period.
        if has_urgent_repair {
            self.expedite(name, now);
        }
    }

    /// Schedules an evaluation no later than `at`, unless the Service waits for a quiet period.
    pub(crate) fn schedule_by(&mut self, name: &Arc<str>, at: Instant) {
        let service = self.resting.wake(&mut self.services, name);
        if let Some(planned) = service.due_at
            && (planned <= at || service.awaits_quiet())
        {
            return;
        }
        self.schedule_at(name, at);
    }

    fn schedule_at(&mut self, name: &Arc<str>, at: Instant) {
        let service = self.resting.wake(&mut self.services, name);
        if let Some(planned) = service.due_at.replace(at) {
            self.schedule.remove(&(planned, name.clone()));
        }
        self.schedule.insert((at, name.clone()));
    }
}

impl ServiceEntry {
    /// Records the priority that the last evaluation found. A repair that stays urgent keeps its backoff.
    fn record_priority(&mut self, priority: Priority, now: Instant) {
        if !priority.is_urgent() {
            self.urgent_retry = None;
            self.is_urgent = false;
            return;
        }

        if priority == Priority::PartialHints {
            self.shorten_revert_backoff();
        }
        // Harm must end soon after the webhook is back, so an urgent repair is never parked.
        for retry in self.slices.values_mut().chain(&mut self.urgent_retry) {
            retry.tries = retry.tries.min(MAX_TRIES - 1);
        }
        let retry = self.urgent_retry.get_or_insert_default();
        self.is_urgent = retry.is_due(now);
    }

    /// Any change of a pod looks like a revert. A change of several slices must not rest halfway for that, so it waits only
    /// for the first step of the backoff.
    fn shorten_revert_backoff(&mut self) {
        for (slice, stored) in &mut self.stored {
            if stored.is_reverted && stored.times > 1 {
                stored.times = 1;
                self.slices.remove(slice);
            }
        }
    }

    /// Replaces the drifted slices. Those that still drift keep their retry state. Returns the first that may be written.
    fn record_drifted_slices(&mut self, drifted: &[Box<str>], now: Instant) -> Option<Box<str>> {
        self.stored.retain(|_, stored| stored.is_recent(now));

        let mut before = std::mem::take(&mut self.slices);
        let mut first_due = None;
        for slice in drifted {
            let mut retry = before.remove(slice).unwrap_or_default();
            // A foreign write resets `retry`. If it reverted this replica's write, a backoff of its own applies.
            if let Some(stored) = self.stored.get(slice)
                && now < stored.retry_at()
            {
                retry.retry_at = Some(stored.retry_at());
            }
            if first_due.is_none() && retry.is_due(now) {
                first_due = Some(slice.clone());
            }
            self.slices.insert(slice.clone(), retry);
        }
        first_due
    }

    /// Whether a watch event shows this replica's write. While the API call is in flight, the new version is unknown,
    /// so any version of the slice matches. [`WorkQueue::record_outcome`] checks these versions later.
    fn match_own_write(&mut self, slice: &str, version: Option<NameHash>) -> bool {
        let Some(own) = &mut self.own else {
            return false;
        };
        if *own.slice != *slice {
            return false;
        }

        if let Some((stored, _)) = own.awaited {
            // Any version ends the wait. If it differs, another client wrote just before or after this replica.
            self.own = None;
            return Some(stored) == version;
        }
        own.seen.extend(version);
        true
    }

    fn awaits_quiet(&self) -> bool {
        !self.is_urgent && self.burst.as_ref().is_some_and(|burst| !burst.timed_out)
    }

    /// Resets the retry state of each slice. The Service keeps its place in the queue; otherwise frequent foreign
    /// writes would keep moving it to the back.
    fn reset_retries(&mut self) {
        for slice in self.slices.values_mut() {
            *slice = RetryState::default();
        }
    }

    fn reset_urgent_retries(&mut self) {
        if let Some(retry) = &mut self.urgent_retry {
            *retry = RetryState::default();
        }
    }

    fn forget_failures(&mut self) {
        self.reset_retries();
        self.reset_urgent_retries();
        self.stored.clear();
    }

    fn try_later(&mut self, slice: &str, now: Instant) {
        self.slices.entry(slice.into()).or_default().back_off(now);
    }

    /// The earliest timer that requires an evaluation.
    fn next_deadline(&self, now: Instant, quiet_period: Duration) -> Option<Instant> {
        let retries = self
            .slices
            .values()
            .chain(&self.urgent_retry)
            .filter(|retry| !retry.is_parked())
            .filter_map(|retry| retry.retry_at)
            .filter(|at| now < *at);
        let awaited = self.own.as_ref().and_then(|own| own.awaited);
        let watch_deadline = awaited.map(|(_, until)| until);
        let quiet_at = self.burst.as_ref().map(|burst| burst.last + quiet_period);

        retries.chain(watch_deadline).chain(quiet_at).min()
    }
}

impl RetryState {
    fn back_off(&mut self, now: Instant) {
        self.tries += 1;
        self.retry_at = Some(now + backoff_after(self.tries));
    }

    fn is_parked(&self) -> bool {
        self.tries >= MAX_TRIES
    }

    fn is_due(&self, now: Instant) -> bool {
        !self.is_parked() && self.retry_at.is_none_or(|at| at <= now)
    }
}

/// Backoff for a write that other clients keep reverting: 1, 2, 4 … 60 s.
#[derive(Debug)]
pub(crate) struct RevertBackoff {
    /// The number of writes in a row. Each write except the latest was reverted.
    pub(crate) times: u32,
    at: Instant,
    pub(crate) is_reverted: bool,
}

impl RevertBackoff {
    /// Records a write at `now`. The backoff grows if the previous write, `before`, is recent and was reverted.
    pub(crate) fn after(before: Option<&Self>, now: Instant) -> Self {
        let times = match before {
            Some(before) if before.is_reverted && before.is_recent(now) => {
                before.times.saturating_add(1)
            }
            _ => 1,
        };
        Self {
            times,
            at: now,
            is_reverted: false,
        }
    }

    pub(crate) fn retry_at(&self) -> Instant {
        if self.is_reverted {
            self.at + backoff_after(self.times)
        } else {
            self.at
        }
    }

    /// Only recent writes cause backoff.
    pub(crate) fn is_recent(&self, now: Instant) -> bool {
        now < self.at + MAX_BACKOFF * 2
    }
}

/// 1 s after the first try, then 2, 4 … 32 s, and [`MAX_BACKOFF`] from the seventh on.
fn backoff_after(tries: u32) -> Duration {
    Duration::from_secs(1 << tries.saturating_sub(1).min(6)).min(MAX_BACKOFF)
}

#[cfg(test)]
mod tests;
