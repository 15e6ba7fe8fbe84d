//! Compares the zones by the mean load of their pods.

use std::collections::BTreeMap;

use super::measurement::PodLoads;

/// The mean load of the pods in one zone.
#[derive(Clone, Copy)]
pub(crate) struct ZoneMean {
    pub zone: usize,
    region: Option<u16>,
    pub load: f64,
}

/// The zones with sampled pods, by region and then by rising load.
pub(crate) fn zone_means(pod_loads: &PodLoads<'_>) -> Vec<ZoneMean> {
    let mut sums: BTreeMap<(Option<u16>, usize), (f64, f64)> = BTreeMap::new();
    for (pod, load) in pod_loads.routing.pods.iter().zip(&pod_loads.by_pod) {
        if let Some(zone) = pod.zone
            && let Some(load) = load
        {
            let (sum, pods) = sums.entry((pod.region, zone)).or_default();
            *sum += load;
            *pods += 1.0;
        }
    }

    let mut means = Vec::with_capacity(sums.len());
    for ((region, zone), (sum, pods)) in sums {
        let load = sum / pods;
        means.push(ZoneMean { zone, region, load });
    }
    means.sort_by(|one, other| {
        let by_region = one.region.cmp(&other.region);
        by_region.then(one.load.total_cmp(&other.load))
    });
    means
}

/// The mean load of the pods in one zone, if any has a sample.
pub(crate) fn mean_load(pod_loads: &PodLoads<'_>, zone: usize) -> Option<f64> {
    let mut means = zone_means(pod_loads).into_iter();
    Some(means.find(|mean| mean.zone == zone)?.load)
}

/// The zone that is furthest below all others of its region, and its load as a fraction of that of the next. `means` is
/// sorted as [`zone_means`] returns it.
///
/// Example: with loads of 20, 80 and 100, it is the first zone, at 0.25.
pub(crate) fn quietest(means: &[ZoneMean]) -> Option<(ZoneMean, f64)> {
    let regions = means.chunk_by(|one, other| one.region == other.region);
    let lowest_by_region = regions.filter_map(|zones| match zones {
        [lowest, next, ..] if next.load > 0.0 => Some((*lowest, lowest.load / next.load)),
        _ => None,
    });
    lowest_by_region.min_by(|(_, one), (_, other)| one.total_cmp(other))
}
