//! The values and alerts of each release, and the templates' defaults for values that a release lacks.

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::released::{Released, releases};

use super::helm::{Helm, Objects, Release};
use super::load::load_settings;
use super::notes::notes_of;
use super::switches::switches;
use super::tools::{chart_with_values, text_of};
use super::values::{at, defaults, everything, merged, without_load_loop};

each_helm!(
    reused_values_give_the_objects_of_the_current_defaults,
    reused_values_keep_their_traffic_distribution,
    reused_values_keep_the_load_loop_off,
    reused_values_get_the_safe_start,
    former_flags_are_accepted_once,
    released_alerts_can_be_disabled,
    the_default_status_port_yields,
);

fn values_of(release: &Released) -> Value {
    serde_saphyr::from_str(&release.read("values.yaml")).expect("values.yaml is YAML")
}

/// The chart as `helm upgrade --reuse-values` renders it: with the values.yaml of the installed chart.
fn reused(folder: &TempDir, release: &Released) -> Release {
    Release {
        chart: chart_with_values(folder.path(), &release.path("values.yaml")),
        ..Release::usual()
    }
}

/// The parts of `all` that `some` lacks.
fn lacking(all: &Value, some: &Value) -> Value {
    let entries = all.as_object().into_iter().flatten();
    let lacks = |(key, value): (&String, &Value)| match some.get(key) {
        None => Some((key.clone(), value.clone())),
        Some(own) => Some((key.clone(), lacking(value, own))).filter(|(_, it)| *it != json!({})),
    };
    Value::Object(entries.filter_map(lacks).collect())
}

#[test]
fn every_rendered_file_normalizes_the_values_first() {
    for file in super::render::templates() {
        let start = r#"{{- include "zonewise.normalizeValues" . -}}"#;
        assert!(
            file.contains("/templates/_") || text_of(&file).starts_with(start),
            "{file}"
        );
    }
}

#[test]
fn released_values_are_still_offered() {
    let replaced = json!({"honorTrafficDistribution": true, "defaultHeuristic": "Overlap"});
    for release in releases() {
        let gone = lacking(&values_of(&release), &merged(&defaults(), &replaced));
        assert_eq!(gone, json!({}), "{release:?}");
    }
}

fn reused_values_give_the_objects_of_the_current_defaults(helm: &Helm) {
    for release in releases() {
        let folder = TempDir::new().expect("a temporary folder can be made");
        let values = merged(&everything(), &json!({"trafficDistribution": "Auto"}));
        let own = merged(&without_load_loop(), &values_of(&release));
        assert_eq!(
            helm.objects(&reused(&folder, &release), &values),
            helm.objects(&Release::usual(), &merged(&own, &values)),
            "{release:?}"
        );
    }
}

#[test]
fn each_added_value_can_be_set_beside_reused_values() {
    let helm = Helm::four();
    for release in releases() {
        let folder = TempDir::new().expect("a temporary folder can be made");
        let (chart, own) = (reused(&folder, &release), values_of(&release));
        let is_added = |path: &str| {
            own.pointer(&format!("/{}", path.replace('.', "/")))
                .is_none()
        };
        let none = json!({"trafficDistribution": "None"});
        let render = |values| helm.objects(&chart, &merged(&none, &values));
        for switch in switches().iter().filter(|switch| is_added(switch.path)) {
            let [before, after] = switch.values().map(render);
            assert_ne!(before, after, "{release:?}: {}", switch.path);
        }
    }
}

fn reused_values_keep_their_traffic_distribution(helm: &Helm) {
    let mut releases = releases().into_iter();
    let release = releases.find(|it| values_of(it).get("trafficDistribution").is_none());
    let release = release.expect("a release has honorTrafficDistribution");
    let folder = TempDir::new().expect("a temporary folder can be made");
    let chart = reused(&folder, &release);
    for (values, expected) in [
        (json!({}), "Overlap"),
        (json!({"defaultHeuristic": "Auto"}), "Auto"),
        (json!({"honorTrafficDistribution": false}), "None"),
        (json!({"trafficDistribution": "None"}), "None"),
    ] {
        let objects = helm.objects(&chart, &values);
        assert_eq!(
            objects.flag("--traffic-distribution"),
            Some(expected),
            "{values}"
        );
    }
    let notes = notes_of(helm, &chart.chart, &json!({}));
    assert!(
        notes.contains("--set trafficDistribution=Overlap"),
        "{notes}"
    );
}

fn reused_values_keep_the_load_loop_off(helm: &Helm) {
    let mut releases = releases();
    releases.retain(|it| values_of(it)["weightsFrom"] != "auto");
    for release in releases {
        let folder = TempDir::new().expect("a temporary folder can be made");
        let chart = reused(&folder, &release);
        let (off, on) = (
            (Some("false"), Some("capacity"), false),
            (Some("true"), Some("load"), true),
        );
        let turned_on = json!({"measureLoad": true, "weightsFrom": "auto"});
        for (values, expected) in [(json!({}), off), (turned_on, on)] {
            let objects = helm.objects(&chart, &values);
            assert_eq!(load_settings(&objects), expected, "{release:?}");
        }
    }
}

fn reused_values_get_the_safe_start(helm: &Helm) {
    for release in releases() {
        let folder = TempDir::new().expect("a temporary folder can be made");
        let objects = helm.objects(&reused(&folder, &release), &json!({}));
        assert_eq!(objects.flag("--safe-start"), Some("true"), "{release:?}");
    }
}

fn former_flags_are_accepted_once(helm: &Helm) {
    let flags = [
        "--drift-gather=2s",
        "--drift-quiet=2s",
        "--drift-pace=5",
        "--full-look-interval=1h",
    ];
    let objects = helm.objects(&Release::usual(), &json!({"extraArgs": flags}));
    assert!(objects.arguments().ends_with(&flags));
    let twice = json!({"extraArgs": ["--drift-pace=1", "--drift-qps=2"]});
    super::refusals::refused(helm, &twice, "extraArgs --drift-qps");
}

fn released_alerts_can_be_disabled(helm: &Helm) {
    let alerts = |disabled: &[&str]| {
        let values = at(
            "prometheusRule",
            json!({"enabled": true, "disabled": disabled}),
        );
        let objects: Objects = helm.objects(&Release::usual(), &values);
        let rules = objects.the("PrometheusRule")["spec"]["groups"][0]["rules"].as_array();
        rules.map_or(0, Vec::len)
    };
    for release in releases() {
        let names = release.names("alerts.txt");
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        assert_eq!(alerts(&[]) - alerts(&names), names.len(), "{release:?}");
    }
}

fn the_default_status_port_yields(helm: &Helm) {
    for (ports, status) in [
        (json!({"metrics": 8081}), "127.0.0.1:8082"),
        (json!({"webhook": 8081, "metrics": 8082}), "127.0.0.1:8083"),
    ] {
        let objects = helm.objects(&Release::usual(), &at("ports", ports));
        assert_eq!(objects.flag("--status-bind-address"), Some(status));
    }
}
