//! Collects what routes and pods show about a Service. The cache has none of those objects.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use crate::cluster::facts::protocol::SeenProbes;
use crate::cluster::facts::signs::{PodInFile, ProxiedServices, ServiceSigns};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::records::slice::{EndpointRecord, SliceRecord};
use crate::cluster::split;
use crate::cluster::store::routed::routed_endpoints;
use crate::cluster::store::{Bypass, Cluster, ServiceState};
use crate::cluster::usage::pod_signs::PodSign;
use crate::cluster::usage::samples::Samples;
use crate::cluster::usage::sampling::Sampling;

/// What a leader has read beside its cache. It reads only while a Service has opted in.
#[derive(Debug, Default)]
pub struct Sightings {
    pub proxied: ProxiedServices,
    /// By `namespace/name`. A Service is missing until its pods have been read.
    pub pods: HashMap<Arc<str>, SeenPods>,
    bypassed_pods: Arc<OnceLock<BypassedPods>>,
}

/// What the pods of a Service show.
#[derive(Debug, Clone, Default)]
pub struct SeenPods {
    /// The CPU that the ready ones use. `None` if none has a sample.
    pub cores: Option<f64>,
    pub signs: Vec<PodSign>,
    pub probes: SeenProbes,
}

impl SeenPods {
    pub fn of(state: &ServiceState, samples: &Samples) -> Self {
        let endpoints = all_endpoints(state.slices.iter());
        let in_pods = pod_signs(state, &endpoints, Some(samples), |_| None);
        Self {
            cores: ready_cores(state, samples),
            signs: in_pods.pods,
            probes: in_pods.probes,
        }
    }
}

impl Sightings {
    pub fn new(proxied: ProxiedServices, pods: HashMap<Arc<str>, SeenPods>) -> Self {
        Self {
            proxied,
            pods,
            bypassed_pods: Arc::default(),
        }
    }

    pub fn signs<'s>(
        &self,
        cluster: &Cluster,
        service: &str,
        slices: impl Iterator<Item = &'s Arc<SliceRecord>>,
    ) -> ServiceSigns {
        let sources = SignSources {
            proxied: Some(&self.proxied),
            sampling: None,
            bypassed_pods: self.bypassed_pods.clone(),
        };
        let in_pods = self.pods.get(service).map(|it| ServiceSigns {
            pods: it.signs.clone(),
            probes: it.probes.clone(),
            ..ServiceSigns::default()
        });
        let endpoints = all_endpoints(slices);
        sources.with_routes(cluster, service, &endpoints, in_pods.unwrap_or_default())
    }
}

/// The CPU that the ready pods of a Service use. Idle pods count as 0, however many they are.
/// `None` if none has a sample.
pub fn ready_cores(state: &ServiceState, samples: &Samples) -> Option<f64> {
    let pods = ready_pods(routed_endpoints(state), samples);
    let found = pods.into_iter().filter_map(|pod| samples.of(pod));
    let loads: Vec<f64> = found.map(|it| it.load).collect();
    if !samples.is_cpu() || loads.is_empty() {
        return None;
    }
    if loads.iter().all(|load| *load < samples.idle_below) {
        return Some(0.0);
    }
    Some(loads.iter().sum())
}

/// The ready pods that have a usable sample.
fn ready_pods<'e>(
    endpoints: impl Iterator<Item = &'e EndpointRecord>,
    samples: &Samples,
) -> Vec<PodId> {
    let ready = endpoints.filter(|it| it.is_ready());
    let pods: BTreeSet<PodId> = ready.filter_map(|it| it.pod).collect();
    let has_sample = |pod: &PodId| samples.possible(*pod).is_some();
    pods.into_iter().filter(has_sample).collect()
}

fn all_endpoints<'s>(
    slices: impl Iterator<Item = &'s Arc<SliceRecord>>,
) -> Vec<&'s EndpointRecord> {
    slices.flat_map(|slice| &slice.endpoints).collect()
}

/// The signs of the pods in their `samples`, and those that `in_files` finds.
fn pod_signs<'s>(
    state: &ServiceState,
    endpoints: &[&EndpointRecord],
    samples: Option<&Samples>,
    in_files: impl Fn(PodId) -> Option<&'s PodInFile>,
) -> ServiceSigns {
    let mut all = Vec::new();
    let mut probes = Vec::new();
    let mut have_all_left_ambient = true;
    for pod in endpoints.iter().filter_map(|it| it.pod) {
        let in_file = in_files(pod);
        let mut signs = in_file.map_or_default(|it| it.signs.to_vec());
        probes.extend(in_file.map(|it| &it.probes));
        if let Some(samples) = samples
            && let Some(sample) = samples.of(pod)
        {
            probes.extend(samples.resources(sample).map(|it| &it.probes));
            signs.extend(samples.signs(pod));
            have_all_left_ambient &= signs.contains(&PodSign::NotAmbient);
        }
        all.extend(signs);
    }
    if let Some(samples) = samples
        && samples.may_have_spares(state)
        && samples.has_standby_among(&ready_pods(endpoints.iter().copied(), samples))
    {
        all.push(PodSign::Standby);
    }
    all.retain(|it| *it != PodSign::NotAmbient || have_all_left_ambient);
    all.sort_unstable();
    all.dedup();
    ServiceSigns {
        pods: all,
        probes: SeenProbes::of(probes.into_iter()),
        ..ServiceSigns::default()
    }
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
pub struct SignSources<'a> {
    proxied: Option<&'a ProxiedServices>,
    sampling: Option<&'a Sampling>,
    bypassed_pods: Arc<OnceLock<BypassedPods>>,
}

impl<'a> SignSources<'a> {
    pub fn new(proxied: &'a ProxiedServices, sampling: Option<&'a Sampling>) -> Self {
        Self {
            proxied: Some(proxied),
            sampling,
            bypassed_pods: Arc::default(),
        }
    }

    pub fn of<'s>(
        &self,
        cluster: &Cluster,
        service: &str,
        slices: impl Iterator<Item = &'s Arc<SliceRecord>>,
    ) -> ServiceSigns {
        let (namespace, _) = split(service);
        let samples = self.sampling.and_then(|it| it.samples.get(namespace));
        let in_files = |pod| self.proxied?.pods.get(&(NameHash::of(namespace), pod));
        let endpoints = all_endpoints(slices);
        let state = cluster.service(service).unwrap_or_default();
        let in_pods = pod_signs(&state, &endpoints, samples, in_files);
        self.with_routes(cluster, service, &endpoints, in_pods)
    }

    /// Adds what the routes show to the signs `in_pods`.
    fn with_routes(
        &self,
        cluster: &Cluster,
        service: &str,
        endpoints: &[&EndpointRecord],
        in_pods: ServiceSigns,
    ) -> ServiceSigns {
        let (namespace, name) = split(service);
        let mut signs = ServiceSigns {
            bypass: self.route(cluster, service),
            has_mesh_route: self
                .proxied
                .is_some_and(|it| it.has_mesh_route(namespace, name)),
            ..in_pods
        };
        if signs.bypass.is_some() {
            return signs;
        }
        let twins = self.twins(cluster, service, endpoints);
        if let Some(twin) = twins.iter().find(|it| !it.is_overruled) {
            signs.bypass = Some(Bypass::Twin(twin.service.clone()));
        } else if twins.is_empty() && signs.pods.contains(&PodSign::TargetGate) {
            // A gate does not name its Service, so it counts only if no route explains it.
            signs.bypass = Some(Bypass::Route("a TargetGroupBinding".into()));
        }
        signs
    }

    fn route(&self, cluster: &Cluster, service: &str) -> Option<Bypass> {
        let (namespace, name) = split(service);
        let state = cluster.service(service).unwrap_or_default();
        self.proxied?.bypass(namespace, name, &state.facts)
    }

    /// The other Services through which traffic may reach some of the same pods without hints.
    fn twins(
        &self,
        cluster: &Cluster,
        service: &str,
        endpoints: &[&EndpointRecord],
    ) -> Vec<&Entrance> {
        let all = self.bypassed_pods.get_or_init(|| self.index(cluster));
        let namespace = NameHash::of(split(service).0);
        let services = endpoints
            .iter()
            .filter_map(|it| all.get(&(namespace, it.pod?)));
        let others = services.flatten().filter(|it| *it.service != *service);
        others.collect()
    }

    fn index(&self, cluster: &Cluster) -> BypassedPods {
        let mut all = BypassedPods::new();
        for name in cluster.service_names() {
            let state = cluster.service(&name).unwrap_or_default();
            // Scrapes are little traffic, and each Service finds a headless twin by itself.
            let has_fact = cluster.bypass(&name).is_some_and(|it| !it.is_guess());
            if !has_fact && self.route(cluster, &name).is_none() {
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
