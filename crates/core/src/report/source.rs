//! Completes a report from the original objects. Adds patches, full slices, slices without a Service, and some notes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde::Deserialize as _;
use serde_json::Value;

use super::dry_run::DryRun;
use super::gaps::Gaps;
use super::service::ServiceReport;
use super::signs::{ServiceSigns, SignSources};
use super::slices::{SliceReport, slice_name};
use super::{notes, split};
use crate::cluster::annotations::{
    ISOLATE, misplaced_on_namespace, misplaced_on_service, own_keys,
};
use crate::cluster::sampling::Sampling;
use crate::cluster::signs::ProxiedServices;
use crate::cluster::slice::{SliceRecord, service_of};
use crate::cluster::store::Cluster;
use crate::cluster::wire::{Service, Wire};
use crate::files::{Input, Objects, PackedObjects, Problem, typed_slice, written_address};

/// The limit on misspelt annotations reported for one object.
const MAX_MISSPELT: usize = 10;

/// An index of the objects that a cache was loaded from. If two have the same name, the last wins, as in the cache.
#[derive(Debug)]
pub struct SourceObjects<'a> {
    pub(super) objects: &'a Objects,
    /// The index of each slice, by namespace and name.
    slices: BTreeMap<(&'a str, &'a str), usize>,
    /// The Services and slices that `objects` lacks.
    packed: Option<&'a PackedObjects>,
    /// Notes on annotations, by a Service's `namespace/name` or a Namespace's name.
    misspelt: HashMap<String, Vec<String>>,
    pub(super) gaps: Gaps<'a>,
    signs: SignSources<'a>,
}

impl<'a> SourceObjects<'a> {
    /// Reads each object once.
    pub fn new(objects: &'a Objects) -> Self {
        let key = |slice: &'a Value| {
            let namespace = slice["metadata"]["namespace"].as_str();
            (namespace.unwrap_or_default(), slice_name(slice))
        };
        let services = objects
            .services
            .iter()
            .flat_map(Service::<Box<str>>::deserialize);
        let services = services.map(|service| misspelt(&service, misplaced_on_service));
        let namespaces = objects.namespaces.iter();
        // An isolation belongs on zonewise's own Namespace, and the objects do not show which one that is.
        let misplaced = |key: &str| match key {
            ISOLATE => None,
            _ => misplaced_on_namespace(key),
        };
        let namespaces = namespaces.map(|namespace| misspelt(namespace, misplaced));
        Self {
            objects,
            slices: objects.slices.iter().map(key).zip(0..).collect(),
            misspelt: services.chain(namespaces).collect(),
            packed: None,
            gaps: Gaps::default(),
            signs: SignSources::default(),
        }
    }

    /// Like [`Self::new`], for objects that may be only a part of a cluster. A Service whose decision depends on what
    /// is missing gets the reason `IncompleteInput`.
    pub fn of_files(input: &'a Input) -> Self {
        Self {
            packed: Some(&input.packed),
            gaps: Gaps::of(input),
            ..Self::new(&input.objects).with_signs(&input.proxied, input.sampling.as_ref())
        }
    }

    /// Says that only the Services and slices of `namespace` are known. A Service that has a caller elsewhere gets
    /// the reason `IncompleteInput`.
    #[must_use]
    #[doc(hidden)]
    pub fn only_in(mut self, namespace: &'a str) -> Self {
        self.gaps.only_namespace = Some(namespace);
        self
    }

    /// Adds the signs in routes and PodMetrics that hints can't reach some traffic.
    #[must_use]
    pub fn with_signs(self, proxied: &'a ProxiedServices, sampling: Option<&'a Sampling>) -> Self {
        Self {
            signs: SignSources::new(proxied, sampling),
            ..self
        }
    }

    /// What the routes and the pods show about the Service.
    pub(super) fn signs(&self, run: &DryRun<'_>) -> ServiceSigns {
        self.signs.of(run)
    }

    /// The slices without a Service. Each is renamed to `namespace/name`, because their namespaces can differ.
    pub(super) fn orphans(&self) -> Vec<Arc<SliceRecord>> {
        let mut orphans = Vec::new();
        for ((namespace, name), index) in &self.slices {
            if let Some(wire) = typed_slice(&self.objects.slices[*index])
                && service_of(&wire).is_none()
            {
                orphans.push(Arc::new(SliceRecord {
                    name: format!("{namespace}/{name}").into(),
                    ..SliceRecord::read(&wire)
                }));
            }
        }
        orphans
    }

    /// Adds what the cache does not keep: the slices as they would be stored, their patches, and notes on the objects.
    pub(super) fn complete(&self, report: &mut ServiceReport, run: &DryRun<'_>, cluster: &Cluster) {
        let (namespace, _) = split(run.service);
        for (slice, decision) in report.slices.iter_mut().zip(&run.applied) {
            let key = match run.service {
                // `orphans` has put the namespace into the name.
                "" => split(&slice.name),
                _ => (namespace, &*slice.name),
            };
            let index = self.slices.get(&key).copied();
            let original = match index {
                Some(index) => Some(self.objects.slices[index].clone()),
                None => self.packed.and_then(|packed| packed.slice(key.0, key.1)),
            };
            if let Some(mut stored) = original {
                *slice = SliceReport::patched(&mut stored, decision.as_ref());
                if self.gaps.has(run.service, Problem::Masked) {
                    restore_addresses(slice, &mut stored);
                }
                report.input_indexes.extend(index);
                report.stored.push(stored);
            }
        }
        report.notes.extend(self.gaps.notes(run));

        // These figures would rest on what the files lack.
        if self.gaps.find(run).is_some() {
            report.zones.clear();
            report.ports.clear();
            report.port_groups.clear();
            report.regional = None;
            report.least_threshold = None;
        }

        report
            .notes
            .extend(notes::for_slices(cluster, &report.stored));
        if let Some(service) = self.packed.and_then(|packed| packed.service(run.service))
            && let Ok(service) = Service::<Box<str>>::deserialize(&service)
        {
            let (_, notes) = misspelt(&service, misplaced_on_service);
            report.notes.extend(notes);
        }
        for object in [run.service, namespace] {
            if let Some(notes) = self.misspelt.get(object) {
                report.notes.extend_from_slice(notes);
            }
        }
    }
}

/// Shows masked addresses as the files have them.
fn restore_addresses(report: &mut SliceReport, stored: &mut Value) {
    let endpoints = stored.get_mut("endpoints").and_then(Value::as_array_mut);
    let stored = endpoints.into_iter().flatten().filter_map(|endpoint| {
        match endpoint.pointer_mut("/addresses/0") {
            Some(Value::String(address)) => Some(address),
            _ => None,
        }
    });
    let shown = report.endpoints.iter_mut().map(|it| &mut it.address);
    for address in stored.chain(shown) {
        address.truncate(written_address(address).len());
    }
}

/// Returns an object's full name, and a note for each misspelt or misplaced annotation.
fn misspelt<W: Wire>(object: &W, check: fn(&str) -> Option<String>) -> (String, Vec<String>) {
    let name = object.full_name();
    let sentences = own_keys(object.metadata()).filter_map(check);
    let notes = sentences.map(|sentence| format!("{} {}: {sentence}.", W::KIND, split(&name).1));
    let notes = notes.take(MAX_MISSPELT).collect();
    (name, notes)
}
