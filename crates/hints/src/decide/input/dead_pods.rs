//! No zone borrows a pod that is probably dead.
//!
//! A node's CPU leaves the capacity as soon as it is NotReady. But Kubernetes marks only about ten pods a second as unready,
//! so those of a dark zone can look like spare capacity for a minute.
//!
//! A ready endpoint is called *dead* here if:
//!
//! - its node's Ready condition is `Unknown`;
//! - its node is NotReady in a zone that has no counted node left;
//! - its node is gone, and its zone has no Node at all, or Kubernetes has dropped its zone; or
//! - it is not `serving`, which Kubernetes writes under `publishNotReadyAddresses`.
//!
//! It is planned as if it were unready, and is hinted only for its own zone. If that is unknown, it
//! is hinted for a reserved name that no zone has. The other endpoints name every zone that has a
//! Ready node. Otherwise, a zone's clients would use all endpoints, or only the dead ones.
//!
//! Example: three zones have two pods each. If all nodes of zone c are `Unknown`, the hints stay `a a b b c c`. If a node
//! without these pods is left there, they become `a+c a+c b+c b+c c c`.
//!
//! Without hints, all zones would use the dead endpoints. So a Service keeps hints even if the other endpoints have no plan,
//! and these then share all traffic. For the same reason, each slice gets its part of the target without waiting for its
//! siblings.
//!
//! Dead endpoints count like any others while capacity is frozen, if no other endpoint is ready, if
//! an invalid `zonewise.dev/mode` keeps the hints, or if the safety net has stored no measurement for
//! the Service. If a deleted Node's zone has other Nodes, its pods can stay lent until Kubernetes removes
//! them.

use super::snapshot::Snapshot;
use crate::cluster::records::slice::{
    Address, EndpointRecord, HintSet, Manager, Readiness, SliceRecord,
};
use crate::decide::verdict::{Planned, Verdict};
use crate::planner::zone_set::ZoneSet;

/// The slices of one address type, of which some ready endpoints are dead and some are not.
pub struct DeadPods<'a> {
    snapshot: &'a Snapshot<'a>,
    slices: &'a [&'a SliceRecord],
}

impl<'a> DeadPods<'a> {
    /// `None` if the rule does not apply.
    pub fn among(snapshot: &'a Snapshot<'a>, slices: &'a [&'a SliceRecord]) -> Option<Self> {
        // During a freeze, the nodes have probably lost only their way to the API server.
        if snapshot.capacity().frozen {
            return None;
        }
        let pods = Self { snapshot, slices };
        if pods.dead().next().is_none() || pods.alive().next().is_none() {
            return None;
        }
        Some(pods)
    }

    /// Whether the hints of `slices` make clients depend on a dead endpoint.
    pub(in crate::decide) fn are_in_use(
        snapshot: &'a Snapshot<'a>,
        slices: &'a [&'a SliceRecord],
    ) -> bool {
        Self::among(snapshot, slices).is_some_and(|pods| pods.in_use().is_some())
    }

    pub fn dead(&self) -> impl Iterator<Item = &'a EndpointRecord> {
        self.ready().filter(|it| self.contains(it))
    }

    fn alive(&self) -> impl Iterator<Item = &'a EndpointRecord> {
        self.ready().filter(|it| !self.contains(it))
    }

    fn ready(&self) -> impl Iterator<Item = &'a EndpointRecord> {
        let routed = self.slices.iter().filter(|slice| !slice.ports.is_empty());
        routed.copied().flat_map(SliceRecord::ready)
    }

    #[inline]
    pub fn contains(&self, endpoint: &EndpointRecord) -> bool {
        self.zone_if_dead(endpoint).is_some()
    }

    /// The number of the only zone that a dead endpoint's hint may name.
    #[inline]
    fn zone_if_dead(&self, endpoint: &EndpointRecord) -> Option<u16> {
        let is_dead = endpoint.fails_probes() || self.has_lost_node(endpoint);
        if !endpoint.is_ready() || !is_dead {
            return None;
        }
        let capacity = self.snapshot.capacity();
        let zone = self.snapshot.zone_name_at(endpoint.location());
        let own = zone.and_then(|zone| capacity.hint_number(zone));
        own.or_else(|| capacity.nowhere())
    }

    /// An unknown Node in a zone that has others may just be new. It does not count, because
    /// replicas see a new Node at different times.
    #[inline]
    fn has_lost_node(&self, endpoint: &EndpointRecord) -> bool {
        let Some(node) = endpoint.node else {
            return false;
        };
        let capacity = self.snapshot.capacity();
        if capacity.facts.dead.contains(&node) {
            return true;
        }
        let may_be_gone = match endpoint.zone {
            Some(zone) => capacity.zones_without_nodes.contains(&zone),
            // Kubernetes copies the zone from the Node, so it found none either. Other managers
            // can name the Nodes of another cluster.
            None => self.is_written_by_kubernetes(),
        };
        // A Node whose zone label has changed or gone still runs its pods.
        may_be_gone
            && self.snapshot.cluster.zone_of_node(node).is_none()
            && !capacity.facts.unlabelled.contains(&node)
    }

    fn is_written_by_kubernetes(&self) -> bool {
        let mut slices = self.slices.iter();
        slices.all(|slice| slice.manager == Manager::EndpointSliceController)
    }

    /// Whether the endpoint is dead, and its hint names only its own zone or the reserved one.
    pub(super) fn is_confined(&self, endpoint: &EndpointRecord) -> bool {
        let HintSet::One(zone) = endpoint.hints else {
            return false;
        };
        let own = self.zone_if_dead(endpoint);
        own.is_some() && own == self.snapshot.capacity().hint_number(zone)
    }

    /// The slices as they will be once Kubernetes has marked the dead endpoints.
    pub(in crate::decide) fn marked(&self) -> Vec<SliceRecord> {
        let mut slices: Vec<SliceRecord> = self.slices.iter().copied().cloned().collect();
        for endpoint in slices.iter_mut().flat_map(|slice| &mut slice.endpoints) {
            if self.contains(endpoint) {
                endpoint.readiness = Readiness::Unready;
            }
        }
        slices
    }

    /// Turns what is `planned` for a [marked](Self::marked) slice into the hints of the `slice` itself.
    pub(in crate::decide) fn complete(&self, slice: &SliceRecord, planned: Planned) -> Planned {
        let capacity = self.snapshot.capacity();
        let ready_zones = &capacity.ready_zones;
        let has_hints = self.slices.iter().any(|slice| slice.has_zone_hints());
        let can_share = has_hints && (1..=ZoneSet::MAX).contains(&ready_zones.len());
        let mut hints = match planned {
            Ok(hints) => hints,
            Err(no_plan) if can_share && no_plan.verdict != Verdict::Kept => {
                vec![ready_zones.iter().copied().collect(); slice.endpoints.len()]
            }
            Err(no_plan) => return Err(no_plan),
        };

        // A plan names only zones with capacity, but clients can also run on a node of the control plane, for example.
        let is_uncounted = |zone: &&u16| usize::from(**zone) >= capacity.weights.len();
        for (endpoint, hint) in slice.endpoints.iter().zip(&mut hints) {
            if let Some(own) = self.zone_if_dead(endpoint) {
                *hint = ZoneSet::one(own);
            } else if !hint.is_empty() {
                for &zone in ready_zones.iter().filter(is_uncounted) {
                    hint.insert(zone);
                }
            }
        }
        Ok(hints)
    }

    /// A dead endpoint that the stored hints lend, or that a zone uses because no other endpoint names it.
    pub(in crate::decide) fn in_use(&self) -> Option<Address> {
        if let Some(lent) = self.dead().find(|it| !self.is_confined(it)) {
            return Some(lent.address);
        }
        if self.strands_a_zone() {
            return Some(self.dead().next()?.address);
        }
        None
    }

    /// Whether no live endpoint names a zone that still has nodes.
    pub(super) fn strands_a_zone(&self) -> bool {
        let hints = self.alive().map(|endpoint| &endpoint.hints);
        self.snapshot.capacity().unnamed_zone(hints).is_some()
    }
}
