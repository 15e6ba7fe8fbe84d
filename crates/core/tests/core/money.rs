//! Bytes and money, on three equal zones. A MB a second is 2,628 GB a month, and costs $52.56 if it all crosses zones.

mod credit;
mod demand;
mod ignored;
mod sums;

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::cluster::usage::byte_rates::{ByteRates, ServiceRate};
use zonewise_hints::settings::Settings;
use zonewise_report::{
    Depth, Filter, Price, Report, Reporter, Savings, Sort, SourceObjects, TrafficTable,
};

use crate::builders::{self, Build as _, node, service, slice};
use crate::decisions::annotate;

const MB: f64 = 1e6;
const ZONES: [&str; 3] = ["a", "b", "c"];
const MODE: &str = "service.kubernetes.io/topology-mode";

/// One pod in each zone. A pod's name starts with its zone.
const PODS: [&str; 3] = ["a1", "b1", "c1"];

fn endpoint(pod: &str) -> Value {
    let address = format!("10.0.{}.{}", pod.as_bytes()[0], &pod[1..]);
    builders::endpoint(address).in_zone(&pod[..1]).of_pod(pod)
}

/// Services in the namespace `shop` that are not opted in, with their pods.
fn cluster(services: &[(&str, &[&str])]) -> Objects {
    let mut objects = Objects {
        nodes: ZONES.map(|zone| node(zone, zone, 8)).into(),
        ..Objects::default()
    };
    for (name, pods) in services {
        let endpoints = pods.iter().map(|pod| endpoint(pod));
        objects.services.push(service(name));
        objects.slices.push(slice(name, name, endpoints));
    }
    objects
}

/// Adds a copy of the slice at `index`.
fn copy_slice(objects: &mut Objects, index: usize, address_type: &str) {
    let mut copy = objects.slices[index].clone();
    copy["metadata"]["name"] = format!("copy-{}", objects.slices.len()).into();
    copy["addressType"] = address_type.into();
    objects.slices.push(copy);
}

/// MB a second by pod.
fn by_pod(rates: &[(&str, f64)]) -> ByteRates {
    let pods = rates.iter().map(|(pod, rate)| (PodId::of(pod), rate * MB));
    ByteRates::Pods([("shop".into(), pods.collect())].into())
}

/// 6 MB/s in all.
fn six() -> ByteRates {
    by_pod(&[("a1", 1.0), ("b1", 2.0), ("c1", 3.0)])
}

/// MB a second of `shop/web`, in all and by client zone.
fn of_web(total: f64, zones: &[(&str, f64)]) -> ByteRates {
    let zones = zones.iter().map(|(zone, rate)| ((*zone).into(), rate * MB));
    let rate = ServiceRate {
        total: total * MB,
        by_client_zone: zones.collect(),
    };
    ByteRates::Services([("shop/web".into(), rate)].into())
}

fn with_reporter<T>(
    objects: &Objects,
    rates: Option<(&ByteRates, Price)>,
    build: impl FnOnce(Reporter<'_>) -> T,
) -> T {
    let writer = objects.load(StoreRules::default(), crate::now());
    let (cluster, settings) = (writer.cluster(), Settings::default());
    let table = rates.map(|(rates, price)| TrafficTable::new(&cluster, rates, price));
    build(Reporter {
        source: Some(&SourceObjects::new(objects)),
        traffic: table.as_ref(),
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    })
}

fn report(objects: &Objects, rates: &ByteRates) -> Report {
    with_reporter(objects, Some((rates, Price::default())), |reporter| {
        reporter.full(&Filter::default(), Sort::Name)
    })
}

/// The objects once zonewise has written its decisions.
fn decided(mut objects: Objects) -> Objects {
    let services = report(&objects, &six()).services;
    objects.slices = services.into_iter().flat_map(|it| it.stored).collect();
    objects
}

/// Asserts that `actual` has the members of `expected`. Numbers may differ by rounding errors.
#[track_caller]
fn assert_has(actual: &Value, expected: &Value) {
    fn has(actual: &Value, expected: &Value) -> bool {
        match (actual.as_f64().zip(expected.as_f64()), expected) {
            (Some((a, b)), _) => (a - b).abs() < 1e-4,
            (_, Value::Object(members)) => members.iter().all(|(key, it)| has(&actual[key], it)),
            (_, Value::Array(items)) => actual.as_array().is_some_and(|all| {
                all.len() == items.len() && all.iter().zip(items).all(|(a, b)| has(a, b))
            }),
            _ => actual == expected,
        }
    }
    assert!(has(actual, expected), "{actual:#}\nlacks\n{expected:#}");
}

/// The `traffic` of each row and of the totals.
fn traffic(objects: &Objects, rates: &ByteRates) -> Value {
    let report = report(objects, rates);
    let rows: Vec<_> = report.services.iter().map(|it| &it.row.traffic).collect();
    json!({"rows": rows, "totals": report.totals.traffic})
}

#[test]
fn an_opt_in_saves_the_cost_without_hints() {
    // Half of 6 MB/s count, and without hints two thirds of that cross zones: 2 × $52.56.
    let mut objects = cluster(&[("web", &PODS)]);
    let cost = json!({"withoutHints": 105.12, "now": 105.12, "after": 105.12, "possible": 105.12});
    assert_has(
        &traffic(&objects, &six()),
        &json!({
            "rows": [{"bytesPerSecond": 6e6, "upperBound": true, "monthlySaving": 0,
                "monthlyCost": cost, "pods": {"ready": 3, "measured": 3}, "sharedWith": []}],
            "totals": {"services": 1, "bytesPerSecond": 6e6, "upperBound": true, "monthlyCost": cost,
                "monthlySaved": 0, "inZoneShare": {"now": 1.0 / 3.0}},
        }),
    );
    annotate(&mut objects.services[0], MODE, "zonewise.dev/Overlap");
    assert_has(
        &traffic(&decided(objects), &six())["totals"],
        &json!({"monthlyCost": {"withoutHints": 105.12, "now": 0}, "monthlySaved": 105.12}),
    );
}

#[test]
fn moving_pods_has_its_own_saving() {
    // With Overlap, b and c each borrow one pod, and 1 of 3 MB/s crosses zones. With 2/2/2, nothing does.
    let mut objects = cluster(&[("web", &["a1", "a2", "a3", "a4", "b1", "c1"])]);
    annotate(&mut objects.services[0], MODE, "zonewise.dev/Overlap");
    let saving = json!({"monthlySavingFromNow": 105.12, "monthlySaving": 52.56, "placementSaving": 52.56, "upperBound": false});
    assert_has(
        &traffic(&objects, &of_web(3.0, &[])),
        &json!({"rows": [saving], "totals": saving}),
    );
}

#[test]
fn services_on_the_same_pods_each_show_their_bytes_and_share_their_cost() {
    let mut objects = cluster(&[("admin", &PODS), ("web", &PODS)]);
    let row = |other| json!({"bytesPerSecond": 6e6, "monthlyCost": {"now": 52.56}, "sharedWith": [other]});
    assert_has(
        &traffic(&objects, &six()),
        &json!({"rows": [row("web"), row("admin")],
            "totals": {"services": 2, "bytesPerSecond": 6e6, "monthlyCost": {"now": 105.12}}}),
    );
    // Half of the bytes are taken to follow the hints of `web`.
    annotate(&mut objects.services[1], MODE, "Auto");
    let objects = decided(objects);
    assert_has(
        &traffic(&objects, &six())["totals"],
        &json!({"bytesPerSecond": 6e6, "monthlySaved": 52.56, "monthlyCost": {"now": 52.56}}),
    );
    let only_web = Filter {
        names: vec!["web".to_owned()],
        ..Filter::default()
    };
    let totals = with_reporter(&objects, Some((&six(), Price::default())), |reporter| {
        reporter.list(&only_web, Sort::Name).totals
    });
    assert_has(
        &json!(totals.traffic),
        &json!({"services": 1, "bytesPerSecond": 6e6, "monthlySaved": 52.56}),
    );
}

fn savings(objects: &Objects, rates: &ByteRates) -> Value {
    let rows = report(objects, rates).services;
    json!(Savings::of(rows.iter().map(|it| (&it.row, None))))
}

fn make_gateway(service: &mut Value) {
    service["spec"]["type"] = "LoadBalancer".into();
    service["spec"]["externalTrafficPolicy"] = "Local".into();
}

#[test]
fn the_pods_of_a_gateway_count_for_none_of_its_services() {
    let mut objects = cluster(&[("admission", &PODS), ("ingress", &PODS)]);
    make_gateway(&mut objects.services[1]);
    let nothing = json!({"bytesPerSecond": 6e6, "monthlySaving": 0, "monthlyCost": {"now": 0}});
    assert_has(
        &traffic(&objects, &six()),
        &json!({"rows": [nothing, nothing], "totals": nothing}),
    );
}

#[test]
fn savings_are_unknown_without_bytes() {
    assert_eq!(
        savings(&cluster(&[("web", &PODS)]), &by_pod(&[])),
        json!({"monthlySavedByZonewise": null})
    );
}

#[test]
fn a_service_for_metrics_takes_nothing_from_its_neighbour() {
    let mut objects = cluster(&[("metrics", &PODS), ("web", &PODS)]);
    objects.slices[0]["ports"][0]["name"] = "metrics".into();
    let cost = |dollars| json!({"monthlyCost": {"now": dollars}});
    assert_has(
        &traffic(&objects, &six()),
        &json!({"rows": [cost(0.0), cost(105.12)], "totals": cost(105.12)}),
    );
}

#[test]
fn a_headless_twin_leaves_the_cost_as_without_hints() {
    let mut objects = cluster(&[("peers", &PODS), ("web", &PODS)]);
    objects.services[0]["spec"]["clusterIP"] = "None".into();
    annotate(&mut objects.services[1], MODE, "zonewise.dev/Overlap");
    assert_has(
        &traffic(&objects, &six())["totals"],
        &json!({"monthlyCost": {"now": 105.12, "after": 105.12}}),
    );
    // The bytes of the Service itself lift the doubt.
    assert_has(
        &traffic(&objects, &of_web(3.0, &[]))["totals"],
        &json!({"monthlyCost": {"now": 105.12, "after": 0}}),
    );
}

#[test]
fn an_ineligible_service_takes_nothing_from_its_neighbour() {
    let alone = traffic(&cluster(&[("web", &PODS)]), &six());
    let spec = json!({"clusterIP": "10.96.0.2", "internalTrafficPolicy": "Local"});
    let mut objects = cluster(&[("peers", &PODS), ("web", &PODS)]);
    objects.services[0]["spec"] = spec;
    let peers = json!({"bytesPerSecond": 6e6, "monthlySaving": 0, "monthlyCost": {"now": null}});
    // The bytes of the shared pods may all pass the other Service, so the totals promise nothing.
    assert_has(
        &traffic(&objects, &six()),
        &json!({"rows": [peers, alone["rows"][0]], "totals": {"monthlySaving": 0}}),
    );

    let follows_hints = json!({"recommend.zonewise.dev/follows-hints": "true"});
    objects.services[1]["metadata"]["annotations"] = follows_hints;
    assert_has(
        &traffic(&objects, &six()),
        &json!({"rows": [peers, alone["rows"][0]], "totals": alone["totals"]}),
    );
}

#[test]
fn duplicates_and_address_types_count_once() {
    for rates in [six(), of_web(6.0, &[])] {
        let mut objects = cluster(&[("web", &PODS)]);
        let alone = traffic(&objects, &rates);
        copy_slice(&mut objects, 0, "IPv4");
        copy_slice(&mut objects, 0, "IPv6");
        let row = &alone["rows"][0];
        assert_has(
            &traffic(&objects, &rates),
            &json!({"rows": [row, row], "totals": alone["totals"]}),
        );
    }
}

#[test]
fn a_rollout_counts_only_the_pods_that_get_traffic() {
    let mut objects = cluster(&[("web", &["a1", "b1", "c1", "a2", "b2", "c2", "c3"])]);
    let endpoints = &mut objects.slices[0]["endpoints"];
    endpoints[0]["conditions"] = json!({"ready": false, "terminating": true});
    endpoints[1]["conditions"] = json!({"ready": true, "terminating": true});
    endpoints[5]["conditions"] = json!({"ready": false});
    endpoints[6]["targetRef"].take();
    // Of the four that remain, `b2` is too new to have a rate, and the last is no pod.
    let rates = ["a1", "b1", "c1", "a2", "c2", "c3"].map(|pod| (pod, 2.0));
    assert_has(
        &traffic(&objects, &by_pod(&rates)),
        &json!({"rows": [{"bytesPerSecond": 4e6, "pods": {"ready": 4, "measured": 2}}], "totals": {"partial": 1}}),
    );
}

#[test]
fn a_missing_rate_differs_from_a_rate_of_zero() {
    let objects = cluster(&[("idle", &PODS), ("new", &["a2", "b2", "c2"])]);
    assert_has(
        &traffic(
            &objects,
            &by_pod(&[("a1", 0.0), ("a2", 1e300), ("a9", 5.0)]),
        ),
        &json!({"rows": [{"bytesPerSecond": 0}, null],
            "totals": {"services": 1, "withoutBytes": 1, "monthlyCost": {"now": 0}, "inZoneShare": {"now": null}}}),
    );
    let elsewhere = ByteRates::Pods([("other".into(), [(PodId::of("a1"), MB)].into())].into());
    for rates in [elsewhere, of_web(1.0, &[])] {
        let none = json!({"rows": [null, null], "totals": null});
        assert_eq!(traffic(&objects, &rates), none);
    }
}

#[test]
fn an_existing_row_takes_new_bytes() {
    let objects = cluster(&[("web", &PODS)]);
    with_reporter(&objects, Some((&six(), Price::default())), |reporter| {
        let rows = |traffic| {
            Reporter {
                traffic,
                ..reporter
            }
            .rows("shop/web")
            .remove(0)
        };
        let (bare, priced) = (rows(None), rows(reporter.traffic));
        assert_ne!(bare, priced);
        assert_eq!(bare.with_traffic(reporter.traffic), priced);
        assert_eq!(priced.with_traffic(None), bare);
    });
}

#[test]
fn bytes_without_zones_change_nothing_else_in_a_record() {
    let objects = Objects::read(&["../../examples/cluster.yaml".into()]).unwrap();
    let full = |it: Reporter<'_>| it.full(&Filter::default(), Sort::Name);
    let bare = with_reporter(&objects, None, full);
    let rate = ServiceRate {
        total: 1e9,
        ..ServiceRate::default()
    };
    let rates = bare
        .services
        .iter()
        .map(|it| (it.row.key().into(), rate.clone()));
    let mut priced = report(&objects, &ByteRates::Services(rates.collect()));
    assert!(priced.totals.traffic.take().is_some());
    for (priced, bare) in priced.services.iter_mut().zip(&bare.services) {
        assert!(priced.row.traffic.take().is_some());
        assert_eq!(priced.row.size.bytes_per_second.take(), Some(1e9));
        assert_eq!(priced.stored, bare.stored);
    }
    assert_eq!(json!(priced.services), json!(bare.services));
}
