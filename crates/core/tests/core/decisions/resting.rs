//! Slices whose hints could change with every write.

use serde_json::{Value, json};

use super::{Fixture, annotated, slice_from};
use crate::builders::{self, node};

/// `hints` lists the zones of each endpoint, such as `a bc`.
fn hinted(mut slice: Value, hints: &str, ports: &[&str]) -> Value {
    for (index, zones) in hints.split(' ').enumerate() {
        slice["endpoints"][index]["hints"] = builders::hints(zones.chars());
    }
    slice["ports"] = ports
        .iter()
        .zip(80..)
        .map(|(name, port)| json!({"name": name, "port": port}))
        .collect();
    slice
}

#[test]
fn a_slice_with_a_duplicate_in_another_zone_keeps_its_hints() {
    let mut env = Fixture::new(annotated("zonewise.dev/Overlap"));
    env.add(hinted(
        slice_from("web-0", "caba", 0),
        "c ab bc ab",
        &["http", "grpc"],
    ));
    let mut slice = hinted(slice_from("web-1", "cxaC", 10), "bc ab bc c", &["http"]);
    slice["endpoints"][2]["addresses"][0] = "10.0.0.2".into();
    assert_eq!(env.stored_hints(&slice, Some(&slice)), "bc ab bc c");
}

#[test]
fn a_slice_with_fewer_ports_than_its_sibling_comes_to_rest() {
    let mut env = Fixture::new(annotated("zonewise.dev/Overlap"));
    env.add(node("node-c2", "c", 2));
    env.add(hinted(
        slice_from("web-1", "acca", 10),
        "a c c a",
        &["http", "grpc"],
    ));
    let write = |hints: &str| {
        let slice = hinted(slice_from("web-0", "aca", 0), hints, &["http"]);
        env.stored_hints(&slice, Some(&slice))
    };
    for hints in ["c c a", "b c b"] {
        let written = write(hints);
        assert_eq!(write(&written), written);
    }
}

#[test]
fn slices_reach_a_better_plan_through_a_moment_without_hints() {
    let mut env = Fixture::auto();
    env.objects.nodes.pop();
    let (first, second) = (slice_from("web-0", "aa", 0), slice_from("web-1", "bb", 10));
    let http = |slice: &Value, hints| hinted(slice.clone(), hints, &["http"]);
    env.add(http(&first, "b b")).add(http(&second, "a a"));
    let stored = http(&first, "b b");
    assert_eq!(env.stored_hints(&stored, Some(&stored)), "- -");
    let mut stripped = first.clone();
    stripped["ports"] = stored["ports"].clone();
    env.add(stripped.clone());
    let stored = http(&second, "a a");
    assert_eq!(env.stored_hints(&stored, Some(&stored)), "b b");
    env.add(http(&second, "b b"));
    assert_eq!(env.stored_hints(&stripped, Some(&stripped)), "a a");
}

#[test]
fn a_pod_change_repairs_its_own_slice_although_a_better_plan_exists() {
    let mut env = Fixture::auto();
    env.objects.nodes.pop();
    let stored = hinted(slice_from("web-0", "aaa", 0), "b b b", &["http"]);
    env.add(stored.clone());
    env.add(hinted(slice_from("web-1", "bbb", 10), "a a a", &["http"]));
    let grown = hinted(slice_from("web-0", "aaaa", 0), "b b b", &["http"]);
    assert_eq!(env.stored_hints(&grown, Some(&stored)), "b b b a");
}

#[test]
fn slices_without_hints_get_the_fresh_plan_one_after_the_other() {
    let mut env = Fixture::auto();
    env.add(node("node-a2", "a", 4));
    let slices = [("web-0", "aaaaaabbbccc", 0), ("web-1", "aaabbbbbbccc", 20)];
    let slices = slices.map(|(name, zones, first)| slice_from(name, zones, first));
    env.add(slices[0].clone()).add(slices[1].clone());
    let mut all = String::new();
    for slice in slices {
        let hints = env.stored_hints(&slice, Some(&slice));
        env.add(super::hinted(slice, &hints));
        all += &hints;
    }
    assert_eq!(
        ['a', 'b', 'c'].map(|it| all.matches(it).count()),
        [12, 6, 6]
    );
}

#[test]
fn in_one_region_slices_do_not_wait_for_each_other_on_a_port_without_ready_endpoints() {
    let mut env = Fixture::auto();
    env.add(hinted(slice_from("web-0", "abc", 0), "a b c", &["http"]));
    let starting = |name, first| hinted(slice_from(name, "A", first), "a", &["grpc"]);
    env.add(starting("web-1", 10)).add(starting("web-2", 20));
    let slice = starting("web-1", 10);
    assert_eq!(env.stored_hints(&slice, Some(&slice)), "a");
}

#[test]
fn a_write_never_leaves_a_zone_without_weight_unnamed() {
    let mut service = annotated("Auto");
    super::annotate(&mut service, "zonewise.dev/zone-weights", "a=1");
    let mut env = Fixture::new(service);
    for (node, region) in env.objects.nodes.iter_mut().zip(["eu", "us", "us"]) {
        node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
    }
    let slice =
        |name, zones, first, hints| hinted(slice_from(name, zones, first), hints, &["http"]);
    let stored = slice("web-0", "ac", 0, "a c");
    env.add(stored.clone()).add(slice("web-1", "b", 10, "b"));
    let hints = env.stored_hints(&slice("web-0", "aC", 0, "a c"), Some(&stored));
    let ready = hints.split(' ').next().unwrap();
    assert!(ready == "-" || ready.contains('c'), "{hints}");
}
