//! Answers "am I at risk?" from one sample: how full the pods of each Service would be if one of
//! them were lost, under Kubernetes' hints and under the safety net.
//!
//! Example: three zones have two pods each, all at 60 % of their limit. So each zone's clients need
//! 120 % of a pod. Under Kubernetes' hints, that is what a zone's last pod gets. For the other
//! figure, the load loop sees the sample, and `decide` plans the slices without the lost pod.
//!
//! The forecast takes all CPU for traffic, and assumes that the clients stay where they are.

mod caveats;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};

pub use self::caveats::Caveat;
use super::estimator::{Peers, Prior, estimate};
use super::measurement::PodLoads;
use super::namespace::NamespaceLoad;
use super::overload_limit::fullest;
use super::pods::{PodHistory, pods};
use super::routing::{Routing, float, mean};
use super::sampling::Moment;
use super::silence::Silence;
use super::tracker::Tracker;
use crate::cluster::pod_id::PodId;
use crate::cluster::samples::Samples;
use crate::cluster::sampling::Sampling;
use crate::cluster::slice::SliceRecord;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::headroom::cached_ready_pods;
use crate::decide::policy::Cover;
use crate::decide::removal::with_kubernetes_hints;
use crate::decide::{Snapshot, decide_all};
use crate::planner::counts::ROUNDING;
use crate::settings::Settings;

/// A share of the capacity from which a pod is full. It prints as 100 %.
const FULL: f64 = 0.995;

/// The weights only settle the share of a zone without pods. Elsewhere, the samples decide.
const PRIOR_STRENGTH: f64 = 1e-3;

/// The key `safetyNetPreview` of the JSON output.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetPreview {
    /// The Services with a forecast, the worst first.
    pub services: Vec<LossForecast>,
    /// The Services whose risk is unknown.
    pub not_judged: Vec<Unjudged>,
    /// The Services with fewer than two ready pods. A loss would leave no pod to judge.
    pub too_small: Vec<Arc<str>>,
    /// What the figures may hide.
    pub caveats: Vec<Caveat>,
}

/// The figures are those of the fullest pod, as shares of its CPU capacity.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LossForecast {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// The ready pods of each zone.
    pub pods: BTreeMap<Arc<str>, usize>,
    /// In the sample.
    pub fullest_now: f64,
    /// After the worst loss of one pod, under Kubernetes' hints.
    pub if_pod_lost: f64,
    /// The zone of that lost pod.
    pub lost_in: Arc<str>,
    /// After the worst loss of one pod, under the hints that zonewise decides.
    pub with_net: f64,
    /// What the figures mean.
    pub risk: Risk,
    /// Whether the Service gets other hints than Kubernetes' own without any loss.
    pub borrows_now: bool,
    /// Whether the pods have neither a limit nor `zonewise.dev/cpu-capacity`.
    pub capacity_assumed: bool,
    /// Why the safety net would not help, and the remedy.
    pub unprotected: Option<String>,
}

/// Whether the loss of a pod fills another, and what would prevent that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Risk {
    /// No pod would be full.
    None,
    /// The safety net prevents it.
    NeedsNet,
    /// A pod would be full under the safety net too.
    NeedsPods,
    /// One pod is full already, while others with the same hints have room.
    HotPod,
    /// A setting keeps the safety net from helping.
    Unprotected,
}

/// Whether the hints of the safety net would reach a Service's clients.
#[derive(Debug)]
pub enum Protection {
    /// They would.
    Possible,
    /// Only those of Kubernetes do. The text has the cause and the remedy.
    Prevented(String),
    /// The data plane ignores all of the Service's hints.
    IgnoredHints,
}

/// A Service without a forecast.
#[derive(Debug, Serialize)]
pub struct Unjudged {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// What is unknown.
    pub reason: Unknown,
}

/// What a forecast lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unknown {
    /// The samples are absent, or can't be used.
    Load(Silence),
    /// The traffic does not follow the hints.
    Routing,
    /// The samples come from a load query.
    Cpu,
    /// The requests and limits could not be read.
    Resources,
    /// A pod uses more than the capacity that was assumed for it.
    Capacity,
}

impl From<Silence> for Unknown {
    fn from(silence: Silence) -> Self {
        Self::Load(silence)
    }
}

impl Serialize for Unknown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Self::Load(silence) => silence.as_str(),
            Self::Routing => "IgnoredHints",
            Self::Cpu => "NoCpuSamples",
            Self::Resources => "UnknownResources",
            Self::Capacity => "UnknownCapacity",
        })
    }
}

impl NetPreview {
    /// Plays one window of the load loop for those `services` that the safety net covers. The
    /// `cluster` then has what the leader would have stored, so reports show the result. Only a
    /// command's own copy of a cluster may be passed.
    pub fn assume<'a>(
        cluster: &Cluster,
        settings: &Settings,
        services: impl Iterator<Item = &'a Arc<str>>,
        sampling: Option<&Sampling>,
        protection: impl Fn(&str) -> Protection,
    ) -> Self {
        let mut preview = Self::default();
        let no_samples = Samples::default();
        let now = sampling.map(|it| it.now).unwrap_or_default();
        for name in services {
            let snapshot = Snapshot::take(cluster, Some(name));
            let is_covered = Cover::of(&snapshot, name, settings).is_some();
            let inherited = cluster.inherited_cpu(name);
            let mistyped =
                caveats::of_annotations(&snapshot, inherited.as_deref(), is_covered, settings);
            preview.add_caveat(name, mistyped);
            if !is_covered {
                continue;
            }
            if cached_ready_pods(&snapshot, settings) < 2 {
                preview.too_small.push(name.clone());
                continue;
            }

            let samples = sampling.and_then(|it| it.samples.get(split(name).0));
            let load = NamespaceLoad::new(cluster, settings, &[], samples.unwrap_or(&no_samples));
            preview.add_caveat(name, caveats::of_pods(&load.service(name, now)));
            let steady_since = sampling.and_then(|it| it.steady_since(name));
            let demand = Demand::measure(&load, name, Moment { now, steady_since });
            for (_, weights) in Tracker::default().observe(&load, name, now).writes {
                cluster.assume_weights(name, &weights);
            }

            match demand.and_then(|it| it.forecast(cluster, settings, name, protection(name))) {
                Ok(forecast) => preview.services.push(forecast),
                Err(reason) => preview.not_judged.push(Unjudged {
                    service: name.clone(),
                    reason,
                }),
            }
        }
        preview
            .services
            .sort_by(|one, other| other.if_pod_lost.total_cmp(&one.if_pod_lost));
        preview
    }

    fn add_caveat(&mut self, service: &Arc<str>, message: Option<&'static str>) {
        if let Some(message) = message {
            let service = service.clone();
            self.caveats.push(Caveat { service, message });
        }
    }
}

/// What one sample shows of a Service.
struct Demand {
    /// What each zone's clients need. 1 fills one pod.
    by_zone: Vec<f64>,
    fullest: f64,
    /// Whether the busiest pod is far above the others with the same hints.
    has_hot_pod: bool,
    is_capacity_assumed: bool,
}

impl Demand {
    fn measure(load: &NamespaceLoad<'_>, name: &str, moment: Moment) -> Result<Self, Unknown> {
        let has_hot_pod = match load.measure(name, moment) {
            Ok(fit) => fit.hottest.is_outlier,
            Err(Silence::Idle) => false,
            Err(silence) => return Err(silence.into()),
        };
        if !load.samples.is_cpu() {
            return Err(Unknown::Cpu);
        }
        let utilization = load
            .utilization(name, moment.now)
            .ok_or(Unknown::Resources)?;
        let factor = utilization.basis.capacity_factor();
        let fullest = fullest(utilization).ok_or(Unknown::Capacity)?;
        let is_capacity_assumed = utilization.basis.is_guess();

        let service = load.service(name, moment.now);
        let by_zone = match service.pod_loads(moment.steady_since, &PodHistory::default()) {
            Ok(loads) => fit(&loads, &service.present, utilization.mean / factor),
            // Only idle pods get here, and their CPU is no traffic.
            Err(_) => vec![0.0; service.present.len()],
        };
        Ok(Self {
            by_zone,
            fullest,
            has_hot_pod,
            is_capacity_assumed,
        })
    }

    /// Tries the loss of a pod in each zone.
    fn forecast(
        &self,
        cluster: &Cluster,
        settings: &Settings,
        name: &Arc<str>,
        protection: Protection,
    ) -> Result<LossForecast, Unknown> {
        let unprotected = match protection {
            Protection::Possible => None,
            Protection::Prevented(why) => Some(why),
            Protection::IgnoredHints => return Err(Unknown::Routing),
        };
        let snapshot = Snapshot::take(cluster, Some(name));
        let by_zone = ready_pods_by_zone(&snapshot);
        let mut lost_in = None;
        let mut alone = 0.0;
        let mut helped: f64 = 0.0;
        for (zone, pods) in &by_zone {
            let Some(&pod) = pods.last() else {
                continue;
            };
            let sent = without_pod(&snapshot, pod);
            let fullest = self.fullest_under(&sent, settings)?;
            if fullest > alone - ROUNDING {
                alone = fullest;
                lost_in = Some(zone.clone());
            }
            let stored = match unprotected {
                None => decided(&sent, name, settings),
                Some(_) => sent,
            };
            helped = helped.max(self.fullest_under(&stored, settings)?);
        }

        // The figures so far take pods with the same hints for equal. But a loss relieves no pod,
        // and no hints move what one pod does on top of its peers.
        let if_pod_lost = self.fullest.max(alone);
        let mut with_net = helped;
        if self.has_hot_pod || helped > alone - ROUNDING {
            with_net = with_net.max(self.fullest);
        }
        let risk = if if_pod_lost < FULL {
            Risk::None
        } else if unprotected.is_some() {
            Risk::Unprotected
        } else if helped >= FULL {
            Risk::NeedsPods
        } else if with_net >= FULL {
            Risk::HotPod
        } else {
            Risk::NeedsNet
        };
        let counts = by_zone.into_iter().map(|(zone, pods)| (zone, pods.len()));
        Ok(LossForecast {
            service: name.clone(),
            pods: counts.collect(),
            fullest_now: self.fullest,
            if_pod_lost,
            lost_in: lost_in.ok_or(Silence::UncountedZone)?,
            with_net,
            risk,
            borrows_now: unprotected.is_none() && borrows(&decided(&snapshot, name, settings)),
            capacity_assumed: self.is_capacity_assumed,
            unprotected,
        })
    }

    /// The fullest pod under the hints of `snapshot`.
    fn fullest_under(&self, snapshot: &Snapshot<'_>, settings: &Settings) -> Result<f64, Silence> {
        match Routing::all(snapshot) {
            Ok(routings) => {
                let loads = routings.iter().flat_map(|it| it.loads(&self.by_zone));
                Ok(loads.fold(0.0, f64::max))
            }
            Err(Silence::NoHints) => {
                let total: f64 = self.by_zone.iter().sum();
                Ok(total / float(cached_ready_pods(snapshot, settings)))
            }
            Err(silence) => Err(silence),
        }
    }
}

/// Each zone's demand, in pods. Outliers count, because a lost pod's connections go to the others.
/// `mean_fullness` is that of the region in which it is highest.
fn fit(loads: &PodLoads<'_>, present: &[f64], mean_fullness: f64) -> Vec<f64> {
    let routing = loads.routing;
    let peers = routing.by_peers(&loads.by_pod).map(|loads| Peers {
        sampled: loads.iter().flatten().count(),
        load: mean(loads.iter().flatten().copied()),
    });
    let prior = Prior {
        shares: present,
        strength: PRIOR_STRENGTH,
    };
    let cores = estimate(routing, &peers.collect::<Vec<_>>(), prior);

    let mut regions: BTreeMap<Option<u16>, Vec<f64>> = BTreeMap::new();
    for (pod, load) in routing.pods.iter().zip(routing.loads(&cores)) {
        regions.entry(pod.region).or_default().push(load);
    }
    let means = regions.values().map(|it| mean(it.iter().copied()));
    let per_core = mean_fullness / means.fold(0.0, f64::max);
    cores.iter().map(|cores| cores * per_core).collect()
}

fn ready_pods_by_zone(snapshot: &Snapshot<'_>) -> Vec<(Arc<str>, Vec<PodId>)> {
    let zones = snapshot.capacity().capacity.zones.iter();
    let mut by_zone: Vec<_> = zones.map(|zone| (zone.name.clone(), Vec::new())).collect();
    for (pod, endpoint) in pods(snapshot) {
        if endpoint.ready
            && let Some(zone) = snapshot.zone_of(endpoint).counted()
        {
            by_zone[usize::from(zone)].1.push(pod);
        }
    }
    by_zone
}

fn slices<'a>(snapshot: &'a Snapshot<'_>) -> impl Iterator<Item = &'a Arc<SliceRecord>> {
    snapshot
        .service()
        .into_iter()
        .flat_map(|it| it.slices.iter())
}

/// The Service as Kubernetes writes it once `pod` is gone.
fn without_pod<'a>(snapshot: &Snapshot<'a>, pod: PodId) -> Snapshot<'a> {
    let mut sent = Vec::new();
    for slice in slices(snapshot) {
        let mut slice = with_kubernetes_hints(slice);
        let others = slice.endpoints.iter().filter(|it| it.pod != Some(pod));
        slice.endpoints = others.cloned().collect();
        sent.push(Arc::new(slice));
    }
    snapshot.with_slices(sent)
}

/// The Service with the hints that zonewise gives it, and else with those of Kubernetes.
fn decided<'a>(snapshot: &Snapshot<'a>, name: &str, settings: &Settings) -> Snapshot<'a> {
    let mut planned = Vec::new();
    for (slice, decision) in slices(snapshot).zip(decide_all(snapshot, Some(name), settings)) {
        planned.push(Arc::new(decision.apply(&with_kubernetes_hints(slice))));
    }
    snapshot.with_slices(planned)
}

fn borrows(snapshot: &Snapshot<'_>) -> bool {
    slices(snapshot).any(|slice| {
        let own = with_kubernetes_hints(slice);
        let mut endpoints = own.endpoints.iter().zip(&slice.endpoints);
        endpoints.any(|(own, planned)| own.ready && own.hints != planned.hints)
    })
}
