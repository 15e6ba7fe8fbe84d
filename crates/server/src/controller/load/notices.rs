//! The Events about weights that follow the load. They report changes of state, not each step.

use crate::log;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::load::{Change, FailingZone};
use zonewise_core::report::HoldReport;
use zonewise_core::words;

use crate::controller::events::{EventState, Events};

pub(super) fn describe(change: &Change, is_learned: bool) -> String {
    let Change {
        weights, before, ..
    } = change;
    if is_learned {
        let overload = words::busiest(Some(change.overload));
        format!(
            "The zone weights changed from {before} to {weights}. Busiest pod before, by the estimated demand: {overload}"
        )
    } else {
        format!("The zone weights returned from {before} to the starting weights {weights}")
    }
}

pub(super) fn hold(events: &Events, cluster: &Cluster, service: &str, hold: HoldReport) {
    let message = format!("The zone weights stay, because {}.", hold.message);
    if let Some(state) = cluster.service(service)
        && let Some(uid) = &state.uid
    {
        events.announce(service, uid, EventState::WeightsHeld(hold.reason), message);
    }
}

/// Logs a failing zone. With `namespace`, which is zonewise's own, it also queues an Event there.
pub(super) fn failing_zone(events: &Events, namespace: Option<&str>, failing: &FailingZone) {
    let FailingZone { zone, until, .. } = failing;
    let message = format!(
        "In {}, the load of the pods in {zone} fell far below that of other pods. Either they fail, or their clients have left. \
         No new weights send more traffic there until its load returns, or until {until:.0}. If these pods fail, run \
         `zonewise isolate {zone} --for 1h`.",
        words::count(failing.services, "Service"),
    );
    log::warn!(zone = &**zone, "{message}");
    if let Some(namespace) = namespace {
        events.announce_zone(namespace, EventState::ZoneCollapsed(zone.clone()), message);
    }
}
