//! Reacts to the start and the end of an isolation.

use tokio::time::Instant;

use super::DriftController;
use crate::controller::events::EventState;

impl DriftController {
    /// If the isolated zones changed, lets no earlier failure or pause delay the writes, and queues Events.
    pub(super) fn follow_isolation(&mut self, now: Instant) {
        let capacity = self.deps.cluster.capacity();
        if capacity.isolation == self.isolation {
            return;
        }
        let before = std::mem::replace(&mut self.isolation, capacity.isolation.clone());
        self.term.queue.forget_failures();
        self.term.breaches.end_pause(now);

        // Events about zones are posted on zonewise's own Namespace.
        let Some(namespace) = self.deps.decisions.own_namespace() else {
            return;
        };
        let events = &self.deps.events;
        for (zone, until) in self.isolation.zones() {
            // An isolation whose expiry has changed gets a new Event too.
            if before.until(zone) != Some(until) {
                let message = format!(
                    "{zone} is isolated until {until}: other zones do not use its endpoints of opted-in Services in mode Active. To \
                     end this early, run zonewise isolate {zone} --end"
                );
                events.announce_zone(namespace, EventState::Isolated(zone.into(), until), message);
            }
        }
        for (zone, until) in before.zones() {
            if self.isolation.until(zone).is_none() {
                let message = format!(
                    "The isolation of {zone} ended: other zones may use its endpoints again"
                );
                let state = EventState::IsolationEnded(zone.into(), until);
                events.announce_zone(namespace, state, message);
            }
        }
    }
}
