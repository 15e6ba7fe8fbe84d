//! Pods that the safety net can't help because of where they run.
//!
//! These are caveats and not obstacles. Other regions still get help, and a Service without hints
//! spreads its traffic over all pods.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::records::slice::HintSet;

use crate::trials::dry_run::DryRun;

/// Why the loss of a pod may get no help, as sentences.
pub(super) fn caveat(run: &DryRun<'_>) -> Option<&'static str> {
    let endpoints = run.after.iter().flat_map(|slice| &slice.endpoints);
    let ready = endpoints.filter(|it| it.is_ready());
    // Kubernetes gives such a pod no hint, but a plan of zonewise can.
    let mut zoneless = ready.clone().filter(|it| it.zone.is_none());
    if zoneless.any(|it| it.hints == HintSet::Empty) {
        return Some(
            "A ready pod has no zone, so kube-proxy follows none of the hints. Move that pod to a \
             node with a zone.",
        );
    }

    let regions = run.snapshot.capacity().capacity.regions.as_ref()?;
    let mut zones_by_region: BTreeMap<u16, BTreeSet<u16>> = BTreeMap::new();
    for zone in ready.filter_map(|it| run.snapshot.zone_of(it).counted()) {
        let region = regions.by_zone[usize::from(zone)];
        zones_by_region.entry(region).or_default().insert(zone);
    }
    if zones_by_region.len() > 1 && zones_by_region.values().any(|zones| zones.len() == 1) {
        return Some(
            "A region has pods in only one zone. Zones borrow only within their region, so that \
             zone can't borrow. Run pods in a second zone of that region.",
        );
    }
    None
}
