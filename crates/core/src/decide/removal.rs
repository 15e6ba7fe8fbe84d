//! Rules for removing hints outside of planning: after an opt-in ends, and in `zonewise strip`.

use super::decision::{Action, Decision};
use super::policy::OptInSource;
use crate::cluster::service::{ServiceRecord, TrafficDistribution};
use crate::cluster::slice::{EndpointRecord, HintSet, Manager, Place, SliceRecord};
use crate::planner::reason::Reason;

/// Converts an `Untouched` decision to `Strip` if the slice still has hints from an earlier opt-in.
///
/// Where Kubernetes hints the Service, hints that it never writes go: it replaces them only when something else changes, and
/// writes its own as soon as they are removed. Where nothing is asked for any more, hints go if the slice is `left_behind`: it had
/// them while the Service was opted in.
pub fn of_outlived(
    service: Option<&ServiceRecord>,
    decision: &Decision,
    slice: &SliceRecord,
    left_behind: bool,
) -> Option<Decision> {
    let (Action::Leave, Some(reason)) = (&decision.action, &decision.reason) else {
        return None;
    };
    let distribution = service.and_then(|service| service.traffic_distribution);
    let outlives = match reason {
        Reason::NotOptedIn => left_behind && slice.endpoints.iter().any(is_hinted),
        Reason::LeftToKubernetes | Reason::OptedOut => {
            distribution == Some(TrafficDistribution::SameZone)
                && slice.manager == Manager::EndpointSliceController
                && slice.endpoints.iter().any(is_hinted_elsewhere)
        }
        _ => false,
    };
    outlives.then(|| Decision::bare(reason.clone()))
}

fn is_hinted(endpoint: &EndpointRecord) -> bool {
    !endpoint.hints.zones().is_empty()
}

/// The EndpointSlice controller hints an endpoint only for its own zone (k8s.io/endpointslice/trafficdist).
fn is_hinted_elsewhere(endpoint: &EndpointRecord) -> bool {
    let mut zones = endpoint.hints.zones().iter();
    zones.any(|zone| endpoint.place != Place::Zone(*zone))
}

/// What `zonewise strip` does with the hints of a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strip {
    /// Leave them: the Service is not opted in.
    NotOurs,
    /// Leave them: Kubernetes would write them again.
    Kubernetes,
    /// Remove them.
    Remove,
}

impl Strip {
    /// The rule, given what opts the Service in and whether hints are [as Kubernetes writes them](is_as_kubernetes_writes).
    pub fn of(source: Option<OptInSource>, is_as_kubernetes_writes: bool) -> Self {
        match source {
            None => Self::NotOurs,
            Some(OptInSource::TrafficDistribution) if is_as_kubernetes_writes => Self::Kubernetes,
            Some(_) => Self::Remove,
        }
    }
}

/// Whether the EndpointSlice controller manages the slice, and its hints are those that it gives for `PreferSameZone`: the own
/// zone of each ready endpoint, and nothing else. It leaves the hint of an endpoint that is no longer ready.
pub fn is_as_kubernetes_writes(slice: &SliceRecord) -> bool {
    let is_own_zone = |endpoint: &EndpointRecord| match (&endpoint.hints, endpoint.place) {
        (HintSet::One(zone), Place::Zone(own)) => *zone == own,
        (HintSet::Empty, _) => !endpoint.ready,
        _ => false,
    };
    slice.manager == Manager::EndpointSliceController
        && !slice.has_node_hints
        && slice.endpoints.iter().all(is_own_zone)
}
