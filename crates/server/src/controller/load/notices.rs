//! The log lines and Events of the load loop. Events report changes of state, not each step.

use zonewise_hints::cluster::usage::utilization::Utilization;
use zonewise_hints::words;
use zonewise_load::{FailingZone, ONE_THREAD, assumes_one_thread};

use super::LoadLoop;
use super::history::ServiceWindow;
use crate::controller::events::{EventState, Events};

impl LoadLoop {
    pub(super) fn announce_window(&self, window: &ServiceWindow) {
        let ServiceWindow { service, entry, .. } = window;
        if window.announces_hold
            && let Some(reason) = entry.hold_reason()
        {
            let hold = reason.report();
            let message = format!(
                "zonewise does not change which pods serve each zone, because {}.",
                hold.message
            );
            self.announce(service, EventState::WeightsHeld(hold.reason), message);
        }
        if window.announces_wait
            && let Some(wait) = &entry.long_wait
        {
            let message = format!("Traffic still crosses zones, because {wait}.");
            self.announce(service, EventState::SpreadStays, message);
        }
        if let Some(pods) = &window.newly_pinned_pods {
            self.warn(service, EventState::PodsAtOneCore, pods.message());
        }
        if window.announces_busy_pods {
            if let Some(pod) = &entry.full_pod {
                let state = EventState::PodFull(pod.name.clone());
                self.warn(service, state, pod.message());
            } else if let Some(pods) = self.loads.cpu.get(service) {
                self.warn(service, EventState::PodsBusy, busy_pods(pods));
            }
        }
    }

    /// Logs the message, and queues its Event.
    fn warn(&self, service: &str, state: EventState, message: String) {
        tracing::warn!(service, "{message}");
        self.announce(service, state, message);
    }

    fn announce(&self, service: &str, state: EventState, message: String) {
        if let Some(known) = self.cluster.service(service)
            && let Some(uid) = &known.uid
        {
            self.events.announce(service, uid, state, message);
        }
    }
}

fn busy_pods(pods: Utilization) -> String {
    let message = format!(
        "Some pods stay busy while others have headroom. The busiest uses {} of its CPU capacity, and the average pod {}. Run \
         `zonewise explain --live` for this Service.",
        words::share(Some(pods.busiest)),
        words::share(Some(pods.mean)),
    );
    if assumes_one_thread(pods) {
        return format!("{message} {ONE_THREAD}");
    }
    message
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
