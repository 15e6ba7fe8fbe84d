//! The manual's query for a month's saving, on a real Prometheus.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use jiff::Timestamp;

use super::examples::block;
use super::repository::read;
use crate::client::Connection;
use crate::prometheus_server::{HOUR, Prometheus, Series};

const BYTES: &str = "zonewise_service_traffic_bytes_per_second";
const COST: &str = "zonewise_service_monthly_cost_dollars";
const DAY: i32 = 24 * HOUR;

/// Times count seconds before now.
const INSTALLED: i32 = 32 * DAY;
const OPTED_IN: i32 = 30 * DAY + 12 * HOUR;
const RESTARTED: i32 = 10 * DAY;

/// What one replica exports for one address type of `namespace/name`, between two times.
fn exported(
    service: &str,
    [pod, address_type]: [&str; 2],
    [from, to]: [i32; 2],
    [bytes, dollars]: [f64; 2],
) -> [Series; 2] {
    let (namespace, name) = service.split_once('/').unwrap();
    let labels = [
        ("service_namespace", namespace),
        ("service_name", name),
        ("address_type", address_type),
        ("pod", pod),
    ];
    [(BYTES, bytes), (COST, dollars)].map(|(metric, value)| {
        let series = Series::gauge(metric, &labels, value);
        series.between(from, to).scraped_every(280)
    })
}

fn by_namespace(prometheus: &Prometheus, query: &str) -> BTreeMap<String, f64> {
    let mut path = "/api/v1/query?query=".to_owned();
    path.extend(query.bytes().map(|byte| format!("%{byte:02X}")));
    let address = (Ipv4Addr::LOCALHOST, prometheus.port()).into();
    let answer = Connection::plain(address).unwrap().get(&path);

    let result = answer.json();
    let text = answer.text();
    let mut dollars = BTreeMap::new();
    for row in result["data"]["result"].as_array().expect(text) {
        let namespace = row["metric"]["service_namespace"].as_str().unwrap();
        let value: f64 = row["value"][1].as_str().unwrap().parse().unwrap();
        dollars.insert(namespace.to_owned(), value.round());
    }
    dollars
}

#[test]
fn the_query_prices_the_months_bytes_at_the_cost_before_the_opt_in() {
    let reference = read("docs/reference.md");
    for metric in [BYTES, COST] {
        let row = format!("|`{metric}`|gauge|`address_type`, `service_name`, `service_namespace`|");
        assert!(reference.contains(&row), "a replica exports {metric}");
    }

    let before = [INSTALLED, OPTED_IN];
    let [early, late] = [[OPTED_IN, RESTARTED], [RESTARTED, 0]];
    let series = [
        // The bytes double. They would cost $600 without the opt-in, and cost $100.
        exported("shop/web", ["a", "IPv4"], before, [1e6, 300.0]),
        exported("shop/web", ["b", "IPv4"], early, [2e6, 100.0]),
        exported("shop/web", ["c", "IPv4"], late, [2e6, 100.0]),
        // Another replica and another address type repeat the figures.
        exported("shop/web", ["d", "IPv6"], late, [2e6, 100.0]),
        // One Service is new, and one had no bytes before.
        exported("shop/new", ["c", "IPv4"], late, [1e6, 70.0]),
        exported("shop/idle", ["a", "IPv4"], before, [0.0, 0.0]),
        exported("shop/idle", ["c", "IPv4"], late, [1e6, 70.0]),
        // This one never opts in.
        exported("blog/site", ["a", "IPv4"], before, [1e6, 50.0]),
        exported("blog/site", ["c", "IPv4"], late, [3e6, 150.0]),
    ]
    .concat();
    let setup = Prometheus::with(&series).arg("--storage.tsdb.retention.time=60d");
    let Some(prometheus) = setup.start() else {
        return;
    };

    let noted = Timestamp::now().as_second() - i64::from(OPTED_IN + HOUR);
    let page = read("docs/dashboard.md");
    let query = block(&page, "promql").replace("BEFORE", &noted.to_string());
    let expected = [("blog".to_owned(), 0.0), ("shop".to_owned(), 500.0)];
    assert_eq!(by_namespace(&prometheus, &query), expected.into());
}
