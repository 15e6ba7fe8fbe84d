//! Measures one Service from one sample of each pod. Loads are reported as they were sampled. Only the demand is fitted.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use jiff::Timestamp;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::zone_weights::ZoneWeights;

use super::estimator::{Peers, Prior, estimate};
use super::outliers;
use super::routing::{Routing, mean};
use super::shares::suggested_weights;
use super::silence::Silence;

/// A window is overloaded if it exceeds the threshold by more than this.
pub const MARGIN: f64 = 0.05;

/// Whether a pod that is this far above the average counts as overloaded: with a threshold of 20%, above 25%. Reports, alerts
/// and advice all ask this, of measured and of planned figures. Plans are stricter, and keep the threshold itself.
pub fn is_overload(above_average: f64, threshold: Threshold) -> bool {
    above_average > threshold.as_fraction() + MARGIN + ROUNDING
}

/// The present weights are a weak prior: they only settle what the samples leave open.
const PRIOR_STRENGTH: f64 = 0.01;

/// What the samples say about a Service.
pub type Measurement = Result<Fit, Silence>;

/// The pods' load, and the demand that explains it best.
#[derive(Debug, Clone, PartialEq)]
pub struct Fit {
    /// How far the busiest pod's sample exceeds the mean of its region: 0.2 is 20 %.
    pub worst_overload: f64,
    /// Whether the shares in `zones` come from the load. They do not if all pods have the same hints, if an outlier's
    /// peers are idle, or if a [`Tracker`](crate::Tracker) finds that the load does not follow the hints.
    pub reveals_demand: bool,
    /// Each zone with capacity, in zone order.
    pub zones: Box<[ZoneLoad]>,
    /// The busiest pod.
    pub hottest: HotPod,
    /// How many pods the demand leaves out, because they are far busier than all others with the same hints.
    pub outliers: usize,
    /// The end of the oldest sample.
    pub sampled_at: Timestamp,
}

/// The measured figures of a zone.
#[derive(Debug, Clone, PartialEq)]
pub struct ZoneLoad {
    /// The zone's name.
    pub name: Arc<str>,
    /// Its share of the demand, from 0 to 1.
    pub share: f64,
    /// The overload of the busiest pod that its clients use. It is negative below the mean.
    pub overload: f64,
}

/// A pod with a high load.
#[derive(Debug, Clone, PartialEq)]
pub struct HotPod {
    /// The pod's name.
    pub name: Box<str>,
    /// How far its own sample exceeds the mean of the samples in its region.
    pub overload: f64,
    /// Whether it is above 1.5 times each other pod with the same hints. Other weights would not help it.
    pub is_outlier: bool,
}

impl Fit {
    /// Whether the worst overload is more than [`MARGIN`] above `threshold`.
    pub fn exceeds(&self, threshold: Threshold) -> bool {
        is_overload(self.worst_overload, threshold)
    }

    /// The weights that this fit alone suggests, for `zonewise.dev/zone-weights`. `None` if it does not reveal the demand.
    pub fn weights(&self, capacity: &MeasuredCapacity) -> Option<ZoneWeights> {
        let names = capacity.capacity.zones.iter().map(|zone| &zone.name);
        let is_current = names.eq(self.zones.iter().map(|zone| &zone.name));
        if !self.reveals_demand || !is_current {
            return None;
        }
        Some(suggested_weights(&self.shares(), capacity))
    }

    /// Each zone's share of the demand, in zone order.
    pub fn shares(&self) -> Vec<f64> {
        self.zones.iter().map(|zone| zone.share).collect()
    }
}

/// The current samples of a Service whose pods are not idle, and the demand that is fitted to them.
#[derive(Debug, Clone)]
pub struct PodLoads<'a> {
    pub routing: &'a Routing,
    /// The sample of each pod, in the order of `routing.pods`.
    pub by_pod: Vec<Option<f64>>,
    /// How far each sample exceeds the mean of its region.
    pub overloads: Vec<Option<f64>>,
    /// The interval of the oldest sample.
    pub span: Range<Timestamp>,
    /// Whether the loads are CPU, a part of which does not depend on traffic.
    pub is_cpu: bool,
    /// The load of each group of peers, as far as it is [`Counted`].
    pub(crate) peers: Vec<Peers>,
    pub fit: Fit,
    /// The sum of the squared differences between the samples and the fitted loads.
    pub(super) error: f64,
}

impl PodLoads<'_> {
    /// Treats this pod as an outlier. Without peers, it counts like the other pods of the Service.
    pub(crate) fn leave_out(&mut self, id: PodId) {
        let mut loads = self.by_pod.clone();
        for (load, pod) in loads.iter_mut().zip(&self.routing.pods) {
            if pod.id == Some(id) {
                *load = None;
            }
        }
        for (group, peers) in self.peers.iter_mut().zip(self.routing.by_peers(&loads)) {
            let others = peers.iter().flatten().count();
            if others < group.sampled {
                let like = if others > 0 { peers } else { &loads };
                group.load = mean(like.iter().flatten().copied());
            }
        }
        self.by_pod = loads;
    }
}

/// The pods whose CPU counts as their zones' demand.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counted {
    /// Neither canaries nor outliers, which would pass for more requests.
    Typical,
    /// Connection pools leave a new pod nearly idle, so an outlier can have most of a zone's traffic.
    All,
}

/// `present` has each zone's present share of the weights. `samples` has an item for each pod, out
/// of `all`.
pub(super) fn measure_routing<'a>(
    routing: &'a Routing,
    capacity: &MeasuredCapacity,
    present: &[f64],
    samples: &[Option<&Sample>],
    all: &Samples,
    counted: Counted,
) -> Result<PodLoads<'a>, Silence> {
    let idle_below = all.idle_below;
    let loads: Vec<Option<f64>> = samples
        .iter()
        .map(|sample| sample.map(|sample| sample.load))
        .collect();
    let is_idle = |load: f64| load <= 0.0 || load < idle_below;
    if is_idle(mean(loads.iter().flatten().copied())) {
        return Err(Silence::Idle);
    }

    // 1. Replace the outliers, so that one busy connection does not pass for a zone's demand.
    let typical = outliers::replace_all(routing, &loads);
    let typical_mean = mean(typical.iter().flatten().copied());
    let mut is_ambiguous = false;
    let mut demanding = &loads;
    if counted == Counted::Typical {
        let mut groups = routing.by_peers(&loads);
        is_ambiguous = is_idle(typical_mean)
            || groups.any(|group| outliers::is_ambiguous(group, typical_mean));
        demanding = &typical;
    }
    let peers = Peers::all(routing, demanding);

    // 2. Fit the demand to the rest. Without a fit, the error is the highest finite one: this routing then loses against
    // one with a fit, but wins against one that can't be measured.
    let mut demand = present.to_vec();
    let mut error = f64::MAX;
    if !is_ambiguous {
        let prior = Prior {
            shares: present,
            strength: PRIOR_STRENGTH,
        };
        demand = estimate(routing, &peers, prior);
        error = 0.0;
        for (load, fitted) in demanding.iter().zip(routing.loads(&demand)) {
            if let Some(load) = load {
                error += (load - fitted).powi(2);
            }
        }
    }

    // 3. Report the samples themselves, outliers included.
    let overloads = overloads(routing, &loads, idle_below);
    let candidates =
        (0..samples.len()).filter_map(|pod| Some((pod, samples[pod]?, overloads[pod]?)));
    let busiest = candidates.max_by(|(.., one), (.., other)| one.total_cmp(other));
    let (pod, sample, overload) = busiest.expect("some pod has load");
    let oldest = samples.iter().flatten().min_by_key(|sample| sample.to);
    let oldest = oldest.expect("some pod has load");
    let is_left_out = |pod: &usize| demanding[*pod] < loads[*pod];
    let fit = Fit {
        worst_overload: overload.max(0.0),
        // If all pods have the same hints, every demand gives them the same load.
        reveals_demand: peers.len() > 1 && !is_ambiguous,
        zones: zone_loads(routing, capacity, &demand, &overloads),
        hottest: HotPod {
            name: sample.pod.clone(),
            overload,
            is_outlier: typical[pod] < loads[pod],
        },
        outliers: (0..loads.len()).filter(is_left_out).count(),
        sampled_at: oldest.to,
    };
    Ok(PodLoads {
        routing,
        by_pod: loads,
        overloads,
        span: oldest.from..oldest.to,
        is_cpu: all.is_cpu(),
        peers,
        fit,
        error,
    })
}

/// How far each load exceeds the mean of its region; 0 in a region that is nearly idle.
pub(crate) fn overloads(
    routing: &Routing,
    loads: &[Option<f64>],
    idle_below: f64,
) -> Vec<Option<f64>> {
    let pods = || routing.pods.iter().zip(loads);
    let mut regions: BTreeMap<Option<u16>, (f64, f64)> = BTreeMap::new();
    for (pod, load) in pods() {
        if let Some(load) = load {
            let (sum, count) = regions.entry(pod.region).or_default();
            *sum += load;
            *count += 1.0;
        }
    }

    let overloads = pods().map(|(pod, load)| {
        let load = (*load)?;
        let (sum, count) = regions[&pod.region];
        if sum <= 0.0 || sum < idle_below * count {
            return Some(0.0);
        }
        Some(load * count / sum - 1.0)
    });
    overloads.collect()
}

/// The same for the loads that the hints plan under this `demand`.
pub(crate) fn planned_overloads(routing: &Routing, demand: &[f64]) -> Vec<Option<f64>> {
    let loads: Vec<_> = routing.loads(demand).into_iter().map(Some).collect();
    overloads(routing, &loads, 0.0)
}

/// Each zone's share of `demand`, and the overload of the busiest pod that it uses.
fn zone_loads(
    routing: &Routing,
    capacity: &MeasuredCapacity,
    demand: &[f64],
    overloads: &[Option<f64>],
) -> Box<[ZoneLoad]> {
    let mut busiest: Vec<Option<f64>> = vec![None; demand.len()];
    for (pod, overload) in routing.pods.iter().zip(overloads) {
        for zone in pod.serves.zones() {
            let busiest = &mut busiest[usize::from(*zone)];
            // `None` is less than any overload, so a pod without a sample changes nothing.
            if *overload > *busiest {
                *busiest = *overload;
            }
        }
    }

    // A zone that no pod lists uses all pods, so its busiest pod is the busiest of all.
    let worst = overloads.iter().flatten().copied().fold(0.0, f64::max);
    let total: f64 = demand.iter().sum();
    let zones = capacity.capacity.zones.iter().zip(demand).zip(busiest);
    let zones = zones.map(|((zone, demand), busiest)| ZoneLoad {
        name: zone.name.clone(),
        share: demand / total,
        overload: busiest.unwrap_or(worst),
    });
    zones.collect()
}
