//! The leader compares the pods' CPU with their limit, and helps those that are short of it.

use jiff::Timestamp;
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{SPREAD, TARGET_CPU, THREADS};
use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::{EVEN, SKEWED, add, cluster, list, more_lists, shows, start, status, until};
use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::wait::at_least;

/// The pods of `web` use these millicores by zone, and belong to one StatefulSet with this `revision`.
pub fn report(api: &LeaderApi, millicores: [u32; 3], revision: &'static str) {
    report_over(api, millicores, revision, "100ms");
}

/// The same with samples that cover this `length`.
fn report_over(
    api: &LeaderApi,
    millicores: [u32; 3],
    revision: &'static str,
    length: &'static str,
) {
    report_by_pod(api, move |number| millicores[number % 3], revision, length);
}

/// The same with the millicores by the pod's number.
pub fn report_by_pod(
    api: &LeaderApi,
    millicores: impl Fn(usize) -> u32 + Send + Sync + 'static,
    revision: &'static str,
    length: &'static str,
) {
    api.set_metrics(move |namespace| {
        let pod = |number: usize| {
            json!({
                "metadata": {"namespace": namespace, "name": format!("web-{number}"), "labels": {"controller-revision-hash": revision}},
                "timestamp": Timestamp::now().to_string(),
                "window": length,
                "containers": [{"name": "app", "usage": {"cpu": format!("{}m", millicores(number))}}],
            })
        };
        list(&(0..12).map(pod).collect::<Vec<_>>())
    });
}

/// Every pod has this CPU limit, a probe on a port of its own, and a secret in its environment.
pub fn set_limit(api: &LeaderApi, limit: &str) {
    let container = json!({
        "name": "app",
        "readinessProbe": {"httpGet": {"port": 9090}},
        "env": [{"name": "PASSWORD", "value": "hunter2"}],
        "resources": {"limits": {"cpu": limit}, "requests": {"cpu": limit}},
    });
    let pod = json!({"spec": {"containers": [container]}});
    api.calls().pod = Some(Fault::Answer(200, pod.to_string()));
}

/// The stored tuning, without its time.
pub fn tuning(api: &LeaderApi) -> Option<String> {
    let slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    let value = slice["metadata"]["annotations"][TUNING].as_str()?;
    Some(value.split_once(' ')?.1.to_owned())
}

pub fn events(api: &LeaderApi, reason: &str) -> Vec<Value> {
    let mut events = api.calls().events.clone();
    events.retain(|event| event["reason"] == reason);
    events
}

#[tokio::test]
async fn the_leader_stores_the_spread_for_the_busy_pods_of_auto() {
    let api = cluster();
    add(&api, "shop/web", "Auto", "load");
    set_limit(&api, "190m");
    report(&api, EVEN, "one");
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;
    more_lists(&api, 3).await;
    assert_eq!(tuning(&api), None);

    report(&api, SKEWED, "one");
    until("the spread", || tuning(&api), Some("spread=100".into())).await;
    at_least("an Event", 1, || events(&api, "ZoneWeightsChanged").len()).await;
}

#[tokio::test]
async fn busy_pods_get_help_between_two_windows_and_the_change_is_explained() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report(&api, EVEN, "one");
    // A glance follows the first window after 10 s.
    let serve = start(&api, &[("--load-window", "1m")]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;
    shows(&serve, "summary", "/load/withoutCapacity", json!(0)).await;
    let needed_help = || status(&serve, "services?neededHelp=true", "/total");
    assert_eq!(needed_help(), 0);

    report(&api, SKEWED, "one");
    until("the spread", || tuning(&api), Some("spread=100".into())).await;
    let share = serve
        .metrics()
        .values("zonewise_service_cpu_utilization_ratio", &[])[0];
    assert!(
        (share - 100.0 / 190.0).abs() < 0.01,
        "a second window has run: {share}"
    );

    at_least("an Event", 1, || events(&api, "ZoneWeightsChanged").len()).await;
    let note = events(&api, "ZoneWeightsChanged")[0]["note"].take();
    let note = note.as_str().unwrap();
    assert!(
        note.contains("pods were busy") && note.contains("all pods"),
        "{note}"
    );
    let notes = status(&serve, "services/shop/web", "/services/0/notes").to_string();
    assert!(notes.contains("95% of its CPU limit"), "{notes}");
    let help = status(&serve, "services/shop/web", "/timeline/changes/0");
    assert_eq!(
        (&help["help"], &help["spread"]),
        (&json!(true), &json!(1.0))
    );
    assert_eq!(help["cpu"], 0.95);
    assert_eq!(needed_help(), 1);
    assert!(
        !note.contains("weights"),
        "only their marker changed: {note}"
    );
    let trigger = format!("Pod {} used 95%", help["pod"].as_str().unwrap());
    assert!(note.contains(&trigger), "{note}");
    let peak = serve.metrics().values("zonewise_load_cpu_peak_ratio", &[]);
    assert_eq!(peak, [0.95], "the glance counts");
    let log = serve.log_text();
    assert!(log.contains(&trigger) && !log.contains("hunter2"), "{log}");
    assert!(note.contains("zonewise.dev/mode=Off."), "{note}");
}

#[tokio::test]
async fn a_record_has_the_safe_spread() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "196m");
    report(&api, EVEN, "one");
    let serve = start(&api, &[]).await;
    let safe = "/services/0/spread/safe/percent";
    shows(&serve, "services/shop/web", safe, json!(66)).await;
    shows(&serve, "services?detail=full", safe, json!(66)).await;
}

#[tokio::test]
async fn slow_samples_are_reported_until_the_service_has_a_fixed_spread() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report_over(&api, EVEN, "one", "1m");
    let serve = start(&api, &[]).await;
    let annotate = |key: &str, value: &str| {
        let mut service = api.objects.get(Resource::Services, "shop/web");
        service["metadata"]["annotations"][key] = value.into();
        api.objects.put(Resource::Services, service);
    };
    let record = || status(&serve, "services/shop/web", "/services/0").to_string();

    shows(&serve, "summary", "/load/withSlowSamples", json!(1)).await;
    assert_eq!(status(&serve, "summary", "/load/slowCpuTargets"), json!([]));
    assert!(record().contains("covers 60 s"), "{}", record());

    annotate(TARGET_CPU, "80%");
    shows(
        &serve,
        "summary",
        "/load/slowCpuTargets",
        json!(["shop/web"]),
    )
    .await;
    assert!(record().contains("TargetWithSlowSamples"), "{}", record());

    annotate(SPREAD, "66%");
    shows(&serve, "summary", "/load/withSlowSamples", json!(0)).await;
    assert!(!record().contains("covers 60 s"), "{}", record());
}

#[tokio::test]
async fn one_pod_is_read_for_each_revision_and_a_quiet_namespace_once_in_a_window() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "1");
    report(&api, EVEN, "one");
    let began = std::time::Instant::now();
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;
    shows(&serve, "summary", "/load/withoutCapacity", json!(0)).await;
    more_lists(&api, 3).await;
    assert_eq!(api.calls().pod_reads, ["shop/web-0"]);

    report(&api, EVEN, "two");
    more_lists(&api, 3).await;
    assert_eq!(api.calls().pod_reads.len(), 2);
    // A slow machine has fewer windows, never more.
    let lists = api.calls().metrics_lists.len();
    assert!(lists as u64 <= began.elapsed().as_secs() + 2, "{lists}");
}

#[tokio::test]
async fn pods_that_stand_out_are_read_once_and_judged_by_their_own_limit() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "1");
    report(&api, EVEN, "one");
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;
    shows(&serve, "summary", "/load/withoutCapacity", json!(0)).await;

    // The pods are resized in place.
    set_limit(&api, "185m");
    report(&api, SKEWED, "one");
    until("the spread", || tuning(&api), Some("spread=100".into())).await;
    more_lists(&api, 10).await;
    let mut reads = api.calls().pod_reads.clone();
    reads.sort();
    let expected = [0, 0, 3, 6, 9].map(|number| format!("shop/web-{number}"));
    assert_eq!(reads, expected);
}

#[tokio::test]
async fn pods_that_fail_their_probes_get_help_without_a_sample() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report(&api, EVEN, "one");
    let serve = start(&api, &[("--load-window", "1m")]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;

    api.set_metrics(|_| Fault::status(503, "ServiceUnavailable"));
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for pod in [0, 3] {
        slice["endpoints"][pod]["conditions"]["ready"] = false.into();
    }
    api.objects.put(Resource::EndpointSlices, slice);
    until("the spread", || tuning(&api), Some("spread=100".into())).await;
    at_least("an Event", 1, || events(&api, "ZoneWeightsChanged").len()).await;
    let note = events(&api, "ZoneWeightsChanged")[0]["note"].to_string();
    assert!(note.contains("lost readiness"), "{note}");
}

#[tokio::test]
async fn pods_that_stay_busy_or_are_all_full_are_reported() {
    let api = cluster();
    // Nothing changes the hints here, as if the connections stayed open.
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report(&api, SKEWED, "one");
    let serve = start(&api, &[]).await;
    let services = |pods| serve.count("zonewise_load_busy_services", &[("pods", pods)]);
    shows(&serve, "summary", "/load/busy/0/allFull", json!(false)).await;
    assert_eq!([services("Some"), services("All")], [1, 0]);
    at_least("an Event", 1, || events(&api, "PodsBusy").len()).await;
    more_lists(&api, 10).await;
    let [event] = &events(&api, "PodsBusy")[..] else {
        panic!("{:?}", events(&api, "PodsBusy"));
    };
    assert_eq!(event["type"], "Warning");
    let why = || status(&serve, "services/shop/web", "/timeline/spread/why");
    let is_busy = || why().to_string().contains("busy");
    until("the spread stays for busy pods", is_busy, true).await;

    report(&api, [185; 3], "one");
    shows(&serve, "summary", "/load/busy/0/allFull", json!(true)).await;
    assert_eq!([services("Some"), services("All")], [0, 1]);
    report(&api, EVEN, "one");
    shows(&serve, "summary", "/load/busy", json!([])).await;
}

#[tokio::test]
async fn without_the_permission_the_loop_learns_as_usual_and_asks_ever_more_rarely() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    api.calls().pod = Some(Fault::status(403, "Forbidden"));
    report(&api, SKEWED, "one");
    let began = std::time::Instant::now();
    let serve = start(&api, &[]).await;
    at_least("an Event", 1, || events(&api, "ZoneWeightsChanged").len()).await;
    let summary = status(&serve, "summary", "/load");
    assert_eq!(summary["capacityProblem"]["cause"], "Forbidden");
    assert_eq!(
        (&summary["state"], &summary["busy"]),
        (&json!("Ok"), &json!([]))
    );
    let doublings = (began.elapsed().as_secs() + 2).ilog2() as usize;
    assert!(api.calls().pod_reads.len() <= 1 + doublings);
}

#[tokio::test]
async fn as_a_safety_net_for_prefer_same_zone_the_threshold_rises_with_spare_cpu_and_falls_with_load()
 {
    let api = cluster();
    super::net_state::cover(&api, "shop/web");
    set_limit(&api, "500m");
    report(&api, EVEN, "one");
    let flags = [
        ("--weights-from", "load"),
        ("--target-cpu-utilization", "80%"),
    ];
    let serve = start(&api, &flags).await;
    // Twelve pods at a quarter of the target need three, and a tenth more is stored.
    until(
        "the need",
        || tuning(&api),
        Some("threshold=200,need=3.3,by=net".into()),
    )
    .await;
    shows(
        &serve,
        "services/shop/web",
        "/services/0/threshold",
        json!(3.0),
    )
    .await;

    report(&api, [330; 3], "one");
    until(
        "the fall",
        || tuning(&api),
        Some("threshold=21,need=10.89,by=net".into()),
    )
    .await;
    shows(
        &serve,
        "services/shop/web",
        "/services/0/threshold",
        json!(0.21),
    )
    .await;
}

#[tokio::test]
async fn a_full_pod_is_named_once_and_stays_named_when_it_fails_its_probes() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "500m");
    let usage = |number| if number == 4 { 500 } else { 100 };
    report_by_pod(&api, usage, "one", "100ms");
    let serve = start(&api, &[]).await;
    let named = |ready| json!({"name": "web-4", "ready": ready});
    shows(&serve, "summary", "/load/busy/0/fullPod", named(true)).await;
    at_least("an Event", 1, || events(&api, "PodsBusy").len()).await;

    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    slice["endpoints"][4]["conditions"]["ready"] = false.into();
    api.objects.put(Resource::EndpointSlices, slice);
    more_lists(&api, 10).await;
    shows(&serve, "summary", "/load/busy/0/fullPod", named(false)).await;
    let notes = status(&serve, "services/shop/web", "/services/0/notes").to_string();
    for part in ["Pod web-4 stays at 100%", "busiest pod uses 100%"] {
        assert!(notes.contains(part), "{notes}");
    }
    let [event] = &events(&api, "PodsBusy")[..] else {
        panic!("{:?}", events(&api, "PodsBusy"));
    };
    assert_eq!(event["type"], "Warning");
    assert!(event["note"].to_string().contains("web-4"), "{event}");

    report(&api, EVEN, "one");
    shows(&serve, "summary", "/load/busy", json!([])).await;
}

#[tokio::test]
async fn a_pod_that_is_full_only_by_the_guess_of_one_thread_names_the_annotation() {
    for (limit, is_guess) in [("4", true), ("1", false)] {
        let api = cluster();
        add(&api, "shop/web", "Overlap", "load");
        let resources = json!({"limits": {"cpu": limit}, "requests": {"cpu": "1"}});
        let pod = json!({"spec": {"containers": [{"name": "app", "resources": resources}]}});
        api.calls().pod = Some(Fault::Answer(200, pod.to_string()));
        let usage = |number| if number == 4 { 1000 } else { 200 };
        report_by_pod(&api, usage, "one", "100ms");
        let serve = start(&api, &[]).await;
        let name = "/load/busy/0/fullPod/name";
        shows(&serve, "summary", name, json!("web-4")).await;
        at_least("an Event", 1, || events(&api, "PodsBusy").len()).await;

        let busy = status(&serve, "summary", "/load/busy/0");
        assert_eq!(busy["assumesOneThread"] == true, is_guess, "{busy}");
        let event = events(&api, "PodsBusy").remove(0);
        let notes = status(&serve, "services/shop/web", "/services/0/notes");
        for text in [event["note"].to_string(), notes.to_string()] {
            let names_guess = text.contains(
                "one thread. If they can use several cores, set zonewise.dev/cpu-capacity",
            );
            assert_eq!(names_guess, is_guess, "{text}");
        }
    }
}

#[tokio::test]
async fn a_false_statement_of_several_threads_has_one_event_and_a_note_until_it_is_corrected() {
    for (others, named) in [(200, "1 pod (web-4)"), (1000, "12 pods")] {
        let api = cluster();
        add(&api, "shop/web", "Overlap", "load");
        set_limit(&api, "4");
        let usage = move |number| if number == 4 { 1000 } else { others };
        report_by_pod(&api, usage, "one", "100ms");
        let serve = start(&api, &[]).await;
        let metadata = json!({"name": "shop", "annotations": {THREADS: "several"}});
        api.objects
            .put(Resource::Namespaces, json!({"metadata": metadata}));

        at_least("an Event", 1, || events(&api, "PodsAtOneCore").len()).await;
        more_lists(&api, 3).await;
        let [event] = &events(&api, "PodsAtOneCore")[..] else {
            panic!("{:?}", events(&api, "PodsAtOneCore"));
        };
        assert_eq!(event["type"], "Warning");
        let note = event["note"].as_str().unwrap();
        assert!(note.contains(named), "{note}");
        let notes = || status(&serve, "services/shop/web", "/services/0/notes").to_string();
        assert!(notes().contains(note), "{}", notes());

        let mut service = api.objects.get(Resource::Services, "shop/web");
        service["metadata"]["annotations"][THREADS] = "auto".into();
        api.objects.put(Resource::Services, service);
        until("the note ends", || notes().contains(note), false).await;
    }
}
