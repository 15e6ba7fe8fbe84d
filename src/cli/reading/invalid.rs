//! Finds the mistakes in annotations, for `--fail-on invalid` and `recommend`. It needs no Nodes and no slices.

use std::borrow::Cow;
use std::collections::HashSet;

use serde::Deserialize as _;
use serde_json::Value;
use zonewise_hints::cluster::metadata::annotations::{
    Annotations, InvalidValue, OWN_PREFIX, TopologyMode, misplaced_on_namespace,
    misplaced_on_own_namespace, misplaced_on_service,
};
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::metadata::near_keys::{is_close, labels_in_vain, meant_key, misspelt};
use zonewise_hints::cluster::parse::loose::{Field as _, Pairs};
use zonewise_hints::cluster::parse::wire::{Metadata, Namespace, Service, Wire as _};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::threads::is_only_warned;
use zonewise_report::Filter;

pub(in crate::cli) struct Mistake {
    /// As `shop/web` or `Namespace shop`.
    pub object: String,
    pub problem: String,
    /// Whether it only gets a warning, and fails no command.
    pub is_tolerated: bool,
}

/// The mistakes of the selected Services and of their Namespaces. A filter without names and labels also selects
/// Namespaces that have no Service.
pub(in crate::cli) fn find<'a>(
    services: impl Iterator<Item = Cow<'a, Value>>,
    namespaces: &[Namespace<Box<str>>],
    cluster: &Cluster,
    filter: &Filter,
    own_namespace: &str,
) -> Vec<Mistake> {
    let mut all = Vec::new();
    for service in services.flat_map(|service| Service::<Box<str>>::deserialize(&*service)) {
        let name = service.full_name();
        if filter.selects(cluster, &name) {
            let annotations = Annotations::read(service.metadata());
            all.extend(mistakes(
                &name,
                service.metadata(),
                annotations.errors(),
                misplaced_on_service,
            ));
        }
    }

    let selected = filter.services(cluster);
    let inheriting: HashSet<_> = selected.iter().map(|name| split(name).0).collect();
    for namespace in namespaces {
        let name = namespace.full_name();
        let metadata = namespace.metadata();
        // A Namespace without a selected Service counts too, unless the filter has names or a selector, or names another
        // namespace. `shop/` stands for a Service without a name and labels.
        let is_selected =
            inheriting.contains(&*name) || filter.selects(cluster, &format!("{name}/"));
        if !is_selected {
            continue;
        }
        let annotations = Annotations::read(metadata);
        let errors = annotations.errors_on_namespace();
        let object = format!("Namespace {name}");
        let found = if name == own_namespace {
            // Only zonewise's own Namespace holds isolations.
            let isolation = Isolation::read(metadata).err().map(|error| *error);
            mistakes(
                &object,
                metadata,
                errors.chain(isolation),
                misplaced_on_own_namespace,
            )
        } else {
            mistakes(&object, metadata, errors, misplaced_on_namespace)
        };
        all.extend(found);
    }
    all
}

/// Describes the `errors`, and adds the mistakes in keys. `misplaced` judges a key with zonewise's prefix on this kind of
/// object.
fn mistakes(
    object: &str,
    metadata: Option<&Metadata<Box<str>>>,
    errors: impl Iterator<Item = InvalidValue>,
    misplaced: fn(&str) -> Option<String>,
) -> Vec<Mistake> {
    let mistake = |problem| Mistake {
        object: object.to_owned(),
        problem,
        is_tolerated: false,
    };
    let describe = |error: InvalidValue| Mistake {
        is_tolerated: is_only_warned(&error),
        ..mistake(format!(
            "{} {:?}: {}",
            error.key, error.value, error.problem
        ))
    };
    let mut all: Vec<_> = errors.map(describe).collect();
    if let Some((key, TopologyMode::Other(value))) = Annotations::read(metadata).topology_mode
        && let Some(problem) = mistake_in_domain(&value)
    {
        let key = key.key();
        all.push(mistake(format!("{key} {value:?}: {problem}")));
    }
    let Some(metadata) = metadata else {
        return all;
    };
    for (key, _) in metadata.annotations.get().into_iter().flat_map(Pairs::iter) {
        if key.starts_with(OWN_PREFIX) {
            all.extend(misplaced(key).map(mistake));
        } else {
            all.extend(misspelt(key).map(mistake));
        }
    }
    // A selector can use such a label on purpose.
    all.extend(labels_in_vain(metadata).map(|problem| Mistake {
        is_tolerated: true,
        ..mistake(problem)
    }));
    if let Some(field) = metadata.malformed("") {
        let problem = format!("{field} is malformed; put each value in quotes");
        all.push(mistake(problem));
    }
    all
}

/// Judges a topology mode that zonewise does not know. Kubernetes asks other implementations to put a domain before their
/// heuristic.
fn mistake_in_domain(mode: &str) -> Option<&'static str> {
    if mode.is_empty() || mode.starts_with(OWN_PREFIX) {
        return None;
    }
    let Some((domain, _)) = mode.split_once('/') else {
        return Some(
            "expected Auto, Disabled, or a heuristic with a domain, such as zonewise.dev/Overlap",
        );
    };
    if domain.split('.').any(|label| is_close("zonewise", label)) {
        return Some("the domain of zonewise's heuristics is zonewise.dev");
    }
    None
}

/// Whether an annotation configures hints, or is meant to.
pub(in crate::cli) fn is_about_topology(key: &str) -> bool {
    key.starts_with(OWN_PREFIX) || meant_key(key).is_some()
}
