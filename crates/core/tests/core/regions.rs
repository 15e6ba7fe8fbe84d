//! Small clusters with several regions, one for each rule. Each region has its own ceiling, as with
//! `--region-overload=1`. `one_ceiling` tests the default.

mod one_ceiling;

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::heuristic::Heuristic::{Auto, Overlap, PreferZone};
use zonewise_hints::planner::regions::RegionLimit;
use zonewise_hints::settings::Settings;
use zonewise_report::{Filter, Report, ServiceReport};

use crate::builders::{self, Build as _, endpoint, node, slice, zoneless_node};
use crate::decisions::annotate;

const REGION: &str = "topology.kubernetes.io/region";

/// `--region-overload=1`.
pub const TWICE: RegionLimit = RegionLimit(Threshold::from_millionths(1_000_000));

pub fn own_ceilings() -> Settings {
    Settings {
        region_overload: TWICE,
        ..Settings::default()
    }
}

/// Zones of equal CPU, each with a number of endpoints. The first letter of a zone is its region.
pub fn cluster(heuristic: Heuristic, zones: &[(&str, usize)]) -> Objects {
    let pods = zones
        .iter()
        .flat_map(|(zone, count)| std::iter::repeat_n(zone, *count));
    let endpoint = |(i, zone)| endpoint(format!("10.0.{}.{}", i / 200, i % 200)).in_zone(zone);
    let endpoints: Vec<Value> = pods.enumerate().map(endpoint).collect();
    let slice = |(i, endpoints): (usize, &[Value])| {
        slice(format!("web-{i}"), "web", endpoints.to_vec()).with("/ports", json!([{"port": 80}]))
    };
    let node = |(zone, _): &(&str, usize)| node(zone, zone, 4).labelled(REGION, &zone[..1]);
    Objects {
        namespaces: Vec::new(),
        nodes: zones.iter().map(node).collect(),
        services: vec![builders::service("web").mode(heuristic.annotation())],
        slices: endpoints.chunks(500).enumerate().map(slice).collect(),
    }
}

fn report(objects: &Objects) -> Report {
    let cluster = objects.load(StoreRules::default(), crate::now()).cluster();
    Report::new(&cluster, &own_ceilings(), objects, &Filter::default())
}

pub fn service(objects: &Objects) -> ServiceReport {
    report(objects).services.remove(0)
}

/// The hints of each endpoint, or the reason why there are none.
pub fn result(objects: &Objects) -> String {
    let service = service(objects);
    let hints: Vec<String> = service.slices[0]
        .endpoints
        .iter()
        .map(|e| e.hints.join("+"))
        .collect();
    service
        .row
        .reason
        .as_deref()
        .map_or(hints.join(" "), str::to_owned)
}

#[test]
fn a_region_without_a_plan_is_spread_by_overlap_and_stripped_by_the_others() {
    let with = |heuristic| cluster(heuristic, &[("a1", 2), ("a2", 1), ("b1", 1)]);
    assert_eq!(result(&with(Overlap)), "a1+a2 a1+a2 a1+a2 b1");
    assert_eq!(result(&with(PreferZone)), "OwnZonesOverloaded");
    assert_eq!(result(&with(Auto)), "MinAllocationExceedsOverloadThreshold");
    assert!(
        service(&with(Auto))
            .message
            .starts_with("Region a: 3 ready endpoints over 2 zones")
    );
}

#[test]
fn a_zone_without_endpoints_is_named_by_its_region() {
    let with = |heuristic| cluster(heuristic, &[("a1", 1), ("a2", 1), ("a3", 0), ("b1", 1)]);
    assert_eq!(result(&with(Overlap)), "a1+a3 a2+a3 b1");
    assert_eq!(result(&with(PreferZone)), "ZoneWithoutEndpoints");
}

#[test]
fn a_region_without_endpoints_is_not_named_and_counts_toward_the_ceiling() {
    // Local traffic alone would load a2 25% above the average.
    let objects = cluster(PreferZone, &[("a1", 3), ("a2", 2), ("b1", 0)]);
    assert_eq!(result(&objects), "a1 a1 a1 a2 a2");
    let message = service(&objects).message;
    assert!(message.ends_with("17% above the average within a region. Average load relative to the cluster: a 100%, b has no ready endpoint."), "{message}");
    let message = service(&cluster(PreferZone, &[("a1", 2), ("a2", 1), ("b1", 0)])).message;
    assert!(
        message.contains("33.4%") && message.contains("20%"),
        "{message}"
    );
}

#[test]
fn a_region_without_weight_names_its_own_zones() {
    let mut objects = cluster(Auto, &[("a1", 2), ("b1", 1), ("b2", 1)]);
    annotate(
        &mut objects.services[0],
        "zonewise.dev/zone-weights",
        "a1=1",
    );
    assert_eq!(result(&objects), "a1 a1 b1 b2");
}

#[test]
fn a_spread_also_holds_for_zones_and_regions_without_weight() {
    let mut objects = cluster(Overlap, &[("a1", 1), ("a2", 1), ("b1", 1), ("b2", 1)]);
    let service = &mut objects.services[0];
    annotate(service, "zonewise.dev/zone-weights", "a1=1");
    annotate(service, "zonewise.dev/spread", "100%");
    assert_eq!(result(&objects), "a1+a2 a1+a2 b1+b2 b1+b2");
}

#[test]
fn hints_that_route_like_none_are_not_written() {
    for heuristic in Heuristic::ALL {
        assert_eq!(
            result(&cluster(heuristic, &[("a1", 2), ("b1", 0)])),
            "NoBetterThanNone"
        );
    }
}

/// Two regions with one endpoint each, and a second slice.
fn with_sibling(heuristic: Heuristic, port: &str, endpoints: Value) -> Objects {
    let mut objects = cluster(heuristic, &[("a1", 1), ("b1", 1)]);
    let mut sibling = objects.slices[0].clone();
    sibling["metadata"]["name"] = "web-1".into();
    sibling["ports"][0]["name"] = port.into();
    sibling["endpoints"] = endpoints;
    objects.slices.push(sibling);
    objects
}

#[test]
fn a_port_without_ready_endpoints_does_not_strip_the_service() {
    for heuristic in Heuristic::ALL {
        assert_eq!(result(&with_sibling(heuristic, "grpc", json!([]))), "a1 b1");
    }
}

#[test]
fn an_address_that_kube_proxy_may_use_in_two_regions_strips_the_service() {
    let with = |port, terminating: bool| {
        let duplicate = endpoint("10.0.0.0").in_zone("b1").terminating(terminating);
        with_sibling(Auto, port, json!([duplicate]))
    };
    assert_eq!(result(&with("", true)), "a1 b1");
    assert_eq!(result(&with("grpc", true)), "DuplicatesDisagree");
    let message = service(&with("", false)).message;
    assert!(
        message.contains("10.0.0.0 is in different regions"),
        "{message}"
    );
}

#[test]
fn slices_do_not_wait_for_each_other_on_a_port_without_ready_endpoints() {
    let starting = endpoint("10.0.1.1").in_zone("a1").ready(false);
    let mut objects = with_sibling(Auto, "grpc", json!([starting]));
    let mut empty = objects.slices[1].clone();
    empty["metadata"]["name"] = "web-2".into();
    empty["endpoints"] = json!([]);
    objects.slices.push(empty);
    assert_eq!(result(&objects), "a1 b1");
}

#[test]
fn a_duplicate_behind_two_ports_does_not_make_hints_flap() {
    let mut objects = cluster(Overlap, &[("a1", 4), ("a2", 1), ("a3", 1), ("b1", 0)]);
    annotate(
        &mut objects.services[0],
        "zonewise.dev/zone-weights",
        "a1=59,a2=82",
    );
    let mut all = objects.slices.remove(0);
    for (pod, zone) in ["a2", "a2", "a1", "a1", "a2", "a2"].iter().enumerate() {
        all["endpoints"][pod]["hints"] = json!({"forZones": [{"name": zone}]});
    }
    let slices = [
        ("grpc", &[0, 3][..]),
        ("http", &[1, 2, 4, 5]),
        ("http", &[3, 4]),
    ];
    for (i, (port, pods)) in slices.iter().enumerate() {
        let mut slice = all.clone();
        slice["metadata"]["name"] = format!("web-{i}").into();
        slice["ports"][0]["name"] = json!(port);
        slice["endpoints"] = pods
            .iter()
            .map(|&pod| all["endpoints"][pod].clone())
            .collect();
        objects.slices.push(slice);
    }
    for _ in 0..2 {
        objects.slices = service(&objects).stored;
    }
    let next = service(&objects);
    assert_eq!(next.stored, objects.slices);
    // Both endpoints behind grpc are in one zone, so hints gain nothing there.
    let is_hinted = |slice: &Value| slice["endpoints"][0]["hints"].is_object();
    let hinted: Vec<bool> = next.stored.iter().map(is_hinted).collect();
    assert_eq!(hinted, [false, true, true]);
}

#[test]
fn the_limit_of_eight_zones_applies_to_each_region() {
    let with = |count: usize| {
        let names: Vec<String> = (0..count).map(|i| format!("a{i}")).collect();
        let mut zones: Vec<_> = names
            .iter()
            .map(|name| (&**name, usize::from(name == "a0")))
            .collect();
        zones.push(("b1", 1));
        result(&cluster(Overlap, &zones))
    };
    assert_eq!(with(8), "a0+a1+a2+a3+a4+a5+a6+a7 b1");
    assert_eq!(with(9), "TooManyZones");
}

#[test]
fn a_region_too_large_for_the_overlap_search_is_hinted() {
    let service = service(&cluster(Overlap, &[("a1", 1100), ("a2", 0), ("b1", 400)]));
    let hinted: Vec<usize> = service.zones.iter().map(|zone| zone.hinted).collect();
    assert_eq!(
        (
            service.row.decision.as_str(),
            hinted[0] + hinted[1],
            hinted[2]
        ),
        ("Hints", 1100, 400)
    );
}

#[test]
fn an_overloaded_region_names_the_endpoints_that_it_lacks() {
    let with = |pods| service(&cluster(Overlap, &[("a1", pods), ("b1", 9)]));
    assert_eq!(
        with(1).message,
        "Region a has 50% of the traffic but 1 of 10 ready endpoints, so its load would be 400% above the cluster's \
         average, and --region-overload allows 100%; it needs at least 2 more ready endpoints."
    );
    assert_eq!(
        json!(with(1).remedies),
        json!([{"kind": "Endpoints", "endpoints": 2, "zones": {"a1": 2}, "inZoneShare": 1.0, "worstOverload": 0.0}])
    );
    assert_eq!(with(2).row.reason.as_deref(), Some("RegionOverloaded"));
    assert_eq!(with(3).row.decision.as_str(), "Hints");
    assert_eq!(
        json!(with(3))["regions"][0],
        json!({"name": "a", "share": 0.5, "endpoints": 3, "averageLoad": 2.0})
    );
}

#[test]
fn an_endpoint_outside_the_counted_zones_has_the_region_of_its_node() {
    let with = |zone: Option<&str>, node_name: Option<&str>| {
        let mut objects = cluster(Overlap, &[("a1", 2), ("b1", 1)]);
        let edge = zoneless_node("edge", 4).labelled("node-role.kubernetes.io/control-plane", "");
        objects.nodes.push(edge.labelled(REGION, "b"));
        objects.slices[0]["endpoints"][0] = endpoint("10.0.0.0")
            .with("/zone", zone)
            .with("/nodeName", node_name);
        result(&objects)
    };
    for zone in [None, Some("unknown")] {
        assert_eq!(with(zone, Some("edge")), "b1 a1 b1");
        assert_eq!(with(zone, None), "NoZoneSpecified");
    }
}

#[test]
fn explain_names_a_zone_whose_nodes_differ_in_region() {
    let mut objects = cluster(Overlap, &[("a1", 1), ("b1", 1)]);
    objects
        .nodes
        .push(node("stray", "a1", 4).labelled(REGION, "b"));
    let notes = report(&objects).capacity.notes;
    assert!(notes[0].contains("most of its CPU: a1 (a)."), "{notes:?}");
}

#[test]
fn a_lost_region_label_counts_until_the_grace_period_ends() {
    let objects = cluster(Overlap, &[("a1", 1), ("a2", 1)]);
    let mut writer = objects.load(StoreRules::default(), crate::now());
    let unlabelled = serde::Deserialize::deserialize(&node("a2", "a2", 4)).expect("a Node");
    writer.apply_node(&unlabelled, crate::now());
    let end = writer
        .update_capacity(crate::now())
        .expect("a grace period");
    assert_eq!(writer.cluster().capacity().regions(), None);
    writer.update_capacity(end);
    assert!(writer.cluster().capacity().regions().is_some());
}

#[test]
fn the_example_has_exactly_even_load_in_each_region() {
    let objects =
        Objects::read(&["../../examples/callers-and-regions.yaml".into()]).expect("the example");
    let zones = service(&objects).zones.into_iter();
    let loads: Vec<_> = zones.map(|zone| (zone.hinted, zone.overload)).collect();
    assert_eq!(loads, [2, 3, 1].map(|hinted| (hinted, Some(0.0))));
}

#[test]
fn a_duplicate_in_a_region_without_traffic_gets_its_hint_in_both_slices() {
    let mut objects = cluster(Overlap, &[("a1", 1), ("b1", 1)]);
    annotate(
        &mut objects.services[0],
        "zonewise.dev/zone-weights",
        "a1=1",
    );
    let mut second = objects.slices[0].clone();
    second["metadata"]["name"] = "web-1".into();
    second["endpoints"].as_array_mut().unwrap().remove(0);
    objects.slices.push(second);
    assert_eq!(result(&objects), "a1 b1");
    assert_eq!(
        service(&objects).slices[1].endpoints[0].hints.join("+"),
        "b1"
    );
}
