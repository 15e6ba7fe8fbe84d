//! What zonewise's hints save against those that Kubernetes would set for the same Service.

use zonewise_hints::cluster::records::slice::{Manager, SliceRecord};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::fallback::Fallback;
use zonewise_hints::decide::input::traffic::quality;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::planner::counts::ratio;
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

/// What the stored hints of one Service save. It is negative if Kubernetes' hints would keep more
/// in zone. Every interface takes its saving from here.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Credit {
    /// The part of its traffic that only zonewise keeps in zone.
    pub in_zone: f64,
    /// `None` without bytes.
    pub monthly_dollars: Option<f64>,
    /// The part of its traffic that is planned to stay in zone too, but does not count yet.
    pub uncounted: f64,
}

impl Credit {
    /// For the `rows` of one Service, with its [`kubernetes_in_zone`]. Each row of a dual-stack
    /// Service shows its whole cost, so their dollars count as their mean.
    pub fn of<'a>(
        rows: impl IntoIterator<Item = &'a ServiceRow>,
        kubernetes_in_zone: Option<f64>,
    ) -> Self {
        let rows: Vec<_> = rows.into_iter().filter(|it| it.can_have_cost()).collect();
        let part = ratio(1, rows.len() as u64);
        // The share in zone is that of the main row too.
        let main = ServiceRow::main(rows.iter().copied());
        let mut credit = Self {
            in_zone: main
                .and_then(|it| gain(it, kubernetes_in_zone))
                .unwrap_or(0.0),
            monthly_dollars: None,
            uncounted: main.and_then(uncounted).unwrap_or(0.0),
        };
        for row in rows {
            let gain = part * gain(row, kubernetes_in_zone).unwrap_or(0.0);
            if let Some(traffic) = &row.traffic {
                let dollars = credit.monthly_dollars.get_or_insert_default();
                // The cost is proportional to the share that crosses zones.
                let crossing = row.without_hints.in_zone_share.map_or(0.0, complement);
                if crossing > 0.0 {
                    *dollars +=
                        traffic.monthly_cost.without_hints.unwrap_or(0.0) * (gain / crossing);
                }
            }
        }
        credit
    }
}

/// The part of a `gain` of the `row` that is a saving, in any unit. A loss always counts.
pub(super) fn saving(row: &ServiceRow, gain: f64) -> f64 {
    if row.has_unknown_share {
        return gain.min(0.0);
    }
    gain
}

/// Whether the stored hints are zonewise's, and the traffic follows them.
fn is_by_zonewise(row: &ServiceRow) -> bool {
    let is_own = matches!(row.category, Category::Hinted | Category::Stripped);
    is_own && !row.is_preview() && !row.drifted && !row.may_ignore_hints()
}

/// The gain that will be a saving once it counts.
fn uncounted(row: &ServiceRow) -> Option<f64> {
    if !is_by_zonewise(row) {
        return None;
    }
    Some(saving(row, row.uncounted_in_zone?))
}

/// The gain that counts by `records/counting.rs`, or the loss.
fn gain(row: &ServiceRow, kubernetes_in_zone: Option<f64>) -> Option<f64> {
    if !is_by_zonewise(row) {
        return None;
    }
    let baseline = kubernetes_in_zone.or(row.without_hints.in_zone_share)?;
    let gain = complement(baseline) - complement(row.now.in_zone_share?);
    // Equal hints can differ by a rounding error.
    if gain.abs() < 1e-9 {
        return None;
    }
    Some(saving(row, gain))
}
