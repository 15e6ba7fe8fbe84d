//! With `topology-mode: Auto`, hints name every zone with capacity. A zone's first letter is its region.

use zonewise_files::Objects;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::heuristic::Heuristic::{Auto, Overlap, PreferZone};

use crate::builders;
use crate::decisions::annotate;
use crate::regions::{cluster, result, service};

const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";

fn with_auto(heuristic: Heuristic, zones: &[(&str, usize)], weights: &str) -> Objects {
    let mut objects = cluster(Auto, zones);
    annotate(
        &mut objects.services[0],
        "zonewise.dev/heuristic",
        heuristic.as_str(),
    );
    if !weights.is_empty() {
        annotate(
            &mut objects.services[0],
            "zonewise.dev/zone-weights",
            weights,
        );
    }
    objects
}

fn store(objects: &mut Objects, hints: &str) {
    let endpoints = objects.slices[0]["endpoints"].as_array_mut().unwrap();
    for (endpoint, zones) in endpoints.iter_mut().zip(hints.split(' ')) {
        endpoint["hints"] = builders::hints(zones.split('+'));
    }
}

#[test]
fn a_zone_without_weight_is_named_by_all_endpoints_and_the_figures_stay() {
    let objects = Objects::read(&["tests/cases/zone-that-no-hint-names.yaml".into()]).unwrap();
    let (a, b) = ("zone-a+zone-c", "zone-b+zone-c");
    assert_eq!(result(&objects), [a, a, b, b, a, b].join(" "));
    let service = service(&objects);
    assert_eq!(service.worst_overload, Some(0.0));
    assert!((service.in_zone_share.unwrap() - 2.0 / 3.0).abs() < 1e-9);
}

#[test]
fn a_zone_that_uses_all_endpoints_is_named_by_all_only_with_a_mode_that_proxies_read() {
    let zones = [("a1", 2), ("a2", 2), ("a3", 0)];
    assert_eq!(
        result(&with_auto(PreferZone, &zones, "")),
        "a1+a3 a1+a3 a2+a3 a2+a3"
    );
    assert_eq!(result(&cluster(PreferZone, &zones)), "a1 a1 a2 a2");
    let zones = [("a1", 1), ("a2", 1), ("a3", 0)];
    assert_eq!(result(&with_auto(Overlap, &zones, "")), "a1+a3 a2+a3");
    assert_eq!(result(&cluster(Overlap, &zones)), "a1+a3 a2+a3");
    let mut objects = with_auto(Overlap, &zones, "");
    objects.services[0]["metadata"]["annotations"][TOPOLOGY_MODE].take();
    assert_eq!(result(&objects), "a1 a2");
}

#[test]
fn the_mode_overlap_keeps_hints_that_cannot_name_every_zone() {
    let names: Vec<String> = (0..10).map(|number| format!("a{number}")).collect();
    let mut zones: Vec<_> = names.iter().map(|name| (&**name, 0)).collect();
    zones[0].1 = 1;
    zones[1].1 = 1;
    let mut objects = with_auto(Overlap, &zones, "a0=1,a1=1");
    assert_eq!(result(&objects), "ZoneNotNamed");
    annotate(
        &mut objects.services[0],
        TOPOLOGY_MODE,
        Overlap.annotation(),
    );
    assert_eq!(result(&objects), "a0 a1");
}

#[test]
fn a_zone_is_named_by_its_region_or_by_all_if_that_has_no_endpoints() {
    let zones = [("a1", 1), ("a2", 1), ("a3", 0), ("b1", 1), ("c1", 0)];
    let named = "a1+a3+c1 a2+a3+c1 b1+c1";
    assert_eq!(result(&with_auto(Auto, &zones, "a1=1,a2=1,b1=1")), named);
    assert_eq!(
        result(&with_auto(Auto, &zones, "a1=1,a2=1,b1=1,c1=1")),
        named
    );
}

#[test]
fn a_region_without_traffic_keeps_its_own_zones() {
    let zones = [("a1", 1), ("a2", 1), ("b1", 1), ("b2", 1), ("b3", 0)];
    assert_eq!(
        result(&with_auto(Auto, &zones, "a1=1,a2=1")),
        "a1 a2 b1+b3 b2+b3"
    );
}

#[test]
fn a_zone_without_capacity_is_not_named() {
    let mut objects = with_auto(Auto, &[("a1", 1), ("a2", 1), ("a3", 0)], "");
    objects.nodes[2]["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = "".into();
    assert_eq!(result(&objects), "a1 a2");
}

#[test]
fn stored_hints_stay_and_a_new_endpoint_names_the_zone_too() {
    let mut objects = with_auto(Auto, &[("a1", 2), ("a2", 2), ("a3", 2)], "a1=1,a2=1");
    let stored = "a1+a3 a1+a3 a2+a3 a2+a3 a2+a3 a1+a3";
    store(&mut objects, stored);
    assert_eq!(result(&objects), stored);
    let mut objects = with_auto(Overlap, &[("a1", 5), ("a2", 6), ("a3", 0)], "");
    let stored = [["a1+a3"; 5], ["a2+a3"; 5]].concat().join(" ");
    store(&mut objects, &stored);
    assert_eq!(result(&objects), stored + " a2+a3");
}

#[test]
fn slices_with_a_zone_without_endpoints_come_to_rest() {
    let mut objects = with_auto(
        Overlap,
        &[("a1", 2), ("a2", 0), ("a3", 2), ("a4", 1)],
        "a1=5,a2=4,a3=4",
    );
    let whole = objects.slices.remove(0);
    for (number, members) in [&[0, 4][..], &[1, 2], &[3]].into_iter().enumerate() {
        let mut slice = whole.clone();
        slice["metadata"]["name"] = format!("web-{number}").into();
        slice["endpoints"] = members
            .iter()
            .map(|&it| whole["endpoints"][it].clone())
            .collect();
        objects.slices.push(slice);
    }
    objects.slices = service(&objects).stored;
    let settled = service(&objects);
    assert_eq!(
        (settled.row.decision.as_str(), settled.row.drifted),
        ("Hints", false)
    );
    assert!(settled.zones.iter().all(|zone| zone.hinted > 0));
}

#[test]
fn hints_that_would_need_nine_zones_are_stripped_until_auto_is_removed() {
    let names: Vec<String> = (0..10).map(|number| format!("a{number}")).collect();
    let zones: Vec<_> = (0..)
        .zip(&names)
        .map(|(number, name)| (&**name, usize::from(number < 2)))
        .collect();
    assert!(
        result(&with_auto(Auto, &zones[..9], "a0=1,a1=1"))
            .starts_with("a0+a2+a3+a4+a5+a6+a7+a8 a1+")
    );
    let mut objects = with_auto(Auto, &zones, "a0=1,a1=1");
    assert_eq!(result(&objects), "ZoneNotNamed");
    objects.services[0]["metadata"]["annotations"]
        .as_object_mut()
        .unwrap()
        .remove(TOPOLOGY_MODE);
    assert_eq!(result(&objects), "a0 a1");
}
