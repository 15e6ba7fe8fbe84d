//! A Service as it would be with `PreferSameZone`, so that its samples can be read under hints.

use std::sync::Arc;

use zonewise_hints::cluster::records::service::TrafficDistribution;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::decide::input::same_zone::with_kubernetes_hints;

/// The Service with `PreferClose`, which the patch writes wherever the name matters, and with the
/// hints that Kubernetes then gives it. The safety net is on for it.
pub(crate) fn with_field(state: &ServiceState) -> ServiceState {
    let hinted = |slice: &Arc<SliceRecord>| {
        Arc::new(SliceRecord {
            weights: None,
            ..with_kubernetes_hints(slice)
        })
    };
    let slices: Vec<_> = state.slices.iter().map(hinted).collect();
    let mut state = state.with_slices(slices.into()).with_safety_net();
    Arc::make_mut(&mut state.facts).says_prefer_close = true;
    if let Some(service) = &mut state.service {
        Arc::make_mut(service).traffic_distribution = Some(TrafficDistribution::SameZone);
    }
    state
}
