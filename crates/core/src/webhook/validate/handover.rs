//! Warns about a write that ends zonewise's hints, and so hands a Service to those of Kubernetes. It never denies one.
//!
//! Both versions are judged under the new switch of the safety net. So a move from an opt-in to the
//! net gets no warning, and neither does an exclusion, which asks for Kubernetes' hints.

use super::Fault;
use crate::cluster::cpu_annotations::CpuAnnotations;
use crate::cluster::namespace::NamespaceRecord;
use crate::cluster::service::ServiceRecord;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::fallback::Fallback;
use crate::decide::policy::NetSwitch;
use crate::settings::{Mode, Settings};
use crate::words;

/// For a write that changes the Service `name` from `old` to `new`.
pub(super) fn of_service(
    name: &str,
    [new, old]: [&ServiceRecord; 2],
    namespace: Option<&NamespaceRecord>,
    switch: NetSwitch,
    settings: &Settings,
) -> Option<Fault> {
    // A Service that keeps `topology-mode: Auto` stays opted in, so only the field can take over.
    new.traffic_distribution?;
    if new.hints_unused.is_some()
        || !is_managed(name, old, namespace, switch, settings)
        || is_managed(name, new, namespace, switch, settings)
    {
        return None;
    }
    Some(fault(
        "Kubernetes now hints this Service without a ceiling; for no hints, remove spec.trafficDistribution"
            .to_owned(),
    ))
}

/// For a write that changes the Namespace `name` from `old` to `new`. `cpu` belongs to `new`.
pub(super) fn of_namespace(
    name: &str,
    [new, old]: [&NamespaceRecord; 2],
    cpu: &CpuAnnotations,
    cluster: &Cluster,
    settings: &Settings,
) -> Option<Fault> {
    // Most writes change none of zonewise's annotations, and need no pass over the Services.
    if new == old {
        return None;
    }
    let flag = cluster.options().safety_net;
    let mut handed_over = Vec::new();
    for key in cluster.service_names() {
        if split(&key).0 == name
            && let Some(state) = cluster.service(&key)
            && let Some(service) = &state.service
            && Fallback::of(service).is_some()
            && let switch = NetSwitch::read(state.cpu.as_deref(), Some(cpu), flag)
            && is_managed(&key, service, Some(old), switch, settings)
            && !is_managed(&key, service, Some(new), switch, settings)
        {
            handed_over.push(split(&key).1.to_owned());
        }
    }
    if handed_over.is_empty() {
        return None;
    }
    let count = words::count(handed_over.len(), "Service");
    let names = words::short_list(&handed_over);
    Some(fault(format!(
        "Kubernetes now hints {count} without a ceiling, by trafficDistribution or Auto: {names}"
    )))
}

/// Whether zonewise writes the hints of the Service.
fn is_managed(
    name: &str,
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    switch: NetSwitch,
    settings: &Settings,
) -> bool {
    let policy = switch.policy(name, service, namespace, settings);
    policy.source.is_some() && policy.mode == Mode::Active
}

fn fault(sentence: String) -> Fault {
    Fault {
        reason: "HandedToKubernetes",
        sentence,
        is_new: false,
    }
}
