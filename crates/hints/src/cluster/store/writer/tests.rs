use jiff::SignedDuration;
use serde::de::DeserializeOwned;
use serde_json::Value;
use zonewise_test_support::builders;
use zonewise_test_support::builders::{Build as _, zoneless_node};

use super::*;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::{EndpointSlice, Node};
use crate::cluster::store::MeasuredCapacity;

fn now() -> Timestamp {
    "2026-01-01T00:00:00Z".parse().unwrap()
}

fn wire<T: DeserializeOwned>(object: Value) -> T {
    serde_json::from_value(object).unwrap()
}

fn node(name: &str, zone: &str, ready: &str) -> Node<Box<str>> {
    wire(builders::node(name, zone, 4).readiness(ready))
}

fn slice(name: &str, service: &str) -> EndpointSlice<Box<str>> {
    wire(builders::slice(name, service, []))
}

/// A writer that has completed an empty list of Nodes.
fn listed() -> Writer {
    let mut writer = Writer::new(StoreRules::default());
    writer.begin(Resource::Nodes);
    writer.finish(Resource::Nodes, now());
    writer
}

#[test]
fn a_heartbeat_does_not_update_capacity() {
    let mut writer = listed();
    writer.apply_node(&node("n1", "a", "True"), now());
    writer.update_capacity(now());
    let before = writer.cluster().capacity();
    writer.apply_node(&node("n1", "a", "True"), now());
    writer.update_capacity(now());
    assert!(Arc::ptr_eq(&before, &writer.cluster().capacity()));
    writer.apply_node(&node("n1", "b", "True"), now());
    writer.update_capacity(now());
    assert_eq!(&*writer.cluster().capacity().capacity.zones[0].name, "b");
}

#[test]
fn a_relist_removes_unlisted_objects() {
    let mut writer = Writer::new(StoreRules::default());
    for names in [&["web-1", "web-2"][..], &["web-2"]] {
        writer.begin(Resource::EndpointSlices);
        for name in names {
            writer.apply_slice(&slice(name, "web"));
        }
        writer.finish(Resource::EndpointSlices, now());
    }
    let state = writer.cluster().service("shop/web").unwrap();
    assert_eq!(
        state.slices.iter().map(|s| &*s.name).collect::<Vec<_>>(),
        ["web-2"]
    );
    assert!(
        writer.cluster().has_synced(Resource::EndpointSlices) && !writer.cluster().all_synced()
    );
}

#[test]
fn a_slice_that_changes_its_service_leaves_the_old_one() {
    let mut writer = Writer::new(StoreRules::default());
    writer.apply_slice(&slice("x", "web"));
    writer.apply_slice(&slice("x", "api"));
    assert!(writer.cluster().service("shop/web").is_none());
    assert_eq!(
        writer.cluster().service("shop/api").unwrap().slices.len(),
        1
    );
    writer.remove_slice("shop/x");
    assert_eq!(writer.cluster().service_names(), []);
}

#[test]
fn a_freeze_holds_capacity_until_nodes_recover() {
    let mut writer = listed();
    let names: Vec<String> = (0..10).map(|i| format!("n{i}")).collect();
    let zone = |i: usize| ["a", "b"][i % 2];
    for (i, name) in names.iter().enumerate() {
        writer.apply_node(&node(name, zone(i), "True"), now());
    }
    writer.update_capacity(now());
    let before = writer.cluster().capacity();
    for (i, name) in names.iter().enumerate().take(6) {
        writer.apply_node(&node(name, zone(i), "False"), now());
    }
    writer.update_capacity(now());
    let frozen = writer.cluster().capacity();
    assert!(frozen.frozen);
    assert_eq!(frozen.capacity.zones, before.capacity.zones);
    writer.apply_node(&node("n0", "a", "True"), now());
    writer.update_capacity(now());
    assert!(!writer.cluster().capacity().frozen);
}

/// Returns the capacity before and after `batches` of nodes become NotReady. Each batch has a delay in minutes
/// after the previous one. There are twenty nodes, eight of them in zone a.
fn capacity_after(
    batches: &[(std::ops::Range<usize>, i64)],
) -> (Arc<MeasuredCapacity>, Arc<MeasuredCapacity>) {
    let mut writer = listed();
    let zone = |i: usize| ["a", "b"][usize::from(i >= 8)];
    for i in 0..20 {
        writer.apply_node(&node(&format!("n{i}"), zone(i), "True"), now());
    }
    writer.update_capacity(now());
    let before = writer.cluster().capacity();
    let mut time = now();
    for (nodes, minutes) in batches {
        time += SignedDuration::from_mins(*minutes);
        for i in nodes.clone() {
            writer.apply_node(&node(&format!("n{i}"), zone(i), "False"), time);
            writer.update_capacity(time);
        }
    }
    (before, writer.cluster().capacity())
}

#[test]
fn gradual_failures_freeze_the_capacity_from_before_the_first() {
    for batches in [
        &[(0..12, 0)][..],
        &[(0..8, 10), (8..12, 1)],
        &[(0..1, 10), (1..12, 0)],
    ] {
        let (before, result) = capacity_after(batches);
        assert!(result.frozen, "{batches:?}");
        assert_eq!(result.capacity.zones, before.capacity.zones, "{batches:?}");
    }
}

#[test]
fn nodes_that_failed_long_before_the_freeze_are_not_held() {
    let (before, result) = capacity_after(&[(0..4, 10), (4..12, 10)]);
    assert!(result.frozen);
    assert!(result.capacity.sufficient_nodes() < before.capacity.sufficient_nodes());
}

#[test]
fn a_node_that_failed_long_before_the_freeze_does_not_hide_a_cordoned_zone() {
    let mut writer = three_zones();
    set(&mut writer, &["c"], 0..1, "False", now());
    for i in 1..10 {
        let mut cordoned = builders::node(format!("c{i}"), "c", 4);
        cordoned["spec"]["unschedulable"] = true.into();
        writer.apply_node(&wire(cordoned), now());
    }
    let an_hour_later = now() + SignedDuration::from_hours(1);
    set(&mut writer, &["a", "b"], 0..9, "False", an_hour_later);

    let capacity = writer.cluster().capacity();
    assert!(capacity.frozen);
    assert_eq!(capacity.facts.cordoned_zones, [2]);
}

/// Zones a, b and c with ten nodes each, all Ready: `a0` to `c9`.
fn three_zones() -> Writer {
    let mut writer = listed();
    set(&mut writer, &["a", "b", "c"], 0..10, "True", now());
    writer
}

fn set(
    writer: &mut Writer,
    zones: &[&str],
    numbers: std::ops::Range<usize>,
    ready: &str,
    time: Timestamp,
) {
    for zone in zones {
        for i in numbers.clone() {
            writer.apply_node(&node(&format!("{zone}{i}"), zone, ready), time);
        }
    }
    writer.update_capacity(time);
}

fn delete(writer: &mut Writer, zone: &str, numbers: std::ops::Range<usize>, time: Timestamp) {
    numbers.for_each(|i| writer.remove_node(&format!("{zone}{i}")));
    writer.update_capacity(time);
}

/// Formats the counted nodes per zone, such as `a10 b10` or `a10 b10 frozen`.
fn zones(writer: &Writer) -> String {
    let measured = writer.cluster().capacity();
    let zones = measured.capacity.zones.iter();
    let mut words: Vec<_> = zones.map(|z| format!("{}{}", z.name, z.nodes)).collect();
    if measured.frozen {
        words.push("frozen".to_owned());
    }
    words.join(" ")
}

fn minutes_later(minutes: i64) -> Timestamp {
    now() + SignedDuration::from_mins(minutes)
}

#[test]
fn a_zone_deleted_before_or_during_a_freeze_is_not_held() {
    let mut writer = three_zones();
    delete(&mut writer, "c", 0..10, minutes_later(10));
    set(&mut writer, &["a", "b"], 0..6, "False", minutes_later(11));
    assert_eq!(zones(&writer), "a10 b10 frozen");
    let mut writer = three_zones();
    set(&mut writer, &["a", "b", "c"], 0..6, "False", now());
    assert_eq!(zones(&writer), "a10 b10 c10 frozen");
    delete(&mut writer, "c", 0..10, now());
    assert_eq!(zones(&writer), "a10 b10 frozen");
}

#[test]
fn a_zone_that_is_all_not_ready_is_held() {
    let mut writer = three_zones();
    set(&mut writer, &["b", "c"], 0..10, "Unknown", now());
    assert_eq!(zones(&writer), "a10 b10 c10 frozen");
    set(&mut writer, &["b"], 0..10, "True", now());
    assert_eq!(zones(&writer), "a10 b10");
}

#[test]
fn nodes_deleted_during_a_freeze_stop_counting() {
    let mut writer = three_zones();
    set(&mut writer, &["a"], 0..10, "False", now());
    set(&mut writer, &["b"], 0..8, "False", now());
    delete(&mut writer, "a", 0..9, now());
    // 9 of 21 nodes are NotReady.
    assert_eq!(zones(&writer), "b2 c10");
    set(&mut writer, &["c"], 0..5, "False", now());
    // Now 14 are.
    assert_eq!(zones(&writer), "a1 b10 c10 frozen");
}

#[test]
fn new_nodes_that_are_not_ready_yet_cause_no_freeze() {
    for node in [zoneless_node("new", 4), builders::node("new", "b", 4)] {
        let node = node.created(now()).readiness("False");
        let mut writer = listed();
        set(&mut writer, &["a", "b"], 0..5, "True", now());
        for i in 0..20 {
            let node = node.clone().with("/metadata/name", format!("new{i}"));
            writer.apply_node(&wire(node), now());
        }
        set(&mut writer, &["a"], 0..1, "False", now());
        assert_eq!(zones(&writer), "a4 b5", "only one of ten nodes failed");
    }
}

#[test]
fn new_nodes_that_fail_after_being_ready_cause_a_freeze() {
    let young = |i: usize, ready: &str| {
        let node = builders::node(format!("n{i}"), "a", 1);
        wire(node.created(now()).readiness(ready))
    };
    let mut writer = listed();
    set(&mut writer, &["b"], 0..5, "True", now());
    for ready in ["True", "False"] {
        (0..10).for_each(|i| writer.apply_node(&young(i, ready), now()));
        writer.update_capacity(now());
    }
    assert_eq!(zones(&writer), "a10 b5 frozen");
}

#[test]
fn nodes_and_zones_added_during_a_freeze_count() {
    let mut writer = three_zones();
    set(&mut writer, &["a", "b", "c"], 0..8, "False", now());
    set(&mut writer, &["d"], 0..2, "True", now());
    assert_eq!(zones(&writer), "a10 b10 c10 d2 frozen");
}

#[test]
fn a_freeze_keeps_its_nodes_across_a_short_pause() {
    let mut writer = three_zones();
    set(&mut writer, &["a"], 0..10, "False", now());
    set(&mut writer, &["b"], 0..7, "False", now());
    assert_eq!(zones(&writer), "a10 b10 c10 frozen");
    set(&mut writer, &["b"], 0..1, "True", minutes_later(60));
    assert_eq!(zones(&writer), "b4 c10");
    set(&mut writer, &["b"], 0..1, "False", minutes_later(61));
    assert_eq!(zones(&writer), "a10 b10 c10 frozen");
    set(&mut writer, &["b"], 0..1, "True", minutes_later(62));
    set(&mut writer, &["b"], 0..1, "False", minutes_later(70));
    assert_eq!(zones(&writer), "b4 c10 frozen", "this is a new freeze");
}

fn failed(name: &str, zone: &str, since: Timestamp) -> Node<Box<str>> {
    let node = builders::node(name, zone, 4)
        .created("2020-01-01T00:00:00Z")
        .readiness("Unknown");
    wire(node.with("/status/conditions/0/lastTransitionTime", since.to_string()))
}

#[test]
fn a_process_started_during_a_freeze_holds_the_same_nodes() {
    let mut writer = Writer::new(StoreRules::default());
    writer.begin(Resource::Nodes);
    set(&mut writer, &["a"], 0..10, "True", minutes_later(60));
    for i in 0..10 {
        // The nodes of b and c failed an hour ago. Four nodes of c failed much earlier, so they do not count.
        let long_before = if i < 4 { -600 } else { 0 };
        writer.apply_node(
            &failed(&format!("b{i}"), "b", minutes_later(0)),
            minutes_later(60),
        );
        writer.apply_node(
            &failed(&format!("c{i}"), "c", minutes_later(long_before)),
            minutes_later(60),
        );
    }
    writer.finish(Resource::Nodes, minutes_later(60));
    assert_eq!(zones(&writer), "a10 b10 c6 frozen");
}

#[test]
fn a_node_that_loses_its_zone_or_cpu_counts_as_before_for_the_grace() {
    for lacks in ["zone", "cpu"] {
        let node = |bare: bool| {
            let zone = if bare && lacks == "zone" { "" } else { "b" };
            let cpu = if bare && lacks == "cpu" { "0" } else { "4" };
            wire(builders::node("b0", zone, cpu))
        };
        let mut writer = listed();
        set(&mut writer, &["a", "b"], 0..2, "True", now());
        let is_usable = |writer: &Writer| writer.cluster().capacity().capacity.obstacle().is_none();
        for seconds in 0..200 {
            let time = now() + SignedDuration::from_secs(seconds);
            writer.apply_node(&node(seconds % 2 == 0), time);
            writer.update_capacity(time);
            assert_eq!(zones(&writer), "a2 b2", "it flaps, {lacks}");
        }
        writer.apply_node(&node(true), minutes_later(10));
        let until = writer.update_capacity(minutes_later(10));
        assert_eq!(until, Some(minutes_later(11)));
        writer.apply_node(
            &node(true),
            minutes_later(10) + SignedDuration::from_secs(50),
        );
        writer.update_capacity(minutes_later(10) + SignedDuration::from_secs(59));
        assert!(is_usable(&writer), "{lacks}");
        writer.update_capacity(minutes_later(11));
        assert!(!is_usable(&writer), "{lacks}");
        let zone = writer.cluster().zone_of_node(NameHash::of("b0"));
        assert_eq!(zone.is_none(), lacks == "zone");
        writer.apply_node(&node(false), minutes_later(12));
        writer.update_capacity(minutes_later(12));
        assert!(is_usable(&writer), "{lacks}");
    }
}

#[test]
fn a_freeze_survives_a_relist() {
    let mut writer = three_zones();
    set(&mut writer, &["a", "b"], 0..10, "False", now());
    writer.begin(Resource::Nodes);
    set(&mut writer, &["a", "b"], 0..10, "False", minutes_later(60));
    set(&mut writer, &["c"], 0..10, "True", minutes_later(60));
    writer.finish(Resource::Nodes, minutes_later(60));
    assert_eq!(zones(&writer), "a10 b10 c10 frozen");
}

#[test]
fn a_freeze_does_not_hide_a_node_without_a_zone() {
    let mut writer = listed();
    for i in 0..20 {
        writer.apply_node(&node(&format!("n{i}"), ["a", "b"][i % 2], "True"), now());
    }
    writer.apply_node(&node("bare", "", "True"), now());
    writer.update_capacity(now());
    for i in 0..13 {
        writer.apply_node(&node(&format!("n{i}"), ["a", "b"][i % 2], "False"), now());
    }
    writer.update_capacity(now());
    let result = writer.cluster().capacity();
    assert!(result.frozen && result.capacity.obstacle().is_some());
}

#[test]
fn capacity_waits_for_the_complete_list() {
    let mut writer = Writer::new(StoreRules::default());
    writer.begin(Resource::Nodes);
    writer.apply_node(&node("n1", "a", "True"), now());
    writer.update_capacity(now());
    assert_eq!(writer.cluster().capacity().capacity.zones, []);
    writer.finish(Resource::Nodes, now());
    assert_eq!(writer.cluster().capacity().capacity.zones.len(), 1);
}

#[test]
fn a_young_node_counts_against_capacity_only_after_its_grace() {
    let mut writer = listed();
    writer.apply_node(&node("n1", "a", "True"), now());
    writer.apply_node(&node("n2", "b", "True"), now());
    let young = zoneless_node("n3", 4).without("/status/allocatable");
    writer.apply_node(&wire(young.created(now())), now());
    let later: Timestamp = "2026-01-01T00:01:00Z".parse().unwrap();
    assert_eq!(writer.update_capacity(now()), Some(later));
    assert_eq!(writer.cluster().capacity().capacity.obstacle(), None);
    assert_eq!(writer.update_capacity(later), None);
    assert!(writer.cluster().capacity().capacity.obstacle().is_some());
}
