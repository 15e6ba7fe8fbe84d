//! Overlap: Auto's single-zone hints, unless hints for several zones keep more traffic in its zone.
//!
//! With too many zones or endpoints for the search, PreferZone's plan takes the place of the searched one.

use std::collections::BTreeSet;

use super::area::{Area, Endpoint, Strategy};
use super::auto::Auto;
use super::prefer_zone::PreferZone;
use super::uneven;
use crate::cluster::records::slice::HintSet;
use crate::planner::counts::ROUNDING;
use crate::planner::evaluation::Evaluation;
use crate::planner::overlap::{self, Limits, OverlapEndpoint, PlanError};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

pub(super) struct Overlap;

impl Strategy for Overlap {
    fn plan(&self, area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
        // If every hint is fixed, there is nothing to plan.
        if let Some(fixed) = endpoints.iter().map(|endpoint| endpoint.fixed).collect() {
            return Ok(fixed);
        }
        let in_zone = |hints: &[ZoneSet]| area.evaluate(endpoints, hints).in_zone();
        let keeps = |hints: &[ZoneSet]| keeps_stored(area, endpoints, hints);
        let or_evenly = |reason| Ok(vec![self.last_resort(area, reason)?; endpoints.len()]);

        // The demand is still unknown, so only equal hints can replace those of the first step.
        if area.rules.is_first_step {
            let hints = uneven::plan(area, endpoints);
            return match self.check(area, &area.evaluate(endpoints, &hints), None) {
                Ok(()) => Ok(hints),
                Err(reason) => or_evenly(reason),
            };
        }

        let auto = accepted_auto(area, endpoints);
        // No search can beat a plan that keeps all traffic in its zone and changes no hint.
        if let Ok(hints) = &auto
            && in_zone(hints) > 1.0 - ROUNDING
            && keeps(hints)
        {
            return auto;
        }

        // Auto can fail at any size if a floor raises the minima, or if endpoints must keep their own zone. Only endpoints that
        // serve several zones can then carry uneven weights, so even a large Service needs the search.
        let needs_search = auto.is_err() && (area.keeps_own_zones || !area.zones.floor.is_none());
        let is_small = overlap::can_search(endpoints.len());
        let shared = if !is_small && !needs_search {
            match own_zones(area, endpoints) {
                Some(own) => Ok(own),
                None => return auto.or_else(or_evenly),
            }
        } else if let Some(reason) = too_many_zones(area) {
            own_zones(area, endpoints).ok_or(reason).or_else(or_evenly)
        } else {
            search(area, endpoints).or_else(or_evenly)
        };
        let Ok(auto) = auto else {
            // The search reports the actual obstacle; Auto only reports its own requirements.
            return shared;
        };
        let Ok(shared) = shared else {
            return Ok(auto);
        };

        // If only one plan keeps the stored hints, the other must beat it by the keep margin.
        let margin = match (keeps(&auto), keeps(&shared)) {
            (true, false) => area.rules.keep.in_zone,
            (false, true) => -area.rules.keep.in_zone,
            _ => 0.0,
        };
        let is_better = in_zone(&shared) > in_zone(&auto) + margin + ROUNDING;
        // With equal traffic in zone, the searched plan needs no margin if it depends less on zones without endpoints.
        let evaluate = |hints| area.evaluate(endpoints, hints);
        let wins_tie = evaluate(&shared).wins_tie(&evaluate(&auto));
        Ok(if is_better || wins_tie { shared } else { auto })
    }

    fn check(
        &self,
        area: &Area<'_>,
        hints: &Evaluation<'_>,
        port: Option<&str>,
    ) -> Result<(), Reason> {
        let is_accepted = area.accepts(hints);
        if is_accepted && area.zones.floor.holds(hints) && !area.loses_own_zone(hints) {
            return Ok(());
        }
        // If only another limit fails, no endpoint is overloaded, so the reason must not report an overloaded port.
        match port {
            Some(port) if !is_accepted => Err(area.port_overloaded(hints, port)),
            _ => Err(area.rules.no_overlap(hints.endpoints() as usize)),
        }
    }

    /// In a region, each endpoint serves all zones. That keeps the traffic in the region. A spread,
    /// a lowered threshold and the safety net get the same hints, so that they never remove them.
    fn last_resort(&self, area: &Area<'_>, reason: Reason) -> Result<ZoneSet, Reason> {
        if !area.is_region {
            let rules = area.rules;
            if !area.zones.floor.has_spread() && !rules.is_help && !rules.is_lowered {
                return Err(reason);
            }
            // The zones that do not fit into a hint use all endpoints too, because no hint names them.
            return Ok(area.zones.with_weight().take(ZoneSet::MAX).collect());
        }
        if let Some(reason) = too_many_zones(area) {
            return Err(reason);
        }
        Ok(area.zones.with_weight().collect())
    }

    fn plans_zoneless(&self) -> bool {
        true
    }

    fn breaks_ties(&self) -> bool {
        true
    }

    fn can_learn(&self) -> bool {
        true
    }
}

/// The reason if one hint can't name all zones with traffic.
fn too_many_zones(area: &Area<'_>) -> Option<Reason> {
    let zones = area.zones.with_weight().count();
    if zones <= ZoneSet::MAX {
        return None;
    }
    Some(Reason::TooManyZones { zones })
}

/// Auto's plan, if Overlap may take it.
fn accepted_auto(area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
    let hints = Auto.plan(area, endpoints)?;
    let evaluation = area.evaluate(endpoints, &hints);
    if area.loses_own_zone(&evaluation) {
        return Err(area.rules.no_overlap(endpoints.len()));
    }
    // Such a region has no last resort, and a region without hints would cost all others theirs.
    if area.is_region && too_many_zones(area).is_some() {
        return Ok(hints);
    }
    if !overlap::accepts_auto(&evaluation, area.is_region) {
        return Err(Reason::NoBetterThanNone { zoneless: None });
    }
    Ok(hints)
}

/// PreferZone's plan, if Overlap may take it.
fn own_zones(area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Option<Vec<ZoneSet>> {
    let hints = PreferZone.plan(area, endpoints).ok()?;
    let evaluation = area.evaluate(endpoints, &hints);
    if !evaluation.gains() || Overlap.check(area, &evaluation, None).is_err() {
        return None;
    }

    // `plan::naming` adds the zones that no endpoint serves to every hint, so they must fit beside its own zone.
    let mut added = Vec::new();
    if area.is_named_later() {
        let served: BTreeSet<u16> = hints.iter().filter_map(ZoneSet::only).collect();
        added.extend((0..).take(area.zones.weights.len()));
        added.retain(|zone| !served.contains(zone));
    }
    if added.len() >= ZoneSet::MAX {
        return None;
    }

    // PreferZone overrides the hints that other slices have fixed.
    for (endpoint, hint) in endpoints.iter().zip(&hints) {
        let Some(fixed) = endpoint.fixed else {
            continue;
        };
        let planned = fixed.zones().iter().filter(|zone| !added.contains(zone));
        if !planned.eq(hint.zones()) {
            return None;
        }
    }
    Some(hints)
}

/// Runs the search for hints that may name several zones, starting from the stored hints.
fn search(area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
    // While only some slices have hints, a zone that was added to all hints looks like any other. So with several
    // slices, the search itself names every zone.
    let names_every_zone = area.is_region || (area.is_named_later() && area.has_several_slices);
    let stored = if names_every_zone {
        area.stored(endpoints)
    } else {
        area.stored_before_naming(endpoints)
    };
    let input = |(endpoint, stored): (&Endpoint<'_>, ZoneSet)| OverlapEndpoint {
        origin: endpoint.origin,
        hints: endpoint.fixed.unwrap_or(stored),
        fixed: endpoint.fixed.is_some(),
        slice: endpoint.slice,
    };
    let input: Vec<OverlapEndpoint> = endpoints.iter().zip(stored).map(input).collect();

    let limits = Limits {
        names_every_zone,
        keeps_own_zones: area.keeps_own_zones,
        floor: area.zones.floor.clone(),
    };
    let rules = area.rules;
    let mut keep = rules.keep;
    // The hints of a wider spread meet every narrower one, and would stay. But nearly equal hints give all pods nearly the
    // same load, so the load loop could not see that the clients have moved.
    if area.zones.floor.has_spread() {
        keep.in_zone = 0.0;
    }
    match overlap::plan_with(&area.zones.weights, rules.threshold, keep, limits, &input) {
        Ok(plan) => Ok(plan.hints),
        Err(PlanError::TooManyZones { zones }) => Err(Reason::TooManyZones { zones }),
        Err(PlanError::NoBetterThanNone) => Err(Reason::NoBetterThanNone { zoneless: None }),
        Err(PlanError::NoPlan | PlanError::SearchEnded) => Err(rules.no_overlap(input.len())),
    }
}

/// Whether `hints` change no stored hint, once they name the zones that they must.
fn keeps_stored(area: &Area<'_>, endpoints: &[Endpoint<'_>], hints: &[ZoneSet]) -> bool {
    let is_added =
        |zone: &u16| area.is_named_later() && !hints.iter().any(|hint| hint.contains(*zone));
    let added: Vec<u16> = area.zones.with_weight().filter(is_added).collect();
    endpoints.iter().zip(hints).all(|(endpoint, zones)| {
        let named: ZoneSet = zones.zones().iter().chain(&added).copied().collect();
        *endpoint.stored == HintSet::Empty || area.zones.zone_set(endpoint.stored) == named
    })
}
