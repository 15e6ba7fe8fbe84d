//! What reports say about `zonewise.dev/spread`. The value that they give is applied.

use zonewise_hints::settings::Mode;
use zonewise_load::NetInstallation;
use zonewise_report::{Condition, Depth, Observer, ServiceReport, Survey};

use super::scene::{Scene, Seen, WEB};
use super::{KEY, MODE, assert_names, doubts};
use crate::builders::Build as _;
use crate::decisions::annotate;

const SPREAD: &str = "zonewise.dev/spread";

fn with(mut scene: Scene, key: &str, value: &str) -> Scene {
    annotate(&mut scene.objects.services[0], key, value);
    scene.decided()
}

fn record(scene: &Scene) -> ServiceReport {
    scene.with_survey(|it| it.records(WEB, Depth::Remedies, false).remove(0))
}

/// The pods use one core on average, of a capacity of `millicores`.
fn measured(pods: &[u32], setup: &str, millicores: u32) -> Scene {
    let scene = Scene::new(&[8; 3], pods, setup).under(&[1; 3], Seen::OneSample);
    with(
        scene,
        "zonewise.dev/cpu-capacity",
        &format!("{millicores}m"),
    )
}

/// The highest share of its capacity that a pod uses if all clients move to one zone.
fn fullest(scene: &Scene, millicores: u32) -> f64 {
    let moves = [[1, 0, 0], [0, 1, 0], [0, 0, 1]];
    let overloads = moves.map(|demand| scene.loads(&demand).worst_overload());
    (1.0 + overloads.into_iter().fold(0.0, f64::max)) * 1000.0 / f64::from(millicores)
}

#[test]
fn the_safe_spread_keeps_pods_from_being_busy_at_the_promised_price() {
    for pods in [[2, 2, 2], [1, 1, 1], [4, 4, 3], [7, 2, 1], [10, 10, 10]] {
        for millicores in [1600, 2000, 2500, 5000] {
            let mut scene = measured(&pods, "Overlap", millicores);
            let safe = record(&scene).spread.unwrap().safe.unwrap();
            scene.run(&safe.command);
            let scene = scene.decided();
            let case = format!("{pods:?} {millicores}: {safe:?}");
            assert!(fullest(&scene, millicores) < 0.9, "{case}");
            let error = scene.loads(&[1; 3]).in_zone() - safe.result.in_zone_share.unwrap();
            assert!(error.abs() < 1e-9, "{case}");
            let spread = record(&scene).spread.unwrap();
            assert_eq!([spread.percent, spread.fixed], [safe.percent; 2], "{case}");
        }
    }
}

#[test]
fn one_pod_less_than_the_safe_spread_is_too_few() {
    let scene = measured(&[2; 3], "Overlap", 2000);
    let found = record(&scene);
    assert_eq!(found.spread.clone().unwrap().safe.unwrap().percent, 66);
    let price = [
        "spread=66%",
        "50% in zone",
        "100% with the present settings",
        "33% without",
    ];
    assert_names(&found.notes.join(" "), &price);
    assert!(fullest(&with(scene, SPREAD, "50%"), 2000) > 0.9);
}

#[test]
fn no_spread_is_safe_without_a_measurement_or_overlap_or_for_full_pods() {
    for scene in [
        Scene::new(&[8; 3], &[2; 3], "Overlap"),
        measured(&[2; 3], "Auto", 2000),
        with(measured(&[2; 3], "Auto", 2000), SPREAD, "100%"),
        measured(&[2; 3], "Overlap", 1050),
    ] {
        assert_eq!(record(&scene).spread.unwrap().safe, None);
    }
    assert_eq!(record(&measured(&[2; 3], "", 2000)).spread, None);
}

#[test]
fn no_spread_is_promised_while_pods_are_busy() {
    let safe = |capacity| {
        let scene = Scene::new(&[8; 3], &[2; 3], "Overlap").decided();
        let scene = scene.under(&[4, 1, 1], Seen::OneSample);
        let scene = with(scene, "zonewise.dev/cpu-capacity", capacity);
        record(&scene).spread.unwrap().safe
    };
    assert_eq!(safe("2000m"), None);
    assert!(safe("4000m").is_some());
}

#[test]
fn the_widest_spread_is_no_problem_but_is_listed_and_gets_no_advice() {
    for setup in ["Auto", "Overlap", "Following"] {
        let found = record(&with(Scene::new(&[8; 3], &[2; 3], setup), SPREAD, "100%"));
        assert_eq!(doubts(&found), ["EvenSpread"]);
        assert!(found.remedies.is_empty() && !found.row.problem && found.row.placement.is_none());
        assert_names(&found.row.why, &["100%"]);
    }
}

#[test]
fn a_spread_that_the_heuristic_ignores_is_reported() {
    let scene = with(Scene::new(&[8; 3], &[2; 3], "Auto"), SPREAD, "66%");
    let found = record(&scene);
    assert_eq!(doubts(&found), ["UnusedSpread"]);
    assert_eq!(found.spread.unwrap().percent, 0);

    let found = record(&with(scene, KEY, "Overlap"));
    assert_eq!(doubts(&found), [] as [&str; 0]);
    assert_names(&found.notes.join(" "), &["66% of the pods", "1.52 times"]);
}

#[test]
fn a_mistyped_spread_is_not_called_the_widest_during_an_isolation() {
    let mut scene = Scene::new(&[8; 3], &[2; 3], "Overlap");
    scene.settings.own_service = Some("zonewise/zonewise".into());
    let isolation = "c until 2026-01-01T01:00:00Z";
    let own = serde_json::json!({"metadata": {"name": "zonewise"}})
        .annotated("zonewise.dev/isolate", isolation);
    scene
        .objects
        .namespaces
        .push(serde_json::from_value(own).unwrap());
    let found = record(&with(scene, SPREAD, "100"));
    assert!(doubts(&found).contains(&"InvalidAnnotation"));
    assert!(!doubts(&found).contains(&"EvenSpread"));
}

#[test]
fn invalid_annotations_are_named() {
    let scene = || Scene::new(&[8; 3], &[2; 3], "Overlap");
    let notes = |scene: Scene| record(&scene).notes.join(" ");
    let mistyped = record(&with(scene(), SPREAD, "100"));
    assert!(mistyped.row.problem);
    assert_names(&mistyped.row.why, &["invalid annotation", SPREAD]);
    let overridden = with(scene(), SPREAD, "100%");
    let overridden = with(overridden, "zonewise.dev/overload-threshold", "much");
    assert_names(&notes(overridden), &["\"much\""]);
}

#[test]
fn an_opted_out_service_names_the_hints_of_kubernetes_and_the_spread_that_it_ignores() {
    let scene = with(
        Scene::new(&[8; 3], &[2; 3], "PreferSameZone"),
        SPREAD,
        "100%",
    );
    let mut scene = with(scene, MODE, "Disabled");
    let remedies = [
        "remove spec.trafficDistribution",
        "until the Service is opted in",
    ];
    assert_names(&record(&scene).notes.join(" "), &remedies);

    scene.objects.services[0]["spec"]["trafficDistribution"].take();
    let notes = record(&with(scene, MODE, "zonewise.dev/Overlap"))
        .notes
        .join(" ");
    assert!(!remedies.iter().any(|it| notes.contains(it)), "{notes}");
}

#[test]
fn the_verdict_offers_a_spread_only_if_the_installation_would_apply_it() {
    let scene = measured(&[2; 3], "Overlap", 2000).under(&[4, 1, 1], Seen::OneSample);
    for (mode, is_offered) in [
        (Mode::Active, true),
        (Mode::Observe, false),
        (Mode::Off, false),
    ] {
        let observer = Observer::Command(NetInstallation {
            mode: Some(mode),
            ..NetInstallation::default()
        });
        let ask = |it: Survey<'_>| Survey { observer, ..it }.records(WEB, Depth::Remedies, false);
        let verdict = scene.with_survey(ask).remove(0).verdict.unwrap();
        assert_eq!(verdict.state, Condition::HintsOverload);
        assert_eq!(verdict.command.is_some(), is_offered, "{mode:?}");
    }
}
