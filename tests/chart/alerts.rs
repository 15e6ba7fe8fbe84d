//! Alerts pass promtool's checks and unit tests, and each has a runbook.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::prometheus;

use super::helm::{Helm, Release, output_of};
use super::tools::text_of;
use super::values::{certificates, merged};

fn groups(values: &Value) -> Value {
    let values = merged(&json!({"prometheusRule": {"enabled": true}}), values);
    let objects = Helm::four().objects(&Release::usual(), &values);
    objects.the("PrometheusRule")["spec"].clone()
}

fn rules(values: &Value) -> Vec<Value> {
    groups(values)["groups"][0]["rules"]
        .as_array()
        .expect("there are rules")
        .clone()
}

fn names(values: &Value) -> BTreeSet<String> {
    rules(values)
        .iter()
        .map(|rule| {
            rule["alert"]
                .as_str()
                .expect("a rule is an alert")
                .to_owned()
        })
        .collect()
}

/// Runs promtool in a folder that has these rules as `rules.json`.
pub fn promtool(arguments: &[&str], folder: &TempDir, rules: &Value) -> Result<String, String> {
    std::fs::write(folder.path().join("rules.json"), rules.to_string())
        .expect("rules can be written");
    let program = match std::env::var_os("ZONEWISE_PROMTOOL") {
        Some(path) => path.into(),
        None => prometheus::find("promtool").expect("`make chart-tools` provides promtool"),
    };
    output_of(
        &Command::new(program)
            .args(arguments)
            .current_dir(folder.path())
            .output()
            .expect("promtool runs"),
    )
}

/// The names of zonewise's metrics in an expression, as `/metrics` has them.
pub fn metrics(expression: &str) -> BTreeSet<String> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let words = expression
        .split(|c| !is_word(c))
        .filter(|word| word.starts_with("zonewise_"));
    words
        .map(|word| word.trim_end_matches("_bucket").to_owned())
        .collect()
}

/// Asserts that `serve` exports each metric: the reference lists those that it does.
pub fn assert_documented(names: &BTreeSet<String>) {
    let reference = text_of("docs/reference.md");
    for name in names {
        let has_row = reference.contains(&format!("\n|`{name}`|"));
        assert!(has_row, "docs/reference.md has no metric {name}");
    }
}

#[test]
#[ignore = "needs promtool: make ci"]
fn rules_pass_promtool_lint() {
    let folder = TempDir::new().expect("a temporary folder can be made");
    for values in [
        json!({}),
        json!({"prometheusRule": {"selector": "job=~\"zone.*\""}}),
        json!({"mode": "Observe"}),
    ] {
        let checked = promtool(
            &["check", "rules", "--lint=all", "--lint-fatal", "rules.json"],
            &folder,
            &groups(&values),
        );
        checked.unwrap_or_else(|output| panic!("{values}: {output}"));
    }
    let broken =
        json!({"groups": [{"name": "broken", "rules": [{"alert": "Broken", "expr": "sum(x"}]}]});
    promtool(&["check", "rules", "rules.json"], &folder, &broken).expect_err("the rule is invalid");
}

#[test]
#[ignore = "needs promtool: make ci"]
fn alerts_fire_on_time() {
    let folder = TempDir::new().expect("a temporary folder can be made");
    let tests = text_of("tests/chart/rules_test.yaml");
    std::fs::write(folder.path().join("rules_test.yaml"), &tests).expect("a file can be written");
    let tried = promtool(
        &["test", "rules", "rules_test.yaml"],
        &folder,
        &groups(&json!({})),
    );
    tried.unwrap_or_else(|output| panic!("{output}"));
    for name in names(&json!({})) {
        assert!(
            tests.contains(&format!("alertname: {name}\n")),
            "rules_test.yaml does not try {name}"
        );
    }
}

#[test]
fn each_alert_has_a_runbook() {
    let page = text_of("docs/troubleshooting.md");
    for rule in rules(&json!({})) {
        let name = rule["alert"].as_str().expect("it has a name");
        let anchor = name.to_lowercase();
        let url = format!("docs/troubleshooting.md#{anchor}");
        assert_eq!(rule["annotations"]["runbook_url"], url);
        let (_, section) = page
            .split_once(&format!("### {name}\n"))
            .unwrap_or_else(|| panic!("docs/troubleshooting.md has no {name}"));
        let section = section.split("\n#").next().unwrap_or_default();
        assert!(
            section.trim().split("\n\n").count() >= 2,
            "docs/troubleshooting.md needs a paragraph on what {name} means, and one on what to do"
        );
        for field in ["summary", "description"] {
            assert!(
                rule["annotations"][field].is_string(),
                "{name} has no {field}"
            );
        }
        assert!(
            ["warning", "critical"]
                .contains(&rule["labels"]["severity"].as_str().unwrap_or_default())
        );
    }
}

#[test]
fn alerts_use_documented_metrics() {
    let expressions: Vec<Value> = rules(&json!({}))
        .into_iter()
        .map(|rule| rule["expr"].clone())
        .collect();
    assert_documented(&metrics(&json!(expressions).to_string()));
}

#[test]
fn disabled_features_have_no_alerts() {
    let all = names(&json!({}));
    let without =
        |values: Value| -> Vec<String> { all.difference(&names(&values)).cloned().collect() };
    assert_eq!(
        without(merged(
            &certificates("provided"),
            &json!({"controller": {"enabled": false}})
        )),
        [
            "ZonewiseBreachLasts",
            "ZonewiseCertificateNotTrusted",
            "ZonewiseLoadSourceFailing",
            "ZonewiseMeasuredOverload",
            "ZonewiseNoLeader",
            "ZonewisePodsBusy",
            "ZonewiseSlicesParked",
            "ZonewiseWritesBypassed",
            "ZonewiseZoneFailing"
        ]
    );
    let off = json!({"mode": "Off", "prometheusRule": {"enabled": true}});
    let objects = Helm::four().objects(&Release::usual(), &off);
    assert_eq!(objects.all("PrometheusRule"), [] as [&Value; 0]);
    assert_eq!(
        without(json!({"prometheusRule": {"disabled": ["ZonewiseFrozen"]}})),
        ["ZonewiseFrozen"]
    );
}
