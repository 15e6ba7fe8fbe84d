//! The zones of clients, compared with the weights.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::usage::byte_rates::ByteRates;

use super::{MODE, assert_has, cluster, decided, of_web, report};
use crate::decisions::annotate;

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
        &json!({"now": {"inZoneShare": 1.0 / 3.0, "worstOverload": 0}}),
    );
}

#[test]
fn the_coverage_is_the_part_of_the_bytes_from_known_zones() {
    let objects = web(Some("Auto"));
    let now = json!({"worstOverload": 0.8});
    assert_has(
        &demand(&objects, &uneven(12.0)),
        &json!({"coverage": 10.0 / 12.0, "now": now}),
    );
    assert_has(
        &demand(&objects, &uneven(20.0)),
        &json!({"coverage": 0.5, "now": now}),
    );
    assert_has(
        &demand(&objects, &of_web(1.0, &[("use1-az1", 1.0)])),
        &json!({"coverage": 0, "unknownZones": ["use1-az1"], "now": {"inZoneShare": null}}),
    );
    assert_eq!(demand(&objects, &of_web(1.0, &[("a", 0.0)])), Value::Null);
}
