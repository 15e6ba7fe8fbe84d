//! The values and alerts of the last release.

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::released::{Facts, Interface};

use super::helm::{Helm, Release};
use super::refusals::{refused, refused_by_schema};
use super::tools::chart_with_values;
use super::values::{at, defaults, everything, merged};

each_helm!(
    reused_values_give_the_same_objects_as_values_that_are_set,
    a_value_that_the_chart_lacks_is_refused,
);

fn released_values() -> Value {
    serde_saphyr::from_str(&Interface::last().read("values.yaml")).expect("values.yaml is YAML")
}

/// The path of each value and of each group, such as `image` and `image.tag`.
fn names(values: &Value) -> Facts {
    let mut all = Facts::new();
    for (key, value) in values.as_object().into_iter().flatten() {
        all.insert(key.clone());
        all.extend(names(value).iter().map(|inner| format!("{key}.{inner}")));
    }
    all
}

#[test]
fn released_values_are_still_offered() {
    let (released, offered) = (names(&released_values()), names(&defaults()));
    let lost = released.difference(&offered);
    Interface::last().assert_announced(lost.map(|name| ("values.yaml", name.as_str())));
}

/// `helm upgrade --reuse-values` renders the chart with the values.yaml of the installed one.
fn reused_values_give_the_same_objects_as_values_that_are_set(helm: &Helm) {
    let folder = TempDir::new().expect("a temporary folder can be made");
    let reused = Release {
        chart: chart_with_values(folder.path(), &Interface::last().path("values.yaml")),
        ..Release::usual()
    };
    for values in [json!({}), everything()] {
        assert_eq!(
            helm.objects(&reused, &values),
            helm.objects(&Release::usual(), &merged(&released_values(), &values)),
        );
    }
}

/// Helm stores values, so one that a release removes must not lose its effect in silence.
fn a_value_that_the_chart_lacks_is_refused(helm: &Helm) {
    refused_by_schema(helm, &json!({"removed": true}), "removed");
    let flag = json!({"extraArgs": ["--removed=1"]});
    refused(helm, &flag, "extraArgs --removed");
    let alert = at(
        "prometheusRule",
        json!({"enabled": true, "disabled": ["Removed"]}),
    );
    refused(helm, &alert, "prometheusRule.disabled Removed");
}

#[test]
fn released_alerts_are_still_offered() {
    let values = at("prometheusRule.enabled", json!(true));
    let objects = Helm::four().objects(&Release::usual(), &values);
    let rules = objects.the("PrometheusRule")["spec"]["groups"][0]["rules"].as_array();
    let rules = rules.expect("there are rules").iter();
    let alerts: Facts = rules
        .filter_map(|rule| rule["alert"].as_str().map(str::to_owned))
        .collect();
    Interface::last().assert_kept("alerts.txt", &["alerts"], |_| alerts.clone());
}
