//! Stores Namespaces.

use std::sync::Arc;

use super::Writer;
use crate::cluster::metadata::isolation::{Isolation, valid_isolations};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::selector::HashedLabels;
use crate::cluster::parse::wire::{Namespace, Wire as _};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::store::Resource;

impl Writer {
    /// Adds or updates a Namespace.
    pub fn apply_namespace(&mut self, wire: &Namespace<Box<str>>) {
        let name = wire.full_name();
        self.report_malformed(Resource::Namespaces, &name, wire.malformed_field());
        self.namespaces.insert(name.as_str().into(), ());
        self.set_namespace_uid(&name, wire.metadata().and_then(|it| it.uid.text()));
        self.update_namespace(&name, NamespaceRecord::read(wire));
        if self.is_own_namespace(&name) {
            let (isolation, error) = valid_isolations(wire.metadata());
            self.request_isolation(isolation, error);
        }

        let labels = HashedLabels::read(wire.metadata().and_then(|metadata| metadata.labels.get()));
        let all = self.cluster.tables.namespace_labels.pin();
        let before = all.insert(NameHash::of(&name), labels.clone());
        let has_changed = before != Some(&labels);
        // The webhook's namespaceSelector may now select or exclude the Services.
        if has_changed && self.cluster.has_synced(Resource::Namespaces) {
            self.note_services_in(&name);
        }
    }

    /// Removes a Namespace.
    pub fn remove_namespace(&mut self, name: &str) {
        self.namespaces.remove(name);
        let labels = &self.cluster.tables.namespace_labels;
        labels.pin().remove(&NameHash::of(name));
        self.update_namespace(name, NamespaceRecord::default());
        self.set_namespace_uid(name, None);
        if self.is_own_namespace(name) {
            self.request_isolation(Isolation::default(), None);
        }
    }

    fn set_namespace_uid(&self, name: &str, uid: Option<&str>) {
        self.cluster.note_uid(uid.unwrap_or_default());
        let all = self.cluster.tables.namespace_uids.pin();
        match NameHash::of_present(uid) {
            Some(uid) => all.insert(NameHash::of(name), uid),
            None => all.remove(&NameHash::of(name)),
        };
    }

    fn update_namespace(&mut self, name: &str, record: NamespaceRecord) {
        let namespaces = self.cluster.tables.namespaces.pin();
        // Empty records are not stored.
        let is_unchanged = match namespaces.get(name) {
            Some(before) => **before == record,
            None => record.is_empty(),
        };
        if is_unchanged {
            return;
        }

        if record.is_empty() {
            namespaces.remove(name);
        } else {
            namespaces.insert(name.into(), Arc::new(record));
        }
        self.note_services_in(name);
    }

    fn note_services_in(&self, name: &str) {
        let services = self.cluster.tables.services.pin();
        for service in services.keys() {
            if matches!(service.split_once('/'), Some((namespace, _)) if namespace == name) {
                self.cluster.tables.changes.note_service(service);
            }
        }
    }
}
