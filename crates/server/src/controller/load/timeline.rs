//! What the leader remembers of a Service's last day: how full its pods were, where its traffic went, and what the loop did.
//!
//! A leader may have 10,000 timelines, so figures are whole percentages and times are Unix seconds. A timeline decides
//! nothing, and ends with its leader's term.

mod change;
mod points;
mod reading;

use std::cmp::Reverse;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use zonewise_client::status_api::load::NeededHelp;
use zonewise_client::status_api::timeline::{ChangeReport, PresentSpread, TimelineReport};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_load::RescueChange;

pub(crate) use self::change::LoopChange;
use self::points::Points;
pub(super) use self::reading::Reading;

const MAX_CHANGES: usize = 8;

const DAY_SECONDS: i64 = 24 * 60 * 60;

/// A peak stays in the metrics for this many whole windows, so that a slower scrape still sees it.
const PEAK_WINDOWS: usize = 5;

#[derive(Debug)]
pub(super) struct Timeline {
    /// A Service that is created again starts a new timeline.
    pub uid: Option<NameHash>,
    since: i64,
    points: Points,
    /// The oldest first.
    changes: Vec<LoopChange>,
    /// The oldest first. They are apart, so that the loop's changes do not evict them.
    rescues: Box<[RescueChange]>,
    /// The busiest pod in the last reading.
    cpu: Percent,
    /// The busiest pod since the start of each recent window, the newest first.
    peaks: [Percent; PEAK_WINDOWS + 1],
    spread: Option<Box<PresentSpread>>,
    helps: u32,
    /// The time of the last help, or of the last reading in which pods stayed busy or were lent.
    needed_help: Option<i64>,
}

/// The figures of a Service that a scrape must not miss.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Recent {
    pub peak_cpu: Option<f64>,
    pub spread: f64,
    pub helps: u32,
}

impl Timeline {
    /// `first` is not added yet.
    pub(super) fn new(first: &Reading) -> Self {
        let since = first.time.as_second();
        Self {
            uid: first.uid,
            since,
            points: Points::new(since, first.window),
            changes: Vec::new(),
            rescues: Box::default(),
            cpu: Percent::UNKNOWN,
            peaks: [Percent::UNKNOWN; _],
            spread: None,
            helps: 0,
            needed_help: None,
        }
    }

    pub(super) fn add_reading(&mut self, reading: Reading) {
        self.points.add(&reading);
        self.cpu = Percent::of(reading.busiest_cpu);
        if !reading.is_glance {
            self.peaks.rotate_right(1);
            self.peaks[0] = Percent::UNKNOWN;
        }
        self.peaks[0] = self.peaks[0].max(self.cpu);
        if reading.stays_busy {
            self.note_need(reading.time);
        }
        self.spread = reading.spread.map(Box::new);
    }

    /// Keeps only the past, until the next reading.
    pub(super) fn forget_present(&mut self) {
        self.cpu = Percent::UNKNOWN;
        self.peaks = [Percent::UNKNOWN; _];
        self.spread = None;
    }

    /// Adds a change that a slice has stored.
    pub(super) fn add_change(&mut self, change: LoopChange) {
        self.follow_spread(&change);
        if change.is_help() {
            self.helps += 1;
            self.note_need(change.time().0);
        }

        if self.changes.len() == MAX_CHANGES {
            // The steps of a return must not evict the help that explains them.
            let last_help = self.changes.iter().rposition(LoopChange::is_help);
            let keeps_oldest = last_help == Some(0) && !change.is_help();
            self.changes.remove(usize::from(keeps_oldest));
        }
        self.changes.push(change);
    }

    pub(super) fn add_rescue(&mut self, change: RescueChange) {
        self.note_need(change.time);
        let mut rescues = std::mem::take(&mut self.rescues).into_vec();
        if rescues.len() == MAX_CHANGES {
            rescues.remove(0);
        }
        rescues.push(change);
        self.rescues = rescues.into();
    }

    /// The rescues and the loop's changes, the newest first.
    fn all_changes(&self) -> Vec<ChangeReport> {
        let mut all = Vec::new();
        for rescue in self.rescues.iter().rev() {
            let time = time(rescue.time.as_second());
            let before = self.changes.iter().rfind(|it| it.time() <= time);
            let cause = if rescue.is_start {
                "BorrowingStarted"
            } else {
                "BorrowingEnded"
            };
            all.push(ChangeReport {
                time,
                cause: cause.into(),
                help: rescue.is_start,
                pod: None,
                cpu: None,
                spread: before.map_or(0.0, LoopChange::spread),
                message: rescue.message.clone(),
            });
        }
        all.extend(self.changes.iter().rev().map(LoopChange::report));
        all.sort_by_key(|change| Reverse(change.time.0));
        all
    }

    /// A help is added once it is stored, which can be after a later reading.
    pub(super) fn note_need(&mut self, time: Timestamp) {
        self.needed_help = self.needed_help.max(Some(time.as_second()));
    }

    /// The next reading may be a window away, and reports must not show the earlier spread until then.
    fn follow_spread(&mut self, change: &LoopChange) {
        let since = match self.spread.take() {
            Some(earlier) => earlier.since,
            None => change.time(),
        };
        let share = change.spread();
        if share > 0.0 {
            self.spread = Some(Box::new(PresentSpread {
                share,
                since,
                why: None,
                starting: change.is_start,
            }));
        }
    }

    /// When the Service last needed help, if that was in the day before `now`.
    pub(super) fn last_need(&self, now: Timestamp) -> Option<Timestamp> {
        let second = self.needed_help?;
        if second < now.as_second() - DAY_SECONDS {
            return None;
        }
        Some(time(second).0)
    }

    pub(super) fn recent(&self) -> Recent {
        Recent {
            peak_cpu: self.peaks.into_iter().max().and_then(Percent::fraction),
            spread: self.spread.as_ref().map_or(0.0, |spread| spread.share),
            helps: self.helps,
        }
    }

    pub(super) fn report(&self) -> TimelineReport {
        TimelineReport {
            since: time(self.since),
            step_seconds: self.points.step(),
            points: self.points.report(),
            same_sample: true,
            needed_help: self.needed_help.map(time),
            changes: self.all_changes(),
            cpu: self.cpu.fraction(),
            spread: self.spread.as_deref().cloned(),
        }
    }
}

/// Counts the `timelines` whose Service needed help in the day before `now`. `None` if there is no timeline.
pub(super) fn count_needed_help<'a>(
    timelines: impl Iterator<Item = &'a Timeline> + Clone,
    now: Timestamp,
) -> Option<NeededHelp> {
    let first = timelines.clone().map(|it| it.since).min()?;
    let day_ago = now.as_second() - DAY_SECONDS;
    Some(NeededHelp {
        services: timelines.filter_map(|it| it.last_need(now)).count(),
        since: time(first.max(day_ago)),
        whole_day: first <= day_ago,
    })
}

fn time(second: i64) -> Time {
    Time(Timestamp::from_second(second).unwrap_or_default())
}

/// A fraction in whole percent. It is stored plus one, so that an unknown figure is below all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Percent(u16);

impl Percent {
    const UNKNOWN: Self = Self(0);

    fn of(fraction: Option<f64>) -> Self {
        let Some(fraction) = fraction else {
            return Self::UNKNOWN;
        };
        // This rounds as reports do. The cast saturates.
        let percent = zonewise_hints::words::in_percent(fraction).round_ties_even();
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        Self((percent + 1.0) as u16)
    }

    fn whole(self) -> Option<u16> {
        self.0.checked_sub(1)
    }

    fn fraction(self) -> Option<f64> {
        Some(f64::from(self.whole()?) / 100.0)
    }
}

#[cfg(test)]
mod tests;
