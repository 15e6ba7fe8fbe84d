//! The signs that a Service's traffic does not pass kube-proxy, and so follows no hints. They affect only reports.

use std::sync::Arc;

use super::{Cluster, ServiceState};
use crate::cluster::name_hash::NameHash;
use crate::cluster::pod_id::PodId;
use crate::cluster::service::HintsUnused;
use crate::cluster::slice::{Address, PortKey};
use crate::cluster::split;
use crate::cluster::wire::Metadata;

/// Why clients may reach the pods of a Service without its hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Bypass {
    /// A load balancer sends to the pods' addresses.
    PodTargets,
    /// The proxy of a route of this kind may send to the pods' addresses.
    Route(&'static str),
    /// `externalTrafficPolicy: Local`.
    ExternalLocal,
    /// `internalTrafficPolicy: Local`.
    InternalLocal,
    /// Every port is for metrics, which Prometheus scrapes pod by pod.
    MetricsPorts,
    /// This headless Service, a `namespace/name`, has some of the same pods.
    HeadlessTwin(Arc<str>),
}

impl Cluster {
    /// The first sign that applies to the Service `namespace/name`, in the order of the variants.
    pub(crate) fn bypass(&self, key: &str) -> Option<Bypass> {
        let state = self.service(key)?;
        let service = state.service.as_ref()?;
        let signs = [
            (state.has_pod_targets, Bypass::PodTargets),
            (service.policies.external_local, Bypass::ExternalLocal),
            (service.policies.internal_local, Bypass::InternalLocal),
            (state.has_only_metrics(), Bypass::MetricsPorts),
        ];
        let own = signs.into_iter().find_map(|(is, sign)| is.then_some(sign));
        own.or_else(|| self.headless_twin(key, &state).map(Bypass::HeadlessTwin))
    }

    fn headless_twin(&self, key: &str, state: &ServiceState) -> Option<Arc<str>> {
        let headless = self.headless.pin();
        let others = headless.get(&NameHash::of(split(key).0))?.iter();
        let pods = state.sorted_pods();
        let is_twin = |other: Arc<ServiceState>| other.has_any(&pods) && !other.has_only_metrics();
        let mut others = others.filter(|other| ***other != *key);
        others
            .find(|other| self.service(other).is_some_and(is_twin))
            .cloned()
    }

    /// Lists the Service `name` under its namespace if it is headless. Returns whether other Services may have gained or
    /// lost a twin. While pods are replaced one by one, none does.
    pub(super) fn index_headless(
        &self,
        name: &Arc<str>,
        before: &ServiceState,
        after: &ServiceState,
    ) -> bool {
        let is_headless = after.is_headless();
        if before.is_headless() == is_headless {
            return is_headless
                && (!after.has_any(&before.sorted_pods())
                    || before.has_only_metrics() != after.has_only_metrics());
        }
        let (headless, namespace) = (self.headless.pin(), NameHash::of(split(name).0));
        let mut names = headless.get(&namespace).cloned().unwrap_or_default();
        match names.binary_search(name) {
            Ok(index) => drop(names.remove(index)),
            Err(index) => names.insert(index, name.clone()),
        }
        if names.is_empty() {
            headless.remove(&namespace);
        } else {
            headless.insert(namespace, names);
        }
        true
    }
}

/// Pods on the host network share an address, so it counts only for an endpoint that names no pod.
type Pod = Result<PodId, Address>;

impl ServiceState {
    fn is_headless(&self) -> bool {
        let unused = self.service.as_ref().and_then(|it| it.hints_unused);
        unused == Some(HintsUnused::Headless)
    }

    fn pods(&self) -> impl Iterator<Item = Pod> {
        let endpoints = self.slices.iter().flat_map(|slice| &slice.endpoints);
        endpoints.map(|it| it.pod.ok_or(it.address))
    }

    pub(super) fn sorted_pods(&self) -> Vec<Pod> {
        let mut pods: Vec<Pod> = self.pods().collect();
        pods.sort_unstable();
        pods
    }

    pub(super) fn has_any(&self, sorted: &[Pod]) -> bool {
        self.pods().any(|pod| sorted.binary_search(&pod).is_ok())
    }

    fn has_only_metrics(&self) -> bool {
        let is_for_metrics = |port: &PortKey| {
            let mut words = port.name.split('-');
            words.any(|word| word.ends_with("metrics") || matches!(word, "prometheus" | "exporter"))
        };
        let ports = self.slices.iter().flat_map(|slice| slice.ports.iter());
        let mut ports = ports.peekable();
        ports.peek().is_some() && ports.all(is_for_metrics)
    }
}

/// Whether the annotations of a Service show a load balancer of AWS or GKE that targets its pods.
///
/// GKE sets `cloud.google.com/neg: {"ingress": true}` by default, so that alone shows nothing. `neg-status` lists the groups
/// that exist. The one for port 0 belongs to a passthrough load balancer, and has nodes.
pub(super) fn has_pod_targets(metadata: &Metadata<Box<str>>) -> bool {
    let value = |key| metadata.annotation(key).map(str::trim);
    value("service.beta.kubernetes.io/aws-load-balancer-nlb-target-type") == Some("ip")
        || value("service.beta.kubernetes.io/aws-load-balancer-type") == Some("nlb-ip")
        || value("alb.ingress.kubernetes.io/target-type") == Some("ip")
        || value("cloud.google.com/neg").is_some_and(|it| it.contains("exposed_ports"))
        || value("cloud.google.com/neg-status").is_some_and(|it| !it.contains(r#"{"0":"#))
}
