//! The original objects, which have more than the cache keeps.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde::Deserialize as _;
use serde_json::Value;
use zonewise_files::{Input, Objects, PackedObjects, typed_slice};
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::metadata::annotations::{
    ISOLATE, misplaced_on_namespace, misplaced_on_service, own_keys,
};
use zonewise_hints::cluster::parse::wire::{Service, Wire};
use zonewise_hints::cluster::records::slice::{SliceRecord, service_of};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::picks::SignSources;

use super::known_gaps::Gaps;

/// The limit on misspelt annotations reported for one object.
const MAX_MISSPELT: usize = 10;

/// An index of the objects that a cache was loaded from. If two have the same name, the last wins, as in the cache.
#[derive(Debug)]
pub struct SourceObjects<'a> {
    pub(crate) objects: &'a Objects,
    /// The index of each slice, by namespace and name.
    pub(crate) slices: BTreeMap<(&'a str, &'a str), usize>,
    /// The Services and slices that `objects` lacks.
    pub(crate) packed: Option<&'a PackedObjects>,
    /// Notes on annotations, by a Service's `namespace/name` or a Namespace's name.
    pub(crate) misspelt: HashMap<String, Vec<String>>,
    pub(crate) gaps: Gaps<'a>,
    pub(crate) signs: SignSources<'a>,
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
    pub fn only_in(mut self, namespace: &'a str) -> Self {
        self.gaps.only_namespace = Some(namespace);
        self
    }

    /// Says that the Nodes only stand in for the zones of the slices. A Service whose decided hints
    /// differ from its stored ones gets the reason `IncompleteInput`.
    #[must_use]
    pub fn with_guessed_nodes(mut self) -> Self {
        self.gaps.has_guessed_nodes = true;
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

    /// The slices without a Service. Each is renamed to `namespace/name`, because their namespaces can differ.
    pub(crate) fn orphans(&self) -> Vec<Arc<SliceRecord>> {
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
}

/// Returns an object's full name, and a note for each misspelt or misplaced annotation.
pub(crate) fn misspelt<W: Wire>(
    object: &W,
    check: fn(&str) -> Option<String>,
) -> (String, Vec<String>) {
    let name = object.full_name();
    let sentences = own_keys(object.metadata()).filter_map(check);
    let notes = sentences.map(|sentence| format!("{} {}: {sentence}.", W::KIND, split(&name).1));
    let notes = notes.take(MAX_MISSPELT).collect();
    (name, notes)
}

/// The slice's `metadata.name`, or `""` if it is missing.
pub fn slice_name(slice: &Value) -> &str {
    let name = slice.pointer("/metadata/name").and_then(Value::as_str);
    name.unwrap_or_default()
}
