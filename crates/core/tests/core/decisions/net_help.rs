//! The rules of an opt-in that do not apply to the help of the safety net, and how that help ends.

use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{HEURISTIC, TOPOLOGY_MODE};
use zonewise_hints::decide::repair::removal::strip_stale;
use zonewise_hints::planner::regions::REGION_LABEL;

use super::net_switch::{LOST_POD, measured, net, sent};
use super::{hinted, slice_from};
use crate::builders::{self, Build as _, node, zoneless_node};

#[test]
fn a_node_without_a_zone_or_cpu_changes_no_help() {
    for unfit in [zoneless_node("virtual", 100), node("empty", "a", 0)] {
        let mut env = net(&json!({}), &json!({}));
        env.measure();
        let help = env.stored_hints(&sent(LOST_POD), None);
        env.add(unfit);
        assert_ne!(help, LOST_POD);
        assert_eq!(env.stored_hints(&sent(LOST_POD), None), help);
    }
}

#[test]
fn help_stays_in_a_region_that_has_most_of_the_traffic() {
    let mut env = net(&json!({}), &json!({}));
    for (zone, region) in [("a", "east"), ("b", "east"), ("c", "west")] {
        env.add(node(format!("{region}-{zone}"), zone, 8).labelled(REGION_LABEL, region));
    }
    env.add(measured(
        sent("a a b b c c c c"),
        "a=44.1,b=44,c=11.9",
        5.78,
    ));
    let hints = env.stored_hints(&sent("a b b c c c c"), None);
    assert_eq!(hints, "ab ab ab c c c c");
}

#[test]
fn an_empty_topology_mode_excludes_no_service_and_opts_none_in() {
    let empty = json!({TOPOLOGY_MODE: ""});
    for (own, inherited) in [
        (&empty, &json!({})),
        (&json!({}), &empty),
        (&empty, &json!({HEURISTIC: "Overlap"})),
    ] {
        let mut env = net(own, inherited);
        assert!(!env.changes_hints(LOST_POD));
        env.measure();
        assert!(env.changes_hints(LOST_POD));
        env.options.safety_net = false;
        assert_eq!(env.verdict(&sent(LOST_POD)), "Untouched OtherHeuristic");

        // The leader then removes the help that is left.
        let lent = hinted(sent(LOST_POD), "c a a b b c");
        let decision = env.decide(&lent, None);
        let state = env
            .add(lent)
            .writer()
            .cluster()
            .service("shop/web")
            .unwrap();
        let stored = state.slices.iter().next().unwrap();
        assert!(strip_stale(state.service.as_deref(), &decision, stored, false).is_some());
    }
}

#[test]
fn a_slice_returns_to_the_hints_of_kubernetes_only_if_that_fills_no_pod_of_another() {
    let of_zone = |zone: usize, hints: &str, need: f64| -> Value {
        let mut slice = slice_from(
            &format!("web-{zone}"),
            ["aa", "bb", "cc"][zone],
            1 + 10 * zone,
        );
        for (index, zones) in hints.split(' ').enumerate() {
            slice["endpoints"][index]["hints"] = builders::hints(zones.trim_matches('-').chars());
        }
        measured(slice.by_controller(), "a=33.4,b=33.3,c=33.3", need)
    };
    // The pods use 70 % and 24 %. The first return alone would give the others a third more.
    for (need, expected) in [
        (5.8, ["- -", "b b", "c c", "a a"]),
        (2.0, ["a a", "b b", "c c", "a a"]),
    ] {
        let mut env = net(&json!({}), &json!({}));
        for zone in 0..3 {
            env.add(of_zone(zone, "abc abc", need));
        }
        let written = [0, 1, 2, 0].map(|zone| {
            let hints = env.stored_hints(&of_zone(zone, ["a a", "b b", "c c"][zone], need), None);
            env.add(of_zone(zone, &hints, need));
            hints
        });
        assert_eq!(written, expected);
    }
}
