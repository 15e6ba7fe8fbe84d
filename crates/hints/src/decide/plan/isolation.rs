//! While a zone is isolated, its endpoints serve only that zone.
//!
//! The other zones are planned like a cluster of their own. Isolation outranks the limits: if they have no plan, their
//! endpoints share their traffic evenly. Hints name every zone, because an unnamed zone would use all endpoints.
//!
//! Example: three equal zones with 1, 2 and 6 endpoints, and zone c is isolated. Auto has no plan for three endpoints in
//! two zones, so the hints become `a+b a+b a+b c c c c c c`.
//!
//! A Service whose ready endpoints are all inside or all outside the isolated zones is planned as usual.
//!
//! A zone that the load loop does not lend is isolated in the same way, but for one Service.

mod naming;

use std::collections::HashSet;

use super::sequence::{Start, plan};
use super::target_hints::target;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::HintSet;
use crate::decide::checks::limits::{self, Write};
use crate::decide::checks::overloaded::followed_hints;
use crate::decide::heuristics::plan_rules::{Naming, PlanRules};
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::auto::Origin;
use crate::planner::counts::ROUNDING;
use crate::planner::evaluation::Evaluation;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// The members of a Service, split by an isolation.
struct Split<'a> {
    merged: &'a Merged<'a>,
    /// By zone number: whether the zone is isolated and has a member.
    is_closed: Vec<bool>,
}

/// The hints that a Service should have during an isolation.
pub(in crate::decide) struct Isolated<'a> {
    split: Split<'a>,
    /// The hint of each member.
    pub target: Vec<ZoneSet>,
}

impl<'a> Isolated<'a> {
    /// `None` if no isolation applies to the Service, or if its hints cannot name all zones.
    pub fn plan(merged: &'a Merged<'a>) -> Option<Self> {
        let split = Split::of(merged)?;
        let target = split.target()?;
        Some(Self { split, target })
    }

    /// A plan that changes only the slice with this index.
    pub fn repair(&self, slice: usize) -> Option<Vec<ZoneSet>> {
        let except = Some(slice);
        let planned = self
            .split
            .plan_others(|others| plan(others, Start::Fixed { except }));
        self.split.complete(planned.ok()?)
    }

    /// Whether the stored hints of `state` are a safe step toward the target on `port`. `state` has the same members.
    ///
    /// The target may exceed the ceiling. So the threshold applies to its busiest endpoint, separately inside and outside
    /// the isolated zones.
    pub fn allows(&self, state: &Merged<'_>, port: &Port<'_>, preferred: Option<usize>) -> bool {
        // If kube-proxy ignores the hints, it spreads the traffic evenly, which overloads no endpoint.
        let Some(stored) = followed_hints(state, port, preferred) else {
            return true;
        };
        let Merged { zones, rules, .. } = state;

        // With `topology-mode: Auto`, the stored hints must name every zone that the target names.
        let names: HashSet<&NameHash> = stored.iter().flat_map(|hints| hints.zones()).collect();
        let planned = || port.members.iter().map(|member| self.target[*member]);
        let is_named = |zone: &u16| names.contains(&state.snapshot.capacity().zone_hash(*zone));
        if rules.requires_names() && !planned().all(|hint| hint.zones().iter().all(is_named)) {
            return false;
        }

        // The highest load outside the isolated zones, and the highest inside. Neither counts as less than the average.
        let peaks = |hints: Vec<ZoneSet>| {
            // A load depends only on the hints, so the zone in which an endpoint runs does not matter here.
            let endpoints = hints.iter().map(|hint| (Origin::Uncounted, *hint));
            let evaluation = Evaluation::of(&zones.weights, endpoints);
            let mut peaks = [1.0_f64; 2];
            for (member, hint) in port.members.iter().zip(&hints) {
                let peak = &mut peaks[usize::from(self.split.closed_zone(*member).is_some())];
                *peak = peak.max(evaluation.load(hint));
            }
            peaks
        };
        let stored = peaks(stored.iter().map(|hints| zones.zone_set(hints)).collect());
        let limit = |peak: f64| peak * (1.0 + rules.threshold.as_fraction()) + ROUNDING;
        let limits = peaks(planned().collect()).map(limit);
        stored
            .iter()
            .zip(limits)
            .all(|(peak, limit)| *peak <= limit)
    }

    /// An isolated zone that another zone enters on `port` with the stored hints, but not with the target.
    pub fn entered_zone(&self, port: &Port<'_>) -> Option<u16> {
        let merged = self.split.merged;
        let capacity = merged.snapshot.capacity();
        let zone_set = |hints: &HintSet| capacity.zone_set(hints);
        let stored: Vec<ZoneSet> = match followed_hints(merged, port, None) {
            Some(hints) => hints.into_iter().map(zone_set).collect(),
            None => vec![ZoneSet::EMPTY; port.members.len()],
        };

        let planned: Vec<ZoneSet> = port
            .members
            .iter()
            .map(|member| self.target[*member])
            .collect();
        // If even the target enters an isolated zone, as on a port without other endpoints, no write could repair that.
        if self.split.entered_zone(port, &planned).is_some() {
            return None;
        }
        self.split.entered_zone(port, &stored)
    }
}

impl<'a> Split<'a> {
    /// `None` unless there are members on both sides.
    fn of(merged: &'a Merged<'a>) -> Option<Self> {
        let capacity = merged.snapshot.capacity();
        if capacity.isolation.is_empty() && merged.zones.unlent.is_none() {
            return None;
        }
        let mut is_closed = vec![false; capacity.capacity.zones.len()];
        let members = merged.set.members().iter();
        for zone in members.filter_map(|member| member.zone.counted()) {
            let is_unlent = merged.zones.unlent == Some(zone);
            is_closed[usize::from(zone)] = is_unlent || capacity.is_isolated(zone);
        }

        let split = Self { merged, is_closed };
        if !split.is_closed.contains(&true) || split.others().next().is_none() {
            return None;
        }
        Some(split)
    }

    /// The first option that can name all zones: same-zone hints, a plan for the other zones, or even sharing among
    /// them.
    fn target(&self) -> Option<Vec<ZoneSet>> {
        if let Some(hints) = self.own_zones() {
            return Some(hints);
        }

        let planned = self.plan_others(target);
        // These reasons rule out hints that keep traffic in its region.
        let by_region = !matches!(
            planned,
            Err(Reason::RegionOverloaded { .. }
                | Reason::DuplicatesDisagree { .. }
                | Reason::NoZoneSpecified(_))
        );
        if let Ok(planned) = planned
            && let Some(hints) = self.complete(planned)
        {
            return Some(hints);
        }

        if by_region && let Some(hints) = self.evenly(true) {
            return Some(hints);
        }
        self.evenly(false)
    }

    /// The member's zone, if that is isolated.
    fn closed_zone(&self, member: usize) -> Option<u16> {
        let zone = self.merged.set.members()[member].zone.counted();
        zone.filter(|zone| self.is_closed[usize::from(*zone)])
    }

    /// The members outside the isolated zones.
    fn others(&self) -> impl Iterator<Item = usize> {
        (0..self.merged.set.members().len()).filter(|member| self.closed_zone(*member).is_none())
    }

    /// Each endpoint serves its own zone, if the usual limits allow that. Such a Service often needs no write.
    fn own_zones(&self) -> Option<Vec<ZoneSet>> {
        let Merged { set, ports, .. } = self.merged;
        let own = |member: usize| set.members()[member].zone.counted().map(ZoneSet::one);
        let hints = self.complete(self.others().map(own).collect::<Option<_>>()?)?;
        let holds = |port| limits::holds(self.merged, port, Write::All(&hints));
        if ports.iter().all(holds) {
            Some(hints)
        } else {
            None
        }
    }

    /// Runs `plan` on [`Self::others`], as if the isolated zones sent no traffic.
    fn plan_others(
        &self,
        plan: impl FnOnce(&Merged<'_>) -> Result<Vec<ZoneSet>, Reason>,
    ) -> Result<Vec<ZoneSet>, Reason> {
        let zones = self.merged.zones.without(&self.is_closed);
        if zones.with_weight().next().is_none() {
            // Only isolated zones have weight. No caller reports this reason.
            return Err(Reason::WeighedZonesWithoutCapacity);
        }

        // A zone that no hint names would use all endpoints, including the isolated ones.
        let rules = PlanRules {
            naming: Naming::Required,
            ..self.merged.rules
        };
        let others: Vec<usize> = self.others().collect();
        let hints = plan(&self.merged.part(&others, &zones, rules))?;

        // The plan names the isolated zones too, as zones without traffic. They must use only their own endpoints.
        let open = |hint: &ZoneSet| {
            let zones = hint.zones().iter().copied();
            zones
                .filter(|zone| !self.is_closed[usize::from(*zone)])
                .collect()
        };
        Ok(hints.iter().map(open).collect())
    }

    /// The other zones share all of their endpoints, or those of their region.
    fn evenly(&self, by_region: bool) -> Option<Vec<ZoneSet>> {
        let others: Vec<usize> = self.others().collect();
        let mut hints = vec![ZoneSet::EMPTY; self.merged.set.members().len()];
        // With more zones than a hint has room for, the members take turns, so the own zone must come first.
        self.add_own_zones(&mut hints)?;
        let open = (0..).zip(&self.is_closed).filter(|(_, closed)| !**closed);
        let open = open.map(|(zone, _)| zone);
        naming::add(self.merged, &mut hints, &others, open, by_region)?;
        self.complete(others.iter().map(|member| hints[*member]).collect())
    }

    /// Turns the hints of [`Self::others`] into hints for all members that name every zone.
    fn complete(&self, of_others: Vec<ZoneSet>) -> Option<Vec<ZoneSet>> {
        let mut of_others = of_others.into_iter();
        let members = 0..self.merged.set.members().len();
        let hints = members.map(|member| match self.closed_zone(member) {
            Some(zone) => Some(ZoneSet::one(zone)),
            None => of_others.next().filter(|hint| !hint.is_empty()),
        });
        let mut hints: Vec<ZoneSet> = hints.collect::<Option<_>>()?;
        self.add_own_zones(&mut hints)?;

        // On a port with endpoints on both sides, every zone needs a name, or it would use the isolated endpoints too. On any
        // other port, an unnamed zone may use all endpoints, unless `topology-mode: Auto` requires its name.
        let names_all = self.merged.rules.names_every_zone();
        for port in &self.merged.ports {
            let members = port.members.iter().copied();
            let (inside, outside): (Vec<usize>, Vec<usize>) =
                members.partition(|member| self.closed_zone(*member).is_some());
            let is_split = !inside.is_empty() && !outside.is_empty();
            if port.members.is_empty() || !(is_split || names_all) {
                continue;
            }

            let mut is_named = vec![false; self.is_closed.len()];
            let own = inside.iter().filter_map(|member| self.closed_zone(*member));
            let named = outside.iter().flat_map(|member| hints[*member].zones());
            for zone in named.copied().chain(own) {
                is_named[usize::from(zone)] = true;
            }

            // The unnamed zones use the isolated endpoints only if the port has no others.
            let unnamed = (0..).zip(is_named).filter(|(_, is_named)| !is_named);
            let serving = if outside.is_empty() { inside } else { outside };
            let unnamed = unnamed.map(|(zone, _)| zone);
            naming::add(self.merged, &mut hints, &serving, unnamed, true)?;
        }
        Some(hints)
    }

    /// Hints name every zone during an isolation, so under the rule of `checks/own_zone.rs`, each
    /// member names its own. Returns `None` if a hint has no room for it.
    fn add_own_zones(&self, hints: &mut [ZoneSet]) -> Option<()> {
        if !self.merged.keeps_own_zones() {
            return Some(());
        }
        for (member, hint) in self.merged.set.members().iter().zip(hints) {
            if let Some(own) = member.zone.counted() {
                let fits = hint.insert(own);
                if !fits {
                    return None;
                }
            }
        }
        Some(())
    }

    /// The first isolated zone whose endpoints another zone uses, given the `hints` behind `port`.
    fn entered_zone(&self, port: &Port<'_>, hints: &[ZoneSet]) -> Option<u16> {
        let mut is_named = vec![false; self.is_closed.len()];
        for zone in hints.iter().flat_map(ZoneSet::zones) {
            is_named[usize::from(*zone)] = true;
        }
        // A zone that no hint names uses all endpoints, so it enters every isolated zone.
        let has_unnamed = is_named.contains(&false);
        port.members.iter().zip(hints).find_map(|(member, hint)| {
            let is_entered =
                |zone: &u16| has_unnamed || hint.zones().iter().any(|served| served != zone);
            self.closed_zone(*member).filter(is_entered)
        })
    }
}
