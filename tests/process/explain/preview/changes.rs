//! Which recent changes keep a sample from counting.

use super::*;

const TWENTY: Loads = [&[100; 7], &[100; 7], &[100; 6]];
const NINETEEN: Loads = [&[100; 7], &[100; 6], &[100; 6]];

/// This is five seconds before the samples end.
const JUST_NOW: &str = "2026-01-01T00:59:55Z";

fn just_changed(mut objects: Vec<Value>) -> Vec<Value> {
    let annotations = &mut slice_in(&mut objects)["metadata"]["annotations"];
    annotations["endpoints.kubernetes.io/last-change-trigger-time"] = JUST_NOW.into();
    objects
}

/// The leader has just stored these `weights`.
fn just_stored(weights: &str, mut objects: Vec<Value>) -> Vec<Value> {
    let metadata = &mut slice_in(&mut objects)["metadata"];
    metadata["annotations"] = json!({
        "zonewise.dev/weights": format!("{JUST_NOW} {weights}").trim_end(),
        "zonewise.dev/tuning": format!("{JUST_NOW} threshold=33,need=4.95"),
    });
    metadata["managedFields"] = json!([{"manager": "zonewise", "time": JUST_NOW}]);
    objects
}

fn draining(pods: usize, mut objects: Vec<Value>) -> Vec<Value> {
    for pod in 0..pods {
        slice_in(&mut objects)["endpoints"][pod]["conditions"] =
            json!({"ready": false, "terminating": true});
    }
    objects
}

/// The first pod also serves zone-c.
fn lending(mut objects: Vec<Value>) -> Vec<Value> {
    let endpoint = &mut slice_in(&mut objects)["endpoints"][0];
    *endpoint = endpoint.take().hinted(["zone-a", "zone-c"]);
    objects
}

fn why_not_judged(objects: Vec<Value>) -> Value {
    preview(objects)["notJudged"][0]["reason"].take()
}

#[test]
fn one_pod_in_twenty_may_drain() {
    assert_eq!(
        figures(&preview(draining(1, workload("web", TWENTY)))),
        "10 14 14 None"
    );
    assert_eq!(
        why_not_judged(draining(2, workload("web", TWENTY))),
        "Rollout"
    );
    assert_eq!(
        why_not_judged(draining(1, workload("web", NINETEEN))),
        "Rollout"
    );
}

#[test]
fn the_traffic_of_a_pod_that_drains_or_does_not_serve_stays_in_its_zone() {
    let web = workload("web", [&[400; 3], &[100; 10], &[100; 10]]);
    let mut failing = web.clone();
    slice_in(&mut failing)["endpoints"][0]["conditions"] = json!({"ready": true, "serving": false});
    for objects in [draining(1, web), failing] {
        let figures = figures(&preview(objects));
        assert!(figures.starts_with("40 120 "), "{figures}");
    }
}

#[test]
fn a_large_service_that_has_just_changed_is_judged_with_a_note() {
    let folder = dump(&[
        just_changed(workload("web", TWENTY)),
        just_changed(unhinted("plain", TWENTY)),
        workload("steady", TWENTY),
    ]);
    let preview = &folder.report("--safety-net -f a")["safetyNetPreview"];
    assert_eq!(preview["notJudged"], json!([]));
    assert_eq!(preview["candidates"][0]["service"], "shop/plain");
    assert_eq!(preview["justChanged"], json!(["shop/plain", "shop/web"]));
    assert!(text(&folder, "--safety-net -f a").contains("Just changed: shop/plain"));
    let json = folder.run("explain --safety-net -o json -f a");
    assert!(
        stderr(&json).contains("Just changed: shop/plain"),
        "{json:?}"
    );

    for objects in [workload("web", NINETEEN), lending(workload("web", TWENTY))] {
        assert_eq!(why_not_judged(just_changed(objects)), "RecentChange");
    }
}

#[test]
fn the_gate_sees_the_full_pods_of_a_large_service_that_has_just_changed() {
    let web = just_changed(workload("web", [&[300; 7], &[300; 7], &[1000; 7]]));
    assert_eq!(
        dump(&[web]).status("explain --safety-net --fail-on overload -f a"),
        1
    );
}

#[test]
fn a_write_of_the_leader_is_no_change_if_the_sample_shows_the_stored_shares() {
    const EVEN: &str = "zone-a=33,zone-b=33,zone-c=33";
    let web = |weights| just_stored(weights, workload("web", HEALTHY));
    assert!(figures(&preview(web(EVEN))).starts_with("60 120 "));
    assert_eq!(why_not_judged(just_changed(web(EVEN))), "RecentChange");
    // Each of these can have ended a borrowing, under which the load was even.
    for weights in ["zone-a=29,zone-b=29,zone-c=42", ""] {
        assert_eq!(why_not_judged(web(weights)), "RecentChange");
    }
}

#[test]
fn a_service_that_borrows_is_not_told_that_it_would() {
    let web = lending(workload("web", [&[800, 200], &[200, 200], &[600, 600]]));
    assert_eq!(preview(web.clone())["services"][0]["borrowsNow"], true);
    let answer = text(&dump(&[web]), "--safety-net -f a");
    assert!(
        answer.contains("Borrows pods already: shop/web") && !answer.contains("Would borrow"),
        "{answer}"
    );
}
