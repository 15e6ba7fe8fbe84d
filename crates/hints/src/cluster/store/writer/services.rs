//! Stores Services and their EndpointSlices.

use std::sync::Arc;

use super::Writer;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::{EndpointSlice, Service};
use crate::cluster::split;
use crate::cluster::store::{Resource, ServiceState, ServiceUpdate, SliceUpdate};

impl Writer {
    /// Adds or updates a Service.
    pub fn apply_service(&mut self, wire: &Service<Box<str>>) {
        self.store_service(ServiceUpdate::read(wire));
    }

    /// Caches a Service. Subscribers hear of it only if more than its labels changed.
    pub fn store_service(&mut self, update: ServiceUpdate) {
        let name = self.cluster.shared_name(&update.name);
        self.cluster.note_uid(&update.uid);
        let mut record = update.record;
        self.service_records.share(&mut record);
        let mut facts = update.facts;
        self.service_facts.share(&mut facts);
        self.report_malformed(Resource::Services, &name, record.malformed_field);
        self.services.insert(name.clone(), ());
        let hash = NameHash::of(&name);
        let labels = &self.cluster.tables.service_labels;
        labels.pin().insert(hash, update.labels);

        let changed = self.update(&name, |state| {
            if state.service.as_ref() == Some(&record)
                && state.uid.as_ref() == Some(&update.uid)
                && state.facts == facts
                && state.is_exposed == update.is_exposed
            {
                return None;
            }
            Some(ServiceState {
                service: Some(record),
                uid: Some(update.uid),
                facts,
                is_exposed: update.is_exposed,
                ..state.clone()
            })
        });
        if changed {
            self.cluster.tables.changes.note_service(&name);
        }
    }

    /// Removes a Service by `namespace/name`. Its slices stay.
    pub fn remove_service(&mut self, name: &str) {
        self.services.remove(name);
        let hash = NameHash::of(name);
        self.cluster.tables.service_labels.pin().remove(&hash);
        self.update(&name.into(), |state| {
            Some(ServiceState {
                service: None,
                slices: state.slices.clone(),
                ..Default::default()
            })
        });
        self.cluster.tables.changes.note_service(name);
    }

    /// Adds or updates an EndpointSlice.
    pub fn apply_slice(&mut self, wire: &EndpointSlice<Box<str>>) {
        self.store_slice(SliceUpdate::read(wire));
    }

    /// Caches a slice under the Service that its label names, and reports the write.
    pub fn store_slice(&mut self, update: SliceUpdate) {
        let name = update.name;
        let mut record = update.record;
        self.report_malformed(Resource::EndpointSlices, &name, record.malformed_field);
        let service = if update.has_malformed_labels {
            // Keep the previous Service, so that its plan still covers these endpoints.
            self.slices.get(&name).cloned().flatten()
        } else {
            update.service.map(|name| self.cluster.shared_name(&name))
        };
        let slice = Arc::make_mut(&mut record);
        self.ports.share(&mut slice.ports);
        self.port_numbers.share(&mut slice.port_numbers);
        let pod_names = &self.cluster.tables.pod_names;
        pod_names
            .pin()
            .insert(NameHash::of(&name), update.pod_names);

        // A change of the slice's label moves it to another Service, or to none.
        let previous_service = self.slices.insert(name.into(), service.clone()).flatten();
        if previous_service != service
            && let Some(previous) = &previous_service
        {
            self.take_slice_from(previous, &record.name);
        }

        let Some(service) = service else {
            return;
        };
        self.note_endpoint_zones(&update.zones);
        let slice_name = record.name.clone();
        let version = record.version;
        let changed = self.update(&service, |state| {
            let slices = state.slices.with(record)?;
            Some(state.with_slices(slices))
        });
        if changed {
            let tables = &self.cluster.tables;
            tables
                .changes
                .note_slice(&service, &slice_name, Some(version));
        }
    }

    /// Removes an EndpointSlice by `namespace/name`.
    pub fn remove_slice(&mut self, full_name: &str) {
        let hash = NameHash::of(full_name);
        self.cluster.tables.pod_names.pin().remove(&hash);
        let Some(service) = self.slices.remove(full_name).flatten() else {
            return;
        };
        let name = full_name.rsplit('/').next().unwrap_or(full_name);
        self.take_slice_from(&service, name);
    }

    fn take_slice_from(&mut self, service: &Arc<str>, name: &str) {
        self.update(service, |state| {
            let slices = state.slices.without(name)?;
            Some(state.with_slices(slices))
        });
        self.cluster.tables.changes.note_slice(service, name, None);
    }

    /// Replaces the state of a Service by the result of `change`, and returns true. `change` returns `None` to keep the
    /// state. An entry without a Service or slices is removed.
    fn update(
        &mut self,
        name: &Arc<str>,
        change: impl FnOnce(&ServiceState) -> Option<ServiceState>,
    ) -> bool {
        let services = self.cluster.tables.services.pin();
        let current = services.get(name).cloned().unwrap_or_default();
        let Some(next) = change(&current) else {
            return false;
        };

        let next = Arc::new(next);
        if next.service.is_none() && next.slices.is_empty() {
            services.remove(name);
        } else {
            services.insert(name.clone(), next.clone());
        }
        drop(services);

        self.index_callers(name, &current, &next);
        self.notify_callees(name, &current, &next);
        let twins_may_differ = self.cluster.index_headless(name, &current, &next);
        // The search for twins visits all Services, which would make the initial lists quadratic.
        if twins_may_differ && self.cluster.all_synced() {
            self.note_twins(name, [&current, &next]);
        }
        true
    }

    /// Reports the Services that share a pod with one of the `states` of the headless Service `name`.
    fn note_twins(&self, name: &str, states: [&ServiceState; 2]) {
        let pods = states.map(ServiceState::sorted_pods);
        if pods.iter().all(Vec::is_empty) {
            return;
        }
        let namespace = format!("{}/", split(name).0);
        for (other, state) in &self.cluster.tables.services.pin() {
            if other.starts_with(&namespace) && pods.iter().any(|pods| state.has_any(pods)) {
                self.cluster.tables.changes.note_service(other);
            }
        }
    }
}
