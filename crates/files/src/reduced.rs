//! What stays of an object once it is parsed. A tree of values for each object would not fit a large cluster into memory.

use std::hash::BuildHasher as _;

use foldhash::quality::FixedState;
use serde_json::Value;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::cluster::store::{Resource, ServiceUpdate};
use zonewise_hints::planner::capacity::ZONE_LABEL;

use super::entry::FromObject;
use super::packed::Packed;
use super::warning::Subject;
use super::{LeanObject, names};

/// How much of the objects stays beside the cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// Rows and patches, which need little but the cache.
    Rows,
    /// Full records too. Services and slices stay as compact JSON, and a record parses those that it shows.
    Records,
    /// Every object, as a tree of values.
    Whole,
    /// Like `Records`, for manifests that need not describe a cluster. One object of any kind is enough.
    Manifests,
}

pub(super) struct Reduced {
    pub resource: Resource,
    pub subject: Subject,
    /// A hash of the content. It tells whether two copies of an object differ.
    pub fingerprint: u64,
    pub has_selector: bool,
    pub is_patch: bool,
    /// Only a Node with a zone has one. A virtual node reports a version of its own.
    pub kubelet_version: Option<Box<str>>,
    pub lean: LeanObject,
    pub original: Original,
}

/// The form in which an object stays beside its record for the cache.
pub(super) enum Original {
    Dropped,
    Packed(Packed),
    Whole(Value),
}

impl Reduced {
    /// `object` must have its namespace.
    pub fn new(resource: Resource, object: Value, retention: Retention) -> Self {
        let selector = object["spec"]["selector"].as_object();
        let zone = object["metadata"]["labels"][ZONE_LABEL].as_str();
        let mut kubelet_version = None;
        if zone.is_some_and(|zone| !zone.is_empty()) {
            kubelet_version = object["status"]["nodeInfo"]["kubeletVersion"].as_str();
        }
        Self {
            resource,
            subject: Subject::of(resource, &object),
            fingerprint: FixedState::default().hash_one(&object),
            has_selector: selector.is_some_and(|labels| !labels.is_empty()),
            is_patch: resource == Resource::Services && is_patch(&object),
            kubelet_version: kubelet_version.map(Box::from),
            lean: LeanObject::read(resource, &object),
            original: match retention {
                Retention::Whole => Original::Whole(object),
                _ if is_read_by_lists(resource, &object) => Original::Whole(object),
                // A patch may follow, so even a list keeps a Service until all files are read.
                Retention::Rows if resource != Resource::Services => Original::Dropped,
                _ if resource == Resource::Nodes => Original::Dropped,
                _ => Original::Packed(Packed::of(&object)),
            },
        }
    }

    /// This Service after `patch`, which is merged as in RFC 7386.
    pub fn patched(&self, patch: &Self, retention: Retention) -> Self {
        let mut object = self.original.to_value();
        json_patch::merge(&mut object, &patch.original.to_value());
        Self::new(self.resource, object, retention)
    }
}

impl Original {
    fn to_value(&self) -> Value {
        match self {
            Self::Dropped => Value::Null,
            Self::Packed(packed) => packed.unpack(),
            Self::Whole(object) => object.clone(),
        }
    }
}

/// Whether a document can only be a patch of a Service, such as that of `recommend -o kustomize`. The API server refuses a Service
/// that has none of these fields.
fn is_patch(service: &Value) -> bool {
    let fields = ["ports", "clusterIP", "clusterIPs", "externalName"];
    fields.iter().all(|field| service["spec"][field].is_null())
}

/// Whether even a list needs something of the object that the cache lacks. Such objects are few or small.
pub fn is_read_by_lists(resource: Resource, object: &Value) -> bool {
    let labels = &object["metadata"]["labels"];
    match resource {
        // A note names the Nodes with an empty zone label.
        Resource::Nodes => has_empty_zone(object),
        Resource::Namespaces => true,
        Resource::Services => false,
        // The cache has no slices without a Service.
        Resource::EndpointSlices => labels[SERVICE_NAME_LABEL]
            .as_str()
            .is_none_or(str::is_empty),
    }
}

/// Whether a Node has the zone label, but without a value.
pub fn has_empty_zone(node: &Value) -> bool {
    node["metadata"]["labels"][ZONE_LABEL] == ""
}

/// An object as the parser leaves it. The parser can pass no settings, so the type says whether it is for
/// [`Retention::Records`].
pub(super) enum Parsed<const RECORDS: bool> {
    Reduced(Box<Reduced>),
    /// Its records need the namespace that the user has chosen.
    WithoutNamespace(Packed),
}

impl<const RECORDS: bool> Parsed<RECORDS> {
    const RETENTION: Retention = if RECORDS {
        Retention::Records
    } else {
        Retention::Rows
    };

    /// Puts the object into `namespace` if it has none.
    pub fn finish(self, resource: Resource, namespace: &str) -> Box<Reduced> {
        match self {
            Self::Reduced(reduced) => reduced,
            Self::WithoutNamespace(packed) => Self::reduce(resource, packed.unpack(), namespace),
        }
    }

    fn reduce(resource: Resource, mut object: Value, namespace: &str) -> Box<Reduced> {
        names::default_namespace(resource, &mut object, namespace);
        Reduced::new(resource, object, Self::RETENTION).into()
    }
}

impl<const RECORDS: bool> FromObject for Parsed<RECORDS> {
    fn new(resource: Resource, object: Value) -> Self {
        let object = Value::new(resource, object);
        if names::lacks_namespace(resource, &object) {
            return Self::WithoutNamespace(Packed::of(&object));
        }
        Self::Reduced(Self::reduce(resource, object, names::DEFAULT_NAMESPACE))
    }

    fn service(&mut self) -> Option<&mut ServiceUpdate> {
        match self {
            Self::Reduced(reduced) => reduced.lean.service(),
            Self::WithoutNamespace(_) => None,
        }
    }
}
