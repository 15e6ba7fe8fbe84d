//! Keys that are empty, which YAML reads as null.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::helm::{Helm, Release};
use super::tools::{chart_with_values, text_of};
use super::umbrella::umbrella;
use super::values::{at, defaults, everything, fallback_values, merged, paths};

each_helm!(
    each_optional_value_can_be_null,
    nulls_that_helm_keeps_mean_the_same,
    an_empty_key_inside_a_map_is_left_out,
);

fn pointer(path: &str) -> String {
    format!("/{}", path.replace('.', "/"))
}

/// The values and the groups of values that the schema does not require.
fn optional_paths() -> Vec<String> {
    let schema = text_of("charts/zonewise/values.schema.json");
    let schema: Value = serde_json::from_str(&schema).expect("the schema is JSON");
    let mut optional = Vec::new();
    for path in paths() {
        let mut group = &schema;
        let mut keys = Vec::new();
        for key in path.split('.') {
            keys.push(key);
            let mut required = group["required"].as_array().into_iter().flatten();
            if !required.any(|it| it == key) {
                optional.push(keys.join("."));
            }
            group = &group["properties"][key];
        }
    }
    optional.sort();
    optional.dedup();
    optional
}

#[test]
fn lists_maps_and_values_that_are_empty_by_default_are_optional() {
    let optional = optional_paths();
    let defaults = defaults();
    for path in paths() {
        let default = defaults.pointer(&pointer(&path)).expect("it has a default");
        if default.is_array() || default.is_object() || *default == "" || *default == false {
            assert!(optional.contains(&path), "{path}");
        }
    }
}

fn each_optional_value_can_be_null(helm: &Helm) {
    let defaults = defaults();
    let fallbacks = fallback_values();
    // With minAvailable, the budget needs no maxUnavailable.
    let others = merged(
        &everything(),
        &at("podDisruptionBudget.minAvailable", json!(1)),
    );
    let render = |path: &str, value: Value| {
        helm.objects(&Release::usual(), &merged(&others, &at(path, value)))
    };
    let usual = helm.objects(&Release::usual(), &others);
    for path in optional_paths() {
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

    let container = |path| render(path, Value::Null).container().clone();
    assert_eq!(container("resources")["resources"], json!({}));
    let probe = json!({"httpGet": {"path": "/healthz", "port": "metrics"}});
    assert_eq!(container("livenessProbe")["livenessProbe"], probe);
    let unbudgeted = render("podDisruptionBudget", Value::Null);
    assert!(unbudgeted.all("PodDisruptionBudget").is_empty());
}

/// Helm passes a null on if the key has no default. That is so in the second upgrade with `--reuse-values`.
fn nulls_that_helm_keeps_mean_the_same(helm: &Helm) {
    let mut groups = optional_paths();
    groups.reverse();
    let mut leaves = groups.clone();
    leaves.retain(|it| paths().contains(it) && !it.starts_with("podDisruptionBudget."));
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
