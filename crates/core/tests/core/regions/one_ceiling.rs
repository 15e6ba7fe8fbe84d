//! By default, a Service keeps its ceiling across regions.

use super::*;

fn decided(objects: &Objects) -> ServiceReport {
    let cluster = objects.load(StoreRules::default(), crate::now()).cluster();
    let mut report = Report::new(&cluster, &Settings::default(), objects, &Filter::default());
    report.services.remove(0)
}

/// How many endpoints serve a zone of another region.
fn lent_across_regions(service: &ServiceReport) -> usize {
    let endpoints = service.slices[0].endpoints.iter();
    let lent = endpoints.filter(|endpoint| {
        let region = &endpoint.zone.as_deref().unwrap()[..1];
        endpoint.hints.iter().any(|zone| !zone.starts_with(region))
    });
    lent.count()
}

#[test]
fn a_region_with_too_few_endpoints_borrows_from_another() {
    for heuristic in [Auto, Overlap] {
        let service = decided(&cluster(heuristic, &[("a1", 5), ("a2", 5), ("b1", 2)]));
        assert_eq!(service.row.decision.as_str(), "Hints");
        assert!(lent_across_regions(&service) > 0);
        assert!(service.worst_overload.unwrap() < 0.2 + 1e-9);
        assert!(service.message.contains("regions share their endpoints"));
    }
}

#[test]
fn regions_return_only_with_a_margin() {
    // The first endpoints are in region b, and the first of them may be lent to region a.
    let lent = |a: usize, b: usize, was_lent: bool| {
        let mut objects = cluster(Auto, &[("b1", b), ("a1", a)]);
        let endpoints = objects.slices[0]["endpoints"].as_array_mut().unwrap();
        for endpoint in endpoints.iter_mut() {
            endpoint["hints"] = json!({"forZones": [{"name": endpoint["zone"]}]});
        }
        if was_lent {
            endpoints[0]["hints"]["forZones"][0]["name"] = "a1".into();
        }
        lent_across_regions(&decided(&objects))
    };
    assert_eq!(lent(4, 6, false), 1);
    assert_eq!(lent(6, 8, false), 0);
    assert_eq!(lent(6, 8, true), 1);
    assert_eq!(lent(7, 8, true), 0);
}

#[test]
fn a_region_above_the_average_has_less_room_for_its_zones() {
    // Region a is 14 % above the average. Own zones would put a2 17 % above that, and so at 33 %.
    let zones = [("a1", 4), ("a2", 3), ("b1", 4), ("b2", 5)];
    let with = |heuristic| cluster(heuristic, &zones);
    assert_eq!(service(&with(PreferZone)).row.reason.as_deref(), None);
    let refused = decided(&with(PreferZone));
    assert_eq!(refused.row.reason.as_deref(), Some("RegionOverloaded"));

    let shared = decided(&with(Overlap));
    assert_eq!(lent_across_regions(&shared), 0);
    let region = 0.5 * 16.0 / 7.0;
    for zone in &shared.zones[..2] {
        assert!(region * (1.0 + zone.overload.unwrap()) < 1.2 + 1e-9);
    }
}

#[test]
fn only_the_widest_fixed_spread_joins_regions_that_have_enough_endpoints() {
    for (spread, lent) in [("90%", 0), ("100%", 4)] {
        let mut objects = cluster(Overlap, &[("a1", 1), ("a2", 1), ("b1", 1), ("b2", 1)]);
        annotate(&mut objects.services[0], "zonewise.dev/spread", spread);
        assert_eq!(lent_across_regions(&decided(&objects)), lent);
    }
}
