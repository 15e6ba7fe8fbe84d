//! Compares the pods of one zone with the pods of others.

use std::collections::BTreeMap;

use super::lag::Lag;
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::routing::{Pod, float};

/// A zone's pods must have this fraction of the load of other pods with the same clients.
const LEAST_OF_OTHERS: f64 = 0.7;

/// The zone whose pods have far less load than the pods of other zones that serve the same clients or fewer. No demand
/// explains that.
///
/// Example: a pod in zone a serves a and uses 300 millicores. A pod in zone c serves a and c, so the hints give it at least
/// as much traffic. If it uses 100, the load does not follow them.
pub(crate) fn find_lag(service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> Option<Lag> {
    // The pods of a group run in the same zone and serve the same zones, so one of them stands for all.
    let mut groups: BTreeMap<_, (&Pod, Vec<f64>)> = BTreeMap::new();
    for (pod, load) in pod_loads.routing.pods.iter().zip(&pod_loads.by_pod) {
        let group = groups.entry((pod.zone, pod.serves));
        let (_, loads) = group.or_insert((pod, Vec::new()));
        loads.extend(load);
    }

    // For each zone: the load of its pods, and the least that they should have.
    let mut sums: BTreeMap<usize, (f64, f64)> = BTreeMap::new();
    for (pod, loads) in groups.values() {
        let Some(zone) = pod.zone else {
            continue;
        };
        let mut reference_loads: Vec<f64> = Vec::new();
        for (other, other_loads) in groups.values() {
            if is_lower_bound_for(other, pod) {
                reference_loads.extend(other_loads);
            }
        }
        if reference_loads.is_empty() {
            continue;
        }

        // The lower median, so that one busy pod does not raise what is expected of all others.
        reference_loads.sort_unstable_by(f64::total_cmp);
        let median = reference_loads[(reference_loads.len() - 1) / 2];
        let (measured, expected) = sums.entry(zone).or_default();
        *measured += loads.iter().sum::<f64>();
        *expected += median * float(loads.len());
    }

    let all_zones = sums.into_iter().map(|(zone, (measured, expected))| Lag {
        zone: service.zones()[zone].name.clone(),
        remaining: measured / expected,
    });
    let lagging = all_zones.filter(|lag| lag.remaining < LEAST_OF_OTHERS);
    lagging.min_by(|one, other| one.remaining.total_cmp(&other.remaining))
}

/// Whether `other` runs in another zone of the region, and the hints give it no clients that `pod` lacks.
fn is_lower_bound_for(other: &Pod, pod: &Pod) -> bool {
    let mut served = other.serves.zones().iter();
    other.zone != pod.zone
        && other.region == pod.region
        && served.all(|zone| pod.serves.contains(*zone))
}
