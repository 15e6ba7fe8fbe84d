//! Makes one decision for all slices of a Service.

use super::decision::Decision;
use super::slice::decide_stored;
use crate::cluster::records::slice::{AddressType, Manager, SliceRecord};
use crate::decide::input::ports;
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::snapshot::Snapshot;
use crate::settings::Settings;

/// The decision on all endpoints of one address type.
#[derive(Debug)]
pub struct ServiceDecision {
    /// The decision for a single slice that holds all the endpoints.
    pub decision: Decision,
    /// The number of ready endpoints.
    pub ready: usize,
}

/// Decides once for each address type of a Service (`namespace/name`), as if one slice held all its endpoints.
///
/// A Service without slices is treated as one empty slice. An address type is skipped if its ports have different
/// endpoints, because one decision can't describe every port.
pub fn decide_service(
    snapshot: &Snapshot<'_>,
    service: &str,
    settings: &Settings,
) -> Vec<ServiceDecision> {
    let slices = snapshot.slices().map(|slice| &**slice);
    // kube-proxy ignores a slice without ports. A malformed slice stays, because it prevents a decision for its siblings too.
    let included =
        slices.filter(|slice| !slice.ports.is_empty() || slice.malformed_field.is_some());
    let included = included.filter(|slice| !is_ignored(slice, settings));
    let included: Vec<&SliceRecord> = included.collect();

    // The joined slice replaces the cached ones, which must not count as its siblings.
    let empty = snapshot.with_slices(Vec::new());
    let decide_on = |slice: &SliceRecord| ServiceDecision {
        decision: decide_stored(&empty, Some(service), slice, settings),
        ready: slice.ready().count(),
    };
    if included.is_empty() {
        return vec![decide_on(&joined(AddressType::Ipv4, &[]))];
    }
    let types = [AddressType::Ipv4, AddressType::Ipv6];
    let of_type = |address_type: AddressType| -> Option<ServiceDecision> {
        let slices = included.iter().copied();
        let slices: Vec<_> = slices.filter(|s| s.address_type == address_type).collect();
        if slices.is_empty() || !ports::are_even(&slices) {
            return None;
        }
        Some(decide_on(&joined(address_type, &slices)))
    };
    types.into_iter().filter_map(of_type).collect()
}

/// Merges slices with the same ports into one.
pub fn joined(address_type: AddressType, slices: &[&SliceRecord]) -> SliceRecord {
    let endpoints = slices.iter().flat_map(|slice| slice.endpoints.iter());
    let mut joined = SliceRecord {
        endpoints: endpoints.cloned().collect(),
        malformed_field: slices.iter().find_map(|slice| slice.malformed_field),
        ..SliceRecord::empty(address_type)
    };
    // The safety net covers only the slices of Kubernetes' controller.
    if slices
        .iter()
        .all(|it| it.manager == Manager::EndpointSliceController)
    {
        joined.manager = Manager::EndpointSliceController;
    }
    if let Some(first) = slices.first() {
        joined.ports = first.ports.clone();
        joined.port_numbers = first.port_numbers.clone();
    }
    joined
}
