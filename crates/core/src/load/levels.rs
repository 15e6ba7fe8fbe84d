//! Compares the zones by the mean load of their pods.

use std::collections::BTreeMap;

use super::measurement::Evidence;

/// The mean load of the pods in one zone.
#[derive(Clone, Copy)]
pub(super) struct ZoneLevel {
    pub zone: usize,
    region: Option<u16>,
    pub load: f64,
}

/// The zones with sampled pods, by region and then by rising load.
pub(super) fn levels(evidence: &Evidence<'_>) -> Vec<ZoneLevel> {
    let mut sums: BTreeMap<(Option<u16>, usize), (f64, f64)> = BTreeMap::new();
    for (pod, load) in evidence.layout.pods.iter().zip(&evidence.loads) {
        if let Some((zone, load)) = pod.home.zip(*load) {
            let (sum, pods) = sums.entry((pod.region, zone)).or_default();
            *sum += load;
            *pods += 1.0;
        }
    }
    let levels = sums.into_iter().map(|((region, zone), (sum, pods))| {
        let load = sum / pods;
        ZoneLevel { zone, region, load }
    });
    let mut levels: Vec<ZoneLevel> = levels.collect();
    levels.sort_by(|one, other| {
        let by_region = one.region.cmp(&other.region);
        by_region.then(one.load.total_cmp(&other.load))
    });
    levels
}

/// The zone that is furthest below all others of its region, and its load as a fraction of that of the next.
pub(super) fn quietest(levels: &[ZoneLevel]) -> Option<(ZoneLevel, f64)> {
    let regions = levels.chunk_by(|one, other| one.region == other.region);
    let lowest = regions.filter_map(|zones| match zones {
        [lowest, next, ..] if next.load > 0.0 => Some((*lowest, lowest.load / next.load)),
        _ => None,
    });
    lowest.min_by(|one, other| one.1.total_cmp(&other.1))
}
