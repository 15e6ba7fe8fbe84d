//! Selects the endpoints whose load says something about a Service.

use super::ServiceState;
use crate::cluster::records::slice::EndpointRecord;

/// The endpoints that kube-proxy uses while they are ready. A selector can also match pods that
/// lack the named port. Kubernetes lists those in a slice without ports, and they serve nothing.
pub fn routed_endpoints(state: &ServiceState) -> impl Iterator<Item = &EndpointRecord> {
    let routed = state.slices.iter().filter(|slice| !slice.ports.is_empty());
    routed.flat_map(|slice| &slice.endpoints)
}
