//! Endpoints for slices written by hand.

use k8s_openapi::api::discovery::v1::Endpoint;
use serde_json::json;

use super::builders::{Build as _, endpoint, hints};
use super::objects::{ZONES, from_json};

/// A ready endpoint in a zone.
#[must_use]
pub fn ready(address: &str, zone: &str) -> Endpoint {
    from_json(endpoint(address).in_zone(zone).ready(true))
}

/// `counts` ready endpoints per zone, with addresses `{network}.1`, `{network}.2`, …
#[must_use]
pub fn spread(network: &str, counts: [usize; 3]) -> Vec<Endpoint> {
    let zones = ZONES
        .iter()
        .zip(counts)
        .flat_map(|(zone, count)| std::iter::repeat_n(*zone, count));
    zones
        .enumerate()
        .map(|(i, zone)| ready(&format!("{network}.{}", i + 1), zone))
        .collect()
}

/// Nine endpoints, split 4/4/1. With three equal zones, each zone must get 3.
#[must_use]
pub fn uneven() -> Vec<Endpoint> {
    spread("10.9.0", [4, 4, 1])
}

/// Gives each endpoint a pod, because an inherited Overlap skips machines.
#[must_use]
pub fn of_pods(mut endpoints: Vec<Endpoint>) -> Vec<Endpoint> {
    for (number, endpoint) in endpoints.iter_mut().enumerate() {
        endpoint.target_ref =
            from_json(json!({"kind": "Pod", "name": format!("by-hand-{number}")}));
    }
    endpoints
}

/// The methods of [`super::builders::Build`], for typed endpoints.
pub trait With {
    #[must_use]
    fn unready(self) -> Self;
    /// Terminating and not ready.
    #[must_use]
    fn terminating(self) -> Self;
    #[must_use]
    fn hinted(self, zone: &str) -> Self;
    /// Replaces all hints with one zone hint, or removes them.
    #[must_use]
    fn hinted_only(self, zone: Option<&str>) -> Self;
    /// Sets a node hint and keeps the zone hint.
    #[must_use]
    fn hinted_for_node(self, node: &str) -> Self;
}

impl With for Endpoint {
    fn unready(self) -> Self {
        from_json(json!(self).ready(false))
    }

    fn terminating(self) -> Self {
        from_json(json!(self).ready(false).terminating(true))
    }

    fn hinted(self, zone: &str) -> Self {
        self.hinted_only(Some(zone))
    }

    fn hinted_only(self, zone: Option<&str>) -> Self {
        from_json(json!(self).with("/hints", zone.map(|zone| hints([zone]))))
    }

    fn hinted_for_node(self, node: &str) -> Self {
        from_json(json!(self).hinted_for_nodes([node]))
    }
}
