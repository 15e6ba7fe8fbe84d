//! Counts the misses of random scenes by cause, for each way in.

use std::collections::BTreeMap;
use std::fmt;

use super::super::world::TICK;
use super::judge::{Kind, Plays};
use super::sums::Sums;

const NAME_WIDTH: usize = 66;
const EXAMPLES: usize = 3;

/// Each pair has the opt-in first, and then the safety net.
#[derive(Default)]
pub struct Counts {
    /// The entry without a cause has all misses of its kind.
    misses: BTreeMap<(Kind, Option<String>), [Seconds; 2]>,
    totals: [Totals; 2],
}

/// How long a miss lasted, by seed.
type Seconds = BTreeMap<u64, i64>;

#[derive(Default)]
struct Totals {
    /// In the order of [`GROUPS`].
    scenes: [usize; 3],
    writes: [usize; 3],
    /// In the order of [`ROUTERS`].
    routers: [Sums; 3],
}

const GROUPS: [&str; 3] = [
    "all Services",
    "quiet Services",
    "Services that one pod could carry",
];
const ROUTERS: [&str; 3] = ["zonewise", "no hints", "PreferSameZone"];

impl Counts {
    pub fn add(&mut self, plays: &Plays) {
        let way_in = plays.scene.way_in as usize;
        for miss in plays.misses() {
            for cause in [None, Some(miss.cause)] {
                let seconds = &mut self.misses.entry((miss.kind, cause)).or_default()[way_in];
                *seconds.entry(plays.scene.seed).or_default() += TICK.as_secs();
            }
        }

        let totals = &mut self.totals[way_in];
        let groups = [true, plays.is_quiet(), plays.fits_one_pod()];
        for (group, belongs) in groups.into_iter().enumerate() {
            if belongs {
                totals.scenes[group] += 1;
                totals.writes[group] += plays.zonewise.last().unwrap().writes;
            }
        }
        let routers = [&plays.zonewise, &plays.no_hints, &plays.same_zone];
        for (sums, moments) in totals.routers.iter_mut().zip(routers) {
            sums.add(moments);
        }
    }
}

fn line(f: &mut fmt::Formatter<'_>, name: &str, cells: [impl fmt::Display; 2]) -> fmt::Result {
    let [opt_in, safety_net] = cells;
    let line = format!("{name:NAME_WIDTH$} | {opt_in:37} | {safety_net}");
    writeln!(f, "{}", line.trim_end())
}

fn cell(seconds: &Seconds) -> String {
    let mut seeds: Vec<_> = seconds.keys().collect();
    seeds.sort_by_key(|seed| -seconds[seed]);
    let worst: Vec<_> = seeds
        .iter()
        .take(EXAMPLES)
        .map(ToString::to_string)
        .collect();
    let total: i64 = seconds.values().sum();
    format!("{:6} {total:8}  {}", seeds.len(), worst.join(" "))
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        line(f, "", ["Overlap", "the safety net"])?;
        line(f, "", ["scenes  seconds  worst seeds"; 2])?;
        for ((kind, cause), seconds) in &self.misses {
            let name = match cause {
                Some(cause) => format!("    {cause}"),
                None => kind.heading().into(),
            };
            line(f, &name, seconds.each_ref().map(cell))?;
        }

        writeln!(f)?;
        line(f, "The leader's writes of weights", ["scenes   writes"; 2])?;
        for (group, name) in GROUPS.iter().enumerate() {
            let cell = |it: &Totals| format!("{:6} {:8}", it.scenes[group], it.writes[group]);
            line(f, &format!("    {name}"), self.totals.each_ref().map(cell))?;
        }

        writeln!(f)?;
        line(f, "All scenes", ["in zone    harm    lost"; 2])?;
        for (router, name) in ROUTERS.iter().enumerate() {
            let cell = |totals: &Totals| totals.routers[router].to_string();
            line(f, &format!("    {name}"), self.totals.each_ref().map(cell))?;
        }
        Ok(())
    }
}

/// Prints what a seed draws, and when each of its misses happens.
pub fn describe(plays: &Plays) {
    println!("{:?}", plays.scene);
    let mut times: BTreeMap<_, Vec<i64>> = BTreeMap::new();
    for miss in plays.misses() {
        times
            .entry((miss.kind, miss.cause))
            .or_default()
            .push(miss.second);
    }
    let clock = |second: i64| format!("{}:{:02}", second / 60, second % 60);
    for ((kind, cause), seconds) in times {
        for run in seconds.chunk_by(|first, next| next - first == TICK.as_secs()) {
            let (from, to) = (clock(run[0]), clock(run[run.len() - 1]));
            println!("{from} to {to}: {} ({cause})", kind.heading());
        }
    }
}
