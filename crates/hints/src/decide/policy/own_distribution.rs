//! A Service's own `PreferSameZone` comes before the Overlap of its Namespace. The Service gets the
//! safety net, and keeps Overlap only where the net would not protect it.
//!
//! The cache shows most of those cases. Only the leader finds out whether the pods' CPU capacity is
//! known, so the slices store its choice: a value with the net's mark selects the net, and any
//! other selects Overlap. A Service that stores nothing has the net, unless it lends a pod already.
//! `learning/handover.rs` in `zonewise-load` sets and removes the mark.

use super::net::CoverGap;
use super::net_switch::NetSwitch;
use super::opt_in::OptInSource;
use super::params::PlanParams;
use crate::cluster::records::service::{ServiceRecord, TrafficDistribution};
use crate::decide::input::same_zone::lends;
use crate::decide::input::snapshot::Snapshot;
use crate::planner::heuristic::Heuristic;
use crate::settings::Settings;

/// Whether the Service has `PreferSameZone` under the Overlap of its Namespace.
pub(super) fn applies(service: &ServiceRecord, params: &PlanParams) -> bool {
    params.source == OptInSource::Namespace
        && params.heuristic == Heuristic::Overlap
        && service.traffic_distribution == Some(TrafficDistribution::SameZone)
}

/// Whether all settings let the net replace the opt-in with these `params`.
pub(super) fn allows_net(
    snapshot: &Snapshot<'_>,
    service: &ServiceRecord,
    params: &PlanParams,
    settings: &Settings,
) -> bool {
    // A threshold asks for a ceiling, and the net has none.
    let has_threshold =
        service.annotations.threshold.is_some() || snapshot.inherited().threshold.is_some();
    applies(service, params)
        && !has_threshold
        && NetSwitch::of(snapshot) != NetSwitch::Excluded
        && CoverGap::of(snapshot, settings).is_none()
        && !snapshot.cluster.options().lacks_metrics_role
}

/// Whether the slices select the net for a Service whose settings allow it.
pub(super) fn has_net(snapshot: &Snapshot<'_>) -> bool {
    if !snapshot.cluster.options().leader_picks {
        return true;
    }
    // A trial without the stored weights asks for other weights, and not for another policy.
    let cached = || snapshot.service()?.stored_weights();
    let stored = snapshot.weights.clone().or_else(cached);
    // A skip dates from before the Service had the field.
    match stored.filter(|it| it.skip().is_none()) {
        Some(stored) => stored.is_by_net(),
        None => !snapshot.slices().any(|it| lends(it)),
    }
}
