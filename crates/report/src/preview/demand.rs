//! What one sample shows of a Service: how much each zone's clients need of each container.
//!
//! A pod is as full as its fullest container, so each is fitted by itself. In the CPU of the whole
//! pod, a steady sidecar would flatten the zones' shares.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::Usage;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::headroom::cached_ready_pods;
use zonewise_hints::settings::Settings;
use zonewise_load::{
    CachedService, Moment, NamespaceLoad, PodCpu, PodHistory, PodLoads, PodSize, Routing, Silence,
    UNEVEN, assess, float, fullest, mean, net_meter, outliers, pods,
};

use super::NoForecast;

/// A sidecar is *steady* if its busiest pod is within this factor of its mean, while the app's is
/// beyond [`UNEVEN`]. Traffic would show in both.
const EVEN: f64 = 1.05;

#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Demand {
    /// Those whose CPU says something about the pods' headroom.
    pub containers: Vec<Container>,
    /// The fullest pod's share of its capacity.
    pub fullest: f64,
    /// What the average pod uses.
    pub mean_cores: f64,
    /// Whether the busiest pod is far above the others with the same hints.
    pub has_hot_pod: bool,
    pub is_capacity_assumed: bool,
    pub is_idle: bool,
    /// What the busiest container of any pod uses.
    pub largest_cores: f64,
    /// Whether the capacity is `zonewise.dev/cpu-capacity`.
    pub is_annotated: bool,
    /// Whether `cpu.zonewise.dev/threads` says `several`.
    pub states_threads: bool,
}

/// The same container in all pods.
pub(super) struct Container {
    /// `None` if the capacity is that of the whole pod.
    pub name: Option<NameHash>,
    /// What it uses in the average pod.
    pub mean_cores: f64,
    /// What it uses in the busiest pod.
    pub most_cores: f64,
    /// What it uses in the pods that are not ready, divided among the ready ones.
    pub unready_cores: f64,
    /// The cores that fill it.
    pub capacity: f64,
    /// The same for the need, which gives a program with one thread at most one core.
    pub counted_capacity: f64,
    /// Like `capacity`, in the pod that has the least.
    pub least_capacity: f64,
    /// With all CPU taken for traffic.
    sampled: ZoneDemand,
    /// Without what one pod does on top of its peers.
    typical: ZoneDemand,
    /// Whether the sample shows that its CPU does not follow the traffic.
    is_steady: bool,
}

/// The demand on one container, in cores.
struct ZoneDemand {
    /// What each zone's clients need.
    by_zone: Vec<f64>,
    /// The mean of the busiest pods with the same hints.
    busiest_mean: f64,
}

impl ZoneDemand {
    fn idle(zones: usize) -> Self {
        Self {
            by_zone: vec![0.0; zones],
            busiest_mean: 0.0,
        }
    }

    fn fit(routing: &Routing, by_pod: &[Option<f64>], present: &[f64]) -> Self {
        let Some(by_zone) = net_meter::fit(routing, by_pod, present) else {
            return Self::idle(present.len());
        };
        let groups = routing.by_peers(by_pod);
        let means = groups.map(|peers| mean(peers.iter().flatten().copied()));
        Self {
            by_zone,
            busiest_mean: means.fold(0.0, f64::max),
        }
    }

    /// The factor that takes the pods of the busiest zone to `peak` cores. It is at least 1.
    fn growth(&self, peak: f64) -> f64 {
        if self.busiest_mean <= 0.0 {
            return 1.0;
        }
        (peak / self.busiest_mean).max(1.0)
    }
}

impl Demand {
    pub(super) fn measure(
        load: &NamespaceLoad<'_>,
        name: &str,
        moment: Moment,
    ) -> Result<Self, NoForecast> {
        let has_hot_pod = match load.measure(name, moment) {
            Ok(fit) => fit.hottest.is_outlier,
            Err(Silence::Idle) => false,
            Err(silence) => return Err(silence.into()),
        };
        if !load.samples.is_cpu() {
            return Err(NoForecast::Cpu);
        }
        let service = load.service(name, moment.now);
        let history = PodHistory::default();
        let assessment = assess(&service, &history, &[], None);
        let assessment = assessment.ok_or(NoForecast::Resources)?;
        let mut fullest = fullest(assessment.utilization).ok_or(NoForecast::Capacity)?;
        let mut is_capacity_assumed = assessment.utilization.basis.is_guess();

        let ready = ready_pods(&service);
        let mut usages: BTreeMap<Option<NameHash>, BTreeMap<PodId, Usage>> = BTreeMap::new();
        for cpu in &ready {
            let pod = PodId::of(&cpu.sample.pod);
            for usage in &cpu.usages {
                if !assessment.is_telling((pod, usage.container)) {
                    continue;
                }
                usages
                    .entry(usage.container)
                    .or_default()
                    .insert(pod, *usage);
                if usage.fullness() > fullest {
                    fullest = usage.fullness();
                    is_capacity_assumed = usage.basis.is_guess();
                }
            }
        }

        let mut size = PodSize::default();
        size.observe(&service, ready.iter(), 0);
        let has_one_thread = ready.iter().any(|cpu| size.share_of_thread(cpu) > 0.0);
        let usable = if has_one_thread { 1.0 } else { f64::INFINITY };
        // Only idle pods have no loads here, and their CPU is no traffic.
        let loads = service.pod_loads(moment.steady_since, &history).ok();
        let leaving = match &loads {
            Some(loads) => leaving_pods(&service, loads.routing),
            None => Vec::new(),
        };
        let zones = service.present.len();
        let mut containers = Vec::new();
        for (name, usages) in usages {
            let (mut sampled, mut typical) = match &loads {
                Some(loads) => fit(loads, &usages, &service.present),
                None => (ZoneDemand::idle(zones), ZoneDemand::idle(zones)),
            };
            for (zone, usage) in leaving.iter().filter(|(_, it)| it.container == name) {
                sampled.by_zone[*zone] += usage.cores;
                typical.by_zone[*zone] += usage.cores;
            }
            let cores = usages.values().map(|it| it.cores);
            // With the harmonic mean, the smaller of unequal pods count more.
            let capacity = mean(usages.values().map(|it| it.capacity().recip())).recip();
            containers.push(Container {
                name,
                mean_cores: mean(cores.clone()),
                most_cores: cores.fold(0.0, f64::max),
                unready_cores: cores_of_unready_pods(&service, name) / float(usages.len()),
                capacity,
                counted_capacity: capacity.min(usable),
                least_capacity: usages
                    .values()
                    .map(Usage::capacity)
                    .fold(f64::INFINITY, f64::min),
                sampled,
                typical,
                is_steady: false,
            });
        }
        // What one pod does on top of its peers may be no traffic.
        if !has_hot_pod && app(&containers).is_some_and(|it| it.most_cores > UNEVEN * it.mean_cores)
        {
            for container in &mut containers {
                container.is_steady = container.most_cores < EVEN * container.mean_cores;
            }
        }
        let largest = ready.iter().map(|cpu| cpu.largest);
        let state = service.snapshot.service();
        Ok(Self {
            containers,
            fullest,
            mean_cores: mean(ready.iter().map(|cpu| cpu.sample.load)),
            has_hot_pod,
            is_capacity_assumed,
            is_idle: loads.is_none(),
            largest_cores: largest.fold(0.0, f64::max),
            is_annotated: state.is_some_and(|it| it.cpu_capacity().is_some()),
            states_threads: service.states_threads,
        })
    }

    /// The sidecar that traffic fills before the app, if there is one.
    pub(super) fn limiting_sidecar(&self) -> Option<NameHash> {
        let share = |it: &Container| it.most_cores / it.capacity;
        let following = self.containers.iter().filter(|it| !it.is_steady);
        let fullest = following.max_by(|one, other| share(one).total_cmp(&share(other)))?;
        if share(fullest) <= share(app(&self.containers)?) {
            return None;
        }
        fullest.name
    }

    /// The highest `figure` of any container.
    pub(super) fn highest(&self, figure: impl Fn(&Container) -> f64) -> f64 {
        self.containers.iter().map(figure).fold(0.0, f64::max)
    }
}

/// The container that uses the most cores.
pub(super) fn app(containers: &[Container]) -> Option<&Container> {
    containers
        .iter()
        .max_by(|one, other| one.mean_cores.total_cmp(&other.mean_cores))
}

fn ready_pods<'a>(service: &CachedService<'a>) -> Vec<PodCpu<'a>> {
    let ready = pods(&service.snapshot)
        .into_iter()
        .filter(|(_, it)| it.is_ready());
    ready
        .filter_map(|(_, endpoint)| PodCpu::of(service, endpoint))
        .collect()
}

/// What all pods that are not ready use in the `container`, or in the whole pod for `None`.
fn cores_of_unready_pods(service: &CachedService<'_>, container: Option<NameHash>) -> f64 {
    let mut total = 0.0;
    for (pod, endpoint) in pods(&service.snapshot) {
        if endpoint.is_ready() {
            continue;
        }
        let Some(sample) = service.current_sample(pod) else {
            continue;
        };
        let mut containers = service.samples().containers(pod);
        total += match containers.find(|(name, _)| Some(*name) == container) {
            Some((_, cores)) => cores,
            // A rollout can rename a container, so any CPU of this pod may move to it.
            None => sample.load,
        };
    }
    total
}

/// The containers of the pods that drain or count as dead, each with its zone. The `routing` lacks
/// these pods, but their clients stay, and move to the others.
fn leaving_pods(service: &CachedService<'_>, routing: &Routing) -> Vec<(usize, Usage)> {
    let routed: BTreeSet<PodId> = routing.pods.iter().filter_map(|pod| pod.id).collect();
    let mut leaving = Vec::new();
    for (pod, endpoint) in pods(&service.snapshot) {
        if (endpoint.is_ready() || endpoint.terminating)
            && !routed.contains(&pod)
            && let Some(zone) = service.snapshot.zone_of(endpoint).counted()
            && let Some(cpu) = PodCpu::of(service, endpoint)
        {
            leaving.extend(cpu.usages.iter().map(|usage| (usize::from(zone), *usage)));
        }
    }
    leaving
}

/// How the traffic reaches the pods under some hints.
pub(super) enum Routes {
    Hinted(Vec<Routing>),
    Even { pods: usize },
}

impl Routes {
    pub(super) fn of(snapshot: &Snapshot<'_>, settings: &Settings) -> Result<Self, Silence> {
        match Routing::all(snapshot) {
            Ok(routings) => Ok(Self::Hinted(routings)),
            Err(Silence::NoHints) => Ok(Self::Even {
                pods: cached_ready_pods(snapshot, settings),
            }),
            Err(silence) => Err(silence),
        }
    }

    /// The cores that the `container` needs in the busiest pod.
    pub(super) fn cores(&self, container: &Container) -> f64 {
        if container.is_steady {
            return container.most_cores;
        }
        self.busiest(&container.sampled)
    }

    /// Like [`Self::cores`], once the traffic has grown to a `peak` of so many cores.
    ///
    /// One sample can't tell whether a busy pod has traffic or a task of its own. A task would make
    /// its zone look like the only one that reaches the peak, so the worse reading counts.
    pub(super) fn cores_at_peak(&self, container: &Container, peak: f64) -> f64 {
        if container.is_steady {
            return peak.max(container.most_cores);
        }
        let grown = |demand: &ZoneDemand| self.busiest(demand) * demand.growth(peak);
        grown(&container.sampled).max(grown(&container.typical))
    }

    fn busiest(&self, demand: &ZoneDemand) -> f64 {
        match self {
            Self::Hinted(routings) => {
                let loads = routings.iter().flat_map(|it| it.loads(&demand.by_zone));
                loads.fold(0.0, f64::max)
            }
            Self::Even { pods } => demand.by_zone.iter().sum::<f64>() / float(*pods),
        }
    }

    /// The fullest pod's share of its capacity.
    pub(super) fn fullest(&self, demand: &Demand) -> f64 {
        demand.highest(|it| self.cores(it) / it.capacity)
    }
}

/// The sampled and the typical demand on one container.
fn fit(
    loads: &PodLoads<'_>,
    usages: &BTreeMap<PodId, Usage>,
    present: &[f64],
) -> (ZoneDemand, ZoneDemand) {
    let routing = loads.routing;
    let usual = mean(usages.values().map(|it| it.cores));
    let mut by_pod = Vec::new();
    for (pod, load) in routing.pods.iter().zip(&loads.by_pod) {
        // The pods of another workload can lack this container.
        let usage = pod.id.and_then(|id| usages.get(&id));
        by_pod.push(load.map(|_| usage.map_or(usual, |it| it.cores)));
    }
    let typical: Vec<_> = routing
        .by_peers(&by_pod)
        .flat_map(outliers::replace)
        .collect();
    (
        ZoneDemand::fit(routing, &by_pod, present),
        ZoneDemand::fit(routing, &typical, present),
    )
}
