//! A patch describes the wanted state of a Service's annotations.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_report::{Depth, ObjectFault, QualityReport, ServicePatch, ServiceRow};

use super::scene::{Scene, Seen, WEB, WEIGHTS_FROM};
use super::{KEY, MODE, OVERLAP, figures};

const EVEN: [u32; 3] = [8; 3];

fn patch(scene: &Scene) -> ServicePatch {
    scene.with_survey(|it| it.patches(WEB).remove(0))
}

fn annotated(annotations: Value) -> Scene {
    let mut scene = Scene::new(&EVEN, &[2, 2, 2], "");
    scene.objects.services[0]["metadata"]["annotations"] = annotations;
    scene.decided()
}

#[test]
fn a_second_patch_repeats_the_opt_in_of_the_first() {
    let first = patch(&annotated(json!({})));
    assert!(first.own_opt_in.is_empty());
    let opt_in = first.step.unwrap().annotations;
    assert_eq!(json!(opt_in), json!({MODE: OVERLAP}));
    let second = patch(&annotated(json!(opt_in)));
    assert_eq!((second.own_opt_in, second.step), (opt_in, None));
}

#[test]
fn a_patch_restates_the_opt_in_that_the_service_carries() {
    for own in [
        json!({KEY: "Overlap"}),
        json!({MODE: "zonewise.dev/Overlap"}),
        json!({MODE: "Auto", KEY: "Overlap", WEIGHTS_FROM: "load"}),
        json!({KEY: "PreferZone", WEIGHTS_FROM: "capacity"}),
        json!({MODE: "Disabled", KEY: "Overlap"}),
    ] {
        let mut annotations = own.clone();
        annotations["example.com/team"] = "shop".into();
        assert_eq!(json!(patch(&annotated(annotations)).own_opt_in), own);
    }
}

#[test]
fn a_patch_does_not_copy_the_opt_in_of_the_namespace() {
    let mut scene = annotated(json!({}));
    let metadata = json!({"name": "shop", "annotations": {KEY: "Overlap"}});
    let namespace = json!({"kind": "Namespace", "metadata": metadata}).to_string();
    scene
        .objects
        .add_text(Path::new("test"), &namespace)
        .unwrap();
    let patch = patch(&scene);
    assert!(patch.row.opt_in.is_some() && patch.own_opt_in.is_empty());
}

#[test]
fn the_step_for_a_problem_has_a_result_only_if_it_is_planned() {
    let planned = patch(&Scene::new(&EVEN, &[1, 4, 4], "PreferSameZone"));
    let even = Scene::new(&EVEN, &[3, 3, 3], "PreferSameZone");
    assert_eq!(patch(&even).step, None);
    let measured = patch(&even.under(&[3, 1, 1], Seen::OneSample));
    let [planned, measured] = [planned, measured].map(|patch| {
        assert!(patch.row.problem && !patch.row.would_gain());
        let step = patch.step.unwrap();
        assert_eq!(json!(step.annotations), json!({KEY: "Overlap"}));
        step.result
    });
    assert_eq!(figures(planned), "78% even");
    assert_eq!(measured, QualityReport::default());
}

#[test]
fn the_flaw_of_a_row_survives_the_json_of_a_list_and_of_a_patch() {
    let mut scene = annotated(json!({}));
    scene.objects.slices[0]["ports"] = json!([]);
    let row = scene.with_survey(|it| it.rows(WEB, Depth::Remedies).remove(0));
    assert_eq!(row.fault, Some(ObjectFault::NoPortNumber));
    assert!(row.why.contains(ObjectFault::NoPortNumber.brief()));

    let read = |json: Value| serde_json::from_value::<ServiceRow>(json).unwrap();
    assert_eq!(read(json!(row)), row);
    let sent: ServicePatch = serde_json::from_value(json!(patch(&scene))).unwrap();
    assert_eq!(sent.row, row);
}
