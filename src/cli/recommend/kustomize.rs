//! `-o kustomize`: the settings of the Services as `PatchTransformer` documents.
//!
//! Unlike `patches`, these apply after `namespace` and `namePrefix`, and skip a Service that the
//! kustomization lacks.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::{self, Write};

use serde_json::{Value, json};

use crate::cli::{render, warn};
use zonewise_core::cluster::split;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::internal::{Recommendation, ServiceSettings};
use zonewise_core::report::Filter;

const HEADING: &str = "\
# Written by zonewise recommend. List this file under transformers: in the overlay that sets
# namespace:. A target matches nothing without a namespace, and also matches that of a base, so
# write one file for each overlay, with -n. The names are those in the cluster: with namePrefix or
# nameSuffix, use the outermost overlay that adds one.
#
# A newer file keeps what this one has set in the cluster, so let this one sync first.
# This file overrides the manifests. To change its settings for a Service, delete the documents of
# that Service. To exclude it too, annotate it with zonewise.dev/safety-net=false.
#
# Removing this file is the undo. That ends any borrowing without a warning, so first look for
# Services that borrow: zonewise explain -A --live
# In an incident, set zonewise.dev/spread on the Namespace: a sync can reset the Service's.
";

pub(super) fn print(
    out: &mut impl Write,
    recommendation: &Recommendation,
    cluster: &Cluster,
    filter: &Filter,
) -> io::Result<()> {
    let changed: HashMap<_, _> = recommendation.changed().map(|it| (it.key(), it)).collect();
    // The file replaces an earlier one, which may have had other names or another selector.
    let selected = recommendation.services.iter().map(|it| &*it.namespace);
    let selected: BTreeSet<&str> = selected.collect();
    let is_everywhere = filter.namespace.is_none() && filter.names.is_empty();

    out.write_all(HEADING.as_bytes())?;
    let mut namespaces = BTreeSet::new();
    let names = cluster.service_names();
    for service in &names {
        let namespace = split(service).0;
        if !is_everywhere && !selected.contains(namespace) {
            continue;
        }
        let action = changed.get(&**service);
        let settings = ServiceSettings::of(cluster, service, action.map(|it| &it.change));
        if settings.is_empty() {
            continue;
        }
        namespaces.insert(namespace);
        let comment = match action {
            Some(action) => format!("{service}: {}", action.action),
            None => format!("{service}: no change"),
        };
        documents(out, service, &comment, &settings)?;
    }
    if namespaces.len() > 1 {
        warn(
            "the file covers several namespaces, and a target also matches the namespace of a \
             base; write one file for each overlay, with -n",
        );
    }
    Ok(())
}

fn documents(
    out: &mut impl Write,
    service: &str,
    comment: &str,
    settings: &ServiceSettings,
) -> io::Result<()> {
    let (namespace, name) = split(service);
    // Names and namespaces have no dots, so no two documents get the same name.
    let id = format!("{namespace}.{name}");
    // An empty group would match that of Knative's Service too.
    let mut target = json!({
        "group": "^$",
        "version": "v1",
        "kind": "Service",
        "namespace": namespace,
        "name": name,
    });

    let mut set = BTreeMap::new();
    let mut removed = Vec::new();
    for (key, value) in &settings.annotations {
        match value {
            Some(value) => {
                set.insert(key, value);
            }
            None => removed.push(*key),
        }
    }
    let mut patch = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}});
    if !set.is_empty() {
        patch["metadata"]["annotations"] = json!(set);
    }
    if let Some(value) = settings.traffic_distribution {
        patch["spec"] = json!({"trafficDistribution": value});
    }
    document(out, comment, &id, &target, &patch)?;
    if removed.is_empty() {
        return Ok(());
    }

    // Kustomize would write a null as the text "null", and a JSON patch fails for a missing key.
    target["annotationSelector"] = removed.join(",").into();
    let remove = |key: &&str| {
        let pointer = format!("/metadata/annotations/{}", key.replace('/', "~1"));
        json!({"op": "remove", "path": pointer})
    };
    let comment = "If the manifest has these annotations, delete them there too. A later file lacks this part.";
    let operations = removed.iter().map(remove).collect();
    document(out, comment, &format!("{id}.remove"), &target, &operations)
}

fn document(
    out: &mut impl Write,
    comment: &str,
    name: &str,
    target: &Value,
    patch: &Value,
) -> io::Result<()> {
    writeln!(out, "---")?;
    render::comment(out, comment)?;
    // JSON is valid YAML, and no parser takes its strings for numbers or booleans.
    writeln!(out, "apiVersion: builtin\nkind: PatchTransformer")?;
    writeln!(out, "metadata:\n  name: {}", json!(name))?;
    writeln!(out, "target: {target}")?;
    writeln!(out, "patch: |")?;
    let patch = serde_saphyr::to_string(patch).map_err(io::Error::other)?;
    for line in patch.lines() {
        writeln!(out, "  {line}")?;
    }
    Ok(())
}
