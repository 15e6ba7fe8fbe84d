//! The signs that a Service's traffic does not pass kube-proxy, and so follows no hints.

use std::sync::Arc;

use super::{Cluster, ServiceState};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::records::service::HintsUnused;
use crate::cluster::records::slice::{Address, PortKey};
use crate::cluster::split;

/// Why clients may reach the pods of a Service without its hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Bypass {
    /// A load balancer sends to the pods' addresses.
    PodTargets,
    /// The proxy of this route, such as "the Ingress shop/site", may send to the pods' addresses.
    Route(Arc<str>),
    /// It is the private Service of a Knative revision.
    Knative,
    /// `externalTrafficPolicy: Local`.
    ExternalLocal,
    /// `internalTrafficPolicy: Local`.
    InternalLocal,
    /// Every port is for metrics or administration, whose clients usually pick their pods.
    MetricsPorts,
    /// This headless Service, a `namespace/name`, has some of the same pods.
    HeadlessTwin(Arc<str>),
    /// Traffic may reach some of the same pods without hints through this other Service.
    Twin(Arc<str>),
}

impl Bypass {
    /// Whether the Service's owner can overrule it.
    pub fn is_guess(&self) -> bool {
        matches!(
            self,
            Self::Route(_) | Self::MetricsPorts | Self::HeadlessTwin(_) | Self::Twin(_)
        )
    }
}

impl Cluster {
    /// The first sign in the cache that applies to the Service `namespace/name`, in the order of
    /// the variants. So a guess never hides a fact.
    pub fn bypass(&self, key: &str) -> Option<Bypass> {
        let state = self.service(key)?;
        let service = state.service.as_ref()?;
        if state.facts.has_pod_targets {
            Some(Bypass::PodTargets)
        } else if self.is_private_to_knative(key) {
            Some(Bypass::Knative)
        } else if service.policies.external_local {
            Some(Bypass::ExternalLocal)
        } else if service.policies.internal_local {
            Some(Bypass::InternalLocal)
        } else if state.facts.follows_hints {
            // The remaining signs are guesses.
            None
        } else if state.has_only_metrics() {
            Some(Bypass::MetricsPorts)
        } else {
            self.headless_twin(key, &state).map(Bypass::HeadlessTwin)
        }
    }

    /// Knative reads the pods' addresses from such a Service. Requests go through another one, or through its activator.
    fn is_private_to_knative(&self, key: &str) -> bool {
        const SERVICE_TYPE: &str = "networking.internal.knative.dev/serviceType";
        let all = self.tables.service_labels.pin();
        let labels = all.get(&NameHash::of(key));
        labels.is_some_and(|labels| labels.has(SERVICE_TYPE, Some(&["Private".to_owned()])))
    }

    /// The first headless Service in the same namespace that shares a pod. Clients can reach the pods through its DNS name.
    fn headless_twin(&self, key: &str, state: &ServiceState) -> Option<Arc<str>> {
        let headless = self.tables.headless.pin();
        let candidates = headless.get(&NameHash::of(split(key).0))?;
        let pods = state.sorted_pods();
        for name in candidates {
            // A headless Service that only exposes metrics says nothing about the clients.
            if **name != *key
                && let Some(other) = self.service(name)
                && other.has_any(&pods)
                && !other.has_only_metrics()
            {
                return Some(name.clone());
            }
        }
        None
    }

    /// Lists the Service `name` under its namespace if it is headless. Returns whether other Services may have gained or
    /// lost a twin. While pods are replaced one by one, none does.
    pub(super) fn index_headless(
        &self,
        name: &Arc<str>,
        before: &ServiceState,
        after: &ServiceState,
    ) -> bool {
        if !before.is_headless() && !after.is_headless() {
            return false;
        }
        if before.is_headless() && after.is_headless() {
            let keeps_a_pod = after.has_any(&before.sorted_pods());
            return !keeps_a_pod || before.has_only_metrics() != after.has_only_metrics();
        }

        // The Service became headless or stopped being so. It is in the list exactly if it was headless before.
        let headless = self.tables.headless.pin();
        let namespace = NameHash::of(split(name).0);
        let mut names = headless.get(&namespace).cloned().unwrap_or_default();
        match names.binary_search(name) {
            Ok(index) => {
                names.remove(index);
            }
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

/// Identifies the pod behind an endpoint.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pod {
    Named(PodId),
    /// Pods on the host network share an address, so it counts only for an endpoint that names no pod.
    Unnamed(Address),
}

impl ServiceState {
    fn is_headless(&self) -> bool {
        let service = self.service.as_ref();
        service.is_some_and(|service| service.hints_unused == Some(HintsUnused::Headless))
    }

    fn pods(&self) -> impl Iterator<Item = Pod> {
        let endpoints = self.slices.iter().flat_map(|slice| &slice.endpoints);
        endpoints.map(|endpoint| match endpoint.pod {
            Some(pod) => Pod::Named(pod),
            None => Pod::Unnamed(endpoint.address),
        })
    }

    pub(super) fn sorted_pods(&self) -> Vec<Pod> {
        let mut pods: Vec<Pod> = self.pods().collect();
        pods.sort_unstable();
        pods
    }

    pub(super) fn has_any(&self, sorted: &[Pod]) -> bool {
        self.pods().any(|pod| sorted.binary_search(&pod).is_ok())
    }

    /// Whether the Service has ports, and each is for metrics or administration.
    fn has_only_metrics(&self) -> bool {
        let ports = self.slices.iter().flat_map(|slice| slice.ports.iter());
        let mut ports = ports.peekable();
        ports.peek().is_some() && ports.all(PortKey::is_for_metrics)
    }
}
