//! Chooses between a fresh plan and plans that keep the current hints.
//!
//! A fresh plan ignores the current hints. Endpoints of other slices are fixed: no plan may change their hints. The
//! remaining endpoints are free.

use std::collections::BTreeSet;

use super::super::allocation::Threshold;
use super::super::auto::Origin;
use super::super::counts::ROUNDING;
use super::super::evaluation::Evaluation;
use super::super::keep::{KeepRules, Quality};
use super::super::zone_set::ZoneSet;
use super::assignment::{self, Assignee};
use super::population::{self, Group, MAX_ZONES, Population, UNCOUNTED, ZoneMask};
use super::search::search;
use super::{Limits, OverlapEndpoint, Plan, PlanError, empty_zones};

/// The maximum number of search steps for the fresh plan. Searches that keep the current hints have their own budget,
/// so they can't use up these steps and change the fresh plan.
const FRESH_BUDGET: u32 = 15_000;

/// The budget that all other searches share.
const OTHER_BUDGET: u32 = 5_000;

/// Plans one Service over the zones that have weight.
pub(super) struct OverlapPlanner<'a> {
    all_weights: &'a [u64],
    /// The indices of the zones that have weight.
    counted: Vec<u16>,
    /// The weights of the `counted` zones.
    weights: Vec<u64>,
    threshold: Threshold,
    endpoints: &'a [OverlapEndpoint],
    /// Each endpoint's current hints, restricted to the `counted` zones.
    hints: Vec<ZoneSet>,
    limits: Limits,
    /// The zones without endpoints that use all endpoints in the fresh plan. Kept hints must do the same.
    shared: ZoneMask,
}

/// Hints for all endpoints. They meet the threshold.
struct ScoredHints {
    hints: Vec<ZoneSet>,
    quality: Quality,
}

/// If a plan keeps the current hints and is within these bounds, it wins over the fresh plan.
struct Bounds {
    /// Exclusive lower bound of the in-zone share.
    in_zone: f64,
    /// Inclusive upper bound of the worst overload.
    overload: f64,
}

impl Bounds {
    fn new(in_zone_without_hints: f64, fresh: Option<&Quality>, keep: KeepRules) -> Self {
        let Some(fresh) = fresh else {
            return Self {
                in_zone: in_zone_without_hints.max(0.0),
                overload: f64::INFINITY,
            };
        };

        // Hints that are worse by exactly a margin still stay. `hold_for` adds `ROUNDING` once, so this subtracts it
        // twice.
        let in_zone = fresh.in_zone - keep.in_zone - 2.0 * ROUNDING;
        Self {
            // Whatever the margin, kept hints must be better than no hints.
            in_zone: in_zone.max(in_zone_without_hints),
            overload: fresh.worst_overload + keep.overload + ROUNDING,
        }
    }

    fn hold_for(&self, quality: &Quality) -> bool {
        quality.in_zone > self.in_zone + ROUNDING && quality.worst_overload <= self.overload
    }
}

impl<'a> OverlapPlanner<'a> {
    pub(super) fn new(
        weights: &'a [u64],
        threshold: Threshold,
        limits: Limits,
        endpoints: &'a [OverlapEndpoint],
    ) -> Result<Self, PlanError> {
        let numbered = (0..).zip(weights).filter(|(_, weight)| **weight > 0);
        let (counted, weights_of_counted): (Vec<u16>, Vec<u64>) = numbered.unzip();
        if counted.len() > MAX_ZONES {
            return Err(PlanError::TooManyZones {
                zones: counted.len(),
            });
        }
        if counted.is_empty() || endpoints.is_empty() {
            return Err(PlanError::NoBetterThanNone);
        }

        let only_counted = |endpoint: &OverlapEndpoint| -> ZoneSet {
            let zones = endpoint.hints.zones().iter().copied();
            zones.filter(|zone| counted.contains(zone)).collect()
        };
        Ok(Self {
            hints: endpoints.iter().map(only_counted).collect(),
            limits,
            shared: ZoneMask::NONE,
            all_weights: weights,
            counted,
            weights: weights_of_counted,
            threshold,
            endpoints,
        })
    }

    pub(super) fn plan(mut self, keep: KeepRules) -> Result<Plan, PlanError> {
        // 1. Make a fresh plan, ignoring the current hints of the free endpoints.
        let input = self.population(|index| self.is_free(index));
        let without_hints = input.in_zone_without_hints();
        let found = search(&input, without_hints, FRESH_BUDGET);
        let fresh = found.groups.and_then(|groups| self.fresh(&input, groups));

        // 2. Keep the current hints unless the fresh plan is better by more than the margins in `keep`.
        let quality = fresh.as_ref().map(|fresh| &fresh.quality);
        let bounds = Bounds::new(without_hints, quality, keep);
        let mut expansions_left = OTHER_BUDGET;
        let kept = self.kept(&bounds, &mut expansions_left);

        match kept.or(fresh) {
            Some(best) => Ok(Plan {
                hints: self.with_fixed(best.hints),
                worst_overload: best.quality.worst_overload,
                in_zone: best.quality.in_zone,
            }),
            None if found.ended_early => Err(PlanError::SearchEnded),
            None => Err(plan_error(&input, expansions_left)),
        }
    }

    /// Turns the best `groups` into hints. Without fixed endpoints, [`empty_zones`] breaks a tie.
    fn fresh(&mut self, input: &Population, groups: Vec<Group>) -> Option<ScoredHints> {
        let score = |groups: &[Group]| self.score(self.assign(groups, |index| self.is_free(index)));
        let best = score(&groups)?;
        let has_empty_zone = input.free[..input.zones].contains(&0);
        if !input.fixed.is_empty() || !has_empty_zone {
            return Some(best);
        }

        let (shared, groups) = empty_zones::share(input, groups, best.quality.in_zone);
        let Some(sharing) = score(&groups) else {
            return Some(best);
        };
        self.shared = shared;
        Some(sharing)
    }

    /// Hints the new endpoints and keeps all existing hints. If that fails, one free endpoint may change its hints.
    ///
    /// Returns `None` if no free endpoint has hints to keep, or if the search finds no plan within `bounds`.
    fn kept(&self, bounds: &Bounds, expansions_left: &mut u32) -> Option<ScoredHints> {
        let is_new = |index: usize| self.is_free(index) && self.hints[index].is_empty();
        let mut hinted = (0..self.endpoints.len())
            .filter(|&index| self.is_free(index) && !self.hints[index].is_empty())
            .peekable();
        hinted.peek()?;

        // Each attempt costs a step, so that the budget also limits the number of attempts.
        let mut keep_all_except = |exception: Option<usize>| {
            *expansions_left = expansions_left.checked_sub(1)?;
            let may_change = |index| is_new(index) || Some(index) == exception;
            self.around(may_change, bounds, expansions_left)
        };

        // 1. Keep all hints.
        if let Some(plan) = keep_all_except(None) {
            return Some(plan);
        }

        // 2. Keep all but one. Endpoints with the same zone and hints are interchangeable, so try only the first.
        let mut seen = BTreeSet::new();
        let mut best: Option<ScoredHints> = None;
        for index in hinted {
            let is_first = seen.insert((self.endpoints[index].origin, self.hints[index]));
            if !is_first {
                continue;
            }
            let Some(plan) = keep_all_except(Some(index)) else {
                continue;
            };
            if best
                .as_ref()
                .is_none_or(|best| plan.quality.in_zone > best.quality.in_zone + ROUNDING)
            {
                best = Some(plan);
            }
        }
        best
    }

    /// Plans the endpoints that match `may_change`; the others keep their hints.
    fn around(
        &self,
        may_change: impl Fn(usize) -> bool,
        bounds: &Bounds,
        expansions_left: &mut u32,
    ) -> Option<ScoredHints> {
        let input = self.population(&may_change);
        let hints = if input.free() == 0 {
            self.hints.clone()
        } else {
            let found = search(&input, bounds.in_zone, *expansions_left);
            *expansions_left -= found.expansions;
            self.assign(&found.groups?, may_change)
        };
        self.score(hints)
            .filter(|hinted| bounds.hold_for(&hinted.quality))
    }

    fn is_free(&self, index: usize) -> bool {
        !self.endpoints[index].fixed
    }

    /// Verifies with [`Evaluation`] that the hints meet the threshold and the limits.
    fn score(&self, hints: Vec<ZoneSet>) -> Option<ScoredHints> {
        let origins = self.endpoints.iter().map(|endpoint| endpoint.origin);
        let endpoints = origins.zip(hints.iter().copied());
        let evaluation = Evaluation::of(self.all_weights, endpoints);

        let is_named = !self.limits.names_every_zone || evaluation.names_every_zone();
        let masks = || hints.iter().map(|hint| self.mask(*hint));
        let mut shared = self.shared.zones();
        let keeps_shared = shared.all(|zone| empty_zones::is_shared(masks(), zone));
        let has_floor = self.limits.floor.holds(&evaluation);
        if !(is_named && keeps_shared && has_floor && evaluation.meets(self.threshold)) {
            return None;
        }
        if self.limits.keeps_own_zones && !evaluation.keeps_own_zones() {
            return None;
        }

        let quality = evaluation.quality();
        Some(ScoredHints { hints, quality })
    }

    /// Restores the original hints of fixed endpoints, including zones without weight.
    fn with_fixed(&self, mut hints: Vec<ZoneSet>) -> Vec<ZoneSet> {
        for (hint, endpoint) in hints.iter_mut().zip(self.endpoints) {
            if endpoint.fixed {
                *hint = endpoint.hints;
            }
        }
        hints
    }

    /// Groups all endpoints. An endpoint is free if it matches `may_change`.
    fn population(&self, may_change: impl Fn(usize) -> bool) -> Population {
        let mut free = [0; MAX_ZONES + 1];
        let mut fixed = Vec::new();
        for (index, endpoint) in self.endpoints.iter().enumerate() {
            let home = self.home(endpoint.origin);
            if may_change(index) {
                free[home] += 1;
            } else {
                fixed.push(Group {
                    home,
                    mask: self.mask(self.hints[index]),
                    count: 1,
                });
            }
        }

        let fixed = population::merge(fixed);
        let mut population = Population::new(
            &self.weights,
            self.threshold,
            free,
            fixed,
            self.limits.names_every_zone,
        );
        population.keeps_own_zones = self.limits.keeps_own_zones;
        population.shared = self.shared;

        // To the search, a floor is only a higher minimum.
        for (minimum, &zone) in population.minimum.iter_mut().zip(&self.counted) {
            let floor = self.limits.floor.of(zone.into(), population.endpoints);
            *minimum = floor.max(*minimum);
        }
        population
    }

    /// Assigns the hints in `groups` to the endpoints that match `may_change`. The others keep their hints.
    fn assign(&self, groups: &[Group], may_change: impl Fn(usize) -> bool) -> Vec<ZoneSet> {
        let assignees = self.endpoints.iter().zip(&self.hints).enumerate();
        let assignees = assignees.map(|(index, (endpoint, &hints))| Assignee {
            home: self.home(endpoint.origin),
            mask: self.mask(hints),
            slice: endpoint.slice,
            free: may_change(index),
        });
        let assigned = assignment::assign(groups, &assignees.collect::<Vec<_>>());

        // The search numbers only the counted zones, so its masks are converted back to the caller's indices.
        let numbers = |mask: ZoneMask| mask.zones().map(|index| self.counted[index]).collect();
        assigned.into_iter().map(numbers).collect()
    }

    /// The index of an endpoint's zone among the counted zones, or [`UNCOUNTED`].
    fn home(&self, origin: Origin) -> usize {
        let zone = match origin {
            Origin::Zone(zone) => self.counted.binary_search(&zone).ok(),
            Origin::Uncounted => None,
        };
        zone.unwrap_or(UNCOUNTED)
    }

    fn mask(&self, hints: ZoneSet) -> ZoneMask {
        let zones = hints.zones().iter();
        ZoneMask::all(zones.flat_map(|zone| self.counted.binary_search(zone)))
    }
}

/// Explains why an exhaustive search found no plan.
fn plan_error(input: &Population, expansions_left: u32) -> PlanError {
    // Without fixed endpoints, the trivial plan always exists: every endpoint serves every zone. With them, a search
    // with a negative bound shows whether any plan meets the ceiling.
    if input.fixed.is_empty() || search(input, -1.0, expansions_left).groups.is_some() {
        PlanError::NoBetterThanNone
    } else {
        PlanError::NoPlan
    }
}
