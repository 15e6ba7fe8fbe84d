//! The precedence of `zonewise.dev/heuristic`.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_hints::planner::heuristic::Heuristic;

use crate::builders::{self, Build as _};
use crate::regions::{cluster, service};

/// `settings` has words such as `key=Overlap`, `mode=Auto` and `PreferClose`.
fn configured(object: Value, settings: &str) -> Value {
    let set = |object: Value, word: &str| match word.split_once('=') {
        Some(("key", value)) => object.annotated("zonewise.dev/heuristic", value),
        Some((_, value)) => object.mode(value),
        None => object.distribution(word),
    };
    settings.split_whitespace().fold(object, set)
}

#[test]
fn the_own_key_selects_the_heuristic_unless_the_object_is_disabled() {
    for (on_service, on_namespace, expected) in [
        ("key=Overlap", "", "Overlap by heuristic"),
        ("key=preferzone", "", "PreferZone by heuristic"),
        ("key=zonewise.dev/Overlap", "", "Overlap by heuristic"),
        ("key=Overlap mode=Auto", "", "Overlap by heuristic"),
        (
            "key=Auto mode=zonewise.dev/Overlap",
            "",
            "Auto by heuristic",
        ),
        ("key=Auto mode=example.com/other", "", "Auto by heuristic"),
        ("key=Overlap PreferSameZone", "", "Overlap by heuristic"),
        (
            "key=Overlap PreferClose",
            "mode=Disabled",
            "Overlap by heuristic",
        ),
        (
            "key=Overlap mode=Auto",
            "key=PreferZone",
            "Overlap by heuristic",
        ),
        ("key=Overlap mode=Disabled", "", "OptedOut"),
        ("key=Overlop mode=Disabled", "", "OptedOut"),
        ("key=Overlop mode=Auto", "", "InvalidAnnotation"),
        ("key=", "", "InvalidAnnotation"),
        ("", "key=Overlap", "Overlap by namespace"),
        ("", "key=PreferZone mode=Auto", "PreferZone by namespace"),
        ("", "key=Overlap mode=Disabled", "OptedOut"),
        ("", "key=Overlop", "InvalidAnnotation"),
        ("PreferSameZone", "key=Overlap", "Overlap by namespace"),
        ("mode=Auto", "key=Overlap", "Overlap by topology-mode"),
        ("mode=auto", "key=Overlap", "Overlap by topology-mode"),
        ("mode=Auto", "key=Overlop", "InvalidAnnotation"),
        (
            "mode=Auto",
            "key=Overlap mode=Disabled",
            "Auto by topology-mode",
        ),
        (
            "mode=Auto",
            "mode=zonewise.dev/Overlap",
            "Auto by topology-mode",
        ),
        (
            "mode=zonewise.dev/PreferZone",
            "key=Overlap",
            "PreferZone by topology-mode",
        ),
        ("mode=Disabled", "key=Overlap", "OptedOut"),
        ("mode=example.com/other", "key=Overlap", "OtherHeuristic"),
    ] {
        let mut objects = cluster(Heuristic::Auto, &[("a1", 2), ("a2", 2)]);
        objects.services = vec![configured(builders::service("web"), on_service)];
        // An inherited Overlap skips a Service without pods.
        objects.slices[0]["endpoints"][0]["targetRef"] = json!({"name": "web-0"});
        let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
        let namespace = configured(namespace, on_namespace).to_string();
        objects
            .add_text(Path::new("namespace"), &namespace)
            .unwrap();
        let record = json!(service(&objects));
        let text = |key: &str| record[key].as_str().map(str::to_owned);
        let found = text("reason").unwrap_or_else(|| {
            format!(
                "{} by {}",
                text("heuristic").unwrap(),
                text("optIn").unwrap()
            )
        });
        assert_eq!(
            found, expected,
            "{on_service:?} in a Namespace with {on_namespace:?}"
        );
    }
}
