//! Bytes and money in a running replica, from a real Prometheus.

use std::net::TcpListener;

use serde_json::{Value, json};

use crate::binary::{Serve, Setup, replace, run, run_with_input};
use crate::builders::{Build as _, service};
use crate::cluster::{
    ZONES, balanced, document, endpoint, endpoints, hinted, nodes, sample, slice_of,
};
use crate::prometheus_server::{Prometheus, Series, cadvisor};
use crate::wait::blocking::until;

const SECRET: &str = "hunter2";
const COST: &str = "zonewise_monthly_cost_dollars";
const FAILING: &str = "zonewise_traffic_source_failing";

/// `web` has no bytes. `cache` has pods 10 to 12, and its hints are pending. `idle` has pods 20 to
/// 31, and has not opted in.
fn cluster(cache_pods: std::ops::Range<usize>) -> String {
    let slice = |name, pods: std::ops::Range<usize>| {
        slice_of(name, pods.map(|it| endpoint(it, ZONES[it % 3])).collect())
    };
    let services = [
        service("web").mode("Auto"),
        service("cache").mode("Auto"),
        service("idle"),
    ];
    let services: String = services.iter().map(document).collect();
    let (web, cache, idle) = (
        balanced(),
        slice("cache", cache_pods),
        slice("idle", 20..32),
    );
    let nodes = nodes(&ZONES.map(|zone| (zone, 4)));
    format!("{nodes}{services}---\n{web}\n---\n{cache}\n---\n{idle}\n")
}

/// `cache` moves 3 MB/s, and `idle` 12 kB/s.
fn series() -> Vec<Series> {
    let pods = (10..13)
        .map(|it| (it, 1e6))
        .chain((20..32).map(|it| (it, 1e3)));
    let series = pods.flat_map(|(pod, rate)| cadvisor("shop", &format!("pod-{pod}"), rate));
    series.collect()
}

fn setup(url: &str) -> Setup {
    let setup = Setup::new().cluster(&cluster(10..13));
    setup.flag("--prometheus-url", url)
}

fn get(serve: &Serve, path: &str) -> Value {
    serve.status().get(&format!("/api/v1/{path}")).json()
}

fn wait_for_costs(serve: &Serve) -> Value {
    until("all costs are known", || {
        get(serve, "summary")["totals"]["traffic"]["monthlySaving"].is_number()
    });
    get(serve, "summary")
}

fn wait_for_state(serve: &Serve, state: &str) -> Value {
    until(state, || get(serve, "summary")["traffic"]["state"] == state);
    get(serve, "summary")
}

#[track_caller]
fn assert_near(actual: Option<f64>, expected: f64) {
    let is_near = actual.is_some_and(|it| (it / expected - 1.0).abs() < 0.005);
    assert!(is_near, "{actual:?} is not {expected}");
}

#[test]
fn bytes_price_the_services_as_in_explain() {
    let Some(prometheus) = Prometheus::with(&series()).start() else {
        return;
    };
    let setup = setup(prometheus.url()).flag("--price-per-gb", "0.04");
    let serve = setup.flag("--service-metrics", "2").start();
    let summary = wait_for_costs(&serve);
    assert_eq!(summary["traffic"]["state"], "Ok", "{summary}");
    until("the past is read", || {
        get(&serve, "savings")["pastProblem"].is_object()
    });
    let queries = prometheus.queries();
    // Half of the bytes count, and two thirds of those leave their zone, for 730 hours.
    let monthly = |rate: f64| rate / 3.0 * 730.0 * 3600.0 / 1e9 * 0.04;

    let row = get(&serve, "services?names=cache")["services"][0].take();
    let record = get(&serve, "services/shop/cache")["services"][0].take();
    assert_eq!(record["traffic"], row["traffic"]);
    assert_near(
        record["traffic"]["monthlySavingFromNow"].as_f64(),
        monthly(3e6),
    );
    let selected = get(&serve, "services?names=idle")["totals"]["traffic"].take();
    assert_near(selected["bytesPerSecond"].as_f64(), 12e3);

    let metrics = serve.metrics();
    let value = |name, labels| metrics.values(name, labels).first().copied();
    assert_near(value(COST, &[("stage", "now")]), monthly(3.012e6));
    assert_near(value(COST, &[("stage", "possible")]), monthly(12e3));
    assert_eq!(value("zonewise_monthly_saved_dollars", &[]), Some(0.0));
    assert_near(value("zonewise_traffic_bytes_per_second", &[]), 3.012e6);
    assert_eq!(value("zonewise_traffic_upper_bound", &[]), Some(1.0));
    assert_eq!(
        metrics.label_values("zonewise_service_planned_in_zone_ratio", "service_name"),
        ["cache", "web"].into(),
        "a Service that opted in needs no bytes"
    );
    assert_eq!(value(FAILING, &[("cause", "Stale")]), Some(0.0));
    let saving = "zonewise_service_monthly_saving_dollars";
    assert_eq!(
        metrics.label_values(saving, "service_name"),
        ["cache"].into()
    );
    assert_eq!(value(saving, &[]), Some(0.0), "no pod has to move");
    assert_near(
        value("zonewise_service_monthly_cost_dollars", &[]),
        monthly(3e6),
    );

    replace(&serve.path("cluster.yaml"), cluster(40..46));
    let cache = || get(&serve, "services?names=cache")["services"][0].take();
    until("the pods are replaced", || cache()["readyEndpoints"] == 6);
    assert_near(cache()["traffic"]["bytesPerSecond"].as_f64(), 3e6);
    serve.create(&balanced());
    assert_eq!(
        prometheus.queries(),
        queries,
        "only the interval causes queries"
    );

    let file = serve.path("cluster.yaml");
    replace(&file, cluster(10..13));
    let url = format!("--prometheus-url={}", prometheus.url());
    let file = file.to_str().unwrap();
    let explained = run(&["explain", "-ojson", "--price-per-gb=0.04", &url, "-f", file]);
    let explained: Value = serde_json::from_slice(&explained.stdout).unwrap();
    let total = |report: &Value| report["totals"]["traffic"]["monthlySavingFromNow"].as_f64();
    assert_near(total(&summary), total(&explained).unwrap());
}

#[test]
fn a_move_of_pods_has_its_saving_in_the_metrics() {
    let Some(prometheus) = Prometheus::with(&series()).start() else {
        return;
    };
    let zones = [0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 2, 2].map(|zone| ZONES[zone]);
    let pods = (20..32).zip(zones).map(|(pod, zone)| endpoint(pod, zone));
    let objects = [
        service("idle").mode("Auto"),
        slice_of("idle", pods.collect()),
    ];
    let objects = nodes(&ZONES.map(|zone| (zone, 4))) + &objects.each_ref().map(document).concat();
    let setup = setup(prometheus.url()).cluster(&objects);
    let serve = setup.flag("--service-metrics", "1").start();
    wait_for_costs(&serve);
    // With 4/4/4 pods, no byte leaves its zone. Today a third of the 12 kB/s does.
    let savings = serve
        .metrics()
        .values("zonewise_service_monthly_saving_dollars", &[]);
    assert_near(savings.first().copied(), 4e3 * 730.0 * 3600.0 / 1e9 * 0.02);
}

#[test]
fn old_bytes_stay_for_a_while_and_each_cause_is_logged_once() {
    let Some(mut prometheus) = Prometheus::with(&series()).start() else {
        return;
    };
    let setup = setup(prometheus.url()).flag("--prometheus-interval", "1s");
    let token = setup.path("token");
    let serve = setup
        .flag("--prometheus-token-file", token.to_str().unwrap())
        .start();
    let decided = serve.create(&balanced()).stored;
    assert_eq!(
        wait_for_state(&serve, "Failing")["totals"]["traffic"],
        Value::Null
    );

    replace(&token, SECRET);
    wait_for_costs(&serve);
    assert_eq!(serve.count(FAILING, &[]), 0);

    prometheus.stop();
    until("the cause is known", || {
        serve.count(FAILING, &[("cause", "Absent")]) == 1
    });
    let failing = get(&serve, "summary");
    assert_eq!(failing["traffic"]["maxAgeSeconds"], 12);
    let mut oldest = 0;
    until("the bytes are dropped", || {
        let summary = get(&serve, "summary");
        oldest = summary["traffic"]["ageSeconds"].as_i64().unwrap_or(oldest);
        summary["totals"]["traffic"].is_null()
    });
    assert!(oldest > 1, "{oldest}");
    let (row, metrics) = (get(&serve, "services?names=cache"), serve.metrics());
    assert_eq!(row["services"][0]["traffic"], Value::Null);
    assert_eq!(metrics.values(COST, &[]), [0.0; 0]);
    assert_eq!(serve.create(&balanced()).stored, decided);

    let problem = failing["traffic"]["problem"]["message"].as_str().unwrap();
    let log = serve.log_text();
    assert_eq!(log.matches(problem).count(), 1, "{problem} in {log}");
    assert!(!format!("{log}{failing}{metrics:?}").contains(SECRET));
}

#[test]
fn a_silent_prometheus_delays_neither_readiness_nor_shutdown() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://me:{SECRET}@{}", silent.local_addr().unwrap());
    let setup = Setup::new().variable("ZONEWISE_PROMETHEUS_URL", &url);
    let setup = setup
        .flag("--prometheus-timeout", "2m")
        .flag("--log-level", "trace");
    let mut serve = setup.flag("--shutdown-delay-duration", "0s").start();
    let _query = silent.accept().unwrap();
    until("the rows exist", || {
        get(&serve, "summary")["synced"] == true
    });
    let traffic = get(&serve, "summary")["traffic"].take();
    assert_eq!(
        [&traffic["state"], &traffic["problem"]],
        [&json!("Pending"), &Value::Null]
    );
    serve.create(&balanced());
    serve.signal("TERM");
    assert!(serve.wait().success());
    assert!(!serve.log_text().contains(SECRET));
}

#[test]
fn explain_measures_the_load_of_files_with_a_query() {
    let pod = |(number, load)| {
        let pod = format!("pod-{number}");
        Series::gauge("requests", &[("namespace", "shop"), ("pod", &pod)], load)
    };
    let series = [(0, 18.0), (1, 6.0), (2, 6.0)].map(pod);
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let web = hinted(&slice_of("web", endpoints(&ZONES)), &ZONES);
    let url = format!("--prometheus-url={}", prometheus.url());
    let arguments = [
        "explain",
        "-ojson",
        "-f-",
        "web",
        &url,
        "--load-query=requests",
    ];
    let output = run_with_input(&arguments, &format!("{}---\n{web}\n", sample()));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let overload = report["services"][0]["measured"]["worstOverload"].as_f64();
    assert_near(overload, 0.8);
}

/// The page shows the problem of the state `Partial`.
#[test]
fn receive_counters_at_zero_keep_the_cost_and_are_a_problem_of_the_summary() {
    let mut series = Vec::new();
    for pod in ["pod-10", "pod-11", "pod-12"] {
        series.push(cadvisor("shop", pod, 0.0).remove(0));
        series.push(cadvisor("shop", pod, 1e6).remove(1));
    }
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let serve = setup(prometheus.url()).start();
    let summary = wait_for_costs(&serve);
    assert_eq!(summary["traffic"]["state"], "Partial", "{summary}");
    let problem = summary["traffic"]["problem"]["message"].to_string();
    assert!(problem.contains("stay at zero"), "{problem}");
    let cost = summary["totals"]["traffic"]["monthlyCost"]["now"].as_f64();
    assert_near(cost, 1e6 * 730.0 * 3600.0 / 1e9 * 0.02);
}
