//! `-o kustomize`: the settings of the Services as `PatchTransformer` documents.
//!
//! Unlike `patches`, these apply after `namespace` and `namePrefix`, and skip a Service that the
//! kustomization lacks.
//!
//! The patches are JSON operations. A strategic merge would delete one of two ports that have the
//! same number, and is far slower. An `add` finds the map of annotations even if the manifest has
//! none, because Kustomize first stores the Service's name in that map.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, Write};

use serde_json::{Value, json};
use zonewise_hints::cluster::split;
use zonewise_report::ServiceSettings;

use super::{Answer, caveats};
use crate::cli::render;
use crate::cli::support::warn;

const HEADING: &str = "\
# Written by zonewise recommend. List this file under transformers: in the overlay of its namespace.
# A target also matches the namespace of a base, so write one file for each overlay, with -n. The
# names are those in the cluster: with namePrefix or nameSuffix, use the outermost overlay that adds
# one. A target also matches a name from before a prefix or suffix. So if your build makes several
# Services from one base, check in its output that only the Services below have changed.
#
# A newer file keeps what this one has set in the cluster, so let this one sync first.
# This file overrides the manifests. To change its settings for a Service, delete the documents of
# that Service. To exclude it too, annotate it with zonewise.dev/safety-net=false.
#
# Removing this file is the undo. That ends any borrowing without a warning, so first look for
# Services that borrow: zonewise explain -A --live
# Don't mix this file with the script of -o kubectl. The script keeps owning its fields, so removing
# this file would undo nothing. Undo the script first.
# In an incident, set zonewise.dev/spread on the Namespace: a sync can reset the Service's.
";

const WITH_NAMESAKES: &str = "\
#
# A chart's Service often has no namespace in the build, and Kustomize counts it as one in default.
# So the targets match default too, and would also change a namesake there.
";

const IN_DEFAULT: &str = "\
#
# The file skips a Service whose own manifest has another namespace, even if your overlay moves it
# to default. Kustomize can't tell it from a namesake in another overlay.
";

const WITHOUT_NAMESAKES: &str = "\
#
# This file misses a Service that has no namespace in the build, as a chart's often does. A file
# that is written with -n finds it.
";

/// Marks the Services of other namespaces while the file applies.
const ELSEWHERE: &str = "recommend.zonewise.dev/elsewhere";

/// One Service of the file.
struct Entry<'a> {
    namespace: &'a str,
    name: &'a str,
    comment: String,
    settings: ServiceSettings,
}

pub(super) fn print(out: &mut impl Write, answer: &Answer) -> io::Result<()> {
    let recommendation = &answer.recommendation;
    let cluster = &answer.view.surveyor.cluster;
    let changed: HashMap<_, _> = recommendation.changed().map(|it| (it.key(), it)).collect();
    // The file replaces an earlier one, which may have had other names or another selector.
    let selected = recommendation.services.iter().map(|it| &*it.namespace);
    let selected: BTreeSet<&str> = selected.collect();
    let is_everywhere = answer.filter.namespace.is_none() && answer.filter.names.is_empty();

    let mut entries = Vec::new();
    let services = cluster.service_names();
    for service in &services {
        let (namespace, name) = split(service);
        if !is_everywhere && !selected.contains(namespace) {
            continue;
        }
        let action = changed.get(&**service);
        let settings = ServiceSettings::of(cluster, service, action.map(|it| &it.change));
        if settings.is_empty() {
            continue;
        }
        let comment = match action {
            Some(action) => format!("{service}: {}", action.action),
            None => format!("{service}: no change"),
        };
        entries.push(Entry {
            namespace,
            name,
            comment,
            settings,
        });
    }

    out.write_all(HEADING.as_bytes())?;
    caveats::comment(out, answer)?;
    let Some(first) = entries.first() else {
        return Ok(());
    };
    if entries.iter().any(|it| it.namespace != first.namespace) {
        warn(
            "the file covers several namespaces, and a target also matches the namespace of a \
             base; write one file for each overlay, with -n",
        );
    }
    // Only the user's selection shows to which namespace a Service without one belongs.
    if is_everywhere || selected.len() > 1 {
        out.write_all(WITHOUT_NAMESAKES.as_bytes())?;
        for entry in &entries {
            entry.print(out, entry.namespace, None)?;
        }
        return Ok(());
    }
    let heading = match first.namespace {
        "default" => IN_DEFAULT,
        _ => WITH_NAMESAKES,
    };
    out.write_all(heading.as_bytes())?;
    print_with_namesakes(out, first.namespace, &entries)
}

/// Also changes the Services that have no namespace, as in the output of most charts.
///
/// Kustomize counts those as Services in `default`. But a target also matches the namespace that a
/// Service had at first. So in a root over the overlays `shop` and `blog`, it would match
/// `blog/web`, whose base has no namespace. The file therefore marks such Services, and skips them.
///
/// Kustomize's own annotation `previousNamespaces` can't be that mark. A prefix or a JSON patch
/// sets it too, so a chart's Service with either would be skipped.
fn print_with_namesakes(
    out: &mut impl Write,
    namespace: &str,
    entries: &[Entry<'_>],
) -> io::Result<()> {
    let path = pointer(ELSEWHERE);
    let mark = [json!({"op": "add", "path": path, "value": "true"})];
    let unmark = [json!({"op": "remove", "path": path})];
    let marked_in = |namespace: &str| {
        let mut marked = target(namespace, ".*");
        marked["annotationSelector"] = ELSEWHERE.into();
        marked
    };
    // No Service's name has an underscore, so these names differ from those of the other documents.
    let [first, second, last] = ["mark", "own", "unmark"].map(|it| format!("{namespace}._{it}"));

    let names: Vec<_> = entries.iter().map(|it| it.name).collect();
    let others = target(&other_than([namespace, "default"]), &names.join("|"));
    let comment = "Keep this document. It marks the namesakes in other namespaces, to skip them.";
    document(out, comment, &first, &others, &mark)?;
    let mut namespaces = namespace.to_owned();
    // A target in default would also unmark each namesake whose base has no namespace.
    if namespace != "default" {
        let comment = "Keep this document. It unmarks a Service whose base has another namespace.";
        document(out, comment, &second, &marked_in(namespace), &unmark)?;
        namespaces.push_str("|default");
    }

    let is_unmarked = format!("!{ELSEWHERE}");
    for entry in entries {
        entry.print(out, &namespaces, Some(&is_unmarked))?;
    }
    let comment = "Keep this document. It removes the marks.";
    document(out, comment, &last, &marked_in(".*"), &unmark)
}

impl Entry<'_> {
    /// `namespaces` is a regular expression, and `condition` a selector of annotations.
    fn print(
        &self,
        out: &mut impl Write,
        namespaces: &str,
        condition: Option<&str>,
    ) -> io::Result<()> {
        // Names and namespaces have no dots, so no two documents get the same name.
        let id = format!("{}.{}", self.namespace, self.name);
        let mut target = target(namespaces, self.name);
        if let Some(condition) = condition {
            target["annotationSelector"] = condition.into();
        }

        let mut conditions = Vec::from_iter(condition);
        let mut additions = Vec::new();
        let mut removals = Vec::new();
        for (key, value) in &self.settings.annotations {
            let path = pointer(key);
            if let Some(value) = value {
                additions.push(json!({"op": "add", "path": path, "value": value}));
            } else {
                removals.push(json!({"op": "remove", "path": path}));
                conditions.push(key);
            }
        }
        if let Some(value) = self.settings.traffic_distribution {
            let path = "/spec/trafficDistribution";
            additions.push(json!({"op": "add", "path": path, "value": value}));
        }
        if !additions.is_empty() {
            document(out, &self.comment, &id, &target, &additions)?;
        }
        if removals.is_empty() {
            return Ok(());
        }

        // A JSON patch fails for a missing key, so the target selects a Service that has them.
        target["annotationSelector"] = conditions.join(",").into();
        let comment = format!(
            "{}. If the manifest has these annotations, delete them there too. A later file lacks \
             this part.",
            self.comment
        );
        document(out, &comment, &format!("{id}.remove"), &target, &removals)
    }
}

/// Both arguments are regular expressions, which must match the whole name. A valid name has no
/// special character, and zonewise refuses a dump with any other.
fn target(namespace: &str, name: &str) -> Value {
    // An empty group would match that of Knative's Service too.
    json!({"group": "^$", "version": "v1", "kind": "Service", "namespace": namespace, "name": name})
}

/// The regular expression for any other name, because Go's syntax has no negation. Another name
/// begins like one of the `names`, and then ends or goes on differently.
///
/// Example: `ab` and `c` give `[^ac].*|a|a[^b].*|ab.+|c.+`.
fn other_than(names: [&str; 2]) -> String {
    let mut starts = BTreeSet::from(names);
    for name in names {
        starts.extend(name.char_indices().map(|(end, _)| &name[..end]));
    }
    let mut patterns = Vec::new();
    for start in starts {
        let rests = names.iter().filter_map(|it| it.strip_prefix(start));
        let next: String = rests.filter_map(|it| it.chars().next()).collect();
        if !start.is_empty() && !names.contains(&start) {
            patterns.push(start.to_owned());
        }
        if next.is_empty() {
            patterns.push(format!("{start}.+"));
        } else {
            patterns.push(format!("{start}[^{next}].*"));
        }
    }
    patterns.join("|")
}

/// The JSON pointer to an annotation.
fn pointer(key: &str) -> String {
    format!("/metadata/annotations/{}", key.replace('/', "~1"))
}

fn document(
    out: &mut impl Write,
    comment: &str,
    name: &str,
    target: &Value,
    operations: &[Value],
) -> io::Result<()> {
    writeln!(out, "---")?;
    render::comment(out, comment)?;
    // JSON is valid YAML, and no parser takes its strings for numbers or booleans.
    writeln!(out, "apiVersion: builtin\nkind: PatchTransformer")?;
    render::json_line(out, "metadata:\n  name: ", &json!(name))?;
    render::json_line(out, "target: ", target)?;
    writeln!(out, "patch: |")?;
    for operation in operations {
        render::json_line(out, "  - ", operation)?;
    }
    Ok(())
}
