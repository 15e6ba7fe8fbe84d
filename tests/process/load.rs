//! The leader's load loop against a scripted metrics API, and against Prometheus. Each Service has four pods in each of
//! three zones, and each pod is hinted for its own zone.

pub mod busy;
mod flapping;
pub mod net_state;
mod net_switch;
mod own_requests;
mod picks;
mod start;
mod timeline;
mod verdict;

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::binary::{Serve, Setup};
use crate::builders::Build as _;
use crate::port::Port;
use crate::prometheus_server::{Prometheus, Series};
use crate::wait::{at_least, eventually, rises_by};
use crate::watch::objects::{endpoints, node, service, slice};

const ZONES: [&str; 3] = ["a", "b", "c"];
const EVEN: [u32; 3] = [100; 3];
/// The first zone is at +80 %.
pub const SKEWED: [u32; 3] = [180, 75, 45];

pub fn cluster() -> Arc<LeaderApi> {
    let api = LeaderApi::start();
    for zone in ZONES {
        api.objects.put(Resource::Nodes, node(zone, zone, 4));
    }
    api
}

/// Adds the Service `namespace/name`. An empty `weights_from` sets no annotation.
pub fn add(api: &LeaderApi, key: &str, heuristic: &str, weights_from: &str) {
    let (namespace, name) = key.split_once('/').unwrap();
    let annotations = json!({
        "zonewise.dev/heuristic": heuristic,
        "zonewise.dev/weights-from": Some(weights_from).filter(|it| !it.is_empty()),
    });
    let metadata = json!({"namespace": namespace, "uid": key, "annotations": annotations});
    let service = service(name).merged(&json!({"metadata": metadata}));
    api.objects.put(Resource::Services, service);
    let pod = |(number, endpoint): (usize, Value)| {
        let endpoint = endpoint.hinted([ZONES[number % 3]]);
        endpoint.of_pod(format!("{name}-{number}"))
    };
    let endpoints = endpoints(0, &ZONES.repeat(4)).into_iter().enumerate();
    let endpoints: Vec<Value> = endpoints.map(pod).collect();
    let slice = slice(name, name, &endpoints).in_namespace(namespace);
    api.objects.put(Resource::EndpointSlices, slice);
}

/// The PodMetrics of the Services `web`, `cart` and `pay`, with these millicores by zone.
fn usage(namespace: &str, millicores: [u32; 3], age: Duration) -> Fault {
    let pod = |name: &str, number: usize| {
        json!({
            "metadata": {"namespace": namespace, "name": format!("{name}-{number}")},
            "timestamp": (Timestamp::now() - age).to_string(),
            "window": "100ms",
            "containers": [{"usage": {"cpu": format!("{}m", millicores[number % 3])}}],
        })
    };
    let pods = (0..12).flat_map(|number| ["web", "cart", "pay"].map(|it| pod(it, number)));
    list(&pods.collect::<Vec<_>>())
}

fn list(items: &[Value]) -> Fault {
    Fault::Answer(200, json!({"items": items}).to_string())
}

pub fn report(api: &LeaderApi, millicores: [u32; 3]) {
    api.set_metrics(move |namespace| usage(namespace, millicores, Duration::ZERO));
}

pub async fn start(api: &LeaderApi, flags: &[(&str, &str)]) -> Serve {
    synced(setup(api, flags)).await
}

fn setup(api: &LeaderApi, flags: &[(&str, &str)]) -> Setup {
    let usual = [("--controller", "true"), ("--load-window", "1s")];
    let setup = Setup::on_api_server(api.objects.port());
    let flags = usual.iter().chain(flags);
    flags.fold(setup, |setup, (name, value)| setup.flag(name, *value))
}

/// Calls to the process block the thread of the scripted server, but none of them waits for that server.
async fn synced(setup: Setup) -> Serve {
    let serve = setup.spawn();
    eventually("zonewise answers", async || serve.try_get("/healthz")).await;
    shows(&serve, "summary", "/synced", json!(true)).await;
    serve
}

async fn until<T: PartialEq + std::fmt::Debug>(what: &str, read: impl Fn() -> T, expected: T) {
    eventually(what, async || match read() {
        found if found == expected => Ok(()),
        found => Err(format!("{found:?} is not {expected:?}")),
    })
    .await;
}

fn status(serve: &Serve, path: &str, pointer: &str) -> Value {
    let body = serve.status().get(&format!("/api/v1/{path}")).json();
    body.pointer(pointer).cloned().unwrap_or_default()
}

async fn shows(serve: &Serve, path: &str, pointer: &str, expected: Value) {
    until(pointer, || status(serve, path, pointer), expected).await;
}

/// Waits until the source has a problem with this cause, and returns the problem. On a busy machine, any read may be
/// `Slow` in between.
async fn wait_for_problem(serve: &Serve, cause: &str) -> Value {
    eventually(cause, async || {
        let problem = status(serve, "summary", "/load/problem");
        if problem["cause"] == cause {
            Ok(problem)
        } else {
            Err(problem.to_string())
        }
    })
    .await
}

async fn more_lists(api: &LeaderApi, count: usize) {
    rises_by("the leader lists", count, || {
        api.calls().metrics_lists.len()
    })
    .await;
}

/// Waits until the replica has run for this many windows of a second, in which it may make no request for load. Its clock
/// shows in its reads of the Lease, which are at least two seconds apart.
async fn more_windows(api: &LeaderApi, count: usize) {
    rises_by("reads of the Lease", count / 2 + 1, || api.lease.reads()).await;
}

fn weights(api: &LeaderApi, slice: &str) -> Option<String> {
    let slice = api.objects.get(Resource::EndpointSlices, slice);
    let value = slice["metadata"]["annotations"][WEIGHTS].as_str()?;
    Some(value.split_once(' ')?.1.to_owned())
}

/// Whether the weights lean as [`SKEWED`] does. Nothing changes the hints here, so the loop keeps correcting.
#[track_caller]
fn assert_learned_skew(api: &LeaderApi, slice: &str) {
    let learned = weights(api, slice).unwrap();
    let percent = learned.split(',').map(|it| it[2..].parse::<f64>().unwrap());
    let percent: Vec<f64> = percent.collect();
    let leans =
        (55.0..80.0).contains(&percent[0]) && percent.is_sorted_by(|one, other| one > other);
    assert!(leans, "{learned}");
}

/// `type reason` and the note of each Event about weights.
fn events(api: &LeaderApi) -> Vec<(String, String)> {
    let mut events = api.calls().events.clone();
    events.retain(|it| it["action"].as_str().unwrap().ends_with("Weights"));
    let text = |event: &Value, key: &str| event[key].as_str().unwrap().to_owned();
    let kind = |event| format!("{} {}", text(event, "type"), text(event, "reason"));
    let events = events.iter().map(|it| (kind(it), text(it, "note")));
    events.collect()
}

#[tokio::test]
async fn a_lasting_overload_changes_the_weights_of_overlap_despite_a_failed_write() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    add(&api, "shop/cart", "Auto", "load");
    report(&api, SKEWED);
    api.calls().failing_patches = 1;
    let serve = start(&api, &[]).await;

    at_least("an Event", 1, || events(&api).len()).await;
    assert_learned_skew(&api, "shop/web");
    let (kind, note) = &events(&api)[0];
    assert_eq!(kind, "Normal ZoneWeightsChanged");
    assert!(note.contains(" to a="), "{note}");
    let failed = [("result", "failed")];
    assert_eq!(serve.count("zonewise_drift_patches_total", &failed), 1);
    assert!(serve.count("zonewise_load_weight_changes_total", &[]) >= 1);

    assert_eq!(weights(&api, "shop/cart"), None, "Auto is only measured");
    let name = "zonewise_service_measured_overload_ratio";
    let overload = serve.metrics().values(name, &[("service_name", "cart")])[0];
    assert!((overload - 0.8).abs() < 0.01, "{overload}");
    for path in ["services?names=cart", "services/shop/cart"] {
        shows(&serve, path, "/services/0/measured/overloaded", json!(true)).await;
    }
    report(&api, EVEN);
    shows(&serve, "summary", "/load/overloaded", json!([])).await;
    let row = "/services/0/measured/overloaded";
    shows(&serve, "services?names=cart", row, json!(false)).await;
}

#[tokio::test]
async fn confirmed_weights_cause_one_write_and_no_report_and_outlast_a_large_node() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "");
    report(&api, EVEN);
    let serve = start(&api, &[("--weights-from", "load")]).await;
    let confirmed = Some("a=0.04,b=0.04,c=0.04".to_owned());
    until("the write", || weights(&api, "shop/web"), confirmed).await;
    let stored = api.objects.get(Resource::EndpointSlices, "shop/web");

    api.objects.put(Resource::Nodes, node("large", "a", 64));
    more_lists(&api, 12).await;
    assert_eq!(
        api.objects.get(Resource::EndpointSlices, "shop/web"),
        stored
    );
    assert_eq!(serve.count("zonewise_drift_patches_total", &[]), 1);
    assert_eq!(events(&api), []);
    assert_eq!(serve.count("zonewise_load_weight_changes_total", &[]), 0);
    assert_eq!(status(&serve, "summary", "/load/learned"), 0);
    let source = status(&serve, "services/shop/web", "/services/0/weights/source");
    assert_eq!(source, "Capacity");
}

#[tokio::test]
async fn mode_observe_measures_and_writes_nothing() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    report(&api, SKEWED);
    let serve = start(&api, &[("--mode", "Observe")]).await;
    let overloaded = "/load/overloaded/0/service";
    shows(&serve, "summary", overloaded, json!("shop/web")).await;
    more_lists(&api, 2).await;
    assert_eq!((weights(&api, "shop/web"), events(&api)), (None, vec![]));
    let why = status(&serve, "summary", "/load/overloaded/0/hold/reason");
    assert_eq!(why, "ModeObserve");
}

#[tokio::test]
async fn the_summary_and_the_row_agree_on_whether_a_lasting_load_is_only_uneven() {
    let api = cluster();
    add(&api, "shop/web", "Auto", "");
    busy::set_limit(&api, "1");
    busy::report(&api, SKEWED, "one");
    let serve = start(&api, &[("--measure-load", "true")]).await;
    shows(&serve, "summary", "/load/overloaded/0/uneven", json!(true)).await;
    shows(&serve, "services", "/services/0/uneven", json!(true)).await;
    // The metric has no exception for headroom.
    assert_eq!(serve.count("zonewise_load_overloaded_services", &[]), 1);

    busy::report(&api, [950, 400, 250], "one");
    shows(&serve, "summary", "/load/overloaded/0/uneven", json!(false)).await;
    shows(&serve, "services", "/services/0/uneven", Value::Null).await;
}

#[tokio::test]
async fn a_zone_that_collapses_in_three_services_holds_the_weights_with_one_event() {
    let api = cluster();
    for service in ["shop/web", "shop/cart", "blog/pay"] {
        add(&api, service, "Overlap", "load");
    }
    report(&api, EVEN);
    let serve = start(&api, &[("--own-service", "zonewise/zonewise")]).await;
    shows(&serve, "summary", "/load/measured", json!(3)).await;
    // Each of the two namespaces needs five windows to know its usual load.
    more_lists(&api, 12).await;

    report(&api, [150, 150, 10]);
    let why = "/load/overloaded/2/hold/reason";
    shows(&serve, "summary", why, json!("ZoneCollapsed")).await;
    more_lists(&api, 4).await;
    assert_eq!(status(&serve, "summary", "/load/failingZones/0/zone"), "c");
    let fails = |zone| serve.count("zonewise_load_failing_zone", &[("zone", zone)]);
    let holds = || serve.count("zonewise_load_holds", &[("reason", "ZoneCollapsed")]);
    assert_eq!([fails("a"), fails("c"), holds()], [0, 1, 3]);
    assert_eq!(status(&serve, "summary", "/load/learned"), 0);
    let [(kind, note)] = &events(&api)[..] else {
        panic!("{:?}", events(&api));
    };
    assert_eq!(kind, "Warning ZoneLoadCollapsed");
    assert!(note.contains("zonewise isolate c"), "{note}");

    report(&api, EVEN);
    until("the zone recovers", || fails("c") + holds(), 0).await;
}

#[tokio::test]
async fn a_pause_says_why_and_until_when() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    slice["endpoints"][2]["hints"] = json!({"forZones": [{"name": "a"}]});
    api.objects.put(Resource::EndpointSlices, slice);
    report(&api, [150, 150, 10]);
    // These hints would begin a safe start, but the scripted server calls no webhook.
    let serve = synced(setup(&api, &[]).variable("ZONEWISE_SAFE_START", "false")).await;
    for path in ["services", "services/shop/web"] {
        shows(
            &serve,
            path,
            "/services/0/measured/hold/reason",
            json!("Paused"),
        )
        .await;
    }
    let hold = status(&serve, "summary", "/load/holds/0");
    let end: Timestamp = hold["until"].as_str().unwrap().parse().unwrap();
    assert!(end > Timestamp::now(), "{hold}");
    let overload = status(&serve, "summary", "/load/overloaded/0/overload");
    assert!(overload.as_f64() > Some(0.4), "{overload}");
    let record = status(&serve, "services/shop/web", "").to_string();
    for advice in ["zonewise isolate", "zone-weights="] {
        assert!(!record.contains(advice), "{record}");
    }
    let demand = status(&serve, "services/shop/web", "/services/0/measured/weights");
    assert_eq!(demand, Value::Null);
    assert_eq!(status(&serve, "summary", "/load/failingZones"), json!([]));
    until("one Event", || events(&api).len(), 1).await;
    assert_eq!(
        (&*events(&api)[0].0, weights(&api, "shop/web")),
        ("Warning ZoneWeightsHeld", None)
    );
}

#[tokio::test]
async fn the_default_needs_no_metrics_api_until_one_has_answered() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "");
    add(&api, "blog/web", "Overlap", "");
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    let serve = start(
        &api,
        &[("--weights-from", "load"), ("--measure-load", "true")],
    )
    .await;
    shows(
        &serve,
        "summary",
        "/load/unavailable/cause",
        json!("Absent"),
    )
    .await;
    more_lists(&api, 2).await;
    let failing = || serve.count("zonewise_load_source_failing", &[]);
    assert_eq!(
        (status(&serve, "summary", "/load/state"), failing()),
        (json!("Off"), 0)
    );
    assert_eq!(
        status(&serve, "services", "/services/0/measured"),
        Value::Null
    );

    report(&api, EVEN);
    shows(&serve, "summary", "/load/measured", json!(2)).await;
    api.set_metrics(|_| Fault::status(503, "ServiceUnavailable"));
    until("an outage is a failure", failing, 1).await;
}

#[tokio::test]
async fn the_summary_counts_the_services_with_a_cpu_target_without_metrics_too() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "");
    add(&api, "blog/web", "Overlap", "");
    let blog = api.objects.get(Resource::Services, "blog/web");
    let blog = blog.annotated("zonewise.dev/target-cpu-utilization", "none");
    api.objects.put(Resource::Services, blog);
    api.set_metrics(|_| Fault::status(404, "NotFound"));
    let serve = start(&api, &[("--target-cpu-utilization", "80%")]).await;
    shows(&serve, "summary", "/optedInServices", json!(2)).await;
    assert_eq!(status(&serve, "summary", "/servicesWithCpuTarget"), 1);
    assert_eq!(
        status(&serve, "summary", "/settings/targetCpuUtilization"),
        0.8
    );
}

#[tokio::test]
async fn a_cordoned_zone_holds_the_weights_with_one_event_once_they_would_burden_it() {
    let api = cluster();
    let cordoned = node("c", "c", 4).merged(&json!({"spec": {"unschedulable": true}}));
    api.objects.put(Resource::Nodes, cordoned);
    add(&api, "shop/web", "Overlap", "load");
    report(&api, EVEN);
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/load/measured", json!(1)).await;
    assert_eq!(status(&serve, "summary", "/load/holds"), json!([]));

    // Only the pods of the cordoned zone could relieve the others.
    report(&api, [140, 140, 20]);
    let why = "/load/holds/0/reason";
    shows(&serve, "summary", why, json!("ZoneCordoned")).await;
    more_lists(&api, 3).await;
    let kinds: Vec<_> = events(&api).into_iter().map(|(kind, _)| kind).collect();
    assert_eq!(kinds, ["Warning ZoneWeightsHeld"]);
    assert_eq!(weights(&api, "shop/web"), None);
}

#[tokio::test]
async fn each_failure_of_the_source_is_reported_with_its_cause() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let serve = start(&api, &[]).await;
    let stale = usage("shop", SKEWED, Duration::from_mins(6));
    for (fault, cause) in [
        (Fault::status(404, "NotFound"), "Absent"),
        (Fault::status(403, "Forbidden"), "Forbidden"),
        (Fault::status(503, "ServiceUnavailable"), "Absent"),
        (list(&[]), "Partial"),
        (Fault::Silence, "Slow"),
        (Fault::Answer(200, "<html>".into()), "Failed"),
        (stale, "Stale"),
    ] {
        api.set_metrics(move |_| fault.clone());
        wait_for_problem(&serve, cause).await;
        shows(&serve, "summary", "/load/state", json!("Failing")).await;
        let failing = || {
            let metrics = serve.metrics();
            let count = |labels| metrics.count("zonewise_load_source_failing", labels);
            (count(&[("cause", cause)]), count(&[]))
        };
        until(cause, failing, (1, 1)).await;
    }
    report(&api, EVEN);
    shows(&serve, "summary", "/load/state", json!("Ok")).await;
    assert_eq!(weights(&api, "shop/web"), None);
}

#[tokio::test]
async fn measured_namespaces_are_listed_once_in_a_window_and_the_others_seldom() {
    let api = cluster();
    add(&api, "other/web", "Overlap", "");
    report(&api, EVEN);
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/replica/leader", json!(true)).await;
    more_windows(&api, 2).await;
    assert_eq!(status(&serve, "summary", "/load/state"), "Off");
    assert_eq!(api.calls().metrics_lists, [""; 0]);

    for service in ["shop/web", "shop/cart", "shop-eu/web"] {
        add(&api, service, "Overlap", "load");
    }
    shows(&serve, "summary", "/load/measured", json!(3)).await;
    api.calls().metrics_lists.clear();
    more_lists(&api, 12).await;
    let lists = api.calls().metrics_lists[..12].to_vec();
    let count = |namespace: &str| lists.iter().filter(|it| *it == namespace).count();
    // The first read of a namespace does not wait for its turn.
    assert!(count("other") <= 2, "{lists:?}");
    // The lists of a window arrive in any order, and the first and last window may be incomplete. A list for each
    // Service would make it eight.
    assert!((4..=7).contains(&count("shop")), "{lists:?}");

    add(&api, "shop-eu/web", "Overlap", "");
    shows(&serve, "summary", "/load/measured", json!(2)).await;
    let path = "services?namespace=shop-eu";
    shows(&serve, path, "/services/0/measured", Value::Null).await;
}

#[tokio::test]
async fn only_the_leader_measures() {
    let api = cluster();
    add(&api, "shop/web", "Auto", "");
    report(&api, EVEN);
    let taken = json!({"holderIdentity": "another", "leaseDurationSeconds": 600});
    api.lease.write(&taken);
    let serve = start(&api, &[("--measure-load", "true")]).await;
    let follows = async || {
        shows(&serve, "summary", "/load/state", json!("Follower")).await;
        shows(&serve, "services", "/services/0/measured", Value::Null).await;
        api.calls().metrics_lists.clear();
        more_windows(&api, 2).await;
        assert_eq!(api.calls().metrics_lists, [""; 0]);
        assert_eq!(status(&serve, "summary", "/load/measured"), 0);
    };
    follows().await;

    api.lease.delete();
    let shares = "/services/0/measured/weights";
    let is_measured = || status(&serve, "services", shares).is_object();
    until("it measures", is_measured, true).await;

    api.lease.write(&taken);
    follows().await;
}

/// The requests of `web` in the namespaces `shop` and `blog` are [`SKEWED`]. `cart` has no series.
fn requests() -> Vec<Series> {
    let pod = |namespace, number: usize| {
        let pod = format!("web-{number}");
        let labels = [("namespace", namespace), ("pod", pod.as_str())];
        Series::gauge("requests", &labels, SKEWED[number % 3].into())
    };
    let pods = (0..12).flat_map(|number| [pod("shop", number), pod("blog", number)]);
    pods.collect()
}

/// The shares of [`requests`], with other values in each answer.
const CHANGING: &str = "requests * time()";

/// The only other queries in these tests are one for the bytes and one for the past saving.
async fn start_with_query(api: &LeaderApi, url: &str, query: &str) -> Serve {
    let flags = [
        ("--prometheus-url", url),
        ("--traffic-query", "vector(0)"),
        ("--load-query", query),
    ];
    start(api, &flags).await
}

#[tokio::test]
async fn a_load_query_changes_the_weights_with_one_query_in_a_window() {
    let Some(prometheus) = Prometheus::with(&requests()).start() else {
        return;
    };
    let api = cluster();
    for service in ["shop/web", "blog/web", "a/cart", "b/cart", "c/cart"] {
        add(&api, service, "Overlap", "load");
    }
    // The rule's name makes the window two seconds long.
    let began = std::time::Instant::now();
    let query = format!("({CHANGING}) or pod:requests:avg2s");
    let serve = start_with_query(&api, prometheus.url(), &query).await;
    at_least("both Services learn", 2, || events(&api).len()).await;
    for slice in ["shop/web", "blog/web"] {
        assert_learned_skew(&api, slice);
    }
    let (queries, windows) = (prometheus.queries(), began.elapsed().as_secs() / 2 + 1);
    assert!(
        (6..=windows + 2).contains(&(queries as u64)),
        "{queries} in {windows}"
    );
    assert_eq!(status(&serve, "summary", "/load/windowSeconds"), 2.0);
    assert_eq!(api.calls().metrics_lists, [""; 0]);

    assert_eq!(weights(&api, "a/cart"), None, "no series is not no load");
    let remedy = wait_for_problem(&serve, "Partial").await["remedy"].take();
    assert!(
        remedy.as_str().unwrap().contains("--load-query"),
        "{remedy}"
    );
}

#[tokio::test]
async fn a_load_query_that_fails_or_is_ambiguous_changes_nothing() {
    let Some(prometheus) = Prometheus::with(&requests()).start() else {
        return;
    };
    let twice = r#"requests or label_replace(requests, "job", "again", "pod", "web-0")"#;
    let (url, closed) = (prometheus.url(), Port::reserve());
    let closed = format!("http://127.0.0.1:{}", closed.number());
    let cases = [
        (&*closed, "requests", "Absent"),
        (url, "requests * NaN", "Failed"),
        (url, "sum by (pod) (requests)", "Failed"),
        (url, twice, "Failed"),
        (
            url,
            "requests * 0 / 0 and requests < 50 or requests",
            "Partial",
        ),
    ];
    let check = async |(url, query, cause): (&str, &str, &str)| {
        let api = cluster();
        add(&api, "shop/web", "Overlap", "load");
        let serve = start_with_query(&api, url, query).await;
        wait_for_problem(&serve, cause).await;
        // More windows than learning needs.
        more_windows(&api, 8).await;
        assert_eq!(status(&serve, "summary", "/load/measured"), 0, "{query}");
        assert_eq!((weights(&api, "shop/web"), events(&api)), (None, vec![]));
    };
    futures::future::join_all(cases.map(check)).await;
}

#[tokio::test]
async fn a_repeated_answer_is_one_sample() {
    let Some(prometheus) = Prometheus::with(&requests()).start() else {
        return;
    };
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let _serve = start_with_query(&api, prometheus.url(), "requests").await;
    let has_read = || prometheus.queries() > 10;
    until("it has read more often than learning needs", has_read, true).await;
    assert_eq!((weights(&api, "shop/web"), events(&api)), (None, vec![]));
}

#[tokio::test]
async fn a_partial_answer_fails_the_read() {
    let down = Port::reserve();
    let config = format!(
        "remote_read: [{{url: 'http://127.0.0.1:{}', read_recent: true}}]",
        down.number()
    );
    let Some(prometheus) = Prometheus::with(&requests()).config(&config).start() else {
        return;
    };
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let serve = start_with_query(&api, prometheus.url(), CHANGING).await;
    let has_read = || prometheus.queries() > 10;
    until("it has read more often than learning needs", has_read, true).await;
    assert_eq!((weights(&api, "shop/web"), events(&api)), (None, vec![]));
    let problem = wait_for_problem(&serve, "Partial").await;
    assert!(problem.to_string().contains("refused"), "{problem}");
}
