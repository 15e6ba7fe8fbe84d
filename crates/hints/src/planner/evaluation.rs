//! The effect of hints when kube-proxy follows them: each endpoint's load, the in-zone share, and whether the load
//! ceiling (`1 + threshold` times the average load) holds. All reported figures and all checks use this module.

use std::collections::BTreeSet;

use super::allocation::{Needs, Threshold, minimum};
use super::auto::Origin;
use super::ceiling::Ceiling;
use super::counts::{ROUNDING, ratio};
use super::heuristic::Heuristic;
use super::keep::Quality;
use super::regions::{RegionLoad, Regions};
use super::zone_set::ZoneSet;

/// How many distinct hints to compare with before computing a load again. Most Services have no more than these.
const RECENT_HINTS: usize = 8;

/// Evaluates the hints of all endpoints behind one port of a Service.
///
/// A zone that appears in no hint uses all endpoints. An empty `ZoneSet` still counts as a hint, for a zone without
/// capacity. If an endpoint has no hint at all, pass empty sets for all endpoints: kube-proxy then ignores all hints.
#[derive(Debug)]
pub struct Evaluation<'a> {
    weights: &'a [u64],
    /// The sum of `weights`.
    total: u64,
    endpoints: u32,
    zones: Vec<ZoneUse>,
    /// The total weight of the zones that appear in no hint.
    unnamed: u64,
    /// Each endpoint's hints and load, without most repeats. A load of 1 is the average.
    loads: Vec<(ZoneSet, f64)>,
    /// The region of each entry in `loads`, if the hints keep traffic in its region.
    regions: Option<Vec<RegionLoad>>,
    in_region: Option<f64>,
}

#[derive(Debug, Clone, Copy, Default)]
struct ZoneUse {
    /// Endpoints in the zone.
    own: u32,
    /// Endpoints whose hints name the zone.
    named_by: u32,
    /// Endpoints in the zone whose hints name it.
    named_by_own: u32,
    /// Its region has no endpoints, so it uses those of all regions.
    spills: bool,
}

impl ZoneUse {
    fn add(zones: &mut [Self], origin: Origin, hints: ZoneSet) {
        if let Origin::Zone(home) = origin {
            zones[usize::from(home)].own += 1;
        }
        for &zone in hints.zones() {
            let of_zone = &mut zones[usize::from(zone)];
            of_zone.named_by += 1;
            of_zone.named_by_own += u32::from(origin == Origin::Zone(zone));
        }
    }
}

/// The load of each endpoint under a measured `demand`, which has no exact weights. `serving` has
/// the number of endpoints whose `hints` name each zone. A zone with none uses all endpoints.
pub fn loads_under<Zones: Iterator<Item = usize>>(
    demand: &[f64],
    serving: &[u32],
    hints: impl ExactSizeIterator<Item = Zones>,
) -> Vec<f64> {
    let zones = demand.iter().zip(serving);
    let everywhere = zones.filter(|(_, serving)| **serving == 0);
    let endpoints = ratio(hints.len() as u64, 1);
    let common = everywhere.map(|(demand, _)| demand).sum::<f64>() / endpoints;

    let part = |zone: usize| demand[zone] / f64::from(serving[zone]);
    hints
        .map(|zones| common + zones.map(part).sum::<f64>())
        .collect()
}

/// A zone with fewer hints than it needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BelowMinimum {
    /// The zone's index.
    pub zone: usize,
    /// Endpoints hinted for it.
    pub hinted: u32,
    /// How many it needs.
    pub minimum: u32,
}

impl<'a> Evaluation<'a> {
    /// Takes each endpoint's own zone and hinted zones, as indices into `weights`.
    pub fn of(
        weights: &'a [u64],
        endpoints: impl IntoIterator<Item = (Origin, ZoneSet), IntoIter: Clone>,
    ) -> Self {
        let endpoints = endpoints.into_iter();
        let mut zones = vec![ZoneUse::default(); weights.len()];
        let mut count = 0;
        for (origin, hints) in endpoints.clone() {
            count += 1;
            ZoneUse::add(&mut zones, origin, hints);
        }

        let mut evaluation = Self {
            weights,
            total: weights.iter().sum(),
            endpoints: count,
            zones,
            unnamed: 0,
            loads: Vec::new(),
            regions: None,
            in_region: None,
        };
        let zones = evaluation.zones.iter().zip(weights);
        let unnamed = zones.filter(|(zone, _)| zone.named_by == 0);
        evaluation.unnamed = unnamed.map(|(_, weight)| weight).sum();

        // Endpoints with the same hints have the same load. A repeat that slips through changes no result.
        for (_, hints) in endpoints {
            let mut recent = evaluation.loads.iter().rev().take(RECENT_HINTS);
            if recent.all(|(known, _)| *known != hints) {
                let load = evaluation.load(&hints);
                evaluation.loads.push((hints, load));
            }
        }
        evaluation
    }

    fn ceiling(&self, threshold: Threshold) -> Ceiling {
        Ceiling::new(self.total, self.endpoints, threshold)
    }

    /// Takes regions into account, given each endpoint's region and hints.
    ///
    /// If the hints keep all traffic in its region, each load becomes relative to the average of its region. Otherwise
    /// the regions share their traffic, and the cluster's average remains the reference.
    #[must_use]
    pub fn with_regions(
        mut self,
        regions: &Regions,
        endpoints: impl Iterator<Item = (Option<u16>, ZoneSet)> + Clone,
    ) -> Self {
        let loads = regions.loads(
            self.weights,
            endpoints.clone().filter_map(|(region, _)| region),
        );

        // For each zone, the endpoints that name it and run in its region.
        let mut named_locally = vec![0; self.zones.len()];
        for (region, hints) in endpoints.clone() {
            for zone in hints.zones().iter().copied().map(usize::from) {
                named_locally[zone] += u32::from(region == Some(regions.by_zone[zone]));
            }
        }

        let mut in_region = 0.0;
        let mut is_separate = true;
        for (zone, &weight) in self.weights.iter().enumerate() {
            // A zone without traffic sends nothing across regions, whichever endpoints name it.
            if weight == 0 {
                continue;
            }
            let available = loads[usize::from(regions.by_zone[zone])].endpoints;
            let named_by = self.zones[zone].named_by;
            let local_share = if named_by == 0 {
                ratio(available.into(), self.endpoints.into())
            } else {
                ratio(named_locally[zone].into(), named_by.into())
            };
            in_region += ratio(weight, self.total) * local_share;

            // A zone in a region without endpoints uses all endpoints, whether all of them name it or none does.
            let spills = available == 0 && (named_by == 0 || named_by == self.endpoints);
            let stays_in_region = named_by > 0 && named_locally[zone] == named_by;
            self.zones[zone].spills = spills;
            is_separate &= spills || stays_in_region;
        }
        self.in_region = Some(in_region);
        if !is_separate {
            return self;
        }

        let mut distinct = BTreeSet::new();
        for (region, hints) in endpoints {
            // Without its region, an endpoint has no regional average to compare with.
            let Some(region) = region else {
                return self;
            };
            distinct.insert((usize::from(region), hints));
        }

        let relative = distinct.iter().map(|(region, hints)| {
            let load = loads[*region].relative(self.load(hints));
            // A rounding error would show an even load as -0%.
            let uneven = load.filter(|load| (load - 1.0).abs() > ROUNDING);
            (*hints, uneven.unwrap_or(1.0))
        });
        self.loads = relative.collect();
        let region_loads = distinct.iter().map(|(region, _)| loads[*region].clone());
        self.regions = Some(region_loads.collect());
        self
    }

    /// For each zone in `hints`: its weight and the number of endpoints hinted for it.
    fn named(&self, hints: &ZoneSet) -> impl Iterator<Item = (u64, u32)> + Clone {
        let named = hints.zones().iter().map(|&zone| usize::from(zone));
        named.map(|zone| (self.weights[zone], self.zones[zone].named_by))
    }

    /// Like [`Self::named`], plus the zones that use all endpoints.
    fn served(&self, hints: &ZoneSet) -> impl Iterator<Item = (u64, u32)> + Clone {
        self.named(hints)
            .chain(std::iter::once((self.unnamed, self.endpoints)))
    }

    /// The load of an endpoint with these hints, as a multiple of the cluster's average.
    pub fn load(&self, hints: &ZoneSet) -> f64 {
        // Any threshold works here: the load does not depend on it.
        self.ceiling(Threshold::KUBERNETES).load(self.served(hints))
    }

    /// Whether every zone with weight appears in a hint, or there are no endpoints.
    pub fn names_every_zone(&self) -> bool {
        self.unnamed == 0 || self.endpoints == 0
    }

    /// Whether each zone that a hint names is named by all of its own endpoints.
    /// `decide/checks/own_zone.rs` explains the rule.
    pub(crate) fn keeps_own_zones(&self) -> bool {
        let mut zones = self.zones.iter();
        zones.all(|zone| zone.named_by == 0 || zone.named_by_own == zone.own)
    }

    /// Whether the hints keep traffic in its region. A region with endpoints must use only its own. If a region has no
    /// endpoints, its zones must use all endpoints.
    pub fn separates_regions(&self) -> bool {
        self.regions.is_some()
    }

    /// The share of the traffic that stays in its region, from 0 to 1; `None` without [`Self::with_regions`].
    pub fn in_region(&self) -> Option<f64> {
        self.in_region
    }

    /// How many endpoints there are.
    pub fn endpoints(&self) -> u32 {
        self.endpoints
    }

    /// How many endpoints run in `zone`.
    pub(crate) fn endpoints_in(&self, zone: u16) -> u32 {
        self.zones[usize::from(zone)].own
    }

    /// How many endpoints the clients of `zone` use.
    pub(super) fn serving(&self, zone: usize) -> u32 {
        match self.zones[zone].named_by {
            0 => self.endpoints,
            named_by => named_by,
        }
    }

    /// Whether the guarantee holds. Auto checks each zone's minimum number of endpoints, as Kubernetes does; the other
    /// heuristics check the loads. After [`Self::with_regions`], all check the loads, and traffic must stay in its region.
    pub fn holds(&self, heuristic: Heuristic, threshold: Threshold) -> bool {
        let has_regions = self.in_region.is_some();
        if heuristic.counts_endpoints(has_regions) {
            return self.below_minimum(threshold).next().is_none();
        }
        if has_regions && !self.separates_regions() {
            return false;
        }
        self.meets(threshold)
    }

    /// Whether every endpoint carries at most `1 + threshold` times the average load. The comparison is exact.
    pub fn meets(&self, threshold: Threshold) -> bool {
        if let Some(regions) = &self.regions {
            return self.loads.iter().zip(regions).all(|((hints, _), region)| {
                // Traffic from other regions is spread evenly, so only the region's own traffic is checked, against a
                // threshold that is converted to match.
                let threshold = region.local_threshold(threshold);
                let ceiling = Ceiling::new(region.weight, region.endpoints, threshold);
                let local = hints
                    .zones()
                    .iter()
                    .copied()
                    .filter(|zone| !self.zones[usize::from(*zone)].spills)
                    .collect();
                ceiling.allows(ceiling.load(self.named(&local)), self.named(&local))
            });
        }

        let ceiling = self.ceiling(threshold);
        let mut loads = self.loads.iter();
        loads.all(|(hints, load)| ceiling.allows(*load, self.served(hints)))
    }

    /// The busiest endpoint's load above the average, as a fraction of the average. Negative infinity without
    /// endpoints.
    pub fn worst_overload(&self) -> f64 {
        let loads = self.loads.iter().map(|(_, load)| load - 1.0);
        loads.fold(f64::NEG_INFINITY, f64::max)
    }

    /// The worst overload among the endpoints that each zone uses; `None` without endpoints.
    pub(super) fn overloads(&self) -> Vec<Option<f64>> {
        let mut overloads: Vec<Option<f64>> = vec![None; self.zones.len()];
        if self.loads.is_empty() {
            return overloads;
        }

        // A zone that no hint names uses all endpoints, including the busiest.
        let worst = self.worst_overload();
        for (overload, zone) in overloads.iter_mut().zip(&self.zones) {
            if zone.named_by == 0 {
                *overload = Some(worst);
            }
        }

        for (hints, load) in &self.loads {
            for &zone in hints.zones() {
                let highest = overloads[usize::from(zone)].get_or_insert(load - 1.0);
                *highest = highest.max(load - 1.0);
            }
        }
        overloads
    }

    /// The share of the traffic that stays in its zone, from 0 to 1.
    pub fn in_zone(&self) -> f64 {
        self.in_zone_of(self.zones.iter().copied())
    }

    /// Whether these hints keep as much traffic in its zone as `other`, and depend less on zones without endpoints.
    pub(crate) fn wins_tie(&self, other: &Self) -> bool {
        self.borrowing_weight() < other.borrowing_weight()
            && self.in_zone() > other.in_zone() - ROUNDING
    }

    /// The weight of the zones that have no endpoint and use only some endpoints. The load depends on it being right.
    fn borrowing_weight(&self) -> u64 {
        let borrows =
            |zone: &ZoneUse| zone.own == 0 && (1..self.endpoints).contains(&zone.named_by);
        let zones = self.zones.iter().zip(self.weights);
        zones
            .filter(|(zone, _)| borrows(zone))
            .map(|(_, weight)| weight)
            .sum()
    }

    /// Whether the hints keep more traffic in its zone than no hints.
    pub(crate) fn gains(&self) -> bool {
        let unhinted = |zone: &ZoneUse| ZoneUse {
            named_by: 0,
            ..*zone
        };
        self.in_zone() > self.in_zone_of(self.zones.iter().map(unhinted)) + ROUNDING
    }

    /// The share of the traffic that stays in its zone, if the zones use the endpoints as `zones` says.
    fn in_zone_of(&self, zones: impl Iterator<Item = ZoneUse>) -> f64 {
        let of_zone = |(zone, &weight): (ZoneUse, &u64)| {
            // kube-proxy spreads a zone's traffic evenly, so the local part is the local fraction of the endpoints that
            // it uses.
            let at_home = if zone.named_by == 0 {
                ratio(zone.own.into(), self.endpoints.into())
            } else {
                ratio(zone.named_by_own.into(), zone.named_by.into())
            };
            ratio(weight, self.total) * at_home
        };
        zones.zip(self.weights).map(of_zone).sum()
    }

    /// The figures for comparing plans.
    pub fn quality(&self) -> Quality {
        Quality {
            worst_overload: self.worst_overload(),
            in_zone: self.in_zone(),
        }
    }

    /// The zones with fewer hints than their minimum. If there is no such zone and each endpoint serves one zone, no
    /// endpoint exceeds the ceiling.
    pub fn below_minimum(&self, threshold: Threshold) -> impl Iterator<Item = BelowMinimum> {
        let zones = self.weights.iter().zip(&self.zones).enumerate();
        let needs = zones.map(move |(zone, (&weight, used))| BelowMinimum {
            zone,
            hinted: used.named_by,
            minimum: minimum(weight, self.total, self.endpoints, threshold),
        });
        needs.filter(|zone| zone.hinted < zone.minimum)
    }
}

/// Computes [`Evaluation::quality`] of single-zone hints from counts, to compare plans before hints are assigned.
///
/// `zones` yields two counts per zone: its hinted endpoints, and how many of them run in the zone. Every zone with
/// weight must have a hinted endpoint.
pub(super) fn quality_of_counts(needs: &Needs, zones: impl Iterator<Item = (u32, u32)>) -> Quality {
    let mut most_loaded = 0.0_f64;
    let mut in_zone = 0.0;
    for (zone, (hinted, at_home)) in zones.enumerate().filter(|(_, (hinted, _))| *hinted > 0) {
        let share = needs.share(zone);
        most_loaded = most_loaded.max(share / f64::from(hinted));
        in_zone += share * f64::from(at_home) / f64::from(hinted);
    }
    Quality {
        worst_overload: most_loaded * f64::from(needs.endpoints()) - 1.0,
        in_zone,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quality_from_counts_equals_quality_from_endpoints() {
        let weights = [3, 2, 0];
        let hints = [(0, 0), (1, 0), (1, 1), (2, 1), (0, 0)];
        let endpoints = hints.map(|(home, zone)| (Origin::Zone(home), ZoneSet::one(zone)));
        let by_endpoints = Evaluation::of(&weights, endpoints).quality();
        let needs = Needs::new(&weights, 5, Threshold::KUBERNETES).unwrap();
        let by_counts = quality_of_counts(&needs, [(3, 2), (2, 1), (0, 0)].into_iter());
        let gaps = [
            by_endpoints.worst_overload - by_counts.worst_overload,
            by_endpoints.in_zone - by_counts.in_zone,
        ];
        assert!(gaps.iter().all(|gap| gap.abs() < 1e-12), "{gaps:?}");
        assert!((by_counts.in_zone - 0.6).abs() < 1e-12);
    }
}
