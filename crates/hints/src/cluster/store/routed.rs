//! Selects the endpoints and the ports that say something about a Service's traffic.

use std::collections::BTreeSet;

use super::ServiceState;
use crate::cluster::records::slice::{EndpointRecord, PortKey};

/// The endpoints that kube-proxy uses while they are ready. A selector can also match pods that
/// lack the named port. Kubernetes lists those in a slice without ports, and they serve nothing.
pub fn routed_endpoints(state: &ServiceState) -> impl Iterator<Item = &EndpointRecord> {
    let routed = state.slices.iter().filter(|slice| !slice.ports.is_empty());
    routed.flat_map(|slice| &slice.endpoints)
}

/// The TCP ports that carry a Service's traffic, each with its number in the pods. Ports for
/// metrics count only if it has no others.
pub(crate) fn main_ports(state: &ServiceState) -> BTreeSet<(&PortKey, i64)> {
    let mut all = BTreeSet::new();
    for slice in state.slices.iter() {
        all.extend(slice.ports.iter().zip(slice.port_numbers.iter().copied()));
    }
    if !all.iter().all(|(port, _)| port.is_for_metrics()) {
        all.retain(|(port, _)| !port.is_for_metrics());
    }
    all.retain(|(port, _)| &*port.protocol == "TCP");
    all
}
