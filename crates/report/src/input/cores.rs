//! Divides the CPU of the pods among their Services. Without bytes, it stands for their traffic.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use zonewise_hints::cluster::by_namespace;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::store::{Bypass, Cluster};
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::planner::counts::ratio;

/// By `namespace/name`. A Service is missing if hints don't apply to it, or if none of its ready
/// pods has a sample.
pub type ServiceCores = HashMap<Arc<str>, f64>;

/// [`service_cores`] for every namespace of the `sampling`.
pub fn sampled_cores(cluster: &Cluster, sampling: &Sampling) -> ServiceCores {
    let mut all = ServiceCores::new();
    let names = cluster.service_names();
    for (namespace, services) in by_namespace(&names) {
        if let Some(samples) = sampling.samples.get(namespace) {
            all.extend(service_cores(cluster, services, samples));
        }
    }
    all
}

/// `services` has all Services of the namespace of the `samples`. Those with the same pod divide
/// its CPU evenly, but one with only metrics ports takes no part from the others.
pub fn service_cores(cluster: &Cluster, services: &[Arc<str>], samples: &Samples) -> ServiceCores {
    if !samples.is_cpu() {
        return ServiceCores::new();
    }
    let mut pods_of = Vec::new();
    for name in services {
        let pods = sampled_pods(cluster, name, samples);
        if !pods.is_empty() {
            let is_for_metrics = cluster.bypass(name) == Some(Bypass::MetricsPorts);
            pods_of.push((name, pods, is_for_metrics));
        }
    }

    let mut owners: HashMap<(PodId, bool), u64> = HashMap::new();
    for (_, pods, is_for_metrics) in &pods_of {
        for pod in pods {
            *owners.entry((*pod, *is_for_metrics)).or_default() += 1;
        }
    }

    let mut all = ServiceCores::new();
    for (name, pods, is_for_metrics) in pods_of {
        let mut cores = 0.0;
        for pod in pods {
            let serves_another = is_for_metrics && owners.contains_key(&(pod, false));
            if !serves_another && let Some(sample) = samples.possible(pod) {
                cores += sample.load * ratio(1, owners[&(pod, is_for_metrics)]);
            }
        }
        // Millionths hide the rounding errors of the sum.
        all.insert(name.clone(), (cores * 1e6).round() / 1e6);
    }
    all
}

fn sampled_pods(cluster: &Cluster, name: &str, samples: &Samples) -> BTreeSet<PodId> {
    let state = cluster.service(name).unwrap_or_default();
    let record = state.service.as_ref();
    if record.is_none_or(|it| it.hints_unused.is_some()) {
        return BTreeSet::new();
    }
    let ready = routed_endpoints(&state).filter(|it| it.is_ready());
    let pods = ready.filter_map(|it| it.pod);
    pods.filter(|it| samples.possible(*it).is_some()).collect()
}
