//! The recommended opt-in.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::facts::data_plane::Requirement;
use zonewise_hints::cluster::facts::opt_in_change::OptInChange;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_report::Category;

use super::{KEY, MODE, OVERLAP, assert_names, plain, web};
use crate::decisions::annotate;

pub const OLD: &str = "service.kubernetes.io/topology-aware-hints";

pub fn with(annotations: &Value, distribution: Option<&str>) -> Objects {
    let mut objects = plain();
    objects.services[0]["metadata"]["annotations"] = annotations.clone();
    objects.services[0]["spec"]["trafficDistribution"] = json!(distribution);
    objects
}

/// Makes the change that selects Overlap, and returns the annotations that opt the Service in.
fn after_overlap(mut objects: Objects) -> Value {
    let cluster = objects.load(StoreRules::default(), crate::now()).cluster();
    let state = cluster.service(&web(&objects).row.key()).unwrap();
    let change = OptInChange {
        heuristic: Heuristic::Overlap,
        requirement: Requirement::None,
    };
    let annotations = &mut objects.services[0]["metadata"]["annotations"];
    for (key, value) in change.values(state.service.as_ref().unwrap()) {
        json_patch::merge(annotations, &json!({key: value}));
    }
    let row = web(&objects).row;
    assert_eq!(row.category, Category::Hinted);
    assert_eq!(row.heuristic.as_deref(), Some("Overlap"));
    objects.services[0]["metadata"]["annotations"].clone()
}

#[test]
fn the_opt_in_sets_the_topology_mode_unless_another_setting_is_in_its_way() {
    let mode = || json!({MODE: OVERLAP});
    let key = || json!({KEY: "Overlap"});
    let beside = |name: &str, value: &str| json!({name: value, KEY: "Overlap"});
    let prefer_zone = "zonewise.dev/PreferZone";
    for (before, distribution, after) in [
        (json!({}), None, mode()),
        (json!({}), Some("PreferSameZone"), key()),
        (json!({KEY: "Auto"}), None, key()),
        (json!({KEY: "PreferZone"}), Some("PreferClose"), key()),
        (json!({MODE: "Auto"}), None, beside(MODE, "Auto")),
        (
            json!({MODE: "Auto"}),
            Some("PreferClose"),
            beside(MODE, "Auto"),
        ),
        (json!({MODE: prefer_zone}), None, mode()),
        (json!({OLD: prefer_zone}), None, mode()),
        (json!({OLD: prefer_zone, MODE: prefer_zone}), None, mode()),
        (
            json!({MODE: prefer_zone, KEY: "Auto"}),
            None,
            beside(MODE, prefer_zone),
        ),
        (json!({OLD: "auto"}), None, beside(OLD, "auto")),
    ] {
        assert_eq!(
            after_overlap(with(&before, distribution)),
            after,
            "{before}"
        );
    }
    let mut objects = plain();
    let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop", "annotations": {KEY: "PreferZone"}}});
    objects
        .add_text(Path::new("test"), &namespace.to_string())
        .unwrap();
    assert_eq!(after_overlap(objects), mode());
}

#[test]
fn an_opt_in_of_the_namespace_names_no_other_data_plane_than_kube_proxy() {
    let mut objects = plain();
    let namespace =
        json!({"kind": "Namespace", "metadata": {"name": "shop", "annotations": {KEY: "Overlap"}}});
    objects
        .add_text(Path::new("test"), &namespace.to_string())
        .unwrap();
    let inherited = web(&objects);
    assert_eq!(inherited.row.category, Category::Hinted);
    assert!(!inherited.notes.concat().contains("Cilium"));
}

#[test]
fn auto_is_not_removed_where_it_can_not_name_every_zone() {
    let names: Vec<String> = (0..10).map(|number| format!("a{number}")).collect();
    let zones: Vec<_> = (0..)
        .zip(&names)
        .map(|(number, name)| (&**name, usize::from(number < 2)))
        .collect();
    let mut objects = crate::regions::cluster(Heuristic::Auto, &zones);
    let weights = "zonewise.dev/zone-weights";
    objects.services[0]["metadata"]["annotations"] = json!({weights: "a0=1,a1=1"});
    assert_eq!(
        after_overlap(objects.clone()),
        json!({weights: "a0=1,a1=1", MODE: OVERLAP})
    );
    annotate(&mut objects.services[0], MODE, "Auto");
    assert!(web(&objects).remedies.is_empty());
}

#[test]
fn no_reason_proposes_an_opt_in() {
    for (annotations, distribution) in [
        (json!({}), None),
        (json!({}), Some("PreferSameZone")),
        (json!({}), Some("PreferSameNode")),
        (json!({MODE: "Disabled"}), None),
        (json!({MODE: "example.com/ring"}), None),
        (json!({KEY: "PreferZone"}), None),
    ] {
        let message = web(&with(&annotations, distribution)).message;
        assert!(!message.contains("Overlap"), "{message}");
    }
}

#[test]
fn a_heuristic_beside_an_opt_out_needs_only_its_removal() {
    let service = web(&with(&json!({MODE: "Disabled", KEY: "Overlap"}), None));
    assert!(
        service.message.ends_with("remove it."),
        "{}",
        service.message
    );
    assert_names(&service.notes.concat(), &[KEY, MODE, "no effect"]);
    let alone = web(&with(&json!({MODE: "Disabled"}), None));
    assert!(!alone.notes.concat().contains("no effect"));
}
