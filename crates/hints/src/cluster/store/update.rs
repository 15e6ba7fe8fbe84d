//! Services and slices in the form that the writer stores. They take a fraction of the memory of the wire types.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::pod_names::PodNames;
use crate::cluster::parse::selector::{HashedLabels, is_name};
use crate::cluster::parse::wire::{EndpointSlice, Service, Wire as _};
use crate::cluster::records::service::{ServiceRecord, is_exposed};
use crate::cluster::records::service_facts::ServiceFacts;
use crate::cluster::records::slice::{self, SliceRecord};

#[derive(Debug)]
pub struct ServiceUpdate {
    /// `namespace/name`.
    pub name: String,
    pub uid: Arc<str>,
    pub labels: HashedLabels,
    pub record: Arc<ServiceRecord>,
    pub facts: Arc<ServiceFacts>,
    pub is_exposed: bool,
}

impl ServiceUpdate {
    pub fn read(wire: &Service<Box<str>>) -> Self {
        let uid = wire.metadata().and_then(|m| m.uid.text());
        Self {
            uid: uid.unwrap_or_default().into(),
            name: wire.full_name(),
            labels: HashedLabels::read(wire.metadata().and_then(|m| m.labels.get())),
            record: ServiceRecord::read(wire).into(),
            facts: ServiceFacts::read(wire).into(),
            is_exposed: is_exposed(wire),
        }
    }
}

#[derive(Debug)]
pub struct SliceUpdate {
    /// `namespace/name`.
    pub name: String,
    pub service: Option<String>,
    pub has_malformed_labels: bool,
    pub record: Arc<SliceRecord>,
    /// The zones of the endpoints that name a Node. The record has only their hashes.
    pub zones: ZoneNames,
    pub pod_names: PodNames,
}

/// Names of zones, separated by spaces. Files have the updates of all slices in memory at once, and
/// one text is far smaller than a list of texts.
#[derive(Debug)]
pub struct ZoneNames(Box<str>);

impl ZoneNames {
    fn read(wire: &EndpointSlice<Box<str>>) -> Self {
        let on_nodes = wire.endpoints().filter(|it| it.node_name.text().is_some());
        let zones: BTreeSet<&str> = on_nodes.filter_map(|it| it.zone.text()).collect();
        // The API server refuses a hint that is no label value. A label value has no spaces.
        let valid: Vec<&str> = zones.into_iter().filter(|zone| is_name(zone)).collect();
        Self(valid.join(" ").into())
    }

    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.split_ascii_whitespace()
    }
}

impl SliceUpdate {
    pub fn read(wire: &EndpointSlice<Box<str>>) -> Self {
        Self {
            name: wire.full_name(),
            service: slice::service_of(wire),
            has_malformed_labels: wire.metadata().is_none_or(|m| m.labels.is_malformed()),
            record: SliceRecord::read(wire).into(),
            zones: ZoneNames::read(wire),
            pod_names: PodNames::read(wire),
        }
    }
}
