//! What reports say about the pods' CPU capacity, and the advice that it rules out.

use zonewise_report::Depth;

use super::scene::{Scene, Seen, WEB};
use super::{assert_names, doubts};
use crate::decisions::annotate;

const CAPACITY: &str = "zonewise.dev/cpu-capacity";
const TARGET: &str = "zonewise.dev/target-cpu-utilization";

/// The pods of a scene use one core on average.
fn with(mut scene: Scene, annotations: &[(&str, &str)]) -> Scene {
    for (key, value) in annotations {
        annotate(&mut scene.objects.services[0], key, value);
    }
    scene
}

fn following(demand: &[u64]) -> Scene {
    Scene::new(&[8; 3], &[2; 3], "Following").under(demand, Seen::Window)
}

fn tuned(mut scene: Scene, weights: &str, tuning: &str) -> Scene {
    for (key, value) in [("weights", weights), ("tuning", tuning)] {
        let value = format!("2026-01-01T00:00:00Z {value}");
        annotate(
            &mut scene.objects.slices[0],
            &format!("zonewise.dev/{key}"),
            value.trim(),
        );
    }
    scene.decided()
}

fn notes(scene: &Scene) -> String {
    scene.record().notes.join(" ")
}

#[test]
fn a_record_has_the_share_of_the_busiest_pod_and_says_whether_hints_can_help() {
    for (demand, capacity, parts) in [
        ([1, 1, 1], "4", &["25%"][..]),
        ([3, 1, 1], "2", &["90%", "50%", "others have headroom"]),
        ([1, 1, 1], "1050m", &["95%", "hints can't help"]),
    ] {
        assert_names(
            &notes(&with(following(&demand), &[(CAPACITY, capacity)])),
            parts,
        );
    }
    assert_eq!(notes(&following(&[1; 3])), "");
}

#[test]
fn an_invalid_value_is_a_problem_if_the_loop_reads_it_and_otherwise_a_note() {
    for key in [CAPACITY, TARGET] {
        let scene = with(following(&[1; 3]), &[(key, "a lot")]);
        assert!(scene.record().row.problem, "{key}");
        let scene = with(scene, &[("zonewise.dev/weights-from", "capacity")]);
        assert_names(&notes(&scene), &[key, "a lot"]);
    }
}

#[test]
fn a_row_names_full_pods_and_is_built_again_when_they_have_room() {
    let scene = |capacity| with(following(&[1; 3]), &[(CAPACITY, capacity)]);
    let row = scene("1").with_survey(|it| it.rows(WEB, Depth::Remedies).remove(0));
    assert_names(&row.why, &["all pods are nearly full"]);
    for (capacity, is_kept) in [("1", true), ("4", false)] {
        scene(capacity).with_reporter(|it| {
            assert_eq!(row.remeasured(&it.into()).is_some(), is_kept);
            assert_eq!(it.remeasured(&row).is_some(), is_kept);
        });
    }
}

#[test]
fn no_advice_moves_pods_if_that_would_make_one_busy() {
    // With 3/2/2 pods, each zone keeps its traffic, and the busiest pod is 17 % above the average.
    let record = |capacity| {
        let scene = Scene::new(&[8; 3], &[5, 1, 1], "Overlap").under(&[1; 3], Seen::Window);
        with(scene, &[(CAPACITY, capacity)]).record()
    };
    let spare = record("2");
    assert!(spare.row.placement.is_some() && doubts(&spare).is_empty());
    let loaded = record("1350m");
    assert!(loaded.row.placement.is_none());
    assert_eq!(doubts(&loaded), ["BusyPods"]);
}

#[test]
fn the_loop_is_not_advised_if_all_weights_with_a_plan_leave_the_overload() {
    for (capacity, opt_in) in [([8, 4], "Overlap"), ([6, 4], "Following")] {
        let scene = Scene::new(&capacity, &[2, 1], opt_in).under(&[1, 1], Seen::Lasting);
        let service = scene.record();
        assert!(service.row.is_overloaded());
        assert!(!service.load_remedies.iter().any(|it| it.conditional));
    }
}

#[test]
fn a_spread_is_explained_and_gets_no_advice() {
    let scene = tuned(following(&[3, 1, 1]), "a=59.99,b=20,c=20", "spread=65");
    let service = scene.record();
    assert_eq!(doubts(&service), ["Spread"]);
    assert!(service.remedies.is_empty() && !service.row.problem);
    assert_names(&notes(&scene), &["65%"]);
}

#[test]
fn a_raised_threshold_is_shown_with_its_reason_and_overloads_are_judged_by_it() {
    let scene = with(following(&[3, 1, 1]), &[(CAPACITY, "5"), (TARGET, "80%")]);
    assert!(scene.record().row.is_overloaded());
    let scene = tuned(scene, "", "threshold=200");
    let service = scene.record();
    assert!((service.threshold - 2.0).abs() < 1e-9);
    assert!(!service.row.is_overloaded() && doubts(&service).is_empty());
    assert_names(&notes(&scene), &["from 20% to 200%", "80%"]);
    assert_eq!(service.row.why, "threshold raised for spare CPU");
}

#[test]
fn a_target_without_effect_says_why() {
    for (annotation, why) in [
        (("zonewise.dev/heuristic", "Auto"), "only Overlap"),
        (
            ("zonewise.dev/weights-from", "capacity"),
            "do not follow the load",
        ),
        ((TARGET, "80%"), "--load-query"),
        ((CAPACITY, "2"), "3 windows"),
    ] {
        let scene = with(following(&[1; 3]), &[(TARGET, "80%"), annotation]);
        assert_names(&notes(&scene), &[why, "configured threshold"]);
    }
}

#[test]
fn the_promised_result_of_the_loop_is_what_it_delivers_with_small_shares() {
    for demand in [[82, 9, 9], [88, 6, 6]] {
        let scene = Scene::new(&[8; 3], &[4; 3], "Following").under(&demand, Seen::Window);
        let promised = scene.record().load_remedies[0].result;
        let delivered = scene.after_the_loop().0.loads(&demand);
        let error = promised.in_zone_share.unwrap() - delivered.in_zone();
        assert!(error.abs() < 0.03, "{demand:?}: {error}");
        let excess = delivered.worst_overload() - promised.worst_overload.unwrap();
        assert!(excess < 0.05, "{demand:?}: {excess}");
    }
}
