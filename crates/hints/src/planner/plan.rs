//! Assigns one zone hint to each endpoint.
//!
//! Every hint change causes work for every kube-proxy. So the planner compares two plans: the *kept* plan changes few hints,
//! and the *fresh* plan ignores the current hints and runs the Auto heuristic.
//!
//! 1. The kept plan starts from the current hints. New endpoints serve their own zone, and each zone gets its minimum.
//! 2. The busiest zone gets one endpoint at a time, until the worst overload is within `--keep-overload` of the fresh
//!    plan's. This changes fewer hints than switching to the fresh plan, and keeps as much traffic in its zone.
//! 3. The fresh plan wins if it raises in-zone traffic by more than `--keep-in-zone`.

mod kept;

use super::allocation::{Needs, Shortfall, Threshold};
use super::auto::{self, Origin};
use super::counts::{ROUNDING, count};
use super::evaluation::quality_of_counts;
use super::floor::Floor;
use super::keep::{KeepRules, Quality};

/// The index of the zone that each endpoint serves, in input order.
pub type Hints = Vec<u16>;

/// A free endpoint: it is ready, and the plan chooses its hint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Endpoint {
    /// Where it runs.
    pub origin: Origin,
    /// The zone that it is hinted for now.
    pub hint: Option<u16>,
}

/// Counts of the ready endpoints whose hints a plan can't change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fixed {
    /// How many are hinted for each zone.
    pub hinted: Vec<u32>,
    /// How many of these run in their hinted zone.
    pub at_home: Vec<u32>,
    /// How many are hinted for a zone without counted capacity. The model gives them no traffic.
    pub serving_no_zone: u32,
}

impl Fixed {
    /// All counts are zero.
    pub fn none(zones: usize) -> Self {
        Self {
            hinted: vec![0; zones],
            at_home: vec![0; zones],
            serving_no_zone: 0,
        }
    }

    /// Adds an endpoint that is hinted for `zone`. `None` means a zone without capacity.
    pub fn add(&mut self, origin: Origin, zone: Option<u16>) {
        match zone {
            None => self.serving_no_zone += 1,
            Some(zone) => {
                self.hinted[usize::from(zone)] += 1;
                self.at_home[usize::from(zone)] += u32::from(origin == Origin::Zone(zone));
            }
        }
    }

    fn count(&self) -> u32 {
        self.hinted.iter().sum::<u32>() + self.serving_no_zone
    }
}

/// Plans hints for one set of endpoints.
///
/// Callers must sort the endpoints by a stable key, such as the address. The order decides which endpoints serve
/// another zone, and the same set must always give the same plan.
#[derive(Debug)]
pub(crate) struct Planner<'a> {
    pub(super) needs: Needs,
    pub(super) free: &'a [Endpoint],
    /// The number of free endpoints in each zone.
    own: Vec<u32>,
    pub(super) fixed: &'a Fixed,
    keep: KeepRules,
}

impl<'a> Planner<'a> {
    /// Prepares to plan hints for the `free` endpoints. The `fixed` endpoints keep their hints.
    /// Each zone also gets its `floor`.
    ///
    /// # Errors
    /// [`Shortfall`] if there are too few endpoints for the ceiling. Each zone needs a *minimum* number of endpoints
    /// to stay under it.
    pub fn new(
        weights: &[u64],
        threshold: Threshold,
        floor: &Floor,
        keep: KeepRules,
        free: &'a [Endpoint],
        fixed: &'a Fixed,
    ) -> Result<Self, Shortfall> {
        let endpoints = to_count(free.len()).saturating_add(fixed.count());
        let floor_of = |zone| floor.of(zone, endpoints);
        let needs = Needs::with_floor(weights, endpoints, threshold, floor_of)?;
        let mut own = vec![0; weights.len()];
        for endpoint in free {
            if let Origin::Zone(zone) = endpoint.origin {
                own[usize::from(zone)] += 1;
            }
        }
        Ok(Self {
            needs,
            free,
            own,
            fixed,
            keep,
        })
    }

    /// The better of the kept plan and the fresh plan. Each gives every zone its minimum. `None`
    /// only if the fixed hints make a minimum unreachable.
    pub fn plan(&self) -> Option<Hints> {
        let Some(counts) = self.fresh() else {
            return self.kept(f64::INFINITY);
        };
        let fresh = self.quality_of_fresh(&counts);

        // The kept plan moves hints until its overload is within the margin of the fresh plan's.
        let max_overload = fresh.worst_overload + self.keep.overload + ROUNDING;
        if let Some(kept) = self.kept(max_overload)
            && !self.is_better(&fresh, &kept)
        {
            return Some(kept);
        }
        Some(self.assign(counts))
    }

    fn zones(&self) -> usize {
        self.needs.zones()
    }

    fn fresh(&self) -> Option<Vec<u32>> {
        let uncounted = to_count(self.free.len()) - self.own.iter().sum::<u32>();
        auto::allocate(&self.needs, &self.own, uncounted, &self.fixed.hinted)
    }

    /// Gives each zone `counts[zone]` free endpoints. As many endpoints as possible serve their own zone. Keeping
    /// current hints is the second priority.
    ///
    /// Example: zone a has four endpoints and gets three, and zone b has two and gets three. Then three endpoints of a
    /// are *staying*, one is *leaving*, and b has one *open* place. If an endpoint of a already serves b, it is the one
    /// to leave.
    fn assign(&self, counts: Vec<u32>) -> Hints {
        // 1. Each zone fills its places with its own endpoints first.
        let mut open = counts;
        let mut staying = vec![0; self.zones()];
        let mut leaving = vec![0; self.zones()];
        for (zone, &own) in self.own.iter().enumerate() {
            staying[zone] = own.min(open[zone]);
            leaving[zone] = own - staying[zone];
            open[zone] -= staying[zone];
        }

        // 2. An endpoint keeps its current hint if these numbers have room for it.
        let mut kept: Vec<Option<u16>> = vec![None; self.free.len()];
        for (endpoint, kept) in self.free.iter().zip(&mut kept) {
            let Some(hint) = endpoint.hint else {
                continue;
            };
            let served = usize::from(hint);
            match endpoint.origin {
                Origin::Zone(home) if home == hint => {
                    if staying[served] == 0 {
                        continue;
                    }
                    staying[served] -= 1;
                }
                Origin::Zone(home) => {
                    let home = usize::from(home);
                    if leaving[home] == 0 || open[served] == 0 {
                        continue;
                    }
                    leaving[home] -= 1;
                    open[served] -= 1;
                }
                Origin::Uncounted => {
                    if open[served] == 0 {
                        continue;
                    }
                    open[served] -= 1;
                }
            }
            *kept = Some(hint);
        }

        // 3. The others stay in their zone while it has room, and then take the first open place.
        let mut hints = Vec::with_capacity(self.free.len());
        let mut first_open = 0;
        for (endpoint, kept) in self.free.iter().zip(kept) {
            if let Some(hint) = kept {
                hints.push(hint);
            } else if let Origin::Zone(home) = endpoint.origin
                && staying[usize::from(home)] > 0
            {
                staying[usize::from(home)] -= 1;
                hints.push(home);
            } else {
                // The counts add up to the number of free endpoints, so a place is always open.
                while open[first_open] == 0 {
                    first_open += 1;
                }
                open[first_open] -= 1;
                hints.push(to_zone(first_open));
            }
        }
        hints
    }

    fn quality_of_fresh(&self, counts: &[u32]) -> Quality {
        // `assign` uses a zone's own endpoints first, so the counts alone tell how many serve their own zone.
        let home = self.own.iter().zip(counts);
        self.quality(counts, home.map(|(own, count)| *own.min(count)))
    }

    /// Whether `fresh` beats `kept` by the margin.
    fn is_better(&self, fresh: &Quality, kept: &[u16]) -> bool {
        let mut home = vec![0; self.zones()];
        for (endpoint, &zone) in self.free.iter().zip(kept) {
            home[usize::from(zone)] += u32::from(endpoint.origin == Origin::Zone(zone));
        }
        let counts = count(kept.iter().copied(), self.zones());
        let kept = self.quality(&counts, home.into_iter());
        self.keep.prefers_fresh(&kept, fresh)
    }

    /// The quality of a plan. Both arguments have one number per zone. `counts` is how many free endpoints serve the
    /// zone, and `at_home` is how many of those also run in it.
    fn quality(&self, counts: &[u32], at_home: impl Iterator<Item = u32>) -> Quality {
        let free = counts.iter().zip(at_home);
        let fixed = self.fixed.hinted.iter().zip(&self.fixed.at_home);
        let zones = free.zip(fixed);
        let zones = zones.map(|((hinted, at_home), (fixed_hinted, fixed_at_home))| {
            (hinted + fixed_hinted, at_home + fixed_at_home)
        });
        quality_of_counts(&self.needs, zones)
    }
}

/// Runs the Auto heuristic for endpoints that have no hints yet.
///
/// # Errors
/// [`Shortfall`] if there are too few endpoints for the minima.
pub fn auto(weights: &[u64], threshold: Threshold, origins: &[Origin]) -> Result<Hints, Shortfall> {
    let bare = |&origin: &Origin| Endpoint { origin, hint: None };
    let free: Vec<Endpoint> = origins.iter().map(bare).collect();
    let none_fixed = Fixed::none(weights.len());
    let (floor, keep) = (Floor::default(), KeepRules::default());
    let plan = Planner::new(weights, threshold, &floor, keep, &free, &none_fixed)?.plan();
    Ok(plan.expect("minima that fit can be had when no hint is fixed"))
}

fn to_count(endpoints: usize) -> u32 {
    u32::try_from(endpoints).unwrap_or(u32::MAX)
}

pub(super) fn to_zone(zone: usize) -> u16 {
    u16::try_from(zone).expect("zones are counted in 16 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNCOUNTED: u16 = u16::MAX;

    /// Endpoints of the zones `origins`, hinted for `hints`.
    fn endpoints(origins: &[u16], hints: &[Option<u16>]) -> Vec<Endpoint> {
        let endpoint = |(&origin, &hint): (&u16, &Option<u16>)| Endpoint {
            origin: if origin == UNCOUNTED {
                Origin::Uncounted
            } else {
                Origin::Zone(origin)
            },
            hint,
        };
        origins.iter().zip(hints).map(endpoint).collect()
    }

    fn best(
        weights: &[u64],
        origins: &[u16],
        hints: &[Option<u16>],
        fixed: &Fixed,
    ) -> Option<Hints> {
        let free = endpoints(origins, hints);
        let keep = KeepRules::default();
        let floor = Floor::default();
        let planner = Planner::new(weights, Threshold::KUBERNETES, &floor, keep, &free, fixed);
        planner.unwrap().plan()
    }

    fn planned(weights: &[u64], origins: &[u16], hints: &[Option<u16>]) -> Hints {
        best(weights, origins, hints, &Fixed::none(weights.len())).unwrap()
    }

    #[test]
    fn the_first_endpoints_of_a_zone_serve_their_own_zone() {
        let hints = planned(&[1, 1, 1], &[0, 0, 0, 0, 1, 1, 1, 1, 2], &[None; 9]);
        assert_eq!(hints, [0, 0, 0, 2, 1, 1, 1, 2, 2]);
    }

    #[test]
    fn a_first_zone_without_weight_does_not_force_the_fresh_plan() {
        let origins = [[1; 50], [2; 50]].concat();
        let now = [&[Some(1); 43][..], &[Some(2); 57]].concat();
        let hints = planned(&[0, 1, 1], &origins, &now);
        let served = count(hints, 3)[1];
        assert!((44..50).contains(&served), "{served}");
    }

    #[test]
    fn hints_that_meet_the_guarantee_stay() {
        let now = [
            Some(0),
            Some(2),
            Some(0),
            Some(0),
            Some(1),
            Some(1),
            Some(2),
            Some(1),
            Some(2),
        ];
        let hints = planned(&[1, 1, 1], &[0, 0, 0, 0, 1, 1, 1, 1, 2], &now);
        assert_eq!(hints.into_iter().map(Some).collect::<Vec<_>>(), now);
    }

    #[test]
    fn a_new_endpoint_serves_its_own_zone_unless_another_is_below_its_minimum() {
        let now = |third| [Some(0), Some(0), third, Some(1), Some(1), Some(1), None];
        let even = now(Some(0));
        assert_eq!(
            planned(&[1, 1], &[0, 0, 0, 1, 1, 1, 1], &even),
            [0, 0, 0, 1, 1, 1, 1]
        );
        let short = now(Some(1));
        assert_eq!(
            planned(&[1, 1], &[0, 0, 1, 1, 1, 1, 1], &short),
            [0, 0, 1, 1, 1, 1, 0]
        );
    }

    #[test]
    fn endpoints_return_to_their_own_zone_for_a_large_in_zone_gain() {
        let now = [Some(0), Some(1), Some(1), Some(0)];
        assert_eq!(planned(&[1, 1], &[0, 0, 1, 1], &now), [0, 0, 1, 1]);
    }

    #[test]
    fn a_zone_below_its_minimum_gets_back_its_own_before_others() {
        // An endpoint of the second zone serves the first zone, and the second zone now needs it back.
        let now = [Some(0), Some(0), Some(0), Some(1), Some(1), Some(0), None];
        assert_eq!(
            planned(&[1, 1], &[0, 0, 0, 1, 1, 1, 0], &now),
            [0, 0, 0, 1, 1, 1, 0]
        );
    }

    #[test]
    fn endpoints_in_uncounted_zones_keep_their_hint() {
        let origins = [0, 0, 0, UNCOUNTED, 1, 1];
        let now = |uncounted| [Some(0), Some(0), Some(0), uncounted, Some(1), Some(1)];
        assert_eq!(
            planned(&[1, 1], &origins, &now(Some(1))),
            [0, 0, 0, 1, 1, 1]
        );
        assert_eq!(planned(&[1, 1], &origins, &now(None)), [0, 0, 0, 1, 1, 1]);
    }

    #[test]
    fn no_plan_exists_if_fixed_hints_make_a_minimum_unreachable() {
        let mut fixed = Fixed::none(2);
        for _ in 0..3 {
            fixed.add(Origin::Zone(1), Some(1));
        }
        assert_eq!(best(&[1, 1], &[0], &[None], &fixed), None);
        fixed.serving_no_zone = 1;
        assert_eq!(best(&[1, 1], &[0, 0], &[None; 2], &fixed), None);
        assert_eq!(best(&[1, 1], &[0; 3], &[None; 3], &fixed), Some(vec![0; 3]));
    }
}
