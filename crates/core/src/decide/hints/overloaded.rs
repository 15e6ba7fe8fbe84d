//! Checks whether existing hints overload an endpoint.

use std::sync::Arc;

use super::PlanInput;
use crate::cluster::slice::HintSet;
use crate::planner::allocation::Threshold;
use crate::planner::evaluation::Evaluation;
use crate::planner::reason::{Overload, percent};
use crate::planner::zone_set::ZoneSet;
use crate::words;

/// Describes hints that load an endpoint above the ceiling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overloaded {
    /// The affected port, if ports have different endpoints.
    pub port: Option<Box<str>>,
    /// The busiest endpoint's load above the average.
    pub worst_overload: Overload,
    /// The allowed overload.
    pub threshold: Threshold,
    /// A zone with too few endpoints; `None` if several zones together cause the overload.
    pub short: Option<ShortZone>,
}

/// A zone with too few hinted endpoints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShortZone {
    /// The zone name.
    pub zone: Arc<str>,
    /// The number of endpoints hinted for the zone.
    pub hinted: u32,
    /// The number of endpoints that the zone needs.
    pub minimum: u32,
    /// The number of ready endpoints in all zones.
    pub endpoints: u32,
}

impl Overloaded {
    /// One sentence, without its full stop.
    pub fn message(&self) -> String {
        let port = words::behind_port(self.port.as_deref());
        let load = format!(
            "an endpoint{port} would carry {} above the average ({} is allowed)",
            self.worst_overload.percent(),
            percent(self.threshold)
        );
        let Some(short) = &self.short else {
            return load;
        };
        let endpoints = words::count(short.endpoints as usize, "endpoint");
        format!(
            "{load}: {} has {} of {endpoints} and needs {}",
            short.zone, short.hinted, short.minimum
        )
    }
}

impl PlanInput<'_> {
    /// Finds the first port of the request's slice on which the current hints overload an endpoint.
    pub(super) fn overloaded(&self) -> Option<Overloaded> {
        if self.slices.first()?.ports.is_empty() {
            return None;
        }
        let members = self.set.members().iter();
        let hints: Vec<ZoneSet> = members
            .map(|m| self.zones.zone_set(&m.record.hints))
            .collect();
        let mut behind = self.backends_by_port(self.own_ports());
        behind.find_map(|(port, backends)| {
            let members = backends.iter().map(|backend| backend.member);
            let is_unhinted =
                |member: usize| self.set.members()[member].record.hints == HintSet::Empty;
            // kube-proxy ignores all hints on a port if one endpoint has none.
            if members.clone().any(is_unhinted) {
                return None;
            }
            let evaluation = self.evaluate(members, &hints);
            let threshold = self.rules.threshold;
            (!evaluation.meets(threshold)).then(|| Overloaded {
                port: port.map(|port| port.name().into()),
                worst_overload: Overload::of(evaluation.worst_overload()),
                threshold,
                // A zone's minimum endpoint count assumes a single region.
                short: self
                    .short_zone(&evaluation)
                    .filter(|_| !evaluation.separates_regions()),
            })
        })
    }

    fn short_zone(&self, evaluation: &Evaluation<'_>) -> Option<ShortZone> {
        let mut below = evaluation.below_minimum(self.rules.threshold);
        // Skip zones without hinted endpoints: kube-proxy spreads their traffic over all endpoints.
        let short = below.find(|zone| zone.hinted > 0)?;
        Some(ShortZone {
            zone: self.zones.name(short.zone),
            hinted: short.hinted,
            minimum: short.minimum,
            endpoints: evaluation.endpoints(),
        })
    }
}
