//! The recommended opt-in, and what it leaves if zonewise is down.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_core::files::Objects;
use zonewise_core::planner::heuristic::Heuristic;
use zonewise_core::report::{Category, RemedyReport};
use zonewise_core::words::busiest;

use super::{KEY, MODE, figures, label, plain, web};
use crate::decisions::annotate;
use crate::reports::pasted;

const OLD: &str = "service.kubernetes.io/topology-aware-hints";

fn with(annotations: &Value, distribution: Option<&str>) -> Objects {
    let mut objects = plain();
    objects.services[0]["metadata"]["annotations"] = annotations.clone();
    objects.services[0]["spec"]["trafficDistribution"] = json!(distribution);
    objects
}

/// Pastes the command of the remedy Overlap, checks its figures, and returns the annotations that opt the Service in.
fn after_overlap(objects: Objects) -> Value {
    let service = web(&objects);
    let Some(RemedyReport::Overlap {
        command,
        in_zone_share,
        worst_overload,
    }) = service.remedies.last()
    else {
        panic!("{}: {:?}", service.message, service.remedies);
    };
    let objects = pasted(command, objects);
    let applied = web(&objects);
    assert_eq!(
        (
            applied.row.category,
            applied.in_zone_share,
            applied.worst_overload
        ),
        (
            Category::Hinted,
            Some(*in_zone_share),
            Some(*worst_overload)
        )
    );
    objects.services[0]["metadata"]["annotations"].clone()
}

#[test]
fn the_command_adds_auto_unless_the_service_has_a_setting_of_kubernetes() {
    let both = || json!({MODE: "Auto", KEY: "Overlap"});
    for (before, distribution, after) in [
        (json!({}), None, both()),
        (json!({MODE: "Auto"}), None, both()),
        (json!({MODE: "Auto"}), Some("PreferClose"), both()),
        (json!({KEY: "Auto"}), None, both()),
        (json!({MODE: "zonewise.dev/PreferZone"}), None, both()),
        (json!({OLD: "zonewise.dev/PreferZone"}), None, both()),
        (
            json!({OLD: "auto"}),
            None,
            json!({OLD: "auto", KEY: "Overlap"}),
        ),
        (json!({}), Some("PreferSameZone"), json!({KEY: "Overlap"})),
        (
            json!({KEY: "PreferZone"}),
            Some("PreferClose"),
            json!({KEY: "Overlap"}),
        ),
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
    assert_eq!(after_overlap(objects), both());
}

#[test]
fn auto_is_not_added_and_not_removed_where_it_can_not_name_every_zone() {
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
        json!({weights: "a0=1,a1=1", KEY: "Overlap"})
    );
    annotate(&mut objects.services[0], MODE, "Auto");
    assert!(web(&objects).remedies.is_empty());
}

#[test]
fn the_key_that_a_reason_names_opts_the_service_in() {
    for (annotations, distribution) in [
        (json!({MODE: "Disabled"}), None),
        (json!({MODE: "Overlap"}), None),
        (json!({MODE: "example.com/ring"}), None),
        (json!({}), Some("PreferSameNode")),
    ] {
        let mut objects = with(&annotations, distribution);
        let service = web(&objects);
        assert!(service.message.contains(KEY) && service.row.opt_in_command().is_none());
        if annotations[MODE] == "Disabled" {
            objects.services[0]["metadata"]["annotations"] = json!({});
        }
        annotate(&mut objects.services[0], KEY, "Overlap");
        assert_eq!(
            figures(web(&objects).row.after),
            "73% +17%",
            "{annotations}"
        );
    }
}

#[test]
fn the_setting_beside_the_key_decides_what_happens_if_zonewise_is_down() {
    let if_down = |objects: &Objects| {
        let outage = web(objects).if_down.unwrap();
        format!("{} {}", outage.fallback, busiest(outage.worst_overload))
    };
    for (annotations, distribution, expected) in [
        (json!({}), Some("PreferClose"), "Unaffected -"),
        (json!({KEY: "Overlap"}), None, "NoHints -"),
        (json!({MODE: "zonewise.dev/Overlap"}), None, "NoHints -"),
        (
            json!({KEY: "Overlap", MODE: "Auto"}),
            Some("PreferClose"),
            "KubernetesAuto -",
        ),
        (json!({OLD: "auto"}), None, "KubernetesAuto -"),
        (
            json!({KEY: "Overlap"}),
            Some("PreferSameZone"),
            "SameZone +67%",
        ),
        (
            json!({KEY: "Overlap"}),
            Some("PreferSameNode"),
            "SameNode -",
        ),
    ] {
        assert_eq!(
            if_down(&with(&annotations, distribution)),
            expected,
            "{annotations}"
        );
    }
    let mut foreign = with(&json!({MODE: "Auto"}), None);
    label(
        &mut foreign.slices[0],
        "endpointslice.kubernetes.io/managed-by",
        "example.com",
    );
    assert_eq!(if_down(&foreign), "OtherManager -");
}
