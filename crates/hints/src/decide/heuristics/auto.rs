//! Auto: each endpoint serves one zone, and each zone gets its minimum number of endpoints.

use super::area::{Area, Endpoint, Strategy};
use crate::cluster::records::slice::HintSet;
use crate::planner::evaluation::Evaluation;
use crate::planner::plan::{self, Fixed, Planner};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

pub(super) struct Auto;

/// Fixed hints leave no plan. Callers then try without them, so users never see this reason.
const BLOCKED: Reason = Reason::SiblingsOutOfStep { siblings: 0 };

impl Strategy for Auto {
    fn plan(&self, area: &Area<'_>, endpoints: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
        let weights = &area.zones.weights;
        let rules = area.rules;
        let mut fixed = Fixed::none(weights.len());
        let mut free = Vec::with_capacity(endpoints.len());
        for endpoint in endpoints {
            match endpoint.fixed {
                // Auto does not model the load of an endpoint that serves several zones.
                Some(zones) if zones.zones().len() > 1 => return Err(BLOCKED),
                Some(zones) => fixed.add(endpoint.origin, zones.only()),
                None => free.push(plan::Endpoint {
                    origin: endpoint.origin,
                    hint: only_zone(area, endpoint.stored),
                }),
            }
        }

        let floor = &area.zones.floor;
        let planner = Planner::new(weights, rules.threshold, floor, rules.keep, &free, &fixed);
        let best = planner.map_err(Reason::Shortfall)?.plan();
        let mut free_hints = best.ok_or(BLOCKED)?.into_iter();

        // The plan has hints only for the free endpoints, in their order.
        let hints = endpoints.iter().map(|endpoint| match endpoint.fixed {
            Some(fixed) => fixed,
            None => free_hints.next().into(),
        });
        Ok(hints.collect())
    }

    fn check(
        &self,
        area: &Area<'_>,
        hints: &Evaluation<'_>,
        port: Option<&str>,
    ) -> Result<(), Reason> {
        let Some(short) = hints.below_minimum(area.rules.threshold).next() else {
            return Ok(());
        };
        Err(Reason::PortBelowMinimum {
            port: port.unwrap_or_default().into(),
            zone: area.zones.name(short.zone),
            hinted: short.hinted,
            minimum: short.minimum,
        })
    }

    /// As in Kubernetes.
    fn separates_ports(&self) -> bool {
        false
    }
}

/// The zone that a stored hint serves, unless it names several. Zones without traffic do not count if
/// `topology-mode: Auto` requires their names.
fn only_zone(area: &Area<'_>, stored: &HintSet) -> Option<u16> {
    match stored {
        HintSet::One(zone) => area.zones.number(*zone),
        HintSet::Several(_) if area.rules.names_every_zone() => area.zones.zone_set(stored).only(),
        HintSet::Several(_) | HintSet::Empty => None,
    }
}
