//! Tests clusters at and beyond the limit for zones.

use std::collections::BTreeSet;

use serde_json::Value;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::planner::capacity::MAX_ZONES;
use zonewise_hints::planner::reason::Reason;
use zonewise_report::{Filter, Report};

use super::{Fixture, annotated, hinted, slice};
use crate::builders::{self, Build as _, endpoint, node};

/// Zones a, b and c, and more up to `zones`. With `regions`, each further zone is a region of its own.
fn with_zones(mode: &str, zones: usize, regions: bool) -> Fixture {
    let mut env = Fixture::new(annotated(mode));
    for number in 3..zones {
        let name = format!("z{number}");
        let mut node = node(&name, &name, 4);
        node["metadata"]["labels"]["edge"] = "true".into();
        if regions {
            node["metadata"]["labels"]["topology.kubernetes.io/region"] = name.into();
        }
        env.objects.nodes.push(node);
    }
    env
}

/// One endpoint for each zone, all of them in zone a.
fn crowded(zones: usize) -> Value {
    let endpoint = |i| endpoint(format!("10.0.{}.{}", i / 250, i % 250)).in_zone("a");
    builders::slice("web-1", "web", (0..zones).map(endpoint))
}

fn report(env: &Fixture) -> Report {
    let cluster = env.writer().cluster();
    Report::new(&cluster, &env.settings, &env.objects, &Filter::default())
}

#[test]
fn every_zone_is_served_at_the_limit() {
    let hints = with_zones("Auto", MAX_ZONES, false).stored_hints(&crowded(MAX_ZONES), None);
    assert_eq!(hints.split(' ').collect::<BTreeSet<_>>().len(), MAX_ZONES);
}

#[test]
fn beyond_the_limit_hints_are_removed_and_the_reason_names_the_limit() {
    let zones = MAX_ZONES + 1;
    for mode in ["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"] {
        let mut env = with_zones(mode, zones, false);
        let stored = hinted(slice("abc"), "a b c");
        assert_eq!(env.stored_hints(&stored, Some(&stored)), "- - -");
        let decision = env.decide(&crowded(zones), None);
        assert_eq!(decision.reason, Some(Reason::TooManyZones { zones }));
        assert!(decision.message().contains(&MAX_ZONES.to_string()));
        let report = report(env.add(stored));
        assert_eq!(report.capacity.reason.as_deref(), Some("TooManyZones"));
        assert!(report.services[0].remedies.is_empty());
    }
}

#[test]
fn a_node_selector_brings_a_cluster_within_the_limit() {
    let mut rules = StoreRules::default();
    rules.nodes.selector = Selector::parse("!edge").ok();
    let env = with_zones("Auto", MAX_ZONES + 1, false);
    let cluster = env.objects.load(rules, crate::now()).cluster();
    assert_eq!(cluster.capacity().capacity.obstacle(), None);
}

#[test]
fn more_zones_and_regions_than_sixteen_bits_can_number_fail_no_write() {
    let env = with_zones("Auto", usize::from(u16::MAX) + 10, true);
    assert_eq!(env.verdict(&slice("abc")), "Strip TooManyZones");
}

#[test]
fn the_matrix_of_all_pairs_of_zones_ends_at_a_hundred_zones() {
    for (zones, rows) in [(100, 100), (101, 0), (MAX_ZONES, 0)] {
        let nodes = (0..zones).map(|i| node(format!("z{i}"), format!("z{i}"), 4));
        let endpoint =
            |i| endpoint(format!("10.0.{}.{}", i / 250, i % 250)).in_zone(format!("z{i}"));
        let slice = builders::slice("web-1", "web", (0..zones).map(endpoint));
        let all: Value = nodes
            .chain([builders::service("web").mode("Auto"), slice])
            .collect();
        let report = crate::files::report(&crate::files::read_file(all.to_string()));
        let after = &report["services"][0]["portGroups"][0]["after"];
        assert_eq!(after["matrix"].as_array().unwrap().len(), rows);
        assert_eq!(after["loads"].as_array().unwrap().len(), zones);
    }
}
