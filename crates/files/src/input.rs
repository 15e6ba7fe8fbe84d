//! The objects from files, each once, with what is known to be missing.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde_json::Value;
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::parse::wire::Wire as _;
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::cluster::store::{Resource, Writer};
use zonewise_hints::cluster::usage::sampling::{Sampling, SteadySlice};

use super::data_plane::DataPlaneObjects;
use super::entry::FromObject;
use super::error::FileError;
use super::packed::PackedObjects;
use super::reader::{FolderRules, Reading, Skipped};
use super::reduced::{Original, Parsed, Reduced, Retention};
use super::warning::{ObjectName, Problem, Warning};
use super::{LeanObject, Objects, metrics, names};

const NEEDED: [Resource; 3] = [
    Resource::Nodes,
    Resource::Services,
    Resource::EndpointSlices,
];

/// What a set of files says about a cluster.
#[derive(Debug)]
pub struct Input {
    /// The objects. Of several with the same name, only the last is here, with its patches.
    /// [`Self::load`] leaves out most of them.
    pub objects: Objects,
    /// The samples of the PodMetrics; `None` if the files have none.
    pub sampling: Option<Sampling>,
    /// The Services whose pods get traffic straight from a proxy or a load balancer.
    pub proxied: ProxiedServices,
    data_plane: DataPlaneEvidence,
    /// What is missing or doubtful.
    pub warnings: Vec<Warning>,
    /// The parts of folders that were not used.
    pub skipped: Skipped,
    /// Since when each slice has its pods and hints, for samples from another source.
    pub steady: Vec<SteadySlice>,
    /// The `namespace/name` of each Service with a selector.
    pub selecting: HashSet<String>,
    /// The Services and slices that `objects` lacks, if they were loaded for full records.
    pub packed: PackedObjects,
}

/// All that files show about the data plane.
#[derive(Debug, Default)]
pub struct DataPlaneEvidence {
    /// The objects of the data plane itself.
    pub objects: DataPlaneObjects,
    /// The versions that the Nodes report.
    pub kubelet_versions: HashSet<Box<str>>,
}

impl DataPlaneEvidence {
    /// Moves it out of `input`.
    pub fn take(input: &mut Input) -> Self {
        std::mem::take(&mut input.data_plane)
    }
}

impl Input {
    /// Reads files, folders and standard input (`-`). Objects without a namespace go into `namespace`, or else into
    /// `default`.
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn read(
        paths: &[PathBuf],
        rules: FolderRules,
        namespace: Option<&str>,
    ) -> Result<Self, FileError> {
        let namespace = namespace.unwrap_or(names::DEFAULT_NAMESPACE);
        let (input, _) = Self::whole(Reading::of(paths, rules, &NEEDED, false)?, namespace);
        Ok(input)
    }

    /// Like [`Self::read`], but replaces the contents of the store with the objects, and keeps only what `retention`
    /// asks for besides. That takes a small part of the memory.
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn load(
        paths: &[PathBuf],
        rules: FolderRules,
        namespace: Option<&str>,
        retention: Retention,
        writer: &mut Writer,
        now: Timestamp,
    ) -> Result<Self, FileError> {
        let namespace = namespace.unwrap_or(names::DEFAULT_NAMESPACE);
        let takes_any_kind = retention == Retention::Manifests;
        let (input, records) = match retention {
            Retention::Rows => {
                let reading = Reading::of(paths, rules, &NEEDED, takes_any_kind)?;
                Self::of(reading, namespace, retention, Parsed::<false>::finish)
            }
            Retention::Records | Retention::Manifests => {
                let reading = Reading::of(paths, rules, &NEEDED, takes_any_kind)?;
                Self::of(reading, namespace, retention, Parsed::<true>::finish)
            }
            Retention::Whole => {
                let reading = Reading::of(paths, rules, &NEEDED, takes_any_kind)?;
                Self::whole(reading, namespace)
            }
        };
        writer.replace_all(now, |writer| {
            for record in records {
                record.store(writer, now);
            }
        });
        Ok(input)
    }

    /// Parses `text` as the only file. `path` only appears in errors.
    ///
    /// # Errors
    /// [`FileError`], with the position.
    pub fn parse(path: &Path, text: &str) -> Result<Self, FileError> {
        let (input, _) = Self::whole(Reading::of_text(path, text)?, names::DEFAULT_NAMESPACE);
        Ok(input)
    }

    /// Every Service, one at a time. After [`Self::load`], that needs [`Retention::Records`].
    pub fn services(&self) -> impl Iterator<Item = Cow<'_, Value>> {
        let whole = self.objects.services.iter().map(Cow::Borrowed);
        let packed = self.packed.services.values();
        whole.chain(packed.map(|service| Cow::Owned(service.unpack())))
    }

    fn whole(reading: Reading<Value>, namespace: &str) -> (Self, Vec<LeanObject>) {
        Self::of(
            reading,
            namespace,
            Retention::Whole,
            |mut object, resource, namespace| {
                names::default_namespace(resource, &mut object, namespace);
                Reduced::new(resource, object, Retention::Whole).into()
            },
        )
    }

    /// Keeps one copy of each object, and also returns its record for the cache. `reduce` puts an object that has no
    /// namespace into `namespace`.
    fn of<T: FromObject>(
        mut reading: Reading<T>,
        namespace: &str,
        retention: Retention,
        reduce: fn(T, Resource, &str) -> Box<Reduced>,
    ) -> (Self, Vec<LeanObject>) {
        let mut input = Self {
            objects: Objects::default(),
            sampling: None,
            proxied: reading.take_proxied(namespace),
            data_plane: DataPlaneEvidence {
                objects: reading.data_plane,
                ..DataPlaneEvidence::default()
            },
            warnings: reading.warnings,
            skipped: reading.skipped,
            steady: Vec::new(),
            selecting: HashSet::new(),
            packed: PackedObjects::default(),
        };
        // The parser's warnings were made before the objects got their namespace.
        for warning in &mut input.warnings {
            if let Some(subject) = &mut warning.subject
                && subject.object.namespace.as_deref() == Some("")
            {
                subject.object.namespace = Some(namespace.to_owned());
            }
        }

        let objects = reading.objects.into_iter().flatten();
        let objects = objects.map(|(resource, object)| reduce(object, resource, namespace));
        let unique = last_copies(objects, retention, &mut input.warnings);
        let records: Vec<LeanObject> = unique
            .into_iter()
            .map(|object| input.add(*object, retention))
            .collect();

        keep_needed_ports(&mut input.warnings, &records);

        let steady = input.steady.iter().cloned();
        let pods = records.iter().flat_map(LeanObject::pods);
        input.sampling = metrics::sampling(
            reading.usages,
            reading.pods,
            namespace,
            steady,
            pods,
            &mut input.warnings,
        );
        (input, records)
    }

    /// Takes what reports need of an object, and returns its record for the cache.
    fn add(&mut self, mut object: Reduced, retention: Retention) -> LeanObject {
        if let Some((problem, field)) = faulty_field(&object.lean) {
            let warning = object.subject.warning(problem, field.to_owned());
            self.warnings.push(warning);
        }
        match &mut object.lean {
            LeanObject::Service(service) => {
                if object.has_selector {
                    self.selecting.insert(service.name.clone());
                }
            }
            LeanObject::Slice(_, steady) => {
                if let Some(steady) = steady.take() {
                    self.steady.push(*steady);
                }
            }
            LeanObject::Node(_) => self
                .data_plane
                .kubelet_versions
                .extend(object.kubelet_version.take()),
            LeanObject::Namespace(_) => {}
        }

        match (object.original, &object.lean) {
            (Original::Whole(whole), _) => self.objects.add(object.resource, whole),
            (Original::Packed(packed), LeanObject::Service(service))
                if retention != Retention::Rows =>
            {
                self.packed.services.insert(service.name.clone(), packed);
            }
            (Original::Packed(packed), LeanObject::Slice(slice, _)) => {
                self.packed.slices.insert(slice.name.clone(), packed);
            }
            (Original::Packed(_) | Original::Dropped, _) => {}
        }
        object.lean
    }
}

/// The problem of a field that would change the figures unnoticed, with the path of a malformed one.
/// Whether the slice has ready endpoints that get no traffic, because it names no port.
pub fn lacks_ports(slice: &SliceRecord) -> bool {
    let has_ready = slice.endpoints.iter().any(EndpointRecord::is_ready);
    has_ready && slice.ports.is_empty() && slice.malformed_field.is_none()
}

/// A decision names the malformed field of a Service or a Namespace.
fn faulty_field(object: &LeanObject) -> Option<(Problem, &'static str)> {
    let malformed = match object {
        LeanObject::Node(node) => node.malformed_field(),
        LeanObject::Slice(slice, _) => {
            let slice = &slice.record;
            if lacks_ports(slice) {
                return Some((Problem::NoPorts, ""));
            }
            slice.malformed_field
        }
        LeanObject::Service(_) | LeanObject::Namespace(_) => None,
    };
    // Labels and annotations have a warning of their own.
    let field = malformed.filter(|field| !field.starts_with("metadata."))?;
    Some((Problem::Malformed, field))
}

/// Keeps the warnings about missing ports only for Services that use hints. A headless one needs no port.
fn keep_needed_ports(warnings: &mut Vec<Warning>, records: &[LeanObject]) {
    let mut proxied = HashSet::new();
    for record in records {
        if let LeanObject::Service(service) = record
            && service.record.hints_unused.is_none()
        {
            proxied.insert(service.name.as_str());
        }
    }
    warnings.retain(|warning| {
        let is_proxied = |service: String| proxied.contains(service.as_str());
        warning.problem != Problem::NoPorts || warning.service().is_some_and(is_proxied)
    });
}

/// A later copy of an object replaces the earlier one, and takes its position. Updates the `warnings` about copies.
///
/// Patches apply last, because a folder can list one before its Service. A patch without a Service stands for it.
#[expect(
    clippy::vec_box,
    reason = "a list without the boxes would be a second copy of all objects"
)]
fn last_copies(
    objects: impl Iterator<Item = Box<Reduced>>,
    retention: Retention,
    warnings: &mut Vec<Warning>,
) -> Vec<Box<Reduced>> {
    let mut unique: Vec<Box<Reduced>> = Vec::new();
    let mut indexes: HashMap<ObjectName, usize> = HashMap::new();
    let mut add = |object: Box<Reduced>| {
        let Some(&index) = indexes.get(&object.subject.object) else {
            indexes.insert(object.subject.object.clone(), unique.len());
            unique.push(object);
            return;
        };
        if object.is_patch {
            *unique[index] = unique[index].patched(&object, retention);
            return;
        }
        if unique[index].fingerprint != object.fingerprint {
            let subject = object.subject.clone();
            warnings.push(subject.warning(Problem::Repeated, String::new()));
        }
        unique[index] = object;
    };
    let mut patches = Vec::new();
    for object in objects {
        if object.is_patch {
            patches.push(object);
        } else {
            add(object);
        }
    }
    patches.into_iter().for_each(add);

    // Velero can store an object in each version that the API server offers. One usable version is enough.
    warnings.retain(|warning| match &warning.subject {
        Some(subject) if warning.problem == Problem::OtherVersion => {
            !indexes.contains_key(&subject.object)
        }
        _ => true,
    });
    unique
}
