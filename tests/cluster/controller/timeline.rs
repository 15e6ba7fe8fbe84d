//! A spike of one sample can still be explained thirty windows later: by the API, by `explain --live`, and by the
//! dashboard's queries on a Prometheus that scrapes once in a window.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::api::{Api, ListParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{CPU_CAPACITY, HEURISTIC, MODE, WEIGHTS_FROM};

use super::env::{ControllerEnv, metric_is, node_name};
use crate::support::command::run;
use crate::support::metrics_api::MetricsApi;
use crate::support::objects::ZONES;
use crate::support::port_forward::replica_pod;
use crate::support::prometheus::Prometheus;
use crate::support::replica::Replica;
use crate::support::wait::{eventually, within};
use crate::support::{http, slices};

const DASHBOARD: &str = include_str!("../../../charts/zonewise/files/dashboard.json");

/// In millicores. A pod can take 200.
const USUAL: usize = 100;
const SPIKE: usize = 196;

/// The values of a series by Unix second.
type Series = BTreeMap<i64, f64>;

pub async fn a_spike_of_one_sample_is_explained_thirty_windows_later() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let leader = env.replica("z-1").with("--load-window", "1s");
    let leader = leader.with("--service-metrics", "10");
    env.launch(&leader).await;
    let Some(prometheus) = scraping(&leader) else {
        return;
    };
    let pod = ["default", "z-1", &node_name(ZONES[0], 0)];
    replica_pod(&env.client, pod, leader.status_port).await;
    env.services(&["web".to_owned()], [4; 3], 1).await;
    let spike = Arc::new(AtomicBool::new(false));
    let _metrics = report_cpu(&env, spike.clone()).await;
    let annotations = json!({HEURISTIC: "Overlap", WEIGHTS_FROM: "load", CPU_CAPACITY: "200m"});
    env.patch_service("web", &json!({"metadata": {"annotations": annotations}}))
        .await;
    metric_is(&leader, "zonewise_service_cpu_peak_ratio", &[], 0.5).await;
    wait_for_scrapes(&prometheus, 5).await;

    let before = Timestamp::now().as_second();
    spike.store(true, Ordering::SeqCst);
    metric_is(&leader, "zonewise_load_helps_total", &[], 1.0).await;
    let after = Timestamp::now().as_second();
    wait_for_scrapes(&prometheus, 30).await;
    metric_is(&leader, "zonewise_load_spread_services", &[], 0.0).await;

    // The API.
    let (_, record) = http::get(leader.status_port, "/api/v1/services/default/web").unwrap();
    let timeline = serde_json::from_str::<Value>(&record).unwrap()["timeline"].take();
    let all = |key: &str| timeline[key].as_array().unwrap().iter();
    let help = all("changes").find(|it| it["help"] == true).unwrap();
    let time = second(&help["time"]);
    assert!((before..=after).contains(&time), "{timeline}");
    assert_eq!((&help["cpu"], &help["spread"]), (&json!(0.98), &json!(1.0)));
    let full_pod = help["pod"].as_str().unwrap();
    assert!(full_pod.contains(&node_name(ZONES[0], 0)), "{help}");
    let peak = all("points").find(|it| it["peakCpu"] == 0.98).unwrap();
    let step = timeline["stepSeconds"].as_i64().unwrap();
    assert!(
        (0..step).contains(&(time - second(&peak["time"]))),
        "{peak}"
    );
    assert!(
        all("points").any(|it| it["inZoneShare"] == 0.33),
        "{timeline}"
    );
    assert_eq!(timeline["changes"][0]["spread"], 0.0);
    assert_eq!(timeline["cpu"], 0.5);

    // The terminal, the log and the Event.
    let trigger = format!("Pod {full_pod} used 98%");
    let text = explain(&env, "web").await;
    let line = format!("{}: {}", text_of(&help["time"]), text_of(&help["message"]));
    for part in [
        &line,
        &trigger,
        "each zone now uses all pods",
        "peaked at 98%",
        "the average pod used 66%",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let text = explain(&env, "--problems").await;
    assert!(
        text.contains("1 Service in the cluster had busy pods or a rescue"),
        "{text}"
    );
    assert!(text.contains("--needed-help"), "{text}");
    env.services(&["quiet".to_owned()], [1; 3], 1).await;
    eventually("the leader lists the new Service", async || {
        let text = explain(&env, "-A").await;
        if text.contains("quiet") {
            Ok(())
        } else {
            Err(text)
        }
    })
    .await;
    let text = explain(&env, "--needed-help").await;
    assert!(text.contains("web") && !text.contains("quiet"), "{text}");
    assert!(leader.log_lines().iter().any(|it| it.contains(&trigger)));
    let events = env.events().await;
    let mut notes = events.values().flatten();
    assert!(notes.any(|(_, note)| note.contains(&trigger)), "{events:?}");

    // The dashboard. Each figure leaves its usual value with the spike, and only for the selected Service.
    for (title, usual, extreme) in [
        ("Peak CPU of the busiest pod", Some(0.5), 0.98),
        ("Spreads for busy pods", None, 1.0),
        ("Spread", None, 1.0),
        ("Planned traffic in its zone, by Service", Some(1.0), 0.33),
    ] {
        let series = panel(&prometheus, title, "web", before - 2).expect(title);
        let is_extreme = |value: f64| (value - extreme).abs() < 0.01;
        assert!(
            series.values().any(|it| is_extreme(*it)),
            "{title}: {series:?}"
        );
        if title == "Spreads for busy pods" {
            assert_eq!(series.len(), 1, "one help is one bar: {series:?}");
        }
        let first = series.iter().find(|(_, value)| Some(**value) != usual);
        let (first, _) = first.unwrap();
        assert!((before..time + 15).contains(first), "{title}: {series:?}");
        assert_eq!(panel(&prometheus, title, "other", before), None, "{title}");
    }
    the_past_stays_in_mode_off(&env, &leader, &trigger).await;
}

async fn the_past_stays_in_mode_off(env: &ControllerEnv, leader: &Replica, trigger: &str) {
    env.patch_service("web", &json!({"metadata": {"annotations": {MODE: "Off"}}}))
        .await;
    metric_is(leader, "zonewise_load_cpu_peak_ratio", &[], 0.0).await;
    let text = explain(env, "web").await;
    assert!(text.contains(trigger), "{text}");
}

fn text_of(value: &Value) -> &str {
    value.as_str().expect("a string")
}

fn second(time: &Value) -> i64 {
    text_of(time).parse::<Timestamp>().unwrap().as_second()
}

/// The pods' CPU follows the hints for even clients. Once `spike` is set, the next answer has the
/// pods of the first zone at [`SPIKE`].
pub async fn report_cpu(env: &ControllerEnv, spike: Arc<AtomicBool>) -> MetricsApi {
    let api: Api<EndpointSlice> = Api::namespaced(env.client.clone(), "default");
    let items = move || {
        let is_spike = spike.swap(false, Ordering::SeqCst);
        let api = api.clone();
        async move {
            let of_web = ListParams::default().labels("kubernetes.io/service-name=web");
            // Some tests restart the API server.
            let stored = api.list(&of_web).await.map_or_default(|it| it.items);
            let item = |endpoint: &Endpoint| {
                let mut millicores = load_of(endpoint, &stored);
                if is_spike && endpoint.zone.as_deref() == Some(ZONES[0]) {
                    millicores = SPIKE;
                }
                let name = endpoint.target_ref.as_ref().map(|it| &it.name);
                json!({
                    "metadata": {"name": name, "namespace": "default"},
                    "timestamp": Timestamp::now().to_string(), "window": "250ms",
                    "containers": [{"name": "main", "usage": {"cpu": format!("{millicores}m")}}],
                })
            };
            let items: Value = slices::endpoints(&stored).map(item).collect();
            items.to_string()
        }
    };
    MetricsApi::serve(&env.client, "v1", "default", items).await
}

/// The millicores of a pod if the zones send equally much, and the average pod is at [`USUAL`].
fn load_of(endpoint: &Endpoint, stored: &[EndpointSlice]) -> usize {
    let pods = slices::ready_count(stored);
    let mut of_all_zones = 0;
    for (zone, serving) in ZONES.iter().zip(slices::serving(stored)) {
        if serving == 0 {
            of_all_zones += USUAL;
        } else if slices::zone_hints(endpoint).contains(zone) {
            of_all_zones += USUAL * pods / serving;
        }
    }
    of_all_zones / ZONES.len()
}

/// The text of `explain --live`, on one line.
async fn explain(env: &ControllerEnv, argument: &str) -> String {
    let kubeconfig = format!("--kubeconfig={}", env.plane().kubeconfig().display());
    let place = "--zonewise-namespace=default";
    let output = run(&[
        "explain",
        argument,
        "-ndefault",
        "--live",
        place,
        &kubeconfig,
    ])
    .await;
    assert_eq!(output.code, Some(0), "{output:?}");
    let text = format!("{}{}", output.out, output.err);
    println!("{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn scraping(replica: &Replica) -> Option<Prometheus> {
    let target = format!("127.0.0.1:{}", replica.metrics_port);
    let targets = json!([{"targets": [target], "labels": {"namespace": "zonewise"}}]);
    let jobs =
        json!([{"job_name": "zonewise", "scrape_interval": "1s", "static_configs": targets}]);
    let config = format!("scrape_configs: {jobs}");
    Prometheus::with(&[]).config(&config).start()
}

/// Each scrape stands for a window.
async fn wait_for_scrapes(prometheus: &Prometheus, count: u32) {
    let scrapes = || {
        let now = Timestamp::now().as_second();
        let all = query(prometheus, "sum_over_time(up[1h])", now).pop();
        all.and_then(|mut series| series.pop_last())
            .map(|(_, scrapes)| scrapes)
            .ok_or("no scrape".to_owned())
    };
    let first = eventually("Prometheus scrapes", async || scrapes()).await;
    within(Duration::from_mins(3), "the windows pass", async || {
        let more = scrapes()? - first;
        if more < f64::from(count) {
            return Err(format!("{more} have"));
        }
        Ok(())
    })
    .await;
}

/// The only series that a panel draws since the Unix second `from`, if the variable `service` has this value.
fn panel(prometheus: &Prometheus, title: &str, service: &str, from: i64) -> Option<Series> {
    let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
    let outer = dashboard["panels"].as_array().unwrap();
    let collapsed = outer.iter().filter_map(|row| row["panels"].as_array());
    let mut panels = outer.iter().chain(collapsed.flatten());
    let panel = panels.find(|it| it["title"] == title).expect(title);
    let mut all = Vec::new();
    for target in panel["targets"].as_array().unwrap() {
        // Grafana's interval is four scrapes.
        let expression = text_of(&target["expr"])
            .replace("$__rate_interval", "4s")
            .replace("$__interval", "1s")
            .replace("$installation", "zonewise")
            .replace("$job", "zonewise")
            .replace("$namespace", "default")
            .replace("$service", service);
        all.extend(query(prometheus, &expression, from));
    }
    assert!(all.len() <= 1, "{title}: {all:?}");
    all.pop()
}

/// Evaluates `expression` for each second since `from`.
fn query(prometheus: &Prometheus, expression: &str, from: i64) -> Vec<Series> {
    let now = Timestamp::now().as_second();
    let mut path = format!("/api/v1/query_range?start={from}&end={now}&step=1&query=");
    for byte in expression.bytes() {
        write!(path, "%{byte:02X}").unwrap();
    }
    let (status, body) = http::get(prometheus.port(), &path).unwrap();
    assert_eq!(status, 200, "{expression}: {body}");

    let answer: Value = serde_json::from_str(&body).unwrap();
    let sample = |pair: &Value| {
        (
            pair[0].as_i64().unwrap(),
            text_of(&pair[1]).parse().unwrap(),
        )
    };
    let series = |it: &Value| {
        it["values"]
            .as_array()
            .unwrap()
            .iter()
            .map(sample)
            .collect()
    };
    answer["data"]["result"]
        .as_array()
        .unwrap()
        .iter()
        .map(series)
        .collect()
}
