//! The hints that Kubernetes writes for `PreferSameZone`, and how to tell others from them.

use crate::cluster::records::slice::{EndpointRecord, HintSet, Manager, SliceRecord};

/// Whether a hint names a zone other than the endpoint's own. For a `trafficDistribution`, the EndpointSlice controller
/// writes no such hint (k8s.io/endpointslice/trafficdist).
pub fn is_hinted_elsewhere(endpoint: &EndpointRecord) -> bool {
    let mut zones = endpoint.hints.zones().iter();
    zones.any(|zone| endpoint.zone != Some(*zone))
}

/// Whether a ready endpoint of the slice serves another zone than its own.
pub fn lends(slice: &SliceRecord) -> bool {
    let mut endpoints = slice.endpoints.iter();
    endpoints.any(|it| it.is_ready() && is_hinted_elsewhere(it))
}

/// The slice once stale hints are removed: Kubernetes then hints each ready endpoint for its own zone.
pub fn with_kubernetes_hints(slice: &SliceRecord) -> SliceRecord {
    SliceRecord {
        node_hints: None,
        ..slice.with_zone_hints(|_, endpoint| match endpoint.zone {
            Some(zone) if endpoint.is_ready() => HintSet::One(zone),
            _ => HintSet::Empty,
        })
    }
}

/// Whether the slice belongs to the EndpointSlice controller and has exactly the hints that the controller writes for
/// `PreferSameZone`.
///
/// The controller hints each ready endpoint for its own zone. It keeps the hint when an endpoint stops being ready.
pub fn has_kubernetes_hints(slice: &SliceRecord) -> bool {
    let is_own_zone = |endpoint: &EndpointRecord| match (&endpoint.hints, endpoint.zone) {
        (HintSet::One(zone), Some(own)) => *zone == own,
        (HintSet::Empty, _) => !endpoint.is_ready(),
        _ => false,
    };
    slice.manager == Manager::EndpointSliceController
        && slice.node_hints.is_none()
        && slice.endpoints.iter().all(is_own_zone)
}
