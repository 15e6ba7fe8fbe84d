//! The pods of each Service that should have counters.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_report::ServingPods;

/// A Service as `namespace/name`, and its serving pods that have a network of their own.
pub(crate) type ServicePods = (Arc<str>, BTreeSet<PodId>);

/// The smallest Service comes first, because a large one may span workloads.
pub(crate) fn all(cluster: &Cluster, serving: &ServingPods) -> Vec<ServicePods> {
    let mut services = Vec::new();
    for name in cluster.service_names() {
        let namespace = split(&name).0;
        let state = cluster.service(&name).unwrap_or_default();
        let endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
        let mut pods: BTreeSet<PodId> = endpoints.filter_map(|it| it.pod).collect();
        pods.retain(|it| serving.contains(namespace, *it) && !serving.is_on_host(namespace, *it));
        services.push((name, pods));
    }
    services.sort_by_key(|(_, pods)| pods.len());
    services
}

/// The names of the `services` of which no pod has counters. Of several that have the same pods,
/// only the first counts.
pub(crate) fn without_counters(
    services: &[ServicePods],
    has_counters: impl Fn(&str, PodId) -> bool,
) -> BTreeSet<String> {
    let mut seen = HashSet::new();
    let mut names = BTreeSet::new();
    for (service, pods) in services {
        let namespace = split(service).0;
        if pods.iter().any(|pod| has_counters(namespace, *pod)) {
            continue;
        }
        let known = seen.len();
        seen.extend(pods.iter().map(|pod| (namespace, *pod)));
        if seen.len() > known {
            names.insert(service.to_string());
        }
    }
    names
}
