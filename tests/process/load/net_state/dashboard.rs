//! The Grafana dashboard's open panels, on a real Prometheus that scrapes a leader during a rescue.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{FLAGS, covered, has_state, set_borrowing};
use crate::binary::Serve;
use crate::client::Connection;
use crate::load::busy::{report, set_limit};
use crate::load::{EVEN, more_lists, start, status, until};
use crate::prometheus_server::{Prometheus, Series, cadvisor};

const DASHBOARD: &str = include_str!("../../../../charts/zonewise/files/dashboard.json");

/// What Grafana fills in for all Services, with a step of one second.
const VARIABLES: [(&str, &str); 7] = [
    ("$__rate_interval", "4s"),
    ("$__interval", "1s"),
    ("$__range", "1h"),
    ("$installation", "zonewise"),
    ("$job", "zonewise"),
    ("$namespace", ".*"),
    ("$service", ".*"),
];

fn scraping(serve: &Serve) -> Option<Prometheus> {
    let labels = json!({"namespace": "zonewise"});
    let targets = json!([{"targets": [serve.metrics.to_string()], "labels": labels}]);
    let jobs =
        json!([{"job_name": "zonewise", "scrape_interval": "1s", "static_configs": targets}]);
    // The scripted API server has no webhook configuration, so this one series is a stand-in.
    let labels = [("namespace", "zonewise"), ("job", "zonewise")];
    let trusted = Series::gauge("zonewise_certificate_trusted", &labels, 1.0).between(60, 0);
    Prometheus::with(&[trusted])
        .config(&format!("scrape_configs: {jobs}"))
        // By default, five seconds pass before the first scrape.
        .arg("--scrape.discovery-reload-interval=100ms")
        .start()
}

/// The panels outside collapsed rows. A collapsed row holds its panels itself.
fn open_panels() -> Vec<Value> {
    let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
    let mut panels = dashboard["panels"].as_array().unwrap().clone();
    panels.retain(|panel| panel["type"] != "row");
    panels
}

/// The series that a panel's query gives, now or for the last five minutes.
fn query(prometheus: &Prometheus, target: &Value) -> Vec<Value> {
    let mut expression = target["expr"].as_str().unwrap().to_owned();
    for (name, value) in VARIABLES {
        expression = expression.replace(name, value);
    }
    let now = Timestamp::now().as_second();
    let mut path = if target["instant"] == true {
        "/api/v1/query?query=".to_owned()
    } else {
        let start = now - 300;
        format!("/api/v1/query_range?start={start}&end={now}&step=1&query=")
    };
    path.extend(expression.bytes().map(|byte| format!("%{byte:02X}")));
    let address = (Ipv4Addr::LOCALHOST, prometheus.port()).into();
    let answer = Connection::plain(address).unwrap().get(&path);
    assert_eq!(answer.status, 200, "{expression}: {}", answer.text());
    answer.json()["data"]["result"].as_array().unwrap().clone()
}

/// The last value of each series of a panel, by its name in the legend.
fn draw(prometheus: &Prometheus, panel: &Value) -> BTreeMap<String, f64> {
    let mut drawn = BTreeMap::new();
    for target in panel["targets"].as_array().unwrap() {
        for series in query(prometheus, target) {
            let mut legend = target["legendFormat"].as_str().unwrap().to_owned();
            for (label, value) in series["metric"].as_object().unwrap() {
                legend = legend.replace(&format!("{{{{{label}}}}}"), value.as_str().unwrap());
            }
            let last = match series["values"].as_array() {
                Some(values) => values.last().unwrap(),
                None => &series["value"],
            };
            let value: f64 = last[1].as_str().unwrap().parse().unwrap();
            if value.is_finite() {
                drawn.insert(legend, value);
            }
        }
    }
    drawn
}

#[tokio::test]
async fn each_open_panel_has_data_after_a_rescue() {
    let pods = (0..12).flat_map(|pod| cadvisor("shop", &format!("web-{pod}"), 1e6));
    let Some(bytes) = Prometheus::with(&pods.collect::<Vec<_>>()).start() else {
        return;
    };
    let api = covered();
    set_limit(&api, "300m");
    report(&api, EVEN, "one");
    // As in the manual, there is a source of bytes, and no `--service-metrics`.
    let flags = [&FLAGS[..], &[("--prometheus-url", bytes.url())]].concat();
    let serve = start(&api, &flags).await;
    let prometheus = scraping(&serve).unwrap();
    let panels = open_panels();
    let value = |title: &str, legend: &str| {
        let panel = panels.iter().find(|it| it["title"] == title).expect(title);
        draw(&prometheus, panel).remove(legend)
    };

    has_state(&serve, "Watching").await;
    more_lists(&api, 2).await;
    until("no rescue", || value("Rescues", "Rescues"), Some(0.0)).await;
    assert_eq!(value("Services that borrow", "shop/web"), None);

    set_borrowing(&api, true);
    report(&api, [150, 100, 130], "one");
    for (title, legend, expected) in [
        ("Services by state", "Borrowing", 1.0),
        ("Services that borrow", "shop/web", 3.0),
        ("Rescues", "Rescues", 1.0),
        ("Rescues over time", "all Services", 1.0),
    ] {
        until(title, || value(title, legend), Some(expected)).await;
    }
    let empty_panels = || {
        let empty = panels.iter().filter(|it| draw(&prometheus, it).is_empty());
        empty.map(|it| it["title"].to_string()).collect::<Vec<_>>()
    };
    until("each open panel has data", empty_panels, vec![]).await;

    let cost = |stage: &str| {
        let pointer = format!("/totals/traffic/monthlyCost/{stage}");
        status(&serve, "summary", &pointer).as_f64().unwrap()
    };
    let saving = cost("withoutHints") - cost("now");
    assert!(saving > 1.0, "{saving}");
    let shown = || value("Saved a month against no hints", "Saved").map(f64::round);
    until("the saving", shown, Some(saving.round())).await;
}
