//! Pods that the safety net can't help because of where they run.
//!
//! These are caveats and not obstacles, as long as some region gets help. A Service without hints
//! spreads its traffic over all pods.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::records::slice::HintSet;

use crate::trials::dry_run::DryRun;

/// Why the loss of a pod may get no help, as sentences.
pub(crate) fn caveat(run: &DryRun<'_>) -> Option<&'static str> {
    let endpoints = run.after.iter().flat_map(|slice| &slice.endpoints);
    // Kubernetes gives such a pod no hint, but a plan of zonewise can.
    let mut zoneless = endpoints.filter(|it| it.is_ready() && it.zone.is_none());
    if zoneless.any(|it| it.hints == HintSet::Empty) {
        return Some(
            "A ready pod has no zone, so kube-proxy follows none of the hints. Move that pod to a \
             node with a zone.",
        );
    }

    if zones_by_region(run).contains(&1) {
        return Some(
            "A region has pods in only one zone. Zones borrow only within their region, so that \
             zone can't borrow. Run pods in a second zone of that region.",
        );
    }
    None
}

/// Whether the regions keep every zone from borrowing.
pub(super) fn is_each_zone_alone(run: &DryRun<'_>) -> bool {
    zones_by_region(run).into_iter().max() == Some(1)
}

/// How many zones have ready pods, for each region with such pods. Empty unless those are several.
fn zones_by_region(run: &DryRun<'_>) -> Vec<usize> {
    let Some(regions) = &run.snapshot.capacity().capacity.regions else {
        return Vec::new();
    };
    let endpoints = run.after.iter().flat_map(|slice| &slice.endpoints);
    let ready = endpoints.filter(|it| it.is_ready());
    let mut by_region: BTreeMap<u16, BTreeSet<u16>> = BTreeMap::new();
    for zone in ready.filter_map(|it| run.snapshot.zone_of(it).counted()) {
        let region = regions.by_zone[usize::from(zone)];
        by_region.entry(region).or_default().insert(zone);
    }
    if by_region.len() < 2 {
        return Vec::new();
    }
    by_region.values().map(BTreeSet::len).collect()
}
