//! The log lines and Events of the load loop. Events report changes of state, not each step.

use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::threads::PinnedPods;
use zonewise_hints::cluster::usage::utilization::Utilization;
use zonewise_hints::words;
use zonewise_load::{FailingZone, FullPod, HoldReport, ONE_THREAD, SpreadWait, assumes_one_thread};

use crate::controller::events::{EventState, Events};

pub(super) fn hold(events: &Events, cluster: &Cluster, service: &str, hold: HoldReport) {
    let message = format!("The zone weights stay, because {}.", hold.message);
    announce(
        events,
        cluster,
        service,
        EventState::WeightsHeld(hold.reason),
        message,
    );
}

pub(super) fn spread_stays(events: &Events, cluster: &Cluster, service: &str, wait: &SpreadWait) {
    let message = format!("The spread stays, because {wait}.");
    announce(events, cluster, service, EventState::SpreadStays, message);
}

pub(super) fn busy_pods(events: &Events, cluster: &Cluster, service: &str, pods: Utilization) {
    let mut message = format!(
        "Some pods stay busy while others have headroom. The busiest uses {} of its CPU capacity, and the average pod {}. Run \
         `zonewise explain --live` for this Service.",
        words::share(Some(pods.busiest)),
        words::share(Some(pods.mean)),
    );
    if assumes_one_thread(pods) {
        message = format!("{message} {ONE_THREAD}");
    }
    tracing::warn!(service, "{message}");
    announce(events, cluster, service, EventState::PodsBusy, message);
}

pub(super) fn full_pod(events: &Events, cluster: &Cluster, service: &str, pod: &FullPod) {
    let message = pod.message();
    tracing::warn!(service, "{message}");
    let state = EventState::PodFull(pod.name.clone());
    announce(events, cluster, service, state, message);
}

pub(super) fn pinned_pods(events: &Events, cluster: &Cluster, service: &str, pods: &PinnedPods) {
    let message = pods.message();
    tracing::warn!(service, "{message}");
    announce(events, cluster, service, EventState::PodsAtOneCore, message);
}

fn announce(events: &Events, cluster: &Cluster, service: &str, state: EventState, message: String) {
    if let Some(known) = cluster.service(service)
        && let Some(uid) = &known.uid
    {
        events.announce(service, uid, state, message);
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
    tracing::warn!(zone = &**zone, "{message}");
    if let Some(namespace) = namespace {
        events.announce_zone(namespace, EventState::ZoneCollapsed(zone.clone()), message);
    }
}
