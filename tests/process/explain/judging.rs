//! A gate follows the verdict, and passes no Service that it could not judge.

use serde_json::{Value, json};
use zonewise_test_support::workloads::{SAFETY_NET, TOPOLOGY_MODE, Workload, dump, nodes};

use crate::binary::stderr;
use crate::dumps::Folder;

const OVERLOAD: &str = "explain -A --fail-on overload";
const ACTIONS: &str = "recommend --fail-on actions";

fn web(millicores: u32) -> Workload {
    Workload::new("shop/web", [2; 3], millicores)
}

/// With this setting, a quiet Service has no action.
fn done(workload: Workload) -> Workload {
    workload.in_same_zone().annotated(SAFETY_NET, "true")
}

fn without(kinds: &[&str], workload: &Workload) -> Vec<Value> {
    let mut objects = workload.objects();
    objects.retain(|it| kinds.iter().all(|kind| it["kind"] != *kind));
    objects
}

/// The exit status for the `objects` beside a Service that needs nothing.
#[track_caller]
fn assert_status(command: &str, objects: &[Value], status: i32) {
    let others = [&nodes([8; 3]), objects].concat();
    let cart = done(Workload::new("shop/cart", [2; 3], 200));
    let output = Folder::with("a", dump(&others, &[cart])).run(&format!("{command} -f a"));
    let text = stderr(&output);
    assert_eq!(output.status.code(), Some(status), "{command}: {text}");
}

#[test]
fn a_full_pod_fails_the_gate_although_the_load_is_within_the_threshold() {
    let mut by_hints = web(750).in_same_zone();
    by_hints.pods[0].1 = 990;
    by_hints.pods[1].1 = 990;
    for workload in [by_hints, web(990)] {
        for form in ["", " --problems", " -o json --limit 1"] {
            assert_status(&format!("{OVERLOAD}{form}"), &workload.objects(), 1);
        }
    }
}

#[test]
fn complete_input_without_a_finding_passes() {
    for command in [OVERLOAD, "explain -A --problems --fail-on strip,kept,drift"] {
        assert_status(command, &web(200).objects(), 0);
    }
    assert_status(ACTIONS, &done(web(200)).objects(), 0);
}

#[test]
fn a_service_without_samples_or_limits_has_no_answer() {
    for (command, workload, kind) in [
        (OVERLOAD, web(200), "PodMetrics"),
        (OVERLOAD, web(200).in_same_zone(), "PodMetrics"),
        (OVERLOAD, web(200).in_same_zone(), "Pod"),
        (ACTIONS, web(200), "PodMetrics"),
        (ACTIONS, web(200), "Pod"),
    ] {
        assert_status(command, &without(&[kind], &workload), 2);
    }
    let unsampled = without(&["PodMetrics"], &web(200));
    assert_status(&format!("{OVERLOAD} --problems"), &unsampled, 2);
}

#[test]
fn another_problem_does_not_hide_an_unknown_load() {
    let mut drifted = Workload::new("shop/web", [3, 2, 1], 200).annotated(TOPOLOGY_MODE, "Auto");
    drifted.hint_own_zones();
    assert_status("explain -A --fail-on drift", &drifted.objects(), 1);
    assert_status(OVERLOAD, &drifted.objects(), 0);
    assert_status(OVERLOAD, &without(&["Pod"], &drifted), 2);
}

#[test]
fn endpoints_that_are_no_pods_need_no_samples() {
    let mut objects = without(&["Pod", "PodMetrics"], &web(200));
    for endpoint in objects[1]["endpoints"].as_array_mut().unwrap() {
        endpoint["targetRef"].take();
    }
    assert_status(OVERLOAD, &objects, 0);
    assert_status(ACTIONS, &objects, 0);
}

#[test]
fn an_empty_selection_has_no_answer_unless_manifests_are_enough() {
    for (condition, status) in [("overload", 2), ("strip", 2), ("invalid", 0)] {
        let command = format!("explain -A -l app=none --fail-on {condition}");
        assert_status(&command, &[], status);
    }
}

#[test]
fn a_malformed_slice_passes_no_gate_on_the_cluster() {
    let opted_in = web(200).annotated(TOPOLOGY_MODE, "Auto");
    for (workload, if_kept) in [(web(200), 2), (opted_in, 1)] {
        let mut objects = workload.objects();
        objects.last_mut().unwrap()["endpoints"][0]["conditions"] = json!({"ready": "yes"});
        for condition in ["overload", "strip", "drift"] {
            assert_status(&format!("explain -A --fail-on {condition}"), &objects, 2);
        }
        assert_status("explain -A --fail-on kept", &objects, if_kept);
        assert_status("explain -A --fail-on invalid", &objects, 0);
        assert_status(ACTIONS, &objects, 2);
    }
}
