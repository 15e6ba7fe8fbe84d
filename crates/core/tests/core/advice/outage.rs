//! What Kubernetes does with a Service without zonewise. The cluster tests compare the figures with its real controller.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::records::rewrites::Rewrites;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, Manager};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::words::busiest;
use zonewise_report::{ServiceFallback, Totals, fallback_removal};

use super::opt_in::{OLD, with};
use super::scene::{Scene, Seen};
use super::{KEY, MODE, figures, label, web};
use crate::builders::{self, Build as _};
use crate::decisions::annotate;

const WEIGHTS: &str = "zonewise.dev/zone-weights";
const CPUS: [u32; 3] = [4, 4, 4];

fn if_down(objects: &Objects) -> String {
    let outage = web(objects).if_down.unwrap();
    format!("{} {}", outage.fallback, busiest(outage.worst_overload))
}

/// An Overlap Service with these annotations instead of `topology-mode`. Kubernetes' controller writes its slice.
fn scene(pods: &[u32], annotations: &Value) -> Scene {
    let mut scene = Scene::new(&CPUS, pods, "Overlap");
    scene.objects.services[0]["metadata"]["annotations"] = annotations.clone();
    annotate(&mut scene.objects.services[0], KEY, "Overlap");
    label(
        &mut scene.objects.slices[0],
        MANAGED_BY_LABEL,
        Manager::CONTROLLER,
    );
    scene
}

fn fallback(scene: &Scene) -> ServiceFallback {
    let found = scene.with_survey(|it| it.fallback("shop/web"));
    found.unwrap()
}

#[test]
fn the_setting_beside_the_key_decides_what_happens_if_zonewise_is_down() {
    let key = || json!({KEY: "Overlap"});
    for (annotations, distribution, expected) in [
        (json!({}), Some("PreferClose"), "Unaffected -"),
        (key(), None, "NoHints -"),
        (json!({MODE: "zonewise.dev/Overlap"}), None, "NoHints -"),
        // Kubernetes' Auto sets no hints for five endpoints.
        (
            json!({KEY: "Overlap", MODE: "Auto"}),
            Some("PreferClose"),
            "KubernetesAuto even",
        ),
        (json!({OLD: "auto"}), None, "KubernetesAuto even"),
        (key(), Some("PreferSameZone"), "SameZone +67%"),
        (key(), Some("PreferSameNode"), "SameNode -"),
    ] {
        let found = if_down(&with(&annotations, distribution));
        assert_eq!(found, expected, "{annotations}");
    }
    let mut foreign = with(&json!({MODE: "Auto"}), None);
    label(&mut foreign.slices[0], MANAGED_BY_LABEL, "example.com");
    assert_eq!(if_down(&foreign), "OtherManager -");
}

#[test]
fn the_auto_of_kubernetes_follows_the_cpu_whatever_the_weights_are() {
    for (pods, weights, expected, overloads) in [
        ([2, 2, 2], "a=3,b=1,c=1", "+80%", true),
        ([4, 1, 1], "a=3,b=1,c=1", "+80%", true),
        ([4, 1, 1], "a=1,b=1,c=1", "even", false),
        ([3, 2, 2], "a=1,b=1,c=1", "+17%", false),
        // The tenth endpoint may go to either of two zones, and the busy one may be the other.
        ([5, 5, 0], "a=3,b=1,c=1", "+100%", true),
        ([5, 5, 0], "a=1,b=3,c=1", "+100%", true),
        ([10, 0, 0], "a=1,b=1,c=3", "+100%", true),
    ] {
        let found = fallback(&scene(&pods, &json!({MODE: "Auto", WEIGHTS: weights})));
        let found = (&*busiest(found.worst_overload), found.overloads);
        assert_eq!(found, (expected, overloads), "{pods:?} {weights}");
    }
}

#[test]
fn only_a_known_demand_makes_the_fallback_even() {
    let auto = scene(&[2, 2, 2], &json!({MODE: "Auto"})).decided();
    assert_eq!(fallback(&auto).worst_overload, None);
    for (demand, expected) in [([1, 1, 1], "even"), ([3, 1, 1], "+80%")] {
        let measured = auto.clone().under(&demand, Seen::Bytes);
        assert_eq!(busiest(fallback(&measured).worst_overload), expected);
        let outage = measured.record().if_down.unwrap();
        assert_eq!(busiest(outage.worst_overload), expected);
    }
}

#[test]
fn the_own_zone_hints_of_an_opted_out_service_are_not_called_even() {
    let mut scene = Scene::new(&CPUS, &[2, 2, 2], "PreferSameZone");
    annotate(&mut scene.objects.services[0], MODE, "Disabled");
    scene.hint_own_zones();
    let record = scene.record();
    assert_eq!(
        [record.row.now, record.row.after].map(figures),
        ["100% -"; 2]
    );
    assert_eq!(figures(record.row.without_hints), "33% even");
    let totals = Totals::of([&record.row].into_iter());
    assert_eq!(totals.now.in_zone_share, Some(1.0));

    annotate(&mut scene.objects.services[0], WEIGHTS, "a=3,b=1,c=1");
    assert_eq!(figures(scene.record().row.now), "100% +80%");
}

#[test]
fn auto_avoids_a_rewrite_only_if_it_keeps_the_ceiling() {
    // Kubernetes accepts both sets of hints, but writes 20 for each zone once it is on its own.
    for (pods, weights, expected) in [
        ([20, 20, 20], "a=1,b=1,c=1", 1),
        ([26, 17, 17], "a=26,b=17,c=17", 0),
    ] {
        let mut scene = scene(&pods, &json!({WEIGHTS: weights}));
        scene.hint_own_zones();
        let rewrites: Rewrites = [scene.cluster().rewrites("shop/web")].into_iter().collect();
        assert_eq!(rewrites.avoidable, 1);
        assert_eq!(fallback(&scene).avoidable_rewrites, expected, "{weights}");
    }
}

#[test]
fn the_removal_of_a_fallback_adds_no_setting() {
    let read =
        |service: &Value| ServiceRecord::read(&serde_json::from_value(service.clone()).unwrap());
    let own_modes = [
        json!({}),
        json!({MODE: "Auto"}),
        json!({OLD: "auto", MODE: "auto"}),
        json!({MODE: "zonewise.dev/Overlap"}),
        json!({KEY: "Overlap"}),
        json!({KEY: "Overlap", MODE: "Auto"}),
        json!({KEY: "Auto", OLD: "Auto"}),
    ];
    for annotations in own_modes {
        for distribution in [json!(null), json!("PreferClose"), json!("PreferSameNode")] {
            let service = builders::service("web")
                .annotations(&annotations)
                .with("/spec/trafficDistribution", distribution.clone());
            let removal = |it: &Value| fallback_removal("shop/web", &read(it));
            let has_fallback = read(&service).annotations.says_auto() || !distribution.is_null();
            assert_eq!(removal(&service).is_some(), has_fallback, "{service}");
            let Some(command) = removal(&service) else {
                continue;
            };

            let patch = command
                .strip_prefix("kubectl patch -n shop svc/web --field-manager=zonewise -p ")
                .unwrap();
            let changed = service.merged(&serde_json::from_str(patch.trim_matches('\'')).unwrap());
            assert_eq!(removal(&changed), None, "{command}");
            let kept = changed["metadata"]["annotations"].as_object();
            for (key, value) in kept.into_iter().flatten() {
                assert_eq!(annotations[key], *value, "{command}");
            }
        }
    }
}

#[test]
fn a_services_own_traffic_distribution_is_judged_by_the_cpu_of_its_pods() {
    // The pods use one core on average. The nodes suggest +80%, whatever the clients do.
    for (demand, seen, capacity, is_busy) in [
        ([3, 1, 1], Seen::Window, "2", Some(true)),
        ([3, 1, 1], Seen::Window, "8", Some(false)),
        ([1, 1, 1], Seen::Window, "2", Some(false)),
        ([3, 1, 1], Seen::Never, "2", None),
    ] {
        let mut scene = Scene::new(&[12, 4, 4], &[2, 2, 2], "PreferSameZone").under(&demand, seen);
        scene.settings.traffic_distribution = Some(Heuristic::Overlap);
        label(
            &mut scene.objects.slices[0],
            MANAGED_BY_LABEL,
            Manager::CONTROLLER,
        );
        annotate(
            &mut scene.objects.services[0],
            "zonewise.dev/cpu-capacity",
            capacity,
        );
        scene.hint_own_zones();
        let found = fallback(&scene);
        assert!(found.is_own_choice);
        assert_eq!(found.makes_pods_busy, is_busy, "{demand:?} {capacity}");

        annotate(&mut scene.objects.services[0], KEY, "Overlap");
        assert!(fallback(&scene).is_own_choice);
    }
}
