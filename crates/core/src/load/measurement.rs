//! Measures one Service from one sample of each pod. Loads are reported as they were sampled. Only the demand is fitted.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use jiff::Timestamp;

use super::estimator::{Peers, Prior, estimate};
use super::layout::{Layout, mean};
use super::outliers;
use super::sampling::{Moment, current_samples};
use super::shares::suggested_weights;
use super::silence::Silence;
use crate::cluster::samples::{Sample, Samples};
use crate::cluster::store::MeasuredCapacity;
use crate::planner::allocation::Threshold;
use crate::planner::zone_weights::ZoneWeights;

/// A window is overloaded if it exceeds the threshold by more than this.
pub const MARGIN: f64 = 0.05;

/// The present weights only settle what the samples leave open.
const PULL: f64 = 0.01;

/// What the samples say about a Service.
pub type Measurement = Result<Fit, Silence>;

/// The pods' load, and the demand that explains it best.
#[derive(Debug, Clone, PartialEq)]
pub struct Fit {
    /// How far the busiest pod's sample exceeds the mean of its region: 0.2 is 20 %.
    pub worst_overload: f64,
    /// Whether the shares in `zones` come from the load. They do not if all pods have the same hints, if an outlier's
    /// peers are idle, or if a [`Tracker`](super::Tracker) finds that the load does not follow the hints.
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
        self.worst_overload > threshold.as_fraction() + MARGIN
    }

    /// The weights that this fit alone suggests, for `zonewise.dev/zone-weights`. `None` if it does not reveal the demand.
    pub fn weights(&self, capacity: &MeasuredCapacity) -> Option<ZoneWeights> {
        let names = capacity.capacity.zones.iter().map(|zone| &zone.name);
        let is_current = names.eq(self.zones.iter().map(|zone| &zone.name));
        let shares: Vec<f64> = self.zones.iter().map(|zone| zone.share).collect();
        (self.reveals_demand && is_current).then(|| suggested_weights(&shares, capacity))
    }
}

/// The current samples of pods that do some work, and what they say.
#[derive(Debug)]
pub(super) struct Evidence<'a> {
    pub layout: &'a Layout,
    /// The sample of each pod of the layout.
    pub loads: Vec<Option<f64>>,
    /// How far each sample exceeds the mean of its region.
    pub overloads: Vec<Option<f64>>,
    /// The interval of the oldest sample.
    pub span: Range<Timestamp>,
    /// Whether the loads are CPU, a part of which does not depend on traffic.
    pub is_cpu: bool,
    /// The load of each group of peers, without outliers.
    pub peers: Vec<Peers>,
    pub fit: Fit,
    /// The sum of the squared differences between the samples and the fitted loads.
    error: f64,
}

/// Measures by the layout that explains the samples best: the clients of a dual-stack Service mostly use one address
/// type. `present` has each zone's present share of the weights.
pub(super) fn measure<'a>(
    layouts: &'a [Layout],
    capacity: &MeasuredCapacity,
    present: &[f64],
    samples: &Samples,
    moment: Moment,
) -> Result<Evidence<'a>, Silence> {
    let all = layouts.iter().map(|layout| {
        let current = current_samples(layout, samples, moment)?;
        measure_layout(layout, capacity, present, &current, samples.idle_below)
    });
    let error = |it: &Result<Evidence<'_>, _>| it.as_ref().map_or(f64::INFINITY, |it| it.error);
    let best = all.min_by(|one, other| error(one).total_cmp(&error(other)));
    best.unwrap_or(Err(Silence::NoEndpoints))
}

/// `samples` has an item for each pod. Pods with a mean load under `idle_below` are idle.
fn measure_layout<'a>(
    layout: &'a Layout,
    capacity: &MeasuredCapacity,
    present: &[f64],
    samples: &[Option<&Sample>],
    idle_below: f64,
) -> Result<Evidence<'a>, Silence> {
    let loads: Vec<Option<f64>> = samples.iter().map(|it| it.map(|it| it.load)).collect();
    let is_idle = |load: f64| load <= 0.0 || load < idle_below;
    if is_idle(mean(loads.iter().flatten().copied())) {
        return Err(Silence::Idle);
    }

    // 1. Replace the outliers, so that one busy connection does not pass for a zone's demand.
    let typical: Vec<_> = layout
        .by_peers(&loads)
        .flat_map(outliers::replace)
        .collect();
    let peers = layout.by_peers(&typical).map(|loads| Peers {
        sampled: loads.iter().flatten().count(),
        load: mean(loads.iter().flatten().copied()),
    });
    let peers: Vec<Peers> = peers.collect();
    let level = mean(typical.iter().flatten().copied());
    let is_undecided = is_idle(level)
        || layout
            .by_peers(&loads)
            .any(|it| outliers::is_undecided(it, level));

    // 2. Fit the demand to the rest.
    let mut demand = present.to_vec();
    let mut error = f64::MAX;
    if !is_undecided {
        let prior = Prior {
            shares: present,
            pull: PULL,
        };
        demand = estimate(layout, &peers, prior);
        let pairs = typical.iter().zip(layout.loads(&demand));
        let squares = pairs.filter_map(|(load, fitted)| Some(((*load)? - fitted).powi(2)));
        error = squares.sum();
    }

    // 3. Report the samples themselves, outliers included.
    let overloads = overloads(layout, &loads, idle_below);
    let pods = (0..samples.len()).filter_map(|pod| Some((pod, samples[pod]?, overloads[pod]?)));
    let busiest = pods.max_by(|one, other| one.2.total_cmp(&other.2));
    let (pod, sample, overload) = busiest.expect("some pod has load");
    let oldest = samples.iter().flatten().min_by_key(|it| it.to);
    let oldest = oldest.expect("some pod has load");
    let is_outlier = |pod: &usize| typical[*pod] < loads[*pod];
    let fit = Fit {
        worst_overload: overload.max(0.0),
        reveals_demand: peers.len() > 1 && !is_undecided,
        zones: zone_loads(layout, capacity, &demand, &overloads),
        hottest: HotPod {
            name: sample.pod.clone(),
            overload,
            is_outlier: is_outlier(&pod),
        },
        outliers: (0..loads.len()).filter(is_outlier).count(),
        sampled_at: oldest.to,
    };
    Ok(Evidence {
        layout,
        loads,
        overloads,
        span: oldest.from..oldest.to,
        is_cpu: idle_below > 0.0,
        peers,
        fit,
        error,
    })
}

/// How far each load exceeds the mean of its region; 0 in a region that is nearly idle.
fn overloads(layout: &Layout, loads: &[Option<f64>], idle_below: f64) -> Vec<Option<f64>> {
    let pods = || layout.pods.iter().zip(loads);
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

fn zone_loads(
    layout: &Layout,
    capacity: &MeasuredCapacity,
    demand: &[f64],
    overloads: &[Option<f64>],
) -> Box<[ZoneLoad]> {
    let mut busiest: Vec<Option<f64>> = vec![None; demand.len()];
    for (pod, overload) in layout.pods.iter().zip(overloads) {
        for zone in pod.serves.zones() {
            let busiest = &mut busiest[usize::from(*zone)];
            if *overload > *busiest {
                *busiest = *overload;
            }
        }
    }
    // The other zones use all pods.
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
