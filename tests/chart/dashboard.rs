//! The dashboard's queries are valid and use documented metrics.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::alerts::{assert_documented, metrics, promtool};
use super::helm::{Helm, Release};

fn dashboard() -> Value {
    let values = json!({"grafanaDashboard": {"enabled": true}});
    let objects = Helm::four().objects(&Release::usual(), &values);
    let text = objects.the("ConfigMap")["data"]["zonewise.json"]
        .as_str()
        .expect("it is in the ConfigMap");
    serde_json::from_str(text).expect("a dashboard is JSON")
}

/// The rows, and the panels of those that are open.
fn outer_panels(dashboard: &Value) -> &[Value] {
    dashboard["panels"].as_array().expect("there are panels")
}

/// Includes the panels of collapsed rows.
fn panels(dashboard: &Value) -> Vec<&Value> {
    let outer = outer_panels(dashboard);
    let collapsed = outer.iter().filter_map(|row| row["panels"].as_array());
    outer.iter().chain(collapsed.flatten()).collect()
}

fn queries(dashboard: &Value) -> Vec<String> {
    let targets = panels(dashboard)
        .into_iter()
        .filter_map(|panel| panel["targets"].as_array())
        .flatten();
    targets
        .map(|target| {
            target["expr"]
                .as_str()
                .expect("a target has a query")
                .to_owned()
        })
        .collect()
}

#[test]
#[ignore = "needs promtool: make ci"]
fn prometheus_understands_its_queries() {
    let queries = queries(&dashboard());
    assert!(queries.len() > 25, "{queries:?}");
    let rule = |(number, query): (usize, &String)| {
        let query = query
            .replace("$__rate_interval", "5m")
            .replace("$__interval", "1m")
            .replace("$__range", "6h")
            .replace("$installation", "a")
            .replace("$job", "b");
        json!({"record": format!("query:{number}"), "expr": query})
    };
    let rules: Vec<Value> = queries.iter().enumerate().map(rule).collect();
    let folder = TempDir::new().expect("a temporary folder can be made");
    let rules = json!({"groups": [{"name": "queries", "rules": rules}]});
    promtool(&["check", "rules", "rules.json"], &folder, &rules)
        .unwrap_or_else(|output| panic!("{output}"));
}

#[test]
fn every_query_about_single_services_follows_the_variables() {
    let filter = r#"service_namespace=~"$namespace",service_name=~"$service""#;
    let mut queries = queries(&dashboard());
    queries.retain(|query| query.contains("service_name"));
    assert_ne!(queries, [] as [String; 0]);
    for query in queries {
        assert!(query.contains(filter), "{query}");
    }
}

#[test]
fn queries_use_documented_metrics() {
    assert_documented(&metrics(&queries(&dashboard()).join("\n")));
}

#[test]
fn the_safety_net_comes_first_and_most_panels_are_collapsed() {
    let dashboard = dashboard();
    let outer = outer_panels(&dashboard);
    assert_eq!(outer[0]["title"], "The safety net");
    assert_eq!(outer[0]["collapsed"], false);
    let open = outer.iter().filter(|panel| panel["type"] != "row").count();
    assert!(open <= 20, "{open} panels are open");
}

/// Without a color or thresholds, Grafana turns a figure red at 80.
#[test]
fn each_stat_chooses_its_colors() {
    let dashboard = dashboard();
    for panel in panels(&dashboard) {
        let defaults = &panel["fieldConfig"]["defaults"];
        if panel["type"] == "stat" || panel["type"] == "bargauge" {
            let is_fixed = defaults["color"]["mode"] == "fixed";
            let has_thresholds = defaults["thresholds"].is_object();
            assert!(is_fixed || has_thresholds, "{}", panel["title"]);
        }
    }
}

#[test]
fn the_bars_of_several_services_are_stacked() {
    let dashboard = dashboard();
    for panel in panels(&dashboard) {
        let custom = &panel["fieldConfig"]["defaults"]["custom"];
        if custom["drawStyle"] == "bars" && panel["targets"].to_string().contains(" by (") {
            assert_eq!(custom["stacking"]["mode"], "normal", "{}", panel["title"]);
        }
    }
}

#[test]
fn panels_have_titles_and_do_not_overlap() {
    let dashboard = dashboard();
    let mut taken = BTreeSet::new();
    let mut ids = BTreeSet::new();
    for panel in panels(&dashboard) {
        assert!(
            panel["title"]
                .as_str()
                .is_some_and(|title| !title.is_empty())
        );
        assert!(ids.insert(panel["id"].to_string()), "{panel}");
        let grid = |field: &str| {
            panel["gridPos"][field]
                .as_u64()
                .expect("a panel has a position")
        };
        assert!(grid("x") + grid("w") <= 24, "{panel}");
        for x in grid("x")..grid("x") + grid("w") {
            for y in grid("y")..grid("y") + grid("h") {
                assert!(taken.insert((x, y)), "{} overlaps another", panel["title"]);
            }
        }
        if panel["type"] != "row" {
            assert!(
                panel["description"].is_string(),
                "{} has no description",
                panel["title"]
            );
            assert_eq!(panel["datasource"]["uid"], "${datasource}");
        }
    }
}
