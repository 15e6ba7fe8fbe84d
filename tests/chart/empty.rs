//! Keys that are empty, which YAML reads as null.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::helm::{Helm, Release};
use super::tools::{chart_with_values, text_of};
use super::umbrella::umbrella;
use super::values::{at, defaults, everything, fallback_values, merged, paths};

each_helm!(
    each_value_can_be_null,
    nulls_that_helm_keeps_mean_the_same,
    an_empty_key_inside_a_map_is_left_out,
    an_empty_key_inside_a_list_is_left_out,
    extra_objects_keep_their_nulls,
);

fn pointer(path: &str) -> String {
    format!("/{}", path.replace('.', "/"))
}

/// All values, and all groups of values.
fn paths_and_groups() -> Vec<String> {
    let mut all = paths();
    for path in paths() {
        let groups = path.match_indices('.').map(|(end, _)| &path[..end]);
        all.extend(groups.map(str::to_owned));
    }
    all.sort();
    all.dedup();
    all
}

#[test]
fn every_rendered_file_normalizes_the_values_first() {
    let start = r#"{{- include "zonewise.normalizeValues" . -}}"#;
    for file in super::render::templates() {
        let is_helper = file.contains("/templates/_");
        assert!(is_helper || text_of(&file).starts_with(start), "{file}");
    }
}

fn each_value_can_be_null(helm: &Helm) {
    let defaults = defaults();
    let fallbacks = fallback_values();
    let others = everything();
    let render = |path: &str, value: Value| {
        helm.objects(&Release::usual(), &merged(&others, &at(path, value)))
    };
    let usual = helm.objects(&Release::usual(), &others);
    for path in paths_and_groups() {
        let objects = render(&path, Value::Null);
        let text = Value::from(objects.0.clone()).to_string();
        for trace in [":null", "<nil>", "<no value>"] {
            assert!(!text.contains(trace), "{path}: {trace}");
        }
        let field = pointer(&path);
        let is_default = fallbacks.pointer(&field) == defaults.pointer(&field);
        if is_default && others.pointer(&field).is_none() {
            assert_eq!(objects, usual, "{path}");
        }
    }

    assert_eq!(render("image", Value::Null), usual);
    let container = |path| render(path, Value::Null).container().clone();
    assert_eq!(container("resources")["resources"], json!({}));
    let probe = json!({"httpGet": {"path": "/healthz", "port": "metrics"}});
    assert_eq!(container("livenessProbe")["livenessProbe"], probe);
    let unbudgeted = render("podDisruptionBudget", Value::Null);
    assert_eq!(unbudgeted.all("PodDisruptionBudget"), [] as [&Value; 0]);
}

/// Helm passes a null on if the key has no default. That is so in the second upgrade with `--reuse-values`.
fn nulls_that_helm_keeps_mean_the_same(helm: &Helm) {
    let mut groups = paths_and_groups();
    groups.reverse();
    let mut leaves = groups.clone();
    leaves.retain(|it| paths().contains(it));
    for emptied in [leaves, groups] {
        let mut nulls = json!({});
        let mut reused = defaults();
        // The order is reversed, so a group follows its values.
        for path in &emptied {
            nulls = merged(&nulls, &at(path, Value::Null));
            let field = pointer(path);
            let (group, key) = field.rsplit_once('/').expect("it starts with a slash");
            let group = reused.pointer_mut(group).and_then(Value::as_object_mut);
            group.expect("the group exists").remove(key);
        }
        let folder = TempDir::new().expect("a temporary folder can be made");
        let release = Release {
            chart: chart_with_values(folder.path(), &helm.values_file(&reused)),
            ..Release::usual()
        };
        let expected = helm.objects(&Release::usual(), &nulls);
        assert_eq!(helm.objects(&release, &nulls), expected);

        let release = Release {
            chart: umbrella(&folder.path().join("platform")),
            ..Release::usual()
        };
        helm.objects(&release, &json!({"zonewise": nulls}));
    }
}

fn an_empty_key_inside_a_map_is_left_out(helm: &Helm) {
    let values = json!({
        "podLabels": {"team": null},
        "commonAnnotations": {"example.com/owner": null},
        "affinity": {"nodeAffinity": null},
        "podSecurityContext": {"sysctls": null},
        "resources": {"limits": {"cpu": null}},
        "webhook": {"objectSelector": {"matchLabels": null}},
    });
    assert_eq!(
        helm.objects(&Release::usual(), &values),
        helm.objects(&Release::usual(), &json!({}))
    );
}

fn an_empty_key_inside_a_list_is_left_out(helm: &Helm) {
    let with_nulls = json!({
        "tolerations": [{"key": "a", "value": null, "effect": null}],
        "extraEnv": [{"name": "A", "value": null}],
        "webhook": {"objectSelector": {"matchExpressions": [{"key": "a", "operator": "Exists", "values": null}]}},
        "global": {"imagePullSecrets": [null, "", {"name": null}, "pull"]},
    });
    let without = json!({
        "tolerations": [{"key": "a"}],
        "extraEnv": [{"name": "A"}],
        "webhook": {"objectSelector": {"matchExpressions": [{"key": "a", "operator": "Exists"}]}},
        "global": {"imagePullSecrets": ["pull"]},
    });
    assert_eq!(
        helm.objects(&Release::usual(), &merged(&everything(), &with_nulls)),
        helm.objects(&Release::usual(), &merged(&everything(), &without))
    );
}

fn extra_objects_keep_their_nulls(helm: &Helm) {
    let object = json!({"apiVersion": "example.com/v1", "kind": "Patch", "metadata": {"name": "a"}, "spec": {"remove": null}});
    let objects = helm.objects(&Release::usual(), &json!({"extraObjects": [object]}));
    assert_eq!(objects.the("Patch")["spec"], object["spec"]);
}
