//! What a decision reads: the Service's slices, ports, endpoints and zones, the traffic under their
//! hints, and the hints that Kubernetes would write.

pub mod callers;
pub mod dead_pods;
pub mod endpoint_set;
pub mod fallback;
pub mod ports;
pub mod same_zone;
pub mod siblings;
pub mod snapshot;
pub mod stored;
pub mod traffic;
pub(crate) mod zones;
