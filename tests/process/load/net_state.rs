//! The state of a Service under the safety net, and the record of its rescues.

mod broken_path;
mod dashboard;

use std::sync::Arc;

use serde_json::{Value, json};

use super::busy::{report, set_limit};
use super::{EVEN, SKEWED, add, cluster, more_lists, shows, start, status, until, weights};
use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::binary::Serve;
use crate::builders::Build as _;

const FLAGS: [(&str, &str); 2] = [
    ("--drift-debounce", "10ms"),
    ("--drift-quiet-period", "10ms"),
];

/// A cluster in which `shop/web` is under the safety net.
fn covered() -> Arc<LeaderApi> {
    let api = cluster();
    cover(&api, "shop/web");
    api
}

/// Adds a Service that is under the safety net.
pub fn cover(api: &LeaderApi, name: &str) {
    add(api, name, "Overlap", "");
    let mut service = api.objects.get(Resource::Services, name);
    service["metadata"]["annotations"] = json!({"zonewise.dev/safety-net": "true"});
    api.objects
        .put(Resource::Services, service.distribution("PreferSameZone"));
    let slice = api.objects.get(Resource::EndpointSlices, name);
    api.objects
        .put(Resource::EndpointSlices, slice.by_controller());
}

/// Adds a Service under the safety net, in which zone c borrows a pod from zone a.
pub fn add_borrower(api: &LeaderApi, name: &str) {
    cover(api, name);
    let mut slice = api.objects.get(Resource::EndpointSlices, name);
    slice["endpoints"][0] = slice["endpoints"][0].take().hinted(["a", "c"]);
    api.objects.put(Resource::EndpointSlices, slice);
}

fn annotate(api: &LeaderApi, key: &str, value: impl Into<Value>) {
    let service = api.objects.get(Resource::Services, "shop/web");
    api.objects
        .put(Resource::Services, service.annotated(key, value));
}

/// Stores a write in which zone c has lost three of its four pods and borrows, or has them again.
fn set_borrowing(api: &LeaderApi, borrows: bool) {
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for pod in [2, 5, 8] {
        slice["endpoints"][pod]["conditions"] = json!({"ready": !borrows, "terminating": borrows});
        let lender = &mut slice["endpoints"][pod - 2];
        let zones = if borrows { vec!["a", "c"] } else { vec!["a"] };
        *lender = lender.take().hinted(zones);
    }
    api.objects.put(Resource::EndpointSlices, slice);
}

fn events(api: &LeaderApi) -> Vec<Value> {
    let mut events = api.calls().events.clone();
    events.retain(|it| it["reason"].as_str().unwrap().starts_with("Borrowing"));
    events
}

/// Waits until the row, the record, the summary and the gauge all have this state.
async fn has_state(serve: &Serve, state: &str) {
    for path in ["services", "services/shop/web"] {
        shows(serve, path, "/services/0/safetyNet/state", json!(state)).await;
    }
    let count = format!("/safetyNet/{}", state.to_lowercase());
    shows(serve, "summary", &count, json!(1)).await;
    let gauge = || serve.count("zonewise_safety_net_services", &[("state", state)]);
    until("the gauge", gauge, 1).await;
}

fn rescues(serve: &Serve) -> Vec<f64> {
    serve
        .metrics()
        .values("zonewise_safety_net_rescues_total", &[])
}

#[tokio::test]
async fn the_leader_stores_no_need_where_the_data_plane_resets_connections() {
    let api = covered();
    let env = json!([{"name": "FELIX_BPFENABLED", "value": "true"}]);
    let container = json!({"name": "calico-node", "image": "node:v3.31.7", "env": env});
    let calico = json!({
        "metadata": {"name": "calico-node", "namespace": "kube-system"},
        "spec": {"selector": {}, "template": {"spec": {"containers": [container]}}},
    });
    let list = json!({"metadata": {}, "items": [calico]});
    api.calls().daemon_sets = Some(Fault::Answer(200, list.to_string()));
    set_limit(&api, "300m");
    report(&api, EVEN, "one");
    let serve = start(&api, &FLAGS).await;
    shows(
        &serve,
        "services",
        "/services/0/safetyNet/reason",
        json!("Resets"),
    )
    .await;
    has_state(&serve, "Unprotected").await;
    more_lists(&api, 3).await;
    assert_eq!(weights(&api, "shop/web"), None);

    api.calls().daemon_sets = None;
    has_state(&serve, "Watching").await;
    assert!(weights(&api, "shop/web").is_some());
}

#[tokio::test]
async fn borrowings_in_a_row_are_one_rescue_in_the_events_the_list_and_the_timeline() {
    let (api, serve) = watching("300m", EVEN).await;
    assert_eq!(status(&serve, "services?neededHelp=true", "/total"), 0);

    set_borrowing(&api, true);
    until("the Event", || events(&api).len(), 1).await;
    let started = events(&api).remove(0);
    assert_eq!(
        [&started["type"], &started["reason"]],
        ["Normal", "BorrowingStarted"]
    );
    let note = started["note"].as_str().unwrap();
    assert!(
        note.contains("other zones. c has 1 of 9 pods, and borrows 3 from a. Its pod"),
        "{note}"
    );
    // The pods that remain take over the load, so the rescue is still needed.
    report(&api, [150, 100, 130], "one");
    let since = || status(&serve, "services", "/services/0/safetyNet/borrowing/since");
    until("the time", || since().is_string(), true).await;
    let changes = status(&serve, "services/shop/web", "/timeline/changes");
    let mut changes = changes.as_array().unwrap().iter();
    let entry = changes
        .find(|it| it["cause"] == "BorrowingStarted")
        .unwrap();
    assert!(note.contains(entry["message"].as_str().unwrap()), "{entry}");
    assert_eq!(entry["time"], since());
    assert_eq!(status(&serve, "services?neededHelp=true", "/total"), 1);

    report(&api, EVEN, "one");
    for state in ["Watching", "Borrowing", "Watching"] {
        set_borrowing(&api, state == "Borrowing");
        has_state(&serve, state).await;
    }
    until("the end", || events(&api).len(), 2).await;
    let ended = events(&api).remove(1);
    assert_eq!(
        [&ended["type"], &ended["reason"]],
        ["Normal", "BorrowingEnded"]
    );
    assert_eq!(rescues(&serve), [1.0]);
}

#[tokio::test]
async fn switching_a_service_off_ends_its_borrowing_in_the_timeline() {
    let (api, serve) = watching("300m", EVEN).await;
    let newest = || {
        let changes = status(&serve, "services/shop/web", "/timeline/changes");
        let mut causes = changes
            .as_array()?
            .iter()
            .filter_map(|it| it["cause"].as_str());
        causes
            .find(|it| it.starts_with("Borrowing"))
            .map(str::to_owned)
    };
    set_borrowing(&api, true);
    until("the start", newest, Some("BorrowingStarted".to_owned())).await;
    report(&api, [150, 100, 130], "one");

    annotate(&api, "zonewise.dev/mode", "Off");
    until("the end", newest, Some("BorrowingEnded".to_owned())).await;
    assert_eq!(rescues(&serve), [1.0]);
}

#[tokio::test]
async fn a_restarted_leader_knows_of_a_rescue_and_does_not_repeat_its_event() {
    let api = covered();
    set_limit(&api, "300m");
    // With headroom, the borrowing would count as a rescue only until the first sample.
    report(&api, [150, 100, 130], "one");
    set_borrowing(&api, true);
    let serve = start(&api, &FLAGS).await;
    has_state(&serve, "Borrowing").await;
    shows(&serve, "services?neededHelp=true", "/total", json!(1)).await;
    more_lists(&api, 2).await;
    assert_eq!((events(&api), rescues(&serve)), (vec![], vec![0.0]));
}

#[tokio::test]
async fn without_metrics_a_service_is_unprotected_and_with_them_an_uneven_load_is_no_overload() {
    let api = covered();
    set_limit(&api, "1");
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    let serve = start(&api, &FLAGS).await;
    has_state(&serve, "Unprotected").await;
    let reason = status(
        &serve,
        "services?unprotected=true",
        "/services/0/safetyNet/reason",
    );
    assert_eq!(reason, "NoMetrics");

    report(&api, SKEWED, "one");
    has_state(&serve, "Watching").await;
    shows(&serve, "summary", "/totals/measured/overloaded", json!(0)).await;
    assert_eq!(status(&serve, "services?unprotected=true", "/total"), 0);
    report(&api, [250, 100, 60], "one");
    shows(
        &serve,
        "services",
        "/services/0/safetyNet/fullest",
        json!(0.25),
    )
    .await;
}

#[tokio::test]
async fn without_the_permission_the_average_judges_until_a_capacity_is_annotated() {
    let api = covered();
    api.calls().pod = Some(Fault::status(403, "Forbidden"));
    report(&api, SKEWED, "one");
    let serve = start(&api, &FLAGS).await;
    shows(
        &serve,
        "services",
        "/services/0/safetyNet/reason",
        json!("NoPermission"),
    )
    .await;
    shows(&serve, "summary", "/totals/measured/overloaded", json!(1)).await;
    shows(
        &serve,
        "summary",
        "/load/overloaded/0/service",
        json!("shop/web"),
    )
    .await;
    let why = "/load/overloaded/0/hold/reason";
    shows(&serve, "summary", why, json!("UnknownCapacity")).await;

    annotate(&api, "zonewise.dev/cpu-capacity", "1");
    has_state(&serve, "Watching").await;
    shows(&serve, "summary", "/load/overloaded", json!([])).await;
}

#[tokio::test]
async fn hints_that_outlast_a_fixed_spread_are_no_rescue() {
    let api = covered();
    set_limit(&api, "1");
    report(&api, EVEN, "one");
    annotate(&api, "zonewise.dev/spread", "50%");
    set_borrowing(&api, true);
    let serve = start(&api, &FLAGS).await;
    has_state(&serve, "Borrowing").await;
    more_lists(&api, 2).await;

    annotate(&api, "zonewise.dev/spread", Value::Null);
    more_lists(&api, 4).await;
    assert_eq!((events(&api), rescues(&serve)), (vec![], vec![0.0]));
}

#[tokio::test]
async fn under_a_cpu_target_a_cluster_without_a_metrics_api_is_unprotected_too() {
    let api = covered();
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    let flags = [
        ("--weights-from", "load"),
        ("--target-cpu-utilization", "80%"),
    ];
    has_state(&start(&api, &flags).await, "Unprotected").await;
}

#[tokio::test]
async fn a_new_service_is_not_unprotected_before_its_first_samples() {
    let api = covered();
    api.set_metrics(|_| super::list(&[]));
    let serve = start(&api, &[("--load-window", "10m")]).await;
    shows(
        &serve,
        "services",
        "/services/0/measured/reason",
        json!("MissingSamples"),
    )
    .await;
    has_state(&serve, "Unknown").await;
}

/// Starts a leader, and waits until it has stored the need of pods with this `limit` and `load`.
async fn watching(limit: &str, load: [u32; 3]) -> (Arc<LeaderApi>, Serve) {
    let api = covered();
    set_limit(&api, limit);
    report(&api, load, "one");
    let serve = start(&api, &FLAGS).await;
    has_state(&serve, "Watching").await;
    assert!(weights(&api, "shop/web").is_some());
    // Until the loop has seen its write, it dates any change of the pods back to that.
    more_lists(&api, 2).await;
    (api, serve)
}

async fn first_note(api: &LeaderApi) -> String {
    until("the Event", || events(api).len(), 1).await;
    events(api)[0]["note"].to_string()
}

#[tokio::test]
async fn the_figure_is_a_share_of_the_size_that_limits_the_pod() {
    for (limit, target, figure) in [
        ("800m", "none", "150% of the CPU that it can use."),
        ("4", "none", "120% of one core."),
        ("1", "60%", "200% of its CPU target."),
    ] {
        let api = covered();
        let resources = json!({"requests": {"cpu": "1"}, "limits": {"cpu": limit}});
        let pod = json!({"spec": {"containers": [{"name": "app", "resources": resources}]}});
        api.calls().pod = Some(Fault::Answer(200, pod.to_string()));
        annotate(&api, "zonewise.dev/target-cpu-utilization", target);
        report(&api, [300; 3], "one");
        let serve = start(&api, &FLAGS).await;
        has_state(&serve, "Watching").await;
        more_lists(&api, 2).await;
        set_borrowing(&api, true);
        let note = first_note(&api).await;
        assert!(note.contains(figure), "{note}");
    }
}

#[tokio::test]
async fn a_borrowing_after_the_peak_is_no_rescue_until_the_traffic_grows() {
    let (api, serve) = watching("300m", EVEN).await;
    report(&api, [55; 3], "one");
    more_lists(&api, 2).await;
    set_borrowing(&api, true);
    let rescue = "/services/0/safetyNet/borrowing/rescue";
    shows(&serve, "services", rescue, json!(false)).await;
    more_lists(&api, 3).await;
    assert_eq!((events(&api), rescues(&serve)), (vec![], vec![0.0]));

    report(&api, [175, 100, 150], "one");
    let note = first_note(&api).await;
    assert!(!note.contains('%'), "{note}");
    shows(&serve, "services", rescue, json!(true)).await;
}

#[tokio::test]
async fn a_rescue_that_follows_a_fixed_spread_is_recorded() {
    let (api, serve) = watching("300m", [175, 100, 150]).await;
    annotate(&api, "zonewise.dev/spread", "50%");
    shows(
        &serve,
        "services/shop/web",
        "/services/0/spread/fixed",
        json!(50),
    )
    .await;
    set_borrowing(&api, true);
    more_lists(&api, 3).await;
    assert_eq!(rescues(&serve), [0.0]);
    annotate(&api, "zonewise.dev/spread", Value::Null);
    assert!(first_note(&api).await.contains("c has 1 of 9 pods"));
}

#[tokio::test]
async fn without_metrics_the_stored_need_helps_and_the_totals_count_the_borrowing() {
    let (api, serve) = watching("300m", EVEN).await;
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    has_state(&serve, "Unprotected").await;
    let message = status(&serve, "services", "/services/0/safetyNet/message");
    assert!(message.to_string().contains("can still"), "{message}");
    set_borrowing(&api, true);
    let counts = json!({"watching": 0, "borrowing": 0, "unprotected": 1, "unknown": 0, "unprotectedBorrowing": 1});
    shows(&serve, "summary", "/safetyNet", counts).await;
    assert_eq!(status(&serve, "services?borrowing=true", "/total"), 1);
    assert_eq!(serve.count("zonewise_service_borrowed_pods", &[]), 3);

    set_borrowing(&api, false);
    shows(&serve, "services?borrowing=true", "/total", json!(0)).await;
    assert_eq!(serve.count("zonewise_service_borrowed_pods", &[]), 0);
}

#[tokio::test]
async fn an_unmended_write_is_a_bypass_only_once_its_repairs_change_nothing() {
    let (api, serve) = watching("300m", EVEN).await;
    let bypassed = || {
        serve
            .metrics()
            .values("zonewise_bypassed_writes_total", &[])
    };
    api.calls().failing_patches = usize::MAX;
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for pod in [2, 5, 8] {
        slice["endpoints"][pod]["conditions"] = json!({"ready": false, "terminating": true});
    }
    api.objects.put(Resource::EndpointSlices, slice);
    // Without samples, the stored need keeps asking for help.
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    shows(
        &serve,
        "services",
        "/services/0/safetyNet/reason",
        json!("RepairsFail"),
    )
    .await;
    assert_eq!(bypassed(), [0.0]);

    api.calls().failing_patches = 0;
    until("the bypass", bypassed, vec![1.0]).await;
    report(&api, EVEN, "one");
    set_borrowing(&api, false);
    has_state(&serve, "Watching").await;
}

#[tokio::test]
async fn a_zone_that_had_no_pod_when_it_was_measured_gets_no_figure() {
    let api = covered();
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for pod in [2, 5, 8, 11] {
        slice["endpoints"][pod]["conditions"] = json!({"ready": false});
    }
    api.objects.put(Resource::EndpointSlices, slice);
    set_limit(&api, "300m");
    report(&api, [150; 3], "one");
    let serve = start(&api, &FLAGS).await;
    has_state(&serve, "Watching").await;

    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    slice["endpoints"][11]["conditions"] = json!({"ready": true});
    slice["endpoints"][0] = slice["endpoints"][0].take().hinted(["a", "c"]);
    api.objects.put(Resource::EndpointSlices, slice);
    let message = || {
        status(
            &serve,
            "services/shop/web",
            "/services/0/safetyNet/borrowing/message",
        )
    };
    until("the borrowing", || message().is_string(), true).await;
    assert!(!message().to_string().contains('%'), "{}", message());
}
