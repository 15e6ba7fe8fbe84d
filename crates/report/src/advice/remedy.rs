//! Finds changes that would help a Service. Each change is verified by planning a trial: a copy of the Service with
//! that change.

mod trade_offs;

use zonewise_hints::planner::allocation::{
    Threshold, extra_needed, least_threshold, neediest_zone, neediest_zones,
};
use zonewise_hints::planner::counts::{ROUNDING, ratio};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::keep::Quality;

pub use self::trade_offs::{TradeOff, trade_offs};
use crate::trials::trial::Trial;

/// A change that would give a Service hints, or better hints. A [`Quality`] is the expected result on the worst port.
#[derive(Debug, Clone, PartialEq)]
pub enum Remedy {
    /// More ready endpoints, as counts indexed by `[port set][zone]`. A port set is a group of slices with the same
    /// ports.
    Endpoints(Vec<Vec<u32>>),
    /// Another threshold.
    Threshold(Threshold, Quality),
    /// A switch to the Overlap heuristic.
    Overlap(Quality),
}

/// The limit on endpoints added to one slice of a trial.
const MAX_ADDED: u32 = 100;

/// The limit is lower for Overlap, because each added endpoint costs a search.
const MAX_ADDED_OVERLAP: u32 = 20;

/// The limit on zones in which a single added endpoint is tried. Each costs a plan for all zones.
const MAX_ZONES_TRIED: usize = 32;

/// The limit on plans that look for better zones for the added endpoints.
const MAX_MOVES_TRIED: usize = 24;

/// The largest threshold increase to suggest for a hinted Service, in millionths.
const MAX_INCREASE: u32 = 100_000;

/// A higher threshold is suggested only if the in-zone share rises by at least this much.
const MIN_GAIN: f64 = 0.1;

/// One percentage point of a threshold, in millionths.
const PERCENT: u32 = 10_000;

/// For an opted-in Service without hints, finds the smallest change of each kind that would give it
/// hints under its heuristic. `None` if no change is needed.
pub(crate) fn pods_or_threshold(trial: &Trial<'_>) -> Option<Vec<Remedy>> {
    let joined = trial.joined();
    let params = trial.params()?;
    if joined.quality().is_some() {
        return None;
    }

    let search = RemedySearch {
        trial: &joined,
        heuristic: params.heuristic,
        threshold: params.threshold,
        weights: trial.weights(&params),
    };
    let found = [search.more_endpoints(), search.threshold()];
    let found = found.into_iter().flatten();
    // For speed, the search merges slices that have the same ports. A remedy may still fail for the real slices.
    Some(found.filter_map(|remedy| remedy.verify(trial)).collect())
}

impl Remedy {
    /// Applies the remedy to `trial` and returns the remedy with the resulting quality. Returns `None` if the slices
    /// get no hints.
    fn verify(&self, trial: &Trial<'_>) -> Option<Self> {
        Some(match *self {
            Self::Endpoints(ref more) => {
                trial.with_endpoints(more).quality()?;
                self.clone()
            }
            Self::Threshold(it, _) => Self::Threshold(it, trial.with_threshold(it).quality()?),
            Self::Overlap(_) => Self::Overlap(trial.with_heuristic(Heuristic::Overlap).quality()?),
        })
    }
}

/// Finds the lowest threshold that adds 10 percentage points to `in_zone`. If the threshold is 20%, tries 21% to 30%.
pub fn higher_threshold(trial: &Trial<'_>, in_zone: f64) -> Option<Remedy> {
    let joined = trial.joined();
    let current = trial.params()?.threshold.millionths();
    let highest = current
        .saturating_add(MAX_INCREASE)
        .min(Threshold::MAX.millionths());
    let is_enough = |quality: Quality| quality.in_zone >= in_zone + MIN_GAIN;

    let threshold = bisect(current / PERCENT..highest / PERCENT, |percent| {
        let threshold = Threshold::from_millionths(percent * PERCENT);
        let quality = joined.with_threshold(threshold).quality()?;
        if is_enough(quality) {
            Some(threshold)
        } else {
            None
        }
    })?;

    // The search used merged slices, and the real ones can give another result.
    let quality = trial.with_threshold(threshold).quality()?;
    if !is_enough(quality) {
        return None;
    }
    Some(Remedy::Threshold(threshold, quality))
}

/// Bisects `range.start + 1..=range.end` for the lowest number at which `found` succeeds. `found` must be monotonic.
fn bisect<T>(range: std::ops::Range<u32>, found: impl Fn(u32) -> Option<T>) -> Option<T> {
    let mut too_low = range.start;
    let mut enough = range.end;
    if enough <= too_low {
        return None;
    }
    let mut best = found(enough)?;
    while enough - too_low > 1 {
        let between = too_low.midpoint(enough);
        match found(between) {
            Some(better) => {
                enough = between;
                best = better;
            }
            None => too_low = between,
        }
    }
    Some(best)
}

struct RemedySearch<'a> {
    trial: &'a Trial<'a>,
    heuristic: Heuristic,
    threshold: Threshold,
    weights: Vec<u64>,
}

impl RemedySearch<'_> {
    /// Adds endpoints until each port set (the slices with the same ports) gets hints on its own. The hints then meet
    /// the ceiling on every port, whatever addresses the new endpoints get.
    ///
    /// Returns `None` if port sets share an endpoint. That endpoint needs the same hint in each set, so the sets can't
    /// be planned separately.
    fn more_endpoints(&self) -> Option<Remedy> {
        // New endpoints of a Service that calls itself would also change its weights.
        if self.trial.shares_addresses() || self.trial.calls_itself() {
            return None;
        }

        let mut more = Vec::new();
        for port_set in 0..self.trial.port_sets().len() {
            let trial = self.trial.only(port_set);
            if trial.quality().is_some() {
                more.push(vec![0; self.weights.len()]);
            } else {
                let own = trial.ready_in_zones(trial.port_sets().next()?);
                let enough = self.more_for_port_set(&trial, &own)?;
                more.push(self.in_best_zones(&trial, &own, enough));
            }
        }
        Some(Remedy::Endpoints(more))
    }

    /// Finds the endpoints to add to a trial with one port set. First tries a single endpoint, in one zone after
    /// another. Then tries several endpoints, spread over all zones or only over zones that already have endpoints.
    fn more_for_port_set(&self, trial: &Trial<'_>, own: &[u32]) -> Option<Vec<u32>> {
        // Only for Auto in one region can the number be calculated.
        let fewest = match self.heuristic {
            Heuristic::Auto if !trial.has_regions() => {
                extra_needed(&self.weights, trial.ready()?, self.threshold)?
            }
            Heuristic::Auto | Heuristic::Overlap | Heuristic::PreferZone => 1,
        };
        if fewest == 1
            && let Some(one) = self.one_more(trial, own)
        {
            return Some(one);
        }

        let max = match self.heuristic {
            Heuristic::Overlap => MAX_ADDED_OVERLAP,
            Heuristic::Auto | Heuristic::PreferZone => MAX_ADDED,
        };
        let anywhere = several_more(trial, &self.weights, own, fewest..=max);
        // The second search is of use only if it needs fewer endpoints than the first.
        let fewer = match &anywhere {
            Some(more) => more.iter().sum::<u32>() - 1,
            None => max,
        };

        // Also try leaving empty zones empty. Their traffic is spread over all endpoints, but a first endpoint there
        // would receive all of it.
        let occupied = self.weights.iter().zip(own);
        let occupied: Vec<u64> = occupied
            .map(|(&weight, &own)| if own > 0 { weight } else { 0 })
            .collect();
        several_more(trial, &occupied, own, fewest..=fewer).or(anywhere)
    }

    /// Moves the added endpoints, one at a time, while that keeps more traffic in its zone. For weights 2/1/1 and pods
    /// 2/2/1, adding 2/0/0 gives 88%, and adding 1/0/1 gives 100%.
    fn in_best_zones(&self, trial: &Trial<'_>, own: &[u32], mut more: Vec<u32>) -> Vec<u32> {
        let in_zone = |more: &[u32]| quality_with(trial, more).map_or(0.0, |it| it.in_zone);

        let mut best = in_zone(&more);
        let mut untried = self.possible_moves(trial, own, &more).into_iter();
        for _ in 0..MAX_MOVES_TRIED {
            // All traffic stays in its zone, so no move can do better.
            if best >= 1.0 - ROUNDING {
                break;
            }
            let Some((from, to)) = untried.next() else {
                break;
            };
            let mut next = more.clone();
            next[from] -= 1;
            next[to] += 1;
            let share = in_zone(&next);
            if share > best + ROUNDING {
                best = share;
                more = next;
                untried = self.possible_moves(trial, own, &more).into_iter();
            }
        }
        more
    }

    /// The first moves `(from, to)` of one added endpoint that are worth a plan. Those to the busiest zone come first.
    fn possible_moves(&self, trial: &Trial<'_>, own: &[u32], more: &[u32]) -> Vec<(usize, usize)> {
        let load = |zone: usize| ratio(self.weights[zone], 1) / f64::from(own[zone] + more[zone]);
        let takes_pods = |zone: &usize| self.weights[*zone] > 0 && !trial.is_cordoned(*zone);
        let mut targets: Vec<usize> = (0..more.len()).filter(takes_pods).collect();
        targets.sort_by(|a, b| load(*b).total_cmp(&load(*a)));

        let mut moves = Vec::new();
        for to in targets {
            let sources = (0..more.len()).filter(|&from| from != to && more[from] > 0);
            moves.extend(sources.map(|from| (from, to)));
            if moves.len() >= MAX_MOVES_TRIED {
                break;
            }
        }
        moves
    }

    /// Finds a zone in which one more endpoint is enough. Zones with the fewest endpoints for their share come first.
    fn one_more(&self, trial: &Trial<'_>, own: &[u32]) -> Option<Vec<u32>> {
        let mut weights = self.weights.clone();
        let candidates = weights.iter().filter(|weight| **weight > 0).count();
        for _ in 0..candidates.min(MAX_ZONES_TRIED) {
            let zone = neediest_zone(&weights, own);
            // Without its weight, this zone is not picked again.
            weights[zone] = 0;
            let mut more = vec![0; own.len()];
            more[zone] = 1;
            if quality_with(trial, &more).is_some() {
                return Some(more);
            }
        }
        None
    }

    /// Finds the lowest sufficient threshold: exactly if it can be calculated, otherwise in steps of 1%.
    fn threshold(&self) -> Option<Remedy> {
        let exact = match self.heuristic {
            Heuristic::Auto => self.auto_threshold().into_iter().collect(),
            Heuristic::Overlap => Vec::new(),
            Heuristic::PreferZone => self.same_zone_thresholds(),
        };
        // A calculated threshold is only a candidate. If a plan does not confirm it, the search by percent takes over.
        for threshold in exact {
            if threshold > self.threshold
                && let Some(remedy) = self.at(threshold)
            {
                return Some(remedy);
            }
        }
        let range = self.threshold.millionths() / PERCENT..Threshold::MAX.millionths() / PERCENT;
        bisect(range, |percent| {
            self.at(Threshold::from_millionths(percent * PERCENT))
        })
    }

    fn at(&self, threshold: Threshold) -> Option<Remedy> {
        if threshold > Threshold::MAX {
            return None;
        }
        let quality = self.trial.with_threshold(threshold).quality()?;
        Some(Remedy::Threshold(threshold, quality))
    }

    fn auto_threshold(&self) -> Option<Threshold> {
        // The formula assumes a single region.
        if self.trial.has_regions() {
            return None;
        }
        least_threshold(&self.weights, self.trial.ready()?)
    }

    /// The threshold that same-zone hints need. Returns two candidates to allow for rounding errors.
    fn same_zone_thresholds(&self) -> Vec<Threshold> {
        let Some(own_zones) = self.trial.with_threshold(Threshold::MAX).quality() else {
            return Vec::new();
        };
        let overload = own_zones.worst_overload;
        let near = [overload - ROUNDING, overload + ROUNDING].into_iter();
        near.filter_map(Threshold::at_least).collect()
    }
}

/// Finds the fewest new endpoints, within the range `counts`, that give the Service hints. Each goes to the zone with
/// the fewest endpoints relative to its weight.
fn several_more(
    trial: &Trial<'_>,
    weights: &[u64],
    own: &[u32],
    counts: std::ops::RangeInclusive<u32>,
) -> Option<Vec<u32>> {
    if weights.iter().all(|weight| *weight == 0) {
        return None;
    }
    let mut more = vec![0; own.len()];
    for (count, zone) in (1..=*counts.end()).zip(neediest_zones(weights, own)) {
        more[zone] += 1;
        if counts.contains(&count) && quality_with(trial, &more).is_some() {
            return Some(more);
        }
    }
    None
}

fn quality_with(trial: &Trial<'_>, more: &[u32]) -> Option<Quality> {
    trial.with_endpoints(&[more.to_vec()]).quality()
}
