//! `zonewise explain` beyond the limit for zones.

use std::process::Output;

use serde_json::{Value, json};
use zonewise_hints::planner::capacity::MAX_ZONES;

use crate::binary::{run_with_input, stderr};
use crate::builders::{Build as _, endpoint, node, service};
use crate::cluster::slice_of;

/// One node and one endpoint of `shop/web` in each zone.
fn explain(zones: usize) -> Output {
    let zones: Vec<String> = (0..zones).map(|zone| format!("z{zone}")).collect();
    let node = |zone| node(zone, zone, 4);
    let endpoint = |(i, zone)| endpoint(format!("10.0.{}.{}", i / 250, i % 250)).in_zone(zone);
    let slice = slice_of("web", zones.iter().enumerate().map(endpoint).collect());
    let service = service("web").mode("Auto");
    let items: Vec<Value> = zones.iter().map(node).chain([service, slice]).collect();
    let list = json!({"kind": "List", "items": items}).to_string();
    run_with_input(&["explain", "-f", "-", "-o", "json"], &list)
}

#[test]
fn more_zones_than_the_limit_are_refused() {
    let output = explain(MAX_ZONES + 1);
    assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0));
    assert!(stderr(&output).contains(&MAX_ZONES.to_string()));
}
