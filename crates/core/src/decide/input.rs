//! What a decision reads: the Service's slices, ports, endpoints and zones, the traffic under their
//! hints, and the hints that Kubernetes would write.

#[doc(hidden)]
pub mod callers;
pub(crate) mod dead_pods;
#[doc(hidden)]
pub mod endpoint_set;
pub(crate) mod fallback;
#[doc(hidden)]
pub mod ports;
pub(crate) mod same_zone;
pub(crate) mod siblings;
pub(crate) mod snapshot;
pub mod stored;
#[doc(hidden)]
pub mod traffic;
#[doc(hidden)]
pub mod zones;
