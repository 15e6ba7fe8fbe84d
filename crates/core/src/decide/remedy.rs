//! Finds changes that would help a Service. Each change is verified by planning the changed Service.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::trial::Trial;
use crate::planner::allocation::{Threshold, fewest_more, least_threshold, most_short};
use crate::planner::counts::ROUNDING;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::Quality;

/// Something that would give a Service hints, or better ones; with what these would come to over the least of its ports, where
/// that depends on nothing else.
#[derive(Debug, Clone, PartialEq)]
pub enum Remedy {
    /// More ready endpoints, as counts indexed by `[port set][zone]`.
    Endpoints(Vec<Vec<u32>>),
    /// Another threshold.
    Threshold(Threshold, Quality),
    /// A switch to the Overlap heuristic.
    Overlap(Quality),
}

/// The most endpoints that are added to a slice of a trial.
const MOST_MORE: u32 = 100;

/// The same where each costs a search for a plan of heuristic Overlap.
const MOST_MORE_SHARED: u32 = 20;

/// A threshold that is higher by at most this, in millionths, is worth its gain…
const SLIGHTLY_HIGHER: u32 = 100_000;

/// …where it keeps more traffic in its zone by this part of all.
const MUCH_MORE: f64 = 0.1;

const PERCENT: u32 = 10_000;

/// Finds the smallest change of each kind that gives hints to an opted-in Service without hints.
///
/// Returns nothing if a fresh plan succeeds: the Service then only waits for its slices to be written.
#[must_use]
pub fn remedies(trial: &Trial<'_>) -> Vec<Remedy> {
    let joined = trial.joined();
    let Some(asked) = trial.asked().filter(|_| joined.quality().is_none()) else {
        return Vec::new();
    };
    let search = Search {
        trial: &joined,
        heuristic: asked.heuristic,
        threshold: asked.threshold,
        weights: trial.weights(&asked),
    };
    let found = [search.more_endpoints(), search.threshold()];
    let found = found.into_iter().flatten();
    // That the joined slices get hints does not tell that those get some which there are.
    let holds = found.filter_map(|remedy| remedy.held_by(trial));
    let overlap = (asked.heuristic != Heuristic::Overlap).then(|| overlap(trial));
    holds.chain(overlap.flatten()).collect()
}

impl Remedy {
    /// The remedy with what it comes to for these slices, if it gives them hints.
    fn held_by(&self, trial: &Trial<'_>) -> Option<Self> {
        let changed = match self {
            Self::Endpoints(more) => trial.with_endpoints(more),
            Self::Threshold(threshold, _) => trial.with_threshold(*threshold),
            Self::Overlap(_) => trial.with_heuristic(Heuristic::Overlap),
        };
        let quality = changed.quality()?;
        Some(match self {
            Self::Endpoints(more) => Self::Endpoints(more.clone()),
            Self::Threshold(threshold, _) => Self::Threshold(*threshold, quality),
            Self::Overlap(_) => Self::Overlap(quality),
        })
    }
}

/// Suggests Overlap if it would give the Service hints.
#[must_use]
pub fn overlap(trial: &Trial<'_>) -> Option<Remedy> {
    let quality = trial.with_heuristic(Heuristic::Overlap).quality()?;
    Some(Remedy::Overlap(quality))
}

/// Finds the lowest threshold, at most 10 points higher, that raises the share `in_zone` by 10 points. Tries steps of
/// 1%.
#[must_use]
pub fn higher_threshold(trial: &Trial<'_>, in_zone: f64) -> Option<Remedy> {
    let joined = trial.joined();
    let threshold = trial.asked()?.threshold;
    let highest = threshold.millionths().saturating_add(SLIGHTLY_HIGHER);
    let enough = |percents: u32| {
        let threshold = Threshold::from_millionths(percents * PERCENT);
        let quality = joined.with_threshold(threshold).quality()?;
        (quality.in_zone >= in_zone + MUCH_MORE).then_some(Remedy::Threshold(threshold, quality))
    };
    let range =
        threshold.millionths() / PERCENT..highest.min(Threshold::HIGHEST.millionths()) / PERCENT;
    let found = least(range, enough)?.held_by(trial)?;
    matches!(&found, Remedy::Threshold(_, quality) if quality.in_zone >= in_zone + MUCH_MORE)
        .then_some(found)
}

/// The last number of a range or the least one for which there is something, given that there is for every higher one.
fn least<T>(range: std::ops::Range<u32>, found: impl Fn(u32) -> Option<T>) -> Option<T> {
    let (mut too_low, mut enough) = (range.start, range.end);
    if enough <= too_low {
        return None;
    }
    let mut best = found(enough)?;
    while enough - too_low > 1 {
        let between = too_low.midpoint(enough);
        match found(between) {
            Some(better) => (enough, best) = (between, better),
            None => too_low = between,
        }
    }
    Some(best)
}

/// The search for what would give a Service hints.
struct Search<'a> {
    trial: &'a Trial<'a>,
    heuristic: Heuristic,
    threshold: Threshold,
    weights: Vec<u64>,
}

impl Search<'_> {
    /// More endpoints that do: for each set of ports as many as its endpoints need to have hints by themselves, which then hold
    /// behind every port, whatever addresses the new endpoints get.
    /// Nothing where an endpoint is behind several sets of ports: its one hint ties them together.
    fn more_endpoints(&self) -> Option<Remedy> {
        if self.trial.shares_addresses() {
            return None;
        }
        let ports = 0..self.trial.with_ports().len();
        let more = ports.map(|ports| {
            let alone = self.trial.only(ports);
            match alone.quality() {
                Some(_) => Some(vec![0; self.weights.len()]),
                None => self.more_of_one(&alone),
            }
        });
        more.collect::<Option<_>>().map(Remedy::Endpoints)
    }

    /// More endpoints for the only set of ports: one in any zone, or several, each in the zone that has the fewest for its share,
    /// of all zones or of those that have some.
    fn more_of_one(&self, alone: &Trial<'_>) -> Option<Vec<u32>> {
        let own = alone.ready_in_zones(alone.with_ports().next()?);
        let fewest = match self.heuristic {
            Heuristic::Auto => fewest_more(&self.weights, alone.ready()?, self.threshold)?,
            Heuristic::Overlap | Heuristic::PreferZone => 1,
        };
        if fewest == 1
            && let Some(one) = self.one_more(alone, &own)
        {
            return Some(one);
        }
        let most = match self.heuristic {
            Heuristic::Overlap => MOST_MORE_SHARED,
            Heuristic::Auto | Heuristic::PreferZone => MOST_MORE,
        };
        let anywhere = several_more(alone, &self.weights, &own, fewest..=most);
        let fewer = anywhere
            .as_ref()
            .map_or(most, |more| more.iter().sum::<u32>() - 1);
        // A zone without any is served by all, which the first that comes there ends.
        let inhabited = self.weights.iter().zip(&own);
        let inhabited: Vec<u64> = inhabited
            .map(|(&weight, &own)| if own > 0 { weight } else { 0 })
            .collect();
        several_more(alone, &inhabited, &own, fewest..=fewer).or(anywhere)
    }

    /// The zone in which one more is enough, the first of those that have the fewest for their share.
    fn one_more(&self, alone: &Trial<'_>, own: &[u32]) -> Option<Vec<u32>> {
        let mut weights = self.weights.clone();
        while weights.iter().any(|weight| *weight > 0) {
            let zone = most_short(&weights, own);
            weights[zone] = 0;
            let mut more = vec![0; own.len()];
            more[zone] = 1;
            if gets_hints_with(alone, &more) {
                return Some(more);
            }
        }
        None
    }

    /// Finds the lowest sufficient threshold: exactly if it can be calculated, otherwise in steps of 1%.
    fn threshold(&self) -> Option<Remedy> {
        let exact = match self.heuristic {
            Heuristic::Auto => self.least_of_auto().into_iter().collect(),
            Heuristic::Overlap => Vec::new(),
            Heuristic::PreferZone => self.least_of_own_zones(),
        };
        let exact = exact
            .into_iter()
            .filter(|threshold| *threshold > self.threshold);
        exact
            .take(2)
            .find_map(|threshold| self.at(threshold))
            .or_else(|| self.percents())
    }

    fn at(&self, threshold: Threshold) -> Option<Remedy> {
        let within = (threshold <= Threshold::HIGHEST).then_some(threshold)?;
        let quality = self.trial.with_threshold(within).quality()?;
        Some(Remedy::Threshold(within, quality))
    }

    fn least_of_auto(&self) -> Option<Threshold> {
        least_threshold(&self.weights, self.trial.ready()?)
    }

    /// What own zones come to, whatever rounding there is in that.
    fn least_of_own_zones(&self) -> Vec<Threshold> {
        let own_zones = self.trial.with_threshold(Threshold::HIGHEST).quality();
        let overload = own_zones.map_or(f64::INFINITY, |quality| quality.worst_overload);
        let near = [overload - ROUNDING, overload + ROUNDING].into_iter();
        near.filter_map(Threshold::at_least).collect()
    }

    fn percents(&self) -> Option<Remedy> {
        let range =
            self.threshold.millionths() / PERCENT..Threshold::HIGHEST.millionths() / PERCENT;
        least(range, |percents| {
            self.at(Threshold::from_millionths(percents * PERCENT))
        })
    }
}

/// Finds the lowest count in `counts` that gives hints. Each new endpoint goes to the zone with the fewest for its
/// weight.
fn several_more(
    alone: &Trial<'_>,
    weights: &[u64],
    own: &[u32],
    counts: std::ops::RangeInclusive<u32>,
) -> Option<Vec<u32>> {
    if weights.iter().all(|weight| *weight == 0) {
        return None;
    }
    let (mut own, mut more) = (own.to_vec(), vec![0; own.len()]);
    (1..=*counts.end()).find_map(|count| {
        let zone = most_short(weights, &own);
        own[zone] += 1;
        more[zone] += 1;
        (counts.contains(&count) && gets_hints_with(alone, &more)).then(|| more.clone())
    })
}

fn gets_hints_with(alone: &Trial<'_>, more: &[u32]) -> bool {
    let grown = alone.with_endpoints(&[more.to_vec()]);
    grown.quality().is_some()
}

/// The result of planning at one threshold.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct TradeOff {
    /// The lowest threshold that gives this result, rounded up to a full percent.
    pub threshold: Threshold,
    /// The resulting overload and in-zone share.
    pub quality: Quality,
}

impl TradeOff {
    /// Derives the threshold from the actual overload, capped at `planned_at`.
    #[must_use]
    pub fn of(quality: Quality, planned_at: Threshold) -> Self {
        let least = Threshold::at_least(quality.worst_overload - ROUNDING);
        let threshold = least.map_or(planned_at, |least| {
            let percents = least.millionths().div_ceil(PERCENT);
            Threshold::from_millionths(percents * PERCENT).min(planned_at)
        });
        Self { threshold, quality }
    }

    /// Whether `self` has at least the in-zone share of `other`, at the same or a lower threshold.
    #[must_use]
    pub fn beats(&self, other: &Self) -> bool {
        self.threshold <= other.threshold
            && other.quality.in_zone <= self.quality.in_zone + ROUNDING
    }
}

/// The most plans for a trade-off, which with what the Service has come to 12 points at most, and how long they may take.
const MOST_PLANS: u32 = 11;
const MOST_TIME: Duration = Duration::from_millis(50);

/// Finds the best in-zone share at thresholds near `threshold`, where the Service has `current`. Returns the
/// Pareto-optimal points by ascending threshold.
///
/// The search doubles its distance at each step. It then fills the gaps until the budget runs out.
#[must_use]
pub fn trade_offs(trial: &Trial<'_>, current: TradeOff, threshold: Threshold) -> Vec<TradeOff> {
    let joined = trial.joined();
    let began = Instant::now();
    let highest = Threshold::HIGHEST.millionths() / PERCENT;
    let start = threshold.millionths() / PERCENT;
    let distances = (0..10).map(|power| 1 << power).chain(1..=highest);
    let mut outward = distances.flat_map(|distance| {
        let higher = Some(start + distance).filter(|percents| *percents <= highest);
        [higher, start.checked_sub(distance)].into_iter().flatten()
    });
    let mut known = Known::default();
    known.insert(start, Some(current));
    let mut points = Vec::new();
    for planned in 0..MOST_PLANS {
        let Some(percents) = outward.find(|percents| known.may_gain(*percents)) else {
            break;
        };
        let elapsed = began.elapsed();
        if elapsed + elapsed / planned.max(1) > MOST_TIME {
            break;
        }
        let threshold = Threshold::from_millionths(percents * PERCENT);
        let quality = joined.with_threshold(threshold).quality();
        let point = quality.map(|quality| TradeOff::of(quality, threshold));
        known.insert(percents, point);
        points.extend(point.filter(|point| !current.beats(point)));
    }
    points.sort_by(|one, other| {
        let by_share = other.quality.in_zone.total_cmp(&one.quality.in_zone);
        one.threshold.cmp(&other.threshold).then(by_share)
    });
    points.dedup_by(|higher, lower| lower.beats(higher));
    points.push(current);
    points.sort_by_key(|point| point.threshold);
    points
}

/// The in-zone shares found so far, by threshold in percent; 0 means no hints. The share grows with the threshold.
#[derive(Default)]
struct Known(BTreeMap<u32, f64>);

impl Known {
    fn insert(&mut self, percents: u32, point: Option<TradeOff>) {
        let in_zone = point.map_or(0.0, |point| point.quality.in_zone);
        let least = point.map(|point| point.threshold.millionths() / PERCENT);
        self.0
            .extend([percents, least.unwrap_or(percents)].map(|percents| (percents, in_zone)));
    }

    /// Whether this threshold may keep more in zone than each lower one.
    fn may_gain(&self, percents: u32) -> bool {
        let lower = self.0.range(..=percents).next_back();
        let higher = self.0.range(percents..).next();
        let lower = lower.map_or(0.0, |(_, in_zone)| *in_zone);
        higher.map_or(1.0, |(_, in_zone)| *in_zone) > lower + ROUNDING
    }
}
