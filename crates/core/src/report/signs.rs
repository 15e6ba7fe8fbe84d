//! Collects what routes and pods show about a Service. Only commands read those objects.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use super::dry_run::DryRun;
use super::split;
use crate::cluster::name_hash::NameHash;
use crate::cluster::pod_id::PodId;
use crate::cluster::sampling::Sampling;
use crate::cluster::service_facts::ServiceFacts;
use crate::cluster::signs::{PodSign, ProxiedServices};
use crate::cluster::store::{Bypass, Cluster};

/// What routes and pods show about a Service. The cache has none of this.
#[derive(Debug, Clone, Default)]
pub(super) struct ServiceSigns {
    pub bypass: Option<Bypass>,
    /// Only a user of the library passes these beside the cache.
    pub facts: Option<Arc<ServiceFacts>>,
    /// One pod with a sign is enough, except for [`PodSign::NotAmbient`].
    pub pods: Vec<PodSign>,
}

/// The Services through which traffic may reach a pod without hints. The key has the namespace.
type BypassedPods = HashMap<(NameHash, PodId), Vec<Arc<str>>>;

#[derive(Debug, Default)]
pub(super) struct SignSources<'a> {
    proxied: Option<&'a ProxiedServices>,
    sampling: Option<&'a Sampling>,
    bypassed_pods: OnceLock<BypassedPods>,
}

impl<'a> SignSources<'a> {
    pub fn new(proxied: &'a ProxiedServices, sampling: Option<&'a Sampling>) -> Self {
        Self {
            proxied: Some(proxied),
            sampling,
            bypassed_pods: OnceLock::new(),
        }
    }

    pub fn of(&self, run: &DryRun<'_>) -> ServiceSigns {
        let endpoints = run.before.iter().flat_map(|slice| &slice.endpoints);
        let pods: Vec<PodId> = endpoints.filter_map(|it| it.pod).collect();
        let mut signs = ServiceSigns {
            bypass: self.route(run.service),
            facts: self.proxied.and_then(|it| it.facts(run.service)),
            pods: self.pod_signs(split(run.service).0, &pods),
        };
        if signs.bypass.is_none() {
            signs.bypass = self.twin(run, &pods).map(Bypass::Twin);
        }
        // A gate does not name its Service, so it counts only if no route or twin explains it.
        if signs.bypass.is_none() && signs.pods.contains(&PodSign::TargetGate) {
            signs.bypass = Some(Bypass::Route("TargetGroupBinding"));
        }
        signs
    }

    fn route(&self, service: &str) -> Option<Bypass> {
        let (namespace, name) = split(service);
        self.proxied?.bypass(namespace, name)
    }

    fn pod_signs(&self, namespace: &str, pods: &[PodId]) -> Vec<PodSign> {
        let Some(samples) = self.sampling.and_then(|it| it.samples.get(namespace)) else {
            return Vec::new();
        };
        let mut signs: Vec<PodSign> = pods.iter().flat_map(|pod| samples.signs(*pod)).collect();
        signs.sort_unstable();
        signs.dedup();
        let mut sampled = pods.iter().filter(|pod| samples.of(**pod).is_some());
        if sampled.any(|pod| samples.signs(*pod).all(|it| it != PodSign::NotAmbient)) {
            signs.retain(|it| *it != PodSign::NotAmbient);
        }
        signs
    }

    /// Another Service through which traffic may reach some of the `pods` without hints.
    fn twin(&self, run: &DryRun<'_>, pods: &[PodId]) -> Option<Arc<str>> {
        let all = self.bypassed_pods.get_or_init(|| self.index(run.cluster));
        let namespace = NameHash::of(split(run.service).0);
        let services = pods.iter().filter_map(|pod| all.get(&(namespace, *pod)));
        let mut services = services.flatten();
        services.find(|name| ***name != *run.service).cloned()
    }

    fn index(&self, cluster: &Cluster) -> BypassedPods {
        let mut all = BypassedPods::new();
        for name in cluster.service_names() {
            let state = cluster.service(&name).unwrap_or_default();
            let is_bypassed = match cluster.bypass(&name) {
                // Scrapes are little traffic, and each Service finds a headless twin by itself.
                None | Some(Bypass::MetricsPorts | Bypass::HeadlessTwin(_)) => {
                    self.route(&name).is_some() && !state.facts.follows_hints
                }
                Some(_) => true,
            };
            if !is_bypassed {
                continue;
            }
            let namespace = NameHash::of(split(&name).0);
            let endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
            for pod in endpoints.filter_map(|it| it.pod) {
                all.entry((namespace, pod)).or_default().push(name.clone());
            }
        }
        all
    }
}
