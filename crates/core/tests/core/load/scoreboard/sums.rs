//! Adds up the ticks of random scenes, and prints them in one line.

use std::fmt;

use super::super::world::{TICK, float};
use super::judge::Plays;
use super::moment::Moment;

/// One router's plays. All are seconds.
#[derive(Default)]
pub struct Sums {
    played: f64,
    in_zone: f64,
    harm: f64,
    lost: f64,
    other_hints: f64,
}

impl Sums {
    pub fn add(&mut self, moments: &[Moment]) {
        let tick = TICK.as_secs_f64();
        self.played += tick * float(moments.len());
        for moment in moments {
            self.in_zone += tick * moment.in_zone;
            self.lost += tick * moment.lost;
            if moment.full_pods > 0 {
                self.harm += tick;
            }
            if moment.has_other_hints {
                self.other_hints += tick;
            }
        }
    }

    fn percent(&self, seconds: f64) -> f64 {
        100.0 * seconds / self.played.max(1.0)
    }
}

impl fmt::Display for Sums {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let in_zone = self.percent(self.in_zone);
        write!(f, "{in_zone:7.1} {:7.0} {:7.0}", self.harm, self.lost)
    }
}

/// The three routers beside each other.
#[derive(Default)]
pub struct Comparison {
    zonewise: Sums,
    no_hints: Sums,
    same_zone: Sums,
    /// The seconds with a full pod in which `PreferSameZone` does no harm.
    filled: i64,
    writes: usize,
}

impl Comparison {
    pub const HEADING: &str = "\
Harm is the seconds with a full pod. Filled is those of them in which PreferSameZone does no harm.
Other is the percent of the time with other hints than those of PreferSameZone.
               | Zonewise                                        | NoHints                 | PreferSameZone
scene          | in zone    harm    lost  filled   other  writes | in zone    harm    lost | in zone    harm    lost";

    pub fn add(&mut self, plays: &Plays) {
        self.zonewise.add(&plays.zonewise);
        self.no_hints.add(&plays.no_hints);
        self.same_zone.add(&plays.same_zone);
        for (own, same_zone) in plays.zonewise.iter().zip(&plays.same_zone) {
            if own.full_pods > 0 && same_zone.is_harmless() {
                self.filled += TICK.as_secs();
            }
        }
        self.writes += plays.zonewise.last().unwrap().writes;
    }

    pub fn print(&self, name: &str) {
        let Self {
            zonewise,
            no_hints,
            same_zone,
            filled,
            writes,
        } = self;
        let other = zonewise.percent(zonewise.other_hints);
        println!(
            "{name:14} | {zonewise} {filled:7} {other:7.1} {writes:7} | {no_hints} | {same_zone}"
        );
    }
}
