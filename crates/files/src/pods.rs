//! Reads the CPU requests and limits of Pods, their signs and their probed ports. A Pod can hold
//! secrets, so nothing else of it is kept.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use zonewise_hints::cluster::facts::signs::{PodInFile, ProxiedServices};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::planner::quantity::parse_cores;

use super::error::excerpt;
use super::warning::{Problem, Warning};

pub(super) const KIND: &str = "Pod";

/// The CPU figures of one Pod.
#[derive(Debug)]
pub(super) struct PodCpu {
    namespace: Option<Box<str>>,
    id: PodId,
    /// The error says what is wrong with the Pod.
    resources: Result<PodResources, String>,
}

impl PodCpu {
    /// `None` without a name, as in a manifest with `generateName`.
    pub fn read(mut pod: Value) -> Option<Self> {
        let metadata = &pod["metadata"];
        let namespace = metadata["namespace"].as_str().filter(|it| !it.is_empty());
        Some(Self {
            namespace: namespace.map(Box::from),
            id: PodId::of(metadata["name"].as_str()?),
            resources: resources(&mut pod),
        })
    }

    /// Keeps the Pod's signs and probes, which count even if the files have no metrics.
    pub fn add_signs(&self, all: &mut ProxiedServices, default_namespace: &str) {
        if let Ok(resources) = &self.resources {
            let namespace = NameHash::of(self.namespace.as_deref().unwrap_or(default_namespace));
            let pod = PodInFile {
                signs: resources.signs.clone(),
                probes: resources.probes.clone(),
            };
            all.pods.insert((namespace, self.id), pod);
        }
    }
}

/// A damaged Pod must not pass for one without a limit, whose capacity would be guessed.
fn resources(pod: &mut Value) -> Result<PodResources, String> {
    if !pod["spec"]["containers"][0]["name"].is_string() {
        return Err("no named container".to_owned());
    }
    for (part, lists) in [
        ("spec", ["containers", "initContainers"]),
        ("status", ["containerStatuses", "initContainerStatuses"]),
    ] {
        let part = &mut pod[part];
        quote_quantities(part)?;
        for list in lists {
            if let Some(Value::Array(containers)) = part.get_mut(list) {
                containers.iter_mut().try_for_each(quote_quantities)?;
            }
        }
    }
    Ok(PodResources::read(pod))
}

/// Turns `cpu: 1` into a string, as the API server does. Fails on a value that is no quantity.
fn quote_quantities(owner: &mut Value) -> Result<(), String> {
    for path in ["/resources/requests/cpu", "/resources/limits/cpu"] {
        let Some(cpu) = owner.pointer_mut(path) else {
            continue;
        };
        let text = match &*cpu {
            Value::Null => continue,
            Value::String(text) => text.trim().to_owned(),
            other => other.to_string(),
        };
        if text.starts_with('-') || parse_cores(&text).is_err() {
            return Err(format!("cpu: {:?}", excerpt(&text)));
        }
        *cpu = text.into();
    }
    Ok(())
}

/// Gives the samples, which are by namespace, the resources of their `pods`. As in a cluster, one
/// Pod also stands for the others of its revision. Pods without a sample don't matter.
pub(super) fn add_resources(
    all: &mut BTreeMap<Box<str>, Samples>,
    pods: Vec<PodCpu>,
    default_namespace: &str,
    warnings: &mut Vec<Warning>,
) {
    for pod in pods {
        let namespace = pod.namespace.as_deref().unwrap_or(default_namespace);
        let Some(samples) = all.get_mut(namespace) else {
            continue;
        };
        let Some(sample) = samples.of(pod.id) else {
            continue;
        };
        match pod.resources {
            Ok(resources) => {
                let resources = Arc::new(resources);
                for template in [sample.template(), sample.own_template()] {
                    samples.set_resources(template, resources.clone());
                }
            }
            Err(problem) => {
                let detail = format!("{namespace}/{} ({problem})", sample.pod);
                warnings.push(Warning::new(Problem::BadPod, detail));
            }
        }
    }
}
