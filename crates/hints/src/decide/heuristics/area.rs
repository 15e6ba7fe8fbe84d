//! What a heuristic gets, and what it must provide.

use super::plan_rules::PlanRules;
use crate::cluster::records::slice::HintSet;
use crate::decide::input::zones::Zones;
use crate::planner::auto::Origin;
use crate::planner::evaluation::Evaluation;
use crate::planner::reason::{Overload, Reason};
use crate::planner::zone_set::ZoneSet;

/// A heuristic.
pub(in crate::decide) trait Strategy {
    /// Returns a hint for each of `endpoints`. Planning the result again must not change it.
    fn plan(&self, area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason>;

    /// Checks the evaluated hints behind one port. Its name is `None` if all ports have the same endpoints.
    fn check(
        &self,
        area: &Area<'_>,
        hints: &Evaluation<'_>,
        port: Option<&str>,
    ) -> Result<(), Reason>;

    /// The hint for all endpoints if planning fails for `reason`.
    fn last_resort(&self, _: &Area<'_>, reason: Reason) -> Result<ZoneSet, Reason> {
        Err(reason)
    }

    /// Whether slices that share no port get separate plans. Otherwise all ports have hints, or none has.
    fn separates_ports(&self) -> bool {
        true
    }

    /// Whether it can plan an endpoint without a known zone.
    fn plans_zoneless(&self) -> bool {
        false
    }

    /// Whether it picks among plans with equal traffic in zone by [`Evaluation::wins_tie`], without a keep margin.
    fn breaks_ties(&self) -> bool {
        false
    }

    /// Whether weights can follow the measured load. A heuristic that often loses its hints also loses the signal.
    fn can_learn(&self) -> bool {
        false
    }
}

/// A cluster, or one of its regions.
pub(in crate::decide) struct Area<'a> {
    pub zones: &'a Zones<'a>,
    pub rules: PlanRules,
    /// In a region, hints must name every zone.
    pub is_region: bool,
    pub has_several_slices: bool,
    /// Whether the rule of `checks/own_zone.rs` applies.
    pub keeps_own_zones: bool,
}

/// A ready endpoint.
#[derive(Clone, Copy)]
pub(in crate::decide) struct Endpoint<'a> {
    pub origin: Origin,
    pub stored: &'a HintSet,
    /// The hint that it must keep; `None` if it is free. Empty if the hint names no zone with traffic.
    pub fixed: Option<ZoneSet>,
    /// Identifies its slice.
    pub slice: u32,
    /// Identifies the ports of its slice.
    pub port_set: usize,
}

impl Area<'_> {
    pub(super) fn evaluate(&self, endpoints: &[Endpoint<'_>], hints: &[ZoneSet]) -> Evaluation<'_> {
        let origins = endpoints.iter().map(|endpoint| endpoint.origin);
        Evaluation::of(&self.zones.weights, origins.zip(hints.iter().copied()))
    }

    /// Whether the evaluated hints meet the ceiling and keep traffic in its region.
    pub(super) fn accepts(&self, hints: &Evaluation<'_>) -> bool {
        (!self.is_region || hints.names_every_zone()) && hints.meets(self.rules.threshold)
    }

    /// Whether the evaluated hints take an endpoint from its own zone, although this Service forbids that.
    pub(super) fn loses_own_zone(&self, hints: &Evaluation<'_>) -> bool {
        self.keeps_own_zones && !hints.keeps_own_zones()
    }

    pub(super) fn port_overloaded(&self, hints: &Evaluation<'_>, port: &str) -> Reason {
        Reason::PortOverloaded {
            port: port.into(),
            worst_overload: Overload::of(hints.worst_overload()),
            threshold: self.rules.threshold,
        }
    }

    /// Whether `plan::naming` adds the zones that a plan leaves out.
    pub(super) fn is_named_later(&self) -> bool {
        self.rules.names_every_zone() && !self.is_region
    }

    /// The stored hints as a heuristic would have planned them: without the zones that all of them name. So new
    /// endpoints name these zones too, and a plan lasts as long as it would without `topology-mode: Auto`.
    pub(super) fn stored_before_naming(&self, endpoints: &[Endpoint<'_>]) -> Vec<ZoneSet> {
        let stored = self.stored(endpoints);
        if !self.is_named_later() {
            return stored;
        }

        let hinted = || stored.iter().filter(|zones| !zones.is_empty());
        let is_everywhere = |zone: &u16| hinted().all(|zones| zones.contains(*zone));
        let everywhere: Vec<u16> = self.zones.with_weight().filter(is_everywhere).collect();
        // If a hint has only these zones, the heuristic planned them itself. Removing them would leave that hint empty.
        if hinted().any(|zones| zones.zones().len() == everywhere.len()) {
            return stored;
        }

        let without = |zones: &ZoneSet| {
            let zones = zones.zones().iter().copied();
            zones.filter(|zone| !everywhere.contains(zone)).collect()
        };
        stored.iter().map(without).collect()
    }

    pub(super) fn stored(&self, endpoints: &[Endpoint<'_>]) -> Vec<ZoneSet> {
        endpoints
            .iter()
            .map(|endpoint| self.zones.zone_set(endpoint.stored))
            .collect()
    }
}
