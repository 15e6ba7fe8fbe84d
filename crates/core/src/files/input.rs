//! Complete objects from files, each once, with what is known to be missing.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::error::FileError;
use super::reader::{FolderRules, Reading, Skipped};
use super::warning::{ObjectName, Problem, Warning};
use super::{Objects, metrics, names};
use crate::cluster::sampling::{Sampling, SteadySlice};
use crate::cluster::signs::ProxiedServices;
use crate::cluster::store::Resource;

/// What a set of files says about a cluster.
#[derive(Debug)]
#[non_exhaustive]
pub struct Input {
    /// The objects. Of several with the same name, only the last is here.
    pub objects: Objects,
    /// The samples of the PodMetrics; `None` if the files have none.
    pub sampling: Option<Sampling>,
    /// The Services whose pods get traffic straight from a proxy or a load balancer.
    pub proxied: ProxiedServices,
    /// What is missing or doubtful.
    pub warnings: Vec<Warning>,
    /// The parts of folders that were not used.
    pub skipped: Skipped,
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
        let needed = [
            Resource::Nodes,
            Resource::Services,
            Resource::EndpointSlices,
        ];
        let reading = Reading::<Value>::of(paths, rules, &needed)?;
        Ok(Self::of(reading, namespace))
    }

    /// Parses `text` as the only file. `path` only appears in errors.
    ///
    /// # Errors
    /// [`FileError`], with the position.
    pub fn parse(path: &Path, text: &str) -> Result<Self, FileError> {
        Reading::of_text(path, text).map(|reading| Self::of(reading, names::DEFAULT_NAMESPACE))
    }

    /// Puts the objects that have no namespace into `namespace`, and keeps one copy of each object.
    fn of(reading: Reading<Value>, namespace: &str) -> Self {
        let mut warnings = reading.warnings;

        // A later copy of an object replaces the earlier one, and takes its position.
        let mut unique: Vec<(Resource, Value)> = Vec::new();
        let mut indexes: HashMap<ObjectName, usize> = HashMap::new();
        for (resource, mut object) in reading.objects.into_iter().flatten() {
            names::default_namespace(resource, &mut object, namespace);
            let name = ObjectName::of(resource, &object);
            let Some(&index) = indexes.get(&name) else {
                indexes.insert(name, unique.len());
                unique.push((resource, object));
                continue;
            };
            let (_, earlier) = &mut unique[index];
            if *earlier != object {
                let problem = Problem::Repeated;
                warnings.push(Warning::about(problem, resource, &object, String::new()));
            }
            *earlier = object;
        }

        // The parser's warnings were made before the objects got their namespace.
        for warning in &mut warnings {
            if let Some(object) = &mut warning.object
                && object.namespace.as_deref() == Some("")
            {
                object.namespace = Some(namespace.to_owned());
            }
        }
        // Velero can store an object in each version that the API server offers. One usable version is enough.
        warnings.retain(|warning| match &warning.object {
            Some(object) if warning.problem == Problem::OtherVersion => {
                !indexes.contains_key(object)
            }
            _ => true,
        });

        let mut objects = Objects::default();
        objects.add(unique);
        let mut proxied = reading.proxied.in_namespace(namespace);
        for service in &objects.services {
            proxied.add_service(service);
        }
        let slices = objects.slices.iter().filter_map(SteadySlice::read);
        Self {
            proxied,
            sampling: metrics::sampling(reading.usages, namespace, slices),
            objects,
            warnings,
            skipped: reading.skipped,
        }
    }
}
