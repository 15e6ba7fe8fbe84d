//! What zonewise's hints save against those that Kubernetes would set for the same Service.

use zonewise_hints::cluster::records::slice::{Manager, SliceRecord};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::fallback::Fallback;
use zonewise_hints::decide::input::traffic::quality;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::settings::Settings;

use super::complement;
use crate::records::category::Category;
use crate::records::row::ServiceRow;

/// The in-zone share that the opted-in Service `namespace/name` would have without zonewise, under the same weights. `None`
/// if Kubernetes would set no hints. All address types have the same pods, so it reads only one.
pub fn kubernetes_in_zone(cluster: &Cluster, settings: &Settings, service: &str) -> Option<f64> {
    let snapshot = Snapshot::take(cluster, Some(service));
    let state = snapshot.service()?;
    let capacity = snapshot.capacity();
    let fallback = Fallback::of(state.service.as_deref()?)?;

    let params = params_for(&snapshot, service, settings)?;
    let weights = params.zones(capacity).weights;
    if weights.iter().all(|it| *it == 0) || capacity.capacity.has_too_many_zones() {
        return None;
    }

    // Kubernetes sets hints only on the slices of its own controller.
    let slices = state.slices.iter().map(|it| &**it);
    let mut slices: Vec<&SliceRecord> = slices
        .filter(|it| it.manager == Manager::EndpointSliceController)
        .collect();
    let address_type = slices.iter().map(|it| it.address_type).min()?;
    slices.retain(|it| it.address_type == address_type);

    let ports = fallback.traffic(&snapshot, &slices, &weights)?;
    Some(quality(&ports)?.in_zone)
}

/// Dollars a month; negative if Kubernetes' hints keep more in its zone. `None` unless the row has a cost, and its
/// stored hints are zonewise's.
pub(super) fn of(row: &ServiceRow, kubernetes_in_zone: Option<f64>) -> Option<f64> {
    let has_own_hints = row.category == Category::Hinted && !row.is_preview() && !row.drifted;
    // Traffic that may bypass hints is priced the same under all of them, so zonewise gets no credit for it.
    if !has_own_hints || row.may_bypass_hints() {
        return None;
    }
    let cost = row.traffic.as_ref()?.monthly_cost;
    let crossing = complement(row.without_hints.in_zone_share?);
    // The cost is proportional to the share that crosses zones. If Kubernetes would set no hints, its cost is the
    // cost without hints.
    let relative_cost = match kubernetes_in_zone {
        Some(in_zone) if crossing > 0.0 => complement(in_zone) / crossing,
        _ => 1.0,
    };
    Some(cost.without_hints? * relative_cost - cost.now?)
}
