//! Plans a slice from counts of its siblings' endpoints, so that a large Service is not merged and sorted for each slice.
//!
//! This fast path supports one region, identical ports, no duplicates and single-zone hints. Ready endpoints must have a
//! zone and must not be terminating. It supports Overlap only for Services that are too large for its search. The hints
//! equal those of `decide::hints`, which handles all other cases.

use std::sync::{Arc, OnceLock};

use foldhash::{HashSet, HashSetExt as _};

use super::hints::{PlanRules, ServedZones};
use super::zones::Zones;
use super::{Snapshot, ports};
use crate::cluster::slice::{Address, EndpointRecord, SliceRecord};
use crate::planner::auto::Origin;
use crate::planner::evaluation::{Evaluation, ZoneUse};
use crate::planner::heuristic::Heuristic;
use crate::planner::plan::{Endpoint, Fixed, Hints, Planner};
use crate::planner::zone_set::ZoneSet;
use crate::planner::{overlap, prefer_zone};

/// The ready endpoints in the stored slices of one Service and address type. It is valid for one snapshot.
#[derive(Debug)]
pub(super) struct Census {
    /// The zone weights that the counts are valid for. Callers can change the weights between two plans.
    weights: Vec<u64>,
    /// The fingerprints of all addresses, ready or not. No two are equal.
    addresses: HashSet<u64>,
    /// The number of endpoints that run in each zone.
    located: Vec<u32>,
    /// The endpoints with a hint.
    hinted: Fixed,
    /// The other endpoints, sorted by address.
    unhinted: Vec<(Address, Endpoint)>,
    /// The plan for `unhinted`, which all stored slices without hints share.
    unhinted_plan: OnceLock<Option<Arc<Assignment>>>,
}

/// The endpoints that a plan may change, sorted by address, and the zone that each one serves.
type Assignment = (Vec<(Address, Endpoint)>, Hints);

/// The input of a plan, as in `decide::hints`.
pub(super) struct CensusPlanner<'a> {
    pub snapshot: &'a Snapshot<'a>,
    pub zones: &'a Zones<'a>,
    pub rules: PlanRules,
}

impl CensusPlanner<'_> {
    /// Plans a hint for each endpoint of `slices[0]`. The other slices are its siblings, and `stored` is its cached
    /// version. Returns `None` if the case is unsupported, or if the slice can't get hints without changing its siblings.
    pub(super) fn plan(
        &self,
        slices: &[&SliceRecord],
        stored: Option<&SliceRecord>,
    ) -> Option<Vec<ZoneSet>> {
        let (&sent, siblings) = slices.split_first()?;
        let is_supported = self.zones.regions().is_none()
            && !sent.ports.is_empty()
            && ports::are_same(sent, siblings.first()?);
        let census = is_supported.then(|| &self.snapshot.census[sent.address_type as usize])?;
        let take = || {
            self.count(&[siblings, stored.as_slice()].concat())
                .map(Arc::new)
        };
        let census = census.get_or_init(take).as_deref()?;
        let (old, new) = (self.count(stored.as_slice())?, self.count(&[sent])?);
        let mut added = new.addresses.difference(&old.addresses);
        if census.weights != new.weights || added.any(|address| census.addresses.contains(address))
        {
            return None;
        }
        let fixed = census.hinted.without(&old.hinted);
        let located = |zone: usize| census.located[zone] - old.located[zone] + new.located[zone];
        let located: Vec<u32> = (0..census.located.len()).map(located).collect();
        let assign = || {
            let mut free = census.unhinted.clone();
            free.retain(|(address, _)| !old.addresses.contains(&address.fingerprint()));
            for record in sent.endpoints.iter().filter(|record| record.ready) {
                free.push((record.address, self.classify(record)?));
            }
            free.sort_by_key(|(address, _)| *address);
            let hints = self.run_heuristic(&free, &fixed, &located)?;
            Some(Arc::new((free, hints)))
        };
        let assignment = if stored == Some(sent) && !sent.has_zone_hints() {
            census.unhinted_plan.get_or_init(assign).clone()
        } else {
            assign()
        };
        Some(self.project(sent, &*assignment?, fixed.hinted))
    }

    fn count(&self, slices: &[&SliceRecord]) -> Option<Census> {
        let zones = self.zones.weights.len();
        let endpoints = slices.iter().map(|it| it.endpoints.len());
        let mut census = Census {
            weights: self.zones.weights.to_vec(),
            addresses: HashSet::with_capacity(endpoints.sum()),
            located: vec![0; zones],
            hinted: Fixed::none(zones),
            unhinted: Vec::new(),
            unhinted_plan: OnceLock::new(),
        };
        for slice in slices {
            if !ports::are_same(slice, slices[0]) {
                return None;
            }
            for record in &slice.endpoints {
                if !census.addresses.insert(record.address.fingerprint()) {
                    return None;
                }
                if !record.ready {
                    continue;
                }
                let endpoint = self.classify(record)?;
                if let Origin::Zone(zone) = endpoint.origin {
                    census.located[usize::from(zone)] += 1;
                }
                match record.hints.zones() {
                    [] => census.unhinted.push((record.address, endpoint)),
                    _ => census.hinted.add(endpoint.origin, endpoint.hint),
                }
            }
        }
        census.unhinted.sort_by_key(|(address, _)| *address);
        Some(census)
    }

    /// Converts a ready endpoint; `None` if it is unsupported.
    fn classify(&self, record: &EndpointRecord) -> Option<Endpoint> {
        let (zone, hints) = (self.snapshot.zone_of(record), record.hints.zones());
        // Without a zone of its own, an endpoint could move with its node between two plans.
        let is_supported = record.zone.is_some() && hints.len() <= 1 && !record.terminating;
        is_supported.then(|| Endpoint {
            origin: self.zones.origin(zone),
            hint: hints.first().and_then(|zone| self.zones.number(*zone)),
        })
    }

    /// `located` counts the free and the fixed endpoints by the zone in which they run.
    fn run_heuristic(
        &self,
        free: &[(Address, Endpoint)],
        fixed: &Fixed,
        located: &[u32],
    ) -> Option<Hints> {
        let free: Vec<Endpoint> = free.iter().map(|(_, endpoint)| *endpoint).collect();
        let weights = &self.zones.weights;
        let PlanRules {
            heuristic,
            threshold,
            keep,
            ..
        } = self.rules;
        let hints: Hints = if heuristic == Heuristic::PreferZone {
            let hints = prefer_zone::hints(weights, free.iter().map(|it| (it.origin, it.hint)));
            hints.iter().filter_map(ZoneSet::only).collect()
        } else {
            Planner::new(weights, threshold, keep, &free, fixed)
                .ok()?
                .plans()
                .next()?
        };
        let mut all = fixed.clone();
        for (endpoint, zone) in free.iter().zip(&hints) {
            all.add(endpoint.origin, Some(*zone));
        }
        let zones = (0..weights.len()).map(|zone| ZoneUse {
            own: located[zone],
            named_by: all.hinted[zone],
            named_by_own: all.at_home[zone],
        });
        let named = self
            .zones
            .with_weight()
            .filter(|zone| all.hinted[usize::from(*zone)] > 0);
        let evaluation = Evaluation::of_counts(
            weights,
            all.count(),
            zones.collect(),
            named.map(ZoneSet::one),
        );
        let is_supported = match heuristic {
            Heuristic::Auto => true,
            Heuristic::Overlap => {
                all.count() as usize > overlap::MAX_ENDPOINTS && evaluation.gains()
            }
            Heuristic::PreferZone => all.at_home.iter().sum::<u32>() == all.count(),
        };
        // If a zone is not served, the hints of the siblings' unready endpoints matter.
        let serves_all = all.count() > 0 && evaluation.names_every_zone();
        (is_supported && serves_all && evaluation.holds(heuristic, threshold)).then_some(hints)
    }

    /// The hints of `sent`, in its order. `serving` counts the siblings' hints by zone.
    fn project(
        &self,
        sent: &SliceRecord,
        (free, hints): &Assignment,
        mut serving: Vec<u32>,
    ) -> Vec<ZoneSet> {
        let mut planned = vec![ZoneSet::EMPTY; sent.endpoints.len()];
        for (record, hint) in sent.endpoints.iter().zip(&mut planned) {
            if let Ok(index) = free.binary_search_by_key(&record.address, |(address, _)| *address) {
                serving[usize::from(hints[index])] += 1;
                *hint = ZoneSet::one(hints[index]);
            }
        }
        ServedZones::new(&self.zones.weights, serving).hint_not_ready(
            self.snapshot,
            self.zones,
            sent,
            &mut planned,
        );
        planned
    }
}

#[cfg(test)]
mod tests;
