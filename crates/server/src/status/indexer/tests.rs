use std::collections::HashSet;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use jiff::Timestamp;
use serde_json::{Value, from_value, json};
use tower::ServiceExt as _;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{StoreRules, Writer};
use zonewise_hints::cluster::usage::byte_rates::{ByteRates, ServiceRate};
use zonewise_load::{Fit, HotPod, ServiceLoad, ZoneLoad};
use zonewise_report::{Price, ServiceRow, Totals};

use super::*;
use crate::builders::{self, Build as _, endpoint, node};
use crate::status::routes::router;

fn service(name: &str, mode: &str) -> Value {
    builders::service(name).mode(mode)
}

/// A slice with an endpoint for each letter of `zones`, from the address `10.0.0.{first}` on.
fn slice(name: &str, service: &str, zones: &str, first: u8) -> Value {
    let endpoint = |(zone, host)| endpoint(format!("10.0.0.{host}")).in_zone(zone);
    builders::slice(name, service, zones.chars().zip(first..).map(endpoint))
}

/// Two zones, and the opted-in Services `api` and `web` with one unhinted endpoint in each zone.
fn start() -> (Writer, Indexer) {
    let node = |zone| node(zone, zone, 4);
    let slice = |name| slice(name, name, "ab", 1);
    let objects = Objects {
        namespaces: Vec::new(),
        nodes: ["a", "b"].map(node).into(),
        services: ["api", "web"].map(|name| service(name, "Auto")).into(),
        slices: ["api", "web"].map(slice).into(),
    };
    let writer = objects.load(StoreRules::default(), Timestamp::now());
    let indexer = Indexer::new(StatusState::new(writer.cluster(), Arc::default()));
    (writer, indexer)
}

impl Indexer {
    fn settle(&mut self) -> IndexedServices {
        while self.step() {}
        self.services.clone()
    }

    async fn get(&self, path: &str) -> Value {
        let request = Request::get(format!("/api/v1/{path}")).header("host", "localhost");
        let Ok(response) = router(self.state.clone())
            .oneshot(request.body(Body::empty()).unwrap())
            .await;
        serde_json::from_slice(&to_bytes(response.into_body(), usize::MAX).await.unwrap()).unwrap()
    }
}

#[tokio::test]
async fn the_list_is_an_error_until_all_rows_exist() {
    let (_, mut indexer) = start();
    assert_eq!(indexer.get("summary").await["synced"], false);
    let error = "the replica is still reading the cluster; try again in a few seconds";
    assert_eq!(indexer.get("services").await["error"], error);
    indexer.settle();
    assert_eq!(indexer.get("summary").await["synced"], true);
    let page = indexer.get("services").await;
    assert_eq!(page["total"], 2);
    assert_eq!(page["services"][0]["after"]["inZoneShare"], 1.0);
}

#[tokio::test]
async fn only_changed_services_are_updated_and_history_is_bounded() {
    let (mut writer, mut indexer) = start();
    let before = indexer.settle();
    for mode in ["Auto", "Disabled"].repeat(6) {
        writer.apply_service(&from_value(service("web", mode)).unwrap());
        assert!(Arc::ptr_eq(
            &indexer.settle()["shop/api"],
            &before["shop/api"]
        ));
    }
    let web = indexer.get("services/shop/web").await;
    let history = web["history"].as_array().unwrap().iter();
    let decisions: Vec<_> = history.map(|past| past["decision"].clone()).collect();
    assert_eq!(decisions, ["Strip", "Hints"].repeat(4));
    assert_eq!(web.get("withoutHintsSince"), Some(&Value::Null));
    writer.remove_service("shop/web");
    writer.remove_slice("shop/web");
    assert_eq!(indexer.settle().len(), 1);
}

#[test]
fn history_entries_with_other_figures_need_no_further_memory() {
    let (mut writer, mut indexer) = start();
    indexer.settle();
    writer.apply_service(&from_value(service("web", "Disabled")).unwrap());
    indexer.settle();
    let slice = slice("more", "web", "ab", 3);
    writer.apply_slice(&from_value(slice).unwrap());
    writer.apply_service(&from_value(service("web", "Auto")).unwrap());
    let history = &indexer.settle()["shop/web"].history;
    let entries = json!(history);
    assert_eq!([0, 2].map(|it| &entries[it]["readyEndpoints"]), [4, 2]);
    assert!(history[0].shares_memory_with(&history[2]));
}

#[test]
fn the_time_without_hints_survives_a_change_of_reason() {
    let (mut writer, mut indexer) = start();
    let since = indexer.settle()["shop/web"].without_hints_since.unwrap();
    writer.remove_node("b");
    writer.update_capacity(Timestamp::now());
    let web = &indexer.settle()["shop/web"];
    assert_eq!(
        web.rows[0].reason.as_deref(),
        Some("NodesReadyInOneZoneOnly")
    );
    assert_eq!(web.without_hints_since, Some(since));
}

#[test]
fn rows_follow_the_selectors_and_the_labels_of_a_namespace() {
    use zonewise_report::Category::{Excluded, Hinted};
    let (mut writer, mut indexer) = start();
    let controller = indexer.state.controller.clone();
    let mut category = |labels: Value| {
        writer.apply_namespace(
            &from_value(json!({"metadata": {"name": "shop", "labels": labels}})).unwrap(),
        );
        indexer.settle()["shop/web"].rows[0].category
    };
    assert_eq!(category(json!({})), Hinted);
    let rule =
        json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]});
    let scopes = json!([{"rules": [rule], "namespaceSelector": {"matchLabels": {"hints": "on"}}}]);
    controller.scopes.store(from_value(scopes).unwrap());
    assert_eq!(category(json!({})), Excluded);
    assert_eq!(category(json!({"hints": "on"})), Hinted);
}

#[test]
fn the_advice_on_pods_follows_the_zones_of_the_clients() {
    let (mut writer, mut indexer) = start();
    writer.apply_service(&from_value(service("web", "zonewise.dev/Overlap")).unwrap());
    writer.apply_slice(&from_value(slice("web", "web", "aaab", 11)).unwrap());
    indexer.settle();
    for (a, b, are_at_the_pods) in [
        (7.5, 2.5, true),
        (5.0, 5.0, false),
        (7.5, 2.5, true),
        (0.0, 0.0, false),
    ] {
        let by_client_zone = [("a".into(), a), ("b".into(), b)].into();
        let rate = ServiceRate {
            total: 10.0,
            by_client_zone,
        };
        let rates = ByteRates::Services([("shop/web".into(), rate)].into());
        let table = TrafficTable::new(&writer.cluster(), &rates, Price::default());
        indexer.state.set_sample_traffic(table);
        let services = indexer.settle();
        let row = &services["shop/web"].rows[0];
        let expected = indexer.state.inputs().rows("shop/web");
        assert_eq!(*row, expected[0]);
        assert_eq!(row.placement.is_none(), are_at_the_pods, "{row:?}");
    }
}

/// A window in which zone a sends this `share`.
fn window(share: f64, overload: f64, reveals_demand: bool) -> ServiceLoad {
    let zone = |(name, share): (&str, f64)| ZoneLoad {
        name: name.into(),
        share,
        overload,
    };
    let fit = Fit {
        worst_overload: overload,
        reveals_demand,
        zones: [("a", share), ("b", 1.0 - share)].map(zone).into(),
        hottest: HotPod {
            name: "web".into(),
            overload,
            is_outlier: false,
        },
        outliers: 0,
        sampled_at: Timestamp::UNIX_EPOCH,
    };
    ServiceLoad {
        measurement: Ok(fit),
        hold: None,
        is_one_sample: false,
    }
}

#[test]
fn noise_in_the_load_plans_no_advice_but_a_slow_drift_does() {
    let (_writer, mut indexer) = start();
    let mut needs_planning = |share: f64| {
        let state = indexer.state.clone();
        let overload = (2.0 * share - 1.0).abs();
        let before = indexer.settle();
        state
            .controller
            .loads
            .set(&"shop/web".into(), window(share, overload, true));
        let needs_planning = state
            .inputs()
            .remeasured(&before["shop/web"].rows)
            .is_none();
        assert_eq!(
            indexer.settle()["shop/web"].rows[0].measured_overload(),
            Some(overload)
        );
        needs_planning
    };
    assert!(needs_planning(0.5));
    assert_eq!(
        [0.501, 0.48, 0.51, 0.52].map(&mut needs_planning),
        [false; 4]
    );
    assert_eq!([0.53, 0.54].map(needs_planning), [true, false]);
}

#[tokio::test]
async fn rows_records_and_totals_agree_after_each_measurement() {
    let (mut writer, mut indexer) = start();
    let slice = slice("web", "web", "aaab", 11);
    writer.apply_slice(&from_value(slice).unwrap());
    indexer.settle();
    let mut advice = HashSet::new();
    for step in 0..60 {
        let share = 0.3 + f64::from(step * 7 % 11) / 20.0;
        let overload = f64::from(step % 5) / 12.0;
        let load = window(share, overload, step % 7 != 0);
        for name in ["shop/api", "shop/web"] {
            indexer
                .state
                .controller
                .loads
                .set(&name.into(), load.clone());
        }
        let services = indexer.settle();
        let records = services
            .keys()
            .map(|name| indexer.state.inputs().records(name).unwrap().remove(0).row);
        let records: Vec<ServiceRow> = records.collect();
        for (service, record) in services.values().zip(&records) {
            assert_eq!(service.rows[0].details, record.details, "{step}");
        }
        let totals = indexer.get("summary").await["totals"].take();
        assert_eq!(
            totals["misplaced"],
            Totals::of(records.iter()).misplaced,
            "{step}"
        );
        assert_eq!(
            indexer.state.index.load().totals,
            Totals::of(records.iter()),
            "{step}"
        );
        advice.insert(records[1].why.clone());
    }
    assert!(advice.len() > 2, "{advice:?}");
}

#[test]
fn a_row_notices_a_headless_twin_and_the_bytes_that_lift_that_caveat() {
    let (mut writer, mut indexer) = start();
    let is_uncertain =
        |indexer: &mut Indexer| indexer.settle()["shop/web"].rows[0].may_bypass_hints();
    assert!(!is_uncertain(&mut indexer));
    let mut twin = service("api", "Auto");
    twin["spec"]["clusterIP"] = "None".into();
    writer.apply_service(&from_value(twin).unwrap());
    assert!(is_uncertain(&mut indexer));
    for is_measured in [true, false] {
        let rate = ServiceRate {
            total: 10.0,
            by_client_zone: BTreeMap::new(),
        };
        let rates = ByteRates::Services(
            is_measured
                .then(|| ("shop/web".into(), rate))
                .into_iter()
                .collect(),
        );
        let table = TrafficTable::new(&writer.cluster(), &rates, Price::default());
        indexer.state.set_sample_traffic(table);
        assert_eq!(is_uncertain(&mut indexer), !is_measured);
    }
    writer.remove_slice("shop/api");
    assert!(!is_uncertain(&mut indexer));
}
