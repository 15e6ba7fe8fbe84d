//! Finds the ready pods without a zone. Kubernetes gives such a pod no hint, and kube-proxy then
//! ignores the hints of all others. So no forecast under Kubernetes' hints applies to the Service.

use std::collections::BTreeSet;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::EndpointRecord;
use zonewise_load::CachedService;

use super::NoForecast;

/// Fails if a ready pod has no zone.
pub(super) fn require_zones(service: &CachedService<'_>) -> Result<(), NoForecast> {
    let zoneless = service
        .endpoints()
        .filter(|it| it.is_ready() && it.zone.is_none());
    let places: BTreeSet<String> = zoneless.map(|it| place(service, it)).collect();
    if places.is_empty() {
        return Ok(());
    }
    Err(NoForecast::Zone(places.into_iter().collect()))
}

/// The cache has the names of only those nodes that add no capacity. Elsewhere, the pod's must do.
fn place(service: &CachedService<'_>, endpoint: &EndpointRecord) -> String {
    let capacity = &service.snapshot.capacity().capacity;
    let insufficient = capacity.insufficient.iter().map(|node| &node.name);
    let mut nodes = insufficient.chain(capacity.ignored.iter().map(|(name, _)| name));
    if let Some(node) = nodes.find(|name| Some(NameHash::of(name)) == endpoint.node) {
        return format!("node {node}");
    }
    match endpoint.pod.and_then(|pod| service.samples().of(pod)) {
        Some(sample) => format!("the node of {}", sample.pod),
        None => "an unknown node".into(),
    }
}
