//! Records the state of Services and Nodes, so that a change causes a Kubernetes Event.

use std::sync::Arc;

use zonewise_hints::settings::Mode;

use super::DriftController;
use crate::controller::evaluation::ServiceEvaluation;
use crate::controller::events::{EventState, Subject, first_hints};

impl DriftController {
    /// Records the state of a Service.
    pub(super) fn observe(&mut self, service: &Arc<str>, evaluation: &ServiceEvaluation) {
        let events = &self.deps.events;
        let Some((namespace, name)) = service.split_once('/') else {
            return;
        };

        // A new uid, or none, means that the Service was deleted, and perhaps created again.
        let uid = evaluation
            .service
            .as_ref()
            .and_then(|state| state.uid.clone());
        let before = match &uid {
            Some(uid) => self.uids.insert(service.clone(), uid.clone()),
            None => self.uids.remove(service),
        };
        if before != uid
            && let Some(before) = before
        {
            events.forget_service(namespace, name, &before);
        }

        let states = evaluation.address_types.iter().map(|decided| {
            let decision = &decided.decision;
            EventState::of(decision.verdict(), decision.reason.as_ref())
        });
        let states: Vec<_> = states.collect();

        // A Service from before the startup stays initial until each of its address types has a state.
        let is_initial = self.initial.contains(service);
        if uid.is_none() || states.iter().all(Option::is_some) {
            self.initial.remove(service);
        }
        // An Event needs the uid of its Service.
        let Some(uid) = uid else { return };
        for (decided, state) in evaluation.address_types.iter().zip(states) {
            let decision = &decided.decision;
            let Some(state) = state else { continue };
            let is_pending = !decided.is_in_sync && evaluation.is_active();
            // Hints count as enabled once all slices have them. At startup, one slice is enough.
            let was_on = || is_initial && evaluation.has_hints(decided.address_type);
            if state == EventState::Enabled && is_pending && !was_on() {
                continue;
            }

            let subject = Subject::Service {
                namespace: namespace.into(),
                name: name.into(),
                uid: (*uid).into(),
                address_type: decided.address_type,
            };
            // The pods of a new Service need a while to start, which is no problem.
            let lacks_hints = matches!(state, EventState::Disabled(_));
            if lacks_hints
                && !evaluation.has_ready_endpoints(decided.address_type)
                && !events.has_state(&subject)
            {
                continue;
            }
            let message = || {
                let cluster = &self.deps.cluster;
                let settings = &self.deps.decisions;
                let message = match &decision.reason {
                    Some(reason) => reason.message(),
                    None => first_hints(cluster, settings, service),
                };
                match evaluation.mode {
                    Mode::Active => message,
                    mode => format!("Mode {mode:?}, nothing is written: {message}"),
                }
            };
            events.observe(subject, state, is_initial, message);
        }
    }

    /// Records the Nodes that prevent measuring capacity. Call this before recording the affected Services.
    pub(super) fn observe_nodes(&mut self) {
        let capacity = self.deps.cluster.capacity();
        let before = self.capacity.replace(capacity.clone());
        // The cache replaces the capacity whenever it changes, so the same pointer means the same Nodes.
        if !before
            .as_ref()
            .is_some_and(|before| Arc::ptr_eq(before, &capacity))
        {
            let culprits = capacity.capacity.culprits();
            self.deps.events.observe_nodes(culprits, before.is_none());
        }
    }
}
