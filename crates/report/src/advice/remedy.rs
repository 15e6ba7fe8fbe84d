//! Finds the pods that would give a Service hints. Each answer is verified by planning a trial: a
//! copy of the Service with those pods.

use zonewise_hints::planner::allocation::{Threshold, extra_needed, neediest_zone, neediest_zones};
use zonewise_hints::planner::counts::{ROUNDING, ratio};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::trials::Trial;

/// The limit on endpoints added to one slice of a trial.
const MAX_ADDED: u32 = 100;

/// The limit is lower for Overlap, because each added endpoint costs a search.
const MAX_ADDED_OVERLAP: u32 = 20;

/// The limit on zones in which a single added endpoint is tried. Each costs a plan for all zones.
const MAX_ZONES_TRIED: usize = 32;

/// The limit on plans that look for better zones for the added endpoints.
const MAX_MOVES_TRIED: usize = 24;

/// For an opted-in Service without hints, finds the fewest ready endpoints that would give it hints
/// under its heuristic. The counts are indexed by `[port set][zone]`, where a port set is a group of
/// slices with the same ports.
pub(super) fn more_pods(trial: &Trial<'_>) -> Option<Vec<Vec<u32>>> {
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
    let more = search.more_endpoints()?;
    // For speed, the search merges slices that have the same ports. The real ones may still get no hints.
    trial.with_endpoints(&more).quality()?;
    Some(more)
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
    fn more_endpoints(&self) -> Option<Vec<Vec<u32>>> {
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
        Some(more)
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
