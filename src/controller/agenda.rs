//! The work queue: schedules Service evaluations and slice writes. Reads no clock and makes no API calls.
//!
//! A write is "foreign" if another client made it, usually the EndpointSlice controller.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use zonewise_core::cluster::changes::ServiceChange;
use zonewise_core::cluster::key::Key;

/// Waiting times.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Waits {
    /// How long changes that are no writes of slices are gathered.
    pub gather: Duration,
    /// How long no slice of a Service must have been written: a write in between gives the EndpointSlice controller
    /// conflicts, and each makes it wait.
    pub quiet: Duration,
    /// How long a Service is left alone at the most because its slices are being written.
    pub quiet_at_most: Duration,
}

/// The longest gathering, in times of the shortest.
const GATHER_AT_MOST: u32 = 5;

/// How often a slice is tried that does not become what it should: after 1, 2, 4 … seconds, and then no more until
/// something changes.
const MOST_TRIES: u32 = 8;

/// The longest wait between two tries.
const LONGEST_RETRY: Duration = Duration::from_mins(1);

/// How long a stored write may take to come back by the watch.
const ECHO: Duration = Duration::from_secs(5);

/// The Service's `namespace/name` and the slice's name.
pub(crate) type SliceName = (Arc<str>, Box<str>);

/// What came of asking the API server to write a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteOutcome {
    /// It was stored anew with this version.
    Stored(Key),
    /// Nothing changed.
    Unchanged,
    /// The slice was deleted.
    Gone,
    /// A foreign write came first, so the slice must be evaluated again.
    Conflict,
    /// The call failed.
    Failed,
}

/// Which Services to evaluate, which slices to write, and when.
#[derive(Debug)]
pub(crate) struct Agenda {
    waits: Waits,
    services: HashMap<Arc<str>, Service>,
    looks: BTreeSet<(Instant, Arc<str>)>,
    /// The next slice to write of each Service, by position.
    queue: BTreeMap<u64, SliceName>,
    /// When all Services are evaluated because capacity changed, and when that began to wait.
    all_at: Option<(Instant, Instant)>,
}

#[derive(Debug, Default)]
struct Service {
    look_at: Option<Instant>,
    /// Others write its slices and have not paused yet.
    writes: Option<Writes>,
    /// Slices written by others since the last evaluation.
    written: HashSet<Box<str>>,
    /// Slices that differ from a fresh decision.
    slices: HashMap<Box<str>, Drifted>,
    /// Slices that we had stored a while ago.
    stored: HashMap<Box<str>, Repetition>,
    position: Option<u64>,
    ours: Option<OurWrite>,
}

/// A series of foreign writes without a quiet period between them.
#[derive(Debug)]
struct Writes {
    since: Instant,
    last: Instant,
    /// They went on for so long that they are no longer waited for.
    waited_out: bool,
}

/// A write by this replica, until the watch shows it.
#[derive(Debug)]
struct OurWrite {
    slice: Box<str>,
    /// The versions of the slice that the watch showed while it was in flight.
    seen: Vec<Key>,
    /// The version that was stored, and until when it is awaited.
    awaited: Option<(Key, Instant)>,
}

/// The retry state of a drifted slice.
#[derive(Debug, Default)]
struct Drifted {
    /// How often it was written without effect.
    tries: u32,
    again_at: Option<Instant>,
}

impl Agenda {
    #[must_use]
    pub(crate) fn new(waits: Waits) -> Self {
        Self {
            waits,
            services: HashMap::new(),
            looks: BTreeSet::new(),
            queue: BTreeMap::new(),
            all_at: None,
        }
    }

    /// A Service changed, or slices of it were written.
    pub(crate) fn note_service(&mut self, name: &Arc<str>, change: &ServiceChange, now: Instant) {
        let service = self.services.entry(name.clone()).or_default();
        let mut by_others = false;
        for (slice, version) in &change.written {
            if !service.is_ours(slice, *version) {
                by_others = true;
                if version.is_some() {
                    service.written.insert(slice.clone());
                    if let Some(stored) = service.stored.get_mut(slice) {
                        stored.is_undone = true;
                    }
                }
            }
        }
        if by_others || change.written.is_empty() {
            service.forget_tries();
        }
        if by_others {
            self.leave_alone(name, now);
        } else if change.written.is_empty() {
            self.look_by(name, now + self.waits.gather);
        } else {
            self.look_by(name, now);
        }
    }

    /// Capacity changed: all Services are evaluated once it has stopped changing for a while.
    pub(crate) fn note_capacity(&mut self, now: Instant) {
        let since = self.all_at.map_or(now, |(_, since)| since);
        let latest = since + self.waits.gather * GATHER_AT_MOST;
        self.all_at = Some(((now + self.waits.gather).min(latest), since));
    }

    /// Whether it is time to evaluate all Services.
    pub(crate) fn take_all(&mut self, now: Instant) -> bool {
        self.all_at.take_if(|(at, _)| *at <= now).is_some()
    }

    /// Evaluates all of these, each as soon as nobody else writes its slices, and resets the retry counters.
    pub(crate) fn look_at_all(&mut self, names: impl IntoIterator<Item = Arc<str>>, now: Instant) {
        for name in names {
            let service = self.services.entry(name.clone()).or_default();
            service.forget_tries();
            self.look_by(&name, now);
        }
    }

    /// The next Service to evaluate now, and which slices others have written since the last evaluation.
    pub(crate) fn next_look(&mut self, now: Instant) -> Option<(Arc<str>, HashSet<Box<str>>)> {
        let (at, _) = self.looks.first()?;
        if *at > now {
            return None;
        }
        let (_, name) = self.looks.pop_first()?;
        let service = self.services.get_mut(&name)?;
        service.look_at = None;
        if let Some(writes) = &mut service.writes {
            writes.waited_out = now < writes.last + self.waits.quiet;
        }
        service.writes.take_if(|writes| !writes.waited_out);
        service
            .ours
            .take_if(|ours| ours.awaited.is_some_and(|(_, until)| until <= now));
        let written = std::mem::take(&mut service.written);
        Some((name, written))
    }

    /// Takes in which slices of a Service differ from a fresh decision. The first that may be written is queued.
    pub(crate) fn note_look(&mut self, name: &Arc<str>, drifted: &[Box<str>], now: Instant) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        service.stored.retain(|_, stored| stored.counts(now));
        let mut before = std::mem::take(&mut service.slices);
        let mut next = None;
        for slice in drifted {
            let mut entry = before.remove(slice).unwrap_or_default();
            let rest = service.stored.get(slice).map(Repetition::again_at);
            if let Some(at) = rest.filter(|at| now < *at) {
                entry.again_at = Some(at);
            }
            if entry.may_be_tried(now) {
                next = next.or(Some(slice));
            }
            service.slices.insert(slice.clone(), entry);
        }
        if let Some(slice) = next {
            let last = self.queue.last_key_value();
            let end = last.map_or(0, |(position, _)| position + 1);
            let position = *service.position.get_or_insert(end);
            self.queue.insert(position, (name.clone(), slice.clone()));
        } else if let Some(position) = service.position.take() {
            self.queue.remove(&position);
        }
        if let Some(at) = service.looks_again_at(now, self.waits.quiet) {
            self.look_by(name, at);
        } else if service.slices.is_empty() && service.ours.is_none() {
            self.services.remove(name);
        }
    }

    /// The next slice that may be written now; its Service is left alone until [`Self::note_outcome`].
    pub(crate) fn next_slice(&mut self) -> Option<SliceName> {
        while let Some((_, (name, slice))) = self.queue.pop_first() {
            let Some(service) = self.services.get_mut(&name) else {
                continue;
            };
            service.position = None;
            // The evaluation that follows our write, or the writes of others, queues it again.
            if service.ours.is_some() || service.is_waited_for() {
                continue;
            }
            service.ours = Some(OurWrite {
                slice: slice.clone(),
                seen: Vec::new(),
                awaited: None,
            });
            return Some((name, slice));
        }
        None
    }

    /// A slice that was taken needs no write after all.
    pub(crate) fn drop_slice(&mut self, (name, _): &SliceName, now: Instant) {
        if let Some(service) = self.services.get_mut(name) {
            service.ours = None;
        }
        self.look_by(name, now);
    }

    /// Takes in the outcome of a write.
    pub(crate) fn note_outcome(
        &mut self,
        (name, slice): &SliceName,
        outcome: WriteOutcome,
        now: Instant,
    ) {
        let service = self.services.entry(name.clone()).or_default();
        let seen = service.ours.take().map_or(Vec::new(), |ours| ours.seen);
        let mut version = None;
        match outcome {
            WriteOutcome::Gone => {
                service.stored.remove(slice);
                service.slices.remove(slice);
            }
            WriteOutcome::Stored(stored) => {
                version = Some(stored);
                let before = service.stored.get(slice);
                let mut repetition = Repetition::after(before, now);
                repetition.is_undone = seen.last().is_some_and(|last| *last != stored);
                service.stored.insert(slice.clone(), repetition);
                service.try_later(slice, now);
            }
            WriteOutcome::Unchanged | WriteOutcome::Conflict | WriteOutcome::Failed => {
                service.try_later(slice, now);
            }
        }
        if seen.iter().any(|seen| Some(*seen) != version) {
            self.leave_alone(name, now);
        } else if let Some(version) = version.filter(|_| seen.is_empty()) {
            service.ours = Some(OurWrite {
                slice: slice.clone(),
                seen,
                awaited: Some((version, now + ECHO)),
            });
            self.look_by(name, now + ECHO);
        } else {
            self.look_by(name, now);
        }
    }

    /// The time of the next evaluation or resync.
    #[must_use]
    pub(crate) fn wakes_at(&self) -> Option<Instant> {
        let look = self.looks.first().map(|(at, _)| *at);
        let all = self.all_at.map(|(at, _)| at);
        look.into_iter().chain(all).min()
    }

    /// Whether slices are queued to be written.
    #[must_use]
    pub(crate) fn has_queue(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Counts the drifted slices that wait for a write, and the parked ones.
    #[must_use]
    pub(crate) fn waiting_and_parked(&self) -> (usize, usize) {
        let slices = || self.services.values().flat_map(|s| s.slices.values());
        let parked = slices().filter(|slice| slice.is_parked()).count();
        (slices().count() - parked, parked)
    }

    /// Others write slices of a Service: it is evaluated once they have stopped, or have gone on for too long.
    fn leave_alone(&mut self, name: &Arc<str>, now: Instant) {
        let service = self.services.entry(name.clone()).or_default();
        let writes = service.writes.get_or_insert(Writes {
            since: now,
            last: now,
            waited_out: false,
        });
        writes.last = now;
        let pause = now + self.waits.quiet;
        if writes.waited_out {
            self.look_by(name, pause);
        } else {
            let latest = writes.since + self.waits.quiet_at_most;
            self.look_at(name, pause.min(latest).max(now));
        }
    }

    /// Evaluates a Service at `at`, or before if that is planned, but not while others write its slices and are waited for.
    fn look_by(&mut self, name: &Arc<str>, at: Instant) {
        let service = self.services.entry(name.clone()).or_default();
        let is_waited_for = service.is_waited_for();
        let stays = |planned| is_waited_for || planned <= at;
        if !service.look_at.is_some_and(stays) {
            self.look_at(name, at);
        }
    }

    fn look_at(&mut self, name: &Arc<str>, at: Instant) {
        let service = self.services.entry(name.clone()).or_default();
        if let Some(planned) = service.look_at.replace(at) {
            self.looks.remove(&(planned, name.clone()));
        }
        self.looks.insert((at, name.clone()));
    }
}

impl Service {
    /// Whether a write that the watch shows is one of ours, as far as that is known before the API server answers.
    fn is_ours(&mut self, slice: &str, version: Option<Key>) -> bool {
        let Some(ours) = self.ours.as_mut().filter(|ours| *ours.slice == *slice) else {
            return false;
        };
        if let Some((stored, _)) = ours.awaited {
            // Another version comes before ours or in its place: either way ours is no longer awaited.
            self.ours = None;
            return Some(stored) == version;
        }
        ours.seen.extend(version);
        true
    }

    /// Whether others write its slices and are waited for.
    fn is_waited_for(&self) -> bool {
        self.writes
            .as_ref()
            .is_some_and(|writes| !writes.waited_out)
    }

    /// Resets the retry counters. Positions stay: else a slice that is written again and again never has its turn.
    fn forget_tries(&mut self) {
        for slice in self.slices.values_mut() {
            *slice = Drifted::default();
        }
    }

    fn try_later(&mut self, slice: &str, now: Instant) {
        let drifted = self.slices.entry(slice.into()).or_default();
        drifted.tries += 1;
        drifted.again_at = Some(now + wait_after(drifted.tries));
    }

    /// When it is evaluated again although nothing changes.
    fn looks_again_at(&self, now: Instant, quiet: Duration) -> Option<Instant> {
        let slices = self.slices.values().filter(|slice| !slice.is_parked());
        let retries = slices.filter_map(|slice| slice.again_at.filter(|at| now < *at));
        let forgotten = self.stored.values().map(Repetition::counts_until);
        let awaited = self.ours.as_ref().and_then(|ours| ours.awaited);
        let pause = self.writes.as_ref().map(|writes| writes.last + quiet);
        let once = awaited.map(|(_, until)| until).into_iter().chain(pause);
        retries.chain(forgotten).chain(once).min()
    }
}

impl Drifted {
    fn is_parked(&self) -> bool {
        self.tries >= MOST_TRIES
    }

    fn may_be_tried(&self, now: Instant) -> bool {
        !self.is_parked() && self.again_at.is_none_or(|at| at <= now)
    }
}

/// Backoff for a write that other clients keep reverting: 1, 2, 4 … 60 s.
#[derive(Debug)]
pub(crate) struct Repetition {
    /// How often it was written in a row.
    pub(crate) times: u32,
    at: Instant,
    pub(crate) is_undone: bool,
}

impl Repetition {
    /// A write at `now`, which repeats the one `before` if others undid that one of late.
    pub(crate) fn after(before: Option<&Self>, now: Instant) -> Self {
        let before = before.filter(|before| before.is_undone && before.counts(now));
        Self {
            times: before.map_or(1, |before| before.times.saturating_add(1)),
            at: now,
            is_undone: false,
        }
    }

    /// When it may be repeated.
    pub(crate) fn again_at(&self) -> Instant {
        let rest = self.is_undone.then(|| wait_after(self.times));
        self.at + rest.unwrap_or_default()
    }

    /// What stayed for so long may be written at once when it is undone.
    pub(crate) fn counts(&self, now: Instant) -> bool {
        now < self.counts_until()
    }

    fn counts_until(&self) -> Instant {
        self.at + LONGEST_RETRY * 2
    }
}

fn wait_after(tries: u32) -> Duration {
    Duration::from_secs(1 << tries.saturating_sub(1).min(6)).min(LONGEST_RETRY)
}

#[cfg(test)]
mod tests;
