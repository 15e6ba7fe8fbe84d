//! Judges the plays of a sweep, and counts them.

use std::collections::BTreeMap;
use std::fmt;

use super::super::super::world::{TICKS_IN_WINDOW, float};
use super::super::play::WayIn;
use super::case::{Case, NO_ROOM, Traffic};
use super::phase::{AT_EASE, Phase};

/// A dip of the load can allow a step at any time. So a Service may be busy with its steps at the
/// end of a play, but for no more than so many minutes.
const LONGEST_STEPS: usize = 15;

const LONGEST_FILL_OF_POOLS: usize = 2 * TICKS_IN_WINDOW;

/// What can go wrong in a play.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
enum Miss {
    #[strum(to_string = "zonewise's own change fills a pod")]
    Fill,
    #[strum(to_string = "a pod stays full for over two minutes")]
    LongFill,
    #[strum(to_string = "a loss under Kubernetes' hints fills a pod")]
    FullAfterLoss,
    #[strum(to_string = "the first hints fill a pod")]
    FullAtStart,
    #[strum(to_string = "a loss fills a pod, with even clients")]
    FullAmongEvenClients,
    #[strum(to_string = "a loss fills a pod, with uneven clients")]
    FullAmongUnevenClients,
    #[strum(to_string = "help stays although all pods would be under 70%")]
    NoReturn,
    #[strum(to_string = "the hints still change after an hour")]
    Restless,
    #[strum(to_string = "a step still waits after two hours")]
    Stall,
    #[strum(to_string = "a step is undone after the first hour")]
    Setback,
    #[strum(to_string = "the loop sees no headroom, although one zone could serve all clients")]
    FalseNoRoom,
    #[strum(to_string = "a loss beyond 110% under Watching gets no help in its write")]
    FalseWatching,
    #[strum(to_string = "a rescue names a zone that does not borrow")]
    WrongZone,
    #[strum(to_string = "the figure of a rescue is over 15% off")]
    WrongFigure,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
enum Scope {
    Promised,
    Counted,
}

#[derive(Default)]
struct Count {
    judged: usize,
    missed: usize,
}

#[derive(Default)]
pub struct Tally {
    counts: BTreeMap<(Scope, Miss), Count>,
    plays: usize,
    full_ticks: usize,
    /// The same for the plays that were repeated without hints.
    full_ticks_without_hints: Option<usize>,
    in_zone: f64,
    writes: usize,
}

impl Tally {
    pub fn add(&mut self, case: &Case, phases: &[Phase]) {
        let last = phases.last().unwrap();
        self.plays += 1;
        self.full_ticks += full_ticks(phases);
        self.in_zone += last.in_zone;
        self.writes += phases.iter().map(|it| it.writes).sum::<usize>();

        let mut scope = Scope::Counted;
        if case.is_promised() {
            scope = Scope::Promised;
        }
        let has_fill = with_room(phases).any(|it| !it.fills.is_empty());
        self.judge(case, scope, Miss::Fill, has_fill);
        if case.traffic == Traffic::Pools {
            let is_long = with_room(phases).any(|it| it.longest_fill > LONGEST_FILL_OF_POOLS);
            self.judge(case, Scope::Counted, Miss::LongFill, is_long);
        }
        match case.way_in {
            WayIn::SafetyNet => self.judge_net(case, scope, phases),
            WayIn::OptIn => self.judge_overlap(case, scope, phases),
        }
        if last.even < NO_ROOM {
            let late_changes = last.changes.iter().filter(|minute| **minute >= 60);
            let is_restless = late_changes.count() > 1;
            self.judge(case, Scope::Counted, Miss::Restless, is_restless);
        }
    }

    /// For a play of Overlap with short connections, whose `last` phase has two hours.
    pub fn add_rest(&mut self, case: &Case, last: &Phase) {
        if last.even >= NO_ROOM {
            return;
        }
        let is_stalled = last.minutes_without_rest > LONGEST_STEPS;
        self.judge(case, Scope::Counted, Miss::Stall, is_stalled);
        let is_undone = last.setbacks.iter().any(|minute| *minute >= 60);
        self.judge(case, Scope::Counted, Miss::Setback, is_undone);
        if last.even * float(case.zone_count()) < AT_EASE {
            self.judge(case, Scope::Promised, Miss::FalseNoRoom, last.lacks_room);
        }
    }

    pub fn add_without_hints(&mut self, phases: &[Phase]) {
        *self.full_ticks_without_hints.get_or_insert(0) += full_ticks(phases);
    }

    fn judge_net(&mut self, case: &Case, scope: Scope, phases: &[Phase]) {
        let [before, after, ..] = phases else {
            unreachable!("each play has an event");
        };
        if case.event.lost_pods() > 0 && after.even < NO_ROOM {
            if !before.ends_with_help {
                self.judge(case, scope, Miss::FullAfterLoss, after.begins_full);
            }
            if after.was_watching && after.without_help > 1.1 {
                self.judge(case, scope, Miss::FalseWatching, !after.begins_with_help);
            }
        }
        for rescue in phases.iter().flat_map(|it| &it.rescues) {
            let is_wrong = !rescue.names_a_borrower;
            self.judge(case, Scope::Promised, Miss::WrongZone, is_wrong);
            // A sample can straddle a move of the clients, and none shows a zone without pods.
            if let Some(figure) = rescue.figure {
                self.judge(case, scope, Miss::WrongFigure, (figure - 1.0).abs() > 0.15);
            }
        }
        let last = phases.last().unwrap();
        if last.without_help < AT_EASE {
            self.judge(case, scope, Miss::NoReturn, last.ends_with_help);
        }
    }

    fn judge_overlap(&mut self, case: &Case, scope: Scope, phases: &[Phase]) {
        let [before, after, ..] = phases else {
            unreachable!("each play has an event");
        };
        if !case.has_grown {
            // Late traffic is a surge, and few connections can fill a pod under equal hints.
            let mut scope = scope;
            if !matches!(case.traffic, Traffic::Late | Traffic::Few) {
                scope = Scope::Promised;
            }
            self.judge(case, scope, Miss::FullAtStart, before.begins_full);
        }
        if case.event.lost_pods() == 0 || after.even >= NO_ROOM {
            return;
        }
        if case.has_even_clients() {
            // The webhook takes the pods for equal when it plans for a loss.
            let scope = if case.is_mixed { Scope::Counted } else { scope };
            self.judge(case, scope, Miss::FullAmongEvenClients, after.begins_full);
        } else {
            let miss = Miss::FullAmongUnevenClients;
            self.judge(case, Scope::Counted, miss, after.begins_full);
        }
    }

    fn judge(&mut self, case: &Case, scope: Scope, miss: Miss, is_missed: bool) {
        let count = self.counts.entry((scope, miss)).or_default();
        count.judged += 1;
        if is_missed {
            count.missed += 1;
            println!("{case} {scope}: {miss}");
        }
    }

    pub fn assert_promises(&self) {
        for ((scope, miss), count) in &self.counts {
            assert!(*scope != Scope::Promised || count.missed == 0, "{miss}");
        }
    }
}

fn with_room(phases: &[Phase]) -> impl Iterator<Item = &Phase> {
    phases.iter().filter(|it| it.even < NO_ROOM)
}

fn full_ticks(phases: &[Phase]) -> usize {
    with_room(phases).map(|it| it.full_ticks).sum()
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} plays", self.plays)?;
        for ((scope, miss), Count { judged, missed }) in &self.counts {
            writeln!(f, "{scope}: {miss}: {missed} of {judged}")?;
        }
        let minutes = self.full_ticks / TICKS_IN_WINDOW;
        writeln!(f, "minutes with a full pod beside room: {minutes}")?;
        if let Some(ticks) = self.full_ticks_without_hints {
            writeln!(f, "the same without hints: {}", ticks / TICKS_IN_WINDOW)?;
        }
        writeln!(
            f,
            "in zone: {:.1}%",
            100.0 * self.in_zone / float(self.plays)
        )?;
        writeln!(f, "writes: {}", self.writes)
    }
}
