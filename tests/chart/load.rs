//! Overlap Services follow their measured load by default.

use serde_json::{Value, json};

use super::helm::{Helm, Objects, Release};
use super::notes::notes;
use super::refusals::refused;
use super::values::{certificates, merged};

/// `--measure-load`, `--weights-from`, and whether the leader may read the metrics API.
fn load_settings(objects: &Objects) -> (Option<&str>, Option<&str>, bool) {
    let rules = objects.the("ClusterRole")["rules"].to_string();
    let [measures, weights] = ["--measure-load", "--weights-from"].map(|it| objects.flag(it));
    (measures, weights, rules.contains("metrics.k8s.io"))
}

fn with_net(values: &Value) -> Value {
    merged(values, &json!({"safetyNet": {"enabled": true}}))
}

pub fn without_controller() -> Value {
    let off = json!({"controller": {"enabled": false}});
    merged(&certificates("provided"), &off)
}

#[test]
fn the_weights_follow_the_load_wherever_the_leader_measures_it() {
    for (values, measures, weights, is_permitted) in [
        (json!({}), Some("true"), "load", true),
        (
            json!({"weightsFrom": "capacity"}),
            Some("true"),
            "capacity",
            true,
        ),
        (
            json!({"measureLoad": false}),
            Some("false"),
            "capacity",
            false,
        ),
        (
            json!({"measureLoad": false, "weightsFrom": "load"}),
            Some("false"),
            "load",
            true,
        ),
        (
            with_net(&json!({"measureLoad": false})),
            Some("false"),
            "capacity",
            true,
        ),
        (
            json!({"measureLoad": null, "weightsFrom": null}),
            Some("false"),
            "capacity",
            false,
        ),
        (without_controller(), None, "capacity", false),
    ] {
        let helm = Helm::four();
        let objects = helm.objects(&Release::usual(), &values);
        let expected = (measures, Some(weights), is_permitted);
        assert_eq!(load_settings(&objects), expected, "{values}");
        let is_advised = notes(&helm, &values).contains("weightsFrom=auto");
        let has_controller = measures.is_some();
        assert_eq!(is_advised, has_controller && weights != "load", "{values}");
    }
}

#[test]
fn the_safe_start_is_on_wherever_a_leader_can_end_it() {
    for (values, expected) in [
        (json!({}), Some("true")),
        (json!({"safeStart": null}), Some("true")),
        // An annotation can still make a Service's weights follow its load.
        (json!({"measureLoad": false}), Some("true")),
        (json!({"safeStart": false}), Some("false")),
        (without_controller(), Some("false")),
    ] {
        let objects = Helm::four().objects(&Release::usual(), &values);
        assert_eq!(objects.flag("--safe-start"), expected, "{values}");
    }
}

#[test]
fn by_default_the_safety_net_is_on_wherever_it_works_and_overrides_nothing() {
    let query = json!({"prometheus": {"url": "http://prometheus:9090", "loadQuery": "up"}});
    let by_heuristic = json!({"trafficDistribution": "Overlap"});
    for (values, is_on) in [
        (json!({}), true),
        (json!({"safetyNet": {"enabled": null}}), true),
        (json!({"safetyNet": {"enabled": false}}), false),
        (without_controller(), false),
        (json!({"measureLoad": false}), false),
        (with_net(&json!({"measureLoad": false})), true),
        (query, false),
        (with_net(&by_heuristic), true),
        (by_heuristic, false),
    ] {
        let objects = Helm::four().objects(&Release::usual(), &values);
        let expected = is_on.then_some("true");
        assert_eq!(objects.flag("--safety-net"), expected, "{values}");
    }
}

#[test]
fn the_safety_net_is_refused_without_samples_of_the_cpu() {
    let query = json!({"prometheus": {"url": "http://prometheus:9090", "loadQuery": "up"}});
    for (values, names) in [
        (without_controller(), "safetyNet.enabled controller.enabled"),
        (query, "safetyNet.enabled prometheus.loadQuery"),
    ] {
        refused(&Helm::four(), &with_net(&values), names);
    }
}

#[test]
fn the_notes_name_the_values_that_weaken_the_safety_net() {
    let helm = Helm::four();
    let usual = notes(&helm, &with_net(&json!({})));
    let values = json!({"readPodResources": false, "trafficDistribution": "Overlap"});
    let weakened = notes(&helm, &with_net(&values));
    for name in ["readPodResources", "trafficDistribution=Overlap"] {
        assert!(weakened.contains(name) && !usual.contains(name), "{name}");
    }
}
