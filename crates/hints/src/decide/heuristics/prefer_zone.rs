//! PreferZone: each endpoint serves its own zone, unless that overloads an endpoint.

use super::area::{Area, Endpoint, Strategy};
use crate::planner::evaluation::Evaluation;
use crate::planner::prefer_zone;
use crate::planner::reason::{Overload, Reason};
use crate::planner::zone_set::ZoneSet;

pub(super) struct PreferZone;

impl Strategy for PreferZone {
    /// Only endpoints in zones without traffic have a choice. They keep their hints, unless that causes an overload.
    fn plan(&self, area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
        let plan = |stored: Vec<ZoneSet>| {
            let endpoints = endpoints.iter().zip(stored);
            let kept = endpoints.map(|(endpoint, stored)| {
                let hint = endpoint.fixed.unwrap_or(stored);
                (endpoint.origin, hint.only())
            });
            prefer_zone::hints(&area.zones.weights, kept)
        };
        let kept = plan(area.stored_before_naming(endpoints));
        if area.accepts(&area.evaluate(endpoints, &kept)) {
            return Ok(kept);
        }
        Ok(plan(vec![ZoneSet::EMPTY; endpoints.len()]))
    }

    fn check(
        &self,
        area: &Area<'_>,
        hints: &Evaluation<'_>,
        port: Option<&str>,
    ) -> Result<(), Reason> {
        let mut zones = area.zones.with_weight();
        // No hint names a zone without endpoints, so its traffic would go to all regions.
        if area.is_region
            && let Some(zone) = zones.find(|zone| hints.endpoints_in(*zone) == 0)
        {
            return Err(Reason::ZoneWithoutEndpoints {
                zone: area.zones.name(zone.into()),
                port: port.map(Into::into),
            });
        }
        if area.accepts(hints) {
            return Ok(());
        }
        match port {
            Some(port) => Err(area.port_overloaded(hints, port)),
            None => Err(Reason::OwnZonesOverloaded {
                worst_overload: Overload::of(hints.worst_overload()),
                threshold: area.rules.threshold,
            }),
        }
    }
}
