//! The zones of clients, compared with the weights.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::usage::byte_rates::ByteRates;

use super::{MODE, assert_has, cluster, decided, of_web, report};
use crate::decisions::annotate;
use crate::reports::pasted;

/// Two pods in each zone.
fn web(mode: Option<&str>) -> Objects {
    let mut objects = cluster(&[("web", &["a1", "a2", "b1", "b2", "c1", "c2"])]);
    if let Some(mode) = mode {
        annotate(&mut objects.services[0], MODE, mode);
    }
    decided(objects)
}

fn skewed(total: f64) -> ByteRates {
    of_web(total, &[("a", 6.0), ("b", 3.0), ("c", 1.0)])
}

/// Like [`skewed`], but the pods of every zone have work under hints for their own zones.
fn uneven(total: f64) -> ByteRates {
    of_web(total, &[("a", 6.0), ("b", 2.0), ("c", 2.0)])
}

fn demand(objects: &Objects, rates: &ByteRates) -> Value {
    json!(report(objects, rates).services[0].demand)
}

#[test]
fn skewed_clients_reveal_an_overload() {
    // Two of six pods get 60% of the bytes: 1.8 times the mean.
    let zone = |name, share| json!({"name": name, "share": share, "plannedShare": 1.0 / 3.0});
    let overloaded = json!({"inZoneShare": 1, "worstOverload": 0.8});
    assert_has(
        &demand(&web(Some("Auto")), &skewed(10.0)),
        &json!({"zones": [zone("a", 0.6), zone("b", 0.3), zone("c", 0.1)], "coverage": 1, "now": overloaded}),
    );
    assert_has(
        &demand(&web(None), &skewed(10.0)),
        &json!({"now": {"inZoneShare": 1.0 / 3.0, "worstOverload": 0}, "withOverlap": overloaded}),
    );
}

#[test]
fn the_suggested_weights_give_the_promised_result() {
    for mode in [None, Some("Auto"), Some("zonewise.dev/Overlap")] {
        let remedy = demand(&web(mode), &uneven(10.0))["remedy"].take();
        let command = remedy["commands"][0].as_str().unwrap();
        assert!(
            command.ends_with("zone-weights=a=60,b=20,c=20"),
            "{command}"
        );
        assert!(remedy["worstOverload"].as_f64().unwrap() < 0.2001);
        let result =
            json!({"inZoneShare": remedy["inZoneShare"], "worstOverload": remedy["worstOverload"]});
        assert_has(
            &demand(&decided(pasted(command, web(mode))), &uneven(10.0)),
            &json!({"now": result, "remedy": null}),
        );
    }
}

#[test]
fn fixed_weights_send_no_more_to_pods_that_do_little_work() {
    // The pods in c have 30% of the average load.
    let expected = json!({"now": {"worstOverload": 0.8}, "remedy": null});
    assert_has(&demand(&web(Some("Auto")), &skewed(10.0)), &expected);
}

#[test]
fn weights_stay_if_they_do_no_harm_or_the_owner_chose_otherwise() {
    let slightly_off = of_web(100.0, &[("a", 37.0), ("b", 33.0), ("c", 30.0)]);
    let mut learning = web(Some("zonewise.dev/Overlap"));
    annotate(
        &mut learning.services[0],
        "zonewise.dev/weights-from",
        "load",
    );
    for (objects, rates) in [
        (web(Some("Auto")), slightly_off),
        (web(Some("Disabled")), uneven(10.0)),
        (learning, uneven(10.0)),
    ] {
        let expected = json!({"coverage": 1, "remedy": null});
        assert_has(&demand(&objects, &rates), &expected);
    }
}

#[test]
fn advice_needs_most_bytes_to_come_from_known_zones() {
    let objects = web(Some("Auto"));
    let now = json!({"worstOverload": 0.8});
    assert_has(
        &demand(&objects, &uneven(12.0)),
        &json!({"coverage": 10.0 / 12.0, "now": now, "remedy": {"kind": "ZoneWeights"}}),
    );
    assert_has(
        &demand(&objects, &uneven(20.0)),
        &json!({"coverage": 0.5, "now": now, "remedy": null}),
    );
    assert_has(
        &demand(&objects, &of_web(1.0, &[("use1-az1", 1.0)])),
        &json!({"coverage": 0, "unknownZones": ["use1-az1"], "now": {"inZoneShare": null}, "remedy": null}),
    );
    assert_eq!(demand(&objects, &of_web(1.0, &[("a", 0.0)])), Value::Null);
}

#[test]
fn an_unknown_zone_stays_out_of_the_command() {
    let zone = "x'; echo $(y)";
    let rates = of_web(10.0, &[("a", 5.4), ("b", 1.8), ("c", 1.8), (zone, 1.0)]);
    let demand = demand(&web(Some("Auto")), &rates);
    assert_has(&demand, &json!({"coverage": 0.9, "unknownZones": [zone]}));
    let command = demand["remedy"]["commands"][0].as_str().unwrap();
    assert!(
        command.ends_with("zone-weights=a=60,b=20,c=20"),
        "{command}"
    );
}

#[test]
fn no_listed_command_overloads_a_pod_under_the_true_demand() {
    let layouts: [&[&str]; 3] = [
        &["a1", "b1", "c1"],
        &["a1", "a2", "a3", "b1", "c1"],
        &["a1", "b1", "b2", "c1"],
    ];
    let mut with_weights = 0;
    for pods in layouts {
        for [a, b, c] in [
            [6.0, 3.0, 1.0],
            [1.0, 1.0, 8.0],
            [4.1, 3.0, 2.9],
            [3.4, 3.3, 3.3],
            [10.0, 0.0, 0.0],
        ] {
            let (objects, rates) = (
                || cluster(&[("web", pods)]),
                of_web(10.0, &[("a", a), ("b", b), ("c", c)]),
            );
            let service = report(&objects(), &rates).services.remove(0);
            assert_eq!(
                service.stored,
                report(&objects(), &of_web(10.0, &[])).services[0].stored
            );
            let record = json!(service);
            assert!(!record["gain"].to_string().contains("zone-weights"));
            let commands = [
                record["remedies"][0]["command"].as_str(),
                record["demand"]["remedy"]["commands"][0].as_str(),
                service.row.overlap_command(),
            ];
            for command in commands.into_iter().flatten() {
                let now = demand(&decided(pasted(command, objects())), &rates)["now"].take();
                assert!(
                    now["worstOverload"].as_f64().unwrap() <= 0.2 + zonewise_load::MARGIN,
                    "{command}: {now}"
                );
                with_weights += usize::from(command.contains("zone-weights"));
            }
        }
    }
    assert!(with_weights > 0);
}

#[test]
fn bytes_that_reject_overlap_leave_no_gain_and_no_saving() {
    let objects = cluster(&[("web", &["a1", "b1", "c1"])]);
    assert_has(
        &json!(report(&objects, &skewed(10.0)).services[0]),
        &json!({"gain": {"command": null}, "traffic": {"monthlySaving": 0}, "remedies": [],
            "doubts": [{"kind": "MeasuredDemand"}],
            "demand": {"withOverlap": {"worstOverload": 0.8}, "remedy": {"kind": "ZoneWeights"}}}),
    );
}
