//! The signs that a Service's traffic does not pass kube-proxy, and so follows no hints.

use std::collections::BTreeSet;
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
        if headless.is_empty() {
            return None;
        }
        let namespace = NameHash::of(split(key).0);
        let twins = state.pods().filter_map(|pod| {
            let names = headless.get(&(namespace, pod))?;
            names.iter().find(|name| ***name != *key)
        });
        twins.min().cloned()
    }

    /// Lists the Service `name` under each of its pods if it is headless. Returns whether other Services may have gained or
    /// lost a twin. While pods are replaced one by one, none does.
    pub(super) fn index_headless(
        &self,
        name: &Arc<str>,
        before: &ServiceState,
        after: &ServiceState,
    ) -> bool {
        let [before, after] = [before, after].map(ServiceState::pods_behind_dns);
        if before == after {
            return false;
        }
        let headless = self.tables.headless.pin();
        let namespace = NameHash::of(split(name).0);
        for pod in before.symmetric_difference(&after) {
            // The Service is in the pod's list exactly if it had that pod before.
            let key = (namespace, *pod);
            let mut names = headless.get(&key).cloned().unwrap_or_default();
            match names.binary_search(name) {
                Ok(index) => {
                    names.remove(index);
                }
                Err(index) => names.insert(index, name.clone()),
            }
            if names.is_empty() {
                headless.remove(&key);
            } else {
                names.shrink_to_fit();
                headless.insert(key, names);
            }
        }
        before.is_disjoint(&after)
    }
}

/// Identifies the pod behind an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Pod {
    Named(PodId),
    /// Pods on the host network share an address, so it counts only for an endpoint that names no pod.
    Unnamed(Address),
}

impl ServiceState {
    /// The pods of a headless Service. One that only exposes metrics says nothing about the clients.
    fn pods_behind_dns(&self) -> BTreeSet<Pod> {
        let service = self.service.as_ref();
        let is_headless = service.is_some_and(|it| it.hints_unused == Some(HintsUnused::Headless));
        if !is_headless || self.has_only_metrics() {
            return BTreeSet::new();
        }
        self.pods().collect()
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
