//! Gives a serving pod that is young, or has no counters, the average rate of its older peers.
//!
//! The peers are the ready pods of its Service. Of several Services, the smallest counts,
//! because a large one may span workloads. Without older peers, a pod keeps its own rate.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::summary::PodRate;
use crate::samples::source::{Cause, SourceError};
use zonewise_core::cluster::byte_rates::{Flow, PodFlows};
use zonewise_core::cluster::pod_id::PodId;
use zonewise_core::cluster::split;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::report::ServingPods;
use zonewise_core::words::short_list;

/// Before this many seconds, a pod's start outweighs its usual traffic: it fills its caches, and
/// waits for clients.
const SETTLED: f64 = 600.0;

/// Also warns of the Services that have only young pods.
pub(super) fn flows(
    cluster: &Cluster,
    serving: &ServingPods,
    mut rates: Vec<PodRate<'_>>,
) -> (PodFlows, Option<SourceError>) {
    // A pod can be listed beside an older one of the same name. The younger replaces it.
    rates.sort_by(|one, other| other.seconds.total_cmp(&one.seconds));
    let by_pod = rates.iter().map(|it| ((&*it.namespace, it.pod), it));
    let own: HashMap<(&str, PodId), &PodRate<'_>> = by_pod.collect();

    let mut flows = PodFlows::default();
    for rate in &rates {
        if serving.contains(&rate.namespace, rate.pod) {
            let pods = flows.serving.entry(rate.namespace.clone()).or_default();
            pods.insert(rate.pod, rate.flow);
        } else if rate.flow.only_reads() {
            flows.rest_readers += rate.flow;
        } else {
            flows.rest += rate.flow;
        }
    }

    let names = cluster.service_names();
    let with_pods = names.iter().map(|it| (it, pods_of(cluster, serving, it)));
    let mut services: Vec<_> = with_pods.collect();
    services.sort_by_key(|(_, pods)| pods.len());
    let mut decided = HashSet::new();
    let mut only_young = Vec::new();
    for (service, pods) in services {
        let namespace = split(service).0;
        let mut sum = Flow::default();
        let mut older = 0.0;
        let mut others = Vec::new();
        for pod in pods {
            match own.get(&(namespace, pod)) {
                Some(rate) if rate.seconds >= SETTLED => {
                    sum += rate.flow;
                    older += 1.0;
                }
                rate => {
                    // The first Service of a pod is its smallest.
                    if decided.insert((namespace, pod)) {
                        others.push((pod, rate));
                    }
                }
            }
        }
        if older > 0.0 {
            let averages = others.iter().map(|(pod, _)| (*pod, sum * (1.0 / older)));
            let pods = flows.serving.entry(namespace.into()).or_default();
            pods.extend(averages);
        } else if others.iter().any(|(_, rate)| rate.is_some()) {
            only_young.push(service);
        }
    }

    if only_young.is_empty() {
        return (flows, None);
    }
    let message = format!(
        "all pods of {} are under ten minutes old, so their start counts as usual traffic",
        short_list(&only_young)
    );
    let warning = SourceError::new(Cause::Partial, message, "run the command again later");
    (flows, Some(warning))
}

/// The serving pods of the Service `namespace/name` that have a network of their own.
fn pods_of(cluster: &Cluster, serving: &ServingPods, service: &str) -> BTreeSet<PodId> {
    let namespace = split(service).0;
    let state = cluster.service(service).unwrap_or_default();
    let endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
    let pods = endpoints.filter_map(|it| it.pod);
    pods.filter(|it| serving.contains(namespace, *it) && !serving.is_on_host(namespace, *it))
        .collect()
}
