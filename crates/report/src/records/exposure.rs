//! How much the other zones depend on the endpoints of one zone: with the stored hints, and with the decided ones.
//!
//! Example: three equal zones, and pods 1/1/4. Zones a and b each borrow one pod of zone c, so half of their connections
//! fail if zone c does. Once zone c is isolated, their own pods carry twice the average load.

use serde::Serialize;
use zonewise_hints::cluster::metadata::annotations::ZONE_WEIGHTS;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::{Location, SliceRecord};
use zonewise_hints::decide::input::endpoint_set::{EndpointSet, Member};
use zonewise_hints::planner::kube_proxy::RoutedEndpoint;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::Keyword;

use super::category::Category;
use crate::input::survey::{Depth, Survey};
use crate::outages::dependence::Dependence;
use crate::trials::command::{annotate, arguments, weights_value};
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

const NO_ENDPOINT_ELSEWHERE: &str = "NoEndpointElsewhere";

/// What one zone means to a Service's endpoints of one address type.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Exposure {
    /// `namespace/name`.
    pub service: String,
    /// `IPv4` or `IPv6`.
    pub address_type: Keyword,
    /// Duplicates count once.
    pub ready_endpoints: usize,
    /// Those of them that are in the zone.
    pub ready_inside: usize,
    /// With the stored hints.
    pub now: Dependence,
    /// With the hints that zonewise would write.
    pub after: Dependence,
    /// The number of slices that change.
    pub writes: usize,
    /// Why other zones still use the zone afterwards; `None` if they do not.
    pub obstacle: Option<Obstacle>,
}

impl Exposure {
    /// Whether the Service fails with the zone.
    pub fn is_confined(&self) -> bool {
        self.ready_inside > 0 && self.ready_inside == self.ready_endpoints
    }

    /// Whether the writes keep other zones away from the Service's endpoints in the zone, at least in part. A slice can
    /// also change for a reason of its own, such as an opt-out.
    pub fn is_helped(&self) -> bool {
        if self.writes == 0 || self.ready_inside == 0 || self.is_confined() {
            return false;
        }
        // With this obstacle, the Service has hints, and only one of its ports or regions has no endpoint elsewhere.
        let obstacle = self.obstacle.as_ref();
        obstacle.is_none_or(|it| it.reason == NO_ENDPOINT_ELSEWHERE)
    }
}

/// Why hints do not keep other zones away from a zone.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Obstacle {
    /// `NoEndpointElsewhere`, `Observe`, `Excluded`, `DataPlane`, or the reason of the decision.
    pub reason: Keyword,
    /// The same in a few words.
    pub summary: Keyword,
}

/// Endpoints that serve only a zone in which their Service has none. They are idle if the zone's clients are gone.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Reservation {
    /// `namespace/name`.
    pub service: String,
    /// `IPv4` or `IPv6`.
    pub address_type: Keyword,
    /// Duplicates count once.
    pub ready_endpoints: usize,
    /// Those of them that are hinted only for the zone.
    pub reserved_endpoints: usize,
    /// The value of `zonewise.dev/zone-weights` that frees them: the present weights without the zone.
    pub zone_weights: String,
    /// The shell command that sets these weights.
    pub command: String,
    /// The one that restores the Service's own weights, or removes the annotation if it has none.
    pub undo_command: String,
}

impl Reservation {
    fn of(run: &DryRun<'_>, zone: &str) -> Option<Self> {
        // Other weights free the endpoints only if zonewise writes the hints.
        if run.overall.params.is_none() || run.overall.mode != Mode::Active {
            return None;
        }

        let hash = NameHash::of(zone);
        let (ready_endpoints, ready_inside) = count_ready(run, hash);
        let slices: Vec<&SliceRecord> = run.after.iter().map(|slice| &**slice).collect();
        let set = EndpointSet::gather_stored(&slices, run.snapshot);
        let is_reserved = |member: &&Member<'_>| member.record.hints.zones() == [hash];
        let reserved_endpoints = set.members().iter().filter(is_reserved).count();
        if ready_inside > 0 || reserved_endpoints == 0 {
            return None;
        }

        let zones = &run.snapshot.capacity().capacity.zones;
        let mut other_weights = Vec::new();
        for (other, weight) in zones.iter().zip(run.weights()) {
            if *other.name != *zone && weight > 0 {
                other_weights.push((&*other.name, weight));
            }
        }
        // No other zone sends traffic, so there are no weights to suggest.
        if other_weights.is_empty() {
            return None;
        }
        let zone_weights = weights_value(&other_weights);

        let set_to = |weights| annotate(run.service, &arguments(&[(ZONE_WEIGHTS, weights)]));
        let own = run
            .record()
            .and_then(|it| it.annotations.zone_weights.clone()?.ok());
        Some(Self {
            service: run.service.to_owned(),
            address_type: run.address_type.as_str().into(),
            ready_endpoints,
            reserved_endpoints,
            command: set_to(Some(zone_weights.clone())),
            undo_command: set_to(own.map(|it| it.to_string())),
            zone_weights,
        })
    }
}

impl Survey<'_> {
    /// One entry for each address type of the Service `namespace/name` whose decided hints reserve endpoints for `zone`.
    pub fn reservations(&self, service: &str, zone: &str) -> Vec<Reservation> {
        let all = self.by_address_type(service, |run| Reservation::of(run, zone));
        all.into_iter().flatten().collect()
    }

    /// One entry for each address type of the Service `namespace/name` that has ready endpoints in `zone`, or whose
    /// slices change. To preview an isolation, let the store assume it first.
    pub fn exposures(&self, service: &str, zone: &str) -> Vec<Exposure> {
        let all = self.by_address_type(service, |run| self.exposure(run, zone));
        all.into_iter().flatten().collect()
    }

    /// `None` if the Service has no ready endpoint in `zone` and none of its slices changes.
    fn exposure(&self, run: &DryRun<'_>, zone: &str) -> Option<Exposure> {
        // Traffic that stays on its node never enters another zone.
        let stays_on_node = matches!(run.overall.reason, Some(Reason::InternalTrafficPolicyLocal));
        if run.record().is_none() || stays_on_node {
            return None;
        }

        let zone = NameHash::of(zone);
        // Only mode Active writes the decided hints, and incomplete files allow no decision.
        let mut writes = 0;
        if run.overall.mode == Mode::Active && run.gap.is_none() {
            let pairs = run.before.iter().zip(&run.after);
            writes = pairs.filter(|(old, new)| old != new).count();
        }
        let (ready_endpoints, ready_inside) = count_ready(run, zone);
        if ready_inside == 0 && writes == 0 {
            return None;
        }

        let number = run.snapshot.capacity().zone_number(zone).map(usize::from);
        // A zone without capacity has no number, and so matches the endpoints of all such zones. The count rules that
        // out if the zone itself has none.
        let is_inside = |endpoint: &RoutedEndpoint| ready_inside > 0 && endpoint.zone == number;
        let now = Dependence::of(run, &ServiceFigures::now(run), number, is_inside);
        let after = match writes {
            0 => now.clone(),
            _ => Dependence::of(run, &ServiceFigures::after(run), number, is_inside),
        };
        let obstacle = if after.borrowers.is_empty() {
            None
        } else {
            Some(self.obstacle(run, ready_inside == ready_endpoints))
        };
        Some(Exposure {
            service: run.service.to_owned(),
            address_type: run.address_type.as_str().into(),
            ready_endpoints,
            ready_inside,
            obstacle,
            now,
            after,
            writes,
        })
    }

    /// Why other zones still use the zone under the decided hints. `has_all_inside` if every ready endpoint is in it.
    fn obstacle(&self, run: &DryRun<'_>, has_all_inside: bool) -> Obstacle {
        let obstacle = |reason: &'static str, summary: &'static str| Obstacle {
            reason: reason.into(),
            summary: summary.into(),
        };
        let row = self.analyze(run, Depth::Decisions).row;
        match (row.category, &row.reason) {
            _ if has_all_inside => obstacle(NO_ENDPOINT_ELSEWHERE, "no endpoint in another zone"),
            _ if run.has_ignored_hints() && row.opt_in.is_some() => {
                obstacle("DataPlane", "the data plane ignores the hints")
            }
            (Category::Excluded, _) => obstacle("Excluded", row.category.label()),
            _ if row.opt_in.is_some() && row.mode == Mode::Observe => {
                obstacle("Observe", "mode Observe")
            }
            (
                Category::NotOptedIn | Category::Skipped | Category::LeftToKubernetes,
                Some(reason),
            ) => Obstacle {
                reason: reason.clone(),
                summary: row.category.label().into(),
            },
            (category, Some(reason)) => Obstacle {
                reason: reason.clone(),
                summary: format!("{}: {reason}", category.label()).into(),
            },
            // The Service gets hints, so the remaining cause is a port or a region with no endpoint in another zone.
            (_, None) => obstacle(
                NO_ENDPOINT_ELSEWHERE,
                "no endpoint in another zone for one port or region",
            ),
        }
    }
}

/// Counts all ready endpoints, and those in `zone`.
fn count_ready(run: &DryRun<'_>, zone: NameHash) -> (usize, usize) {
    let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
    let set = EndpointSet::gather_stored(&slices, run.snapshot);
    let is_inside = |member: &&Member<'_>| match member.record.location() {
        Location::Zone(located) => located == zone,
        Location::Node(node) => run.cluster.zone_of_node(node) == Some(zone),
        Location::Unknown => false,
    };
    let members = set.members();
    (members.len(), members.iter().filter(is_inside).count())
}
