//! Collects what routes and pods show about a Service. Only commands read those objects.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Bypass, Cluster};
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::cluster::usage::sampling::Sampling;

/// What routes and pods show about a Service. The cache has none of this.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServiceSigns {
    pub bypass: Option<Bypass>,
    /// One pod with a sign is enough, except for [`PodSign::NotAmbient`].
    pub pods: Vec<PodSign>,
}

/// A Service through which traffic may reach its pods without hints.
#[derive(Debug, Clone)]
struct Entrance {
    service: Arc<str>,
    /// Whether its owner has overruled that guess.
    is_overruled: bool,
}

/// The key has the pod's namespace.
type BypassedPods = HashMap<(NameHash, PodId), Vec<Entrance>>;

#[derive(Debug, Default)]
pub(crate) struct SignSources<'a> {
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

    pub fn of(
        &self,
        cluster: &Cluster,
        service: &str,
        slices: &[Arc<SliceRecord>],
    ) -> ServiceSigns {
        let endpoints = slices.iter().flat_map(|slice| &slice.endpoints);
        let pods: Vec<PodId> = endpoints.filter_map(|it| it.pod).collect();
        let mut signs = ServiceSigns {
            bypass: self.route(service),
            pods: self.pod_signs(split(service).0, &pods),
        };
        if signs.bypass.is_some() {
            return signs;
        }
        let twins = self.twins(cluster, service, &pods);
        if let Some(twin) = twins.iter().find(|it| !it.is_overruled) {
            signs.bypass = Some(Bypass::Twin(twin.service.clone()));
        } else if twins.is_empty() && signs.pods.contains(&PodSign::TargetGate) {
            // A gate does not name its Service, so it counts only if no route explains it.
            signs.bypass = Some(Bypass::Route("TargetGroupBinding"));
        }
        signs
    }

    fn route(&self, service: &str) -> Option<Bypass> {
        let (namespace, name) = split(service);
        self.proxied?.bypass(namespace, name)
    }

    fn pod_signs(&self, namespace: &str, pods: &[PodId]) -> Vec<PodSign> {
        let samples = self.sampling.and_then(|it| it.samples.get(namespace));
        let mut all = Vec::new();
        let mut have_all_left_ambient = true;
        for pod in pods {
            let key = (NameHash::of(namespace), *pod);
            let in_files = self.proxied.and_then(|it| it.pod_signs.get(&key));
            let mut signs = in_files.map(|it| it.to_vec()).unwrap_or_default();
            if let Some(samples) = samples
                && samples.of(*pod).is_some()
            {
                signs.extend(samples.signs(*pod));
                have_all_left_ambient &= signs.contains(&PodSign::NotAmbient);
            }
            all.extend(signs);
        }
        all.retain(|it| *it != PodSign::NotAmbient || have_all_left_ambient);
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The other Services through which traffic may reach some of the `pods` without hints.
    fn twins(&self, cluster: &Cluster, service: &str, pods: &[PodId]) -> Vec<&Entrance> {
        let all = self.bypassed_pods.get_or_init(|| self.index(cluster));
        let namespace = NameHash::of(split(service).0);
        let services = pods.iter().filter_map(|pod| all.get(&(namespace, *pod)));
        let others = services.flatten().filter(|it| *it.service != *service);
        others.collect()
    }

    fn index(&self, cluster: &Cluster) -> BypassedPods {
        let mut all = BypassedPods::new();
        for name in cluster.service_names() {
            let state = cluster.service(&name).unwrap_or_default();
            // Scrapes are little traffic, and each Service finds a headless twin by itself.
            let has_fact = cluster.bypass(&name).is_some_and(|it| !it.is_guess());
            if !has_fact && self.route(&name).is_none() {
                continue;
            }
            let entrance = Entrance {
                service: name.clone(),
                is_overruled: !has_fact && state.facts.follows_hints,
            };
            let namespace = NameHash::of(split(&name).0);
            let endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
            for pod in endpoints.filter_map(|it| it.pod) {
                all.entry((namespace, pod))
                    .or_default()
                    .push(entrance.clone());
            }
        }
        all
    }
}
