//! What zonewise saves against Kubernetes' own hints, for a Service that moves 3 MB/s.

use serde_json::json;
use zonewise_files::Objects;
use zonewise_report::{Price, Savings, kubernetes_in_zone};

use super::{MODE, PODS, assert_has, cluster, decided, of_web, with_reporter};
use crate::decisions::annotate;

const HEURISTIC: &str = "zonewise.dev/heuristic";
const LOPSIDED: [&str; 6] = ["a1", "a2", "a3", "a4", "b1", "c1"];

fn web(pods: &[&str], annotations: &[(&str, &str)]) -> Objects {
    let mut objects = cluster(&[("web", pods)]);
    objects.slices[0]["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] =
        "endpointslice-controller.k8s.io".into();
    for (key, value) in annotations {
        annotate(&mut objects.services[0], key, value);
    }
    objects
}

#[track_caller]
fn assert_saved(objects: &Objects, by_all_hints: f64, by_zonewise: f64) {
    let rates = of_web(3.0, &[]);
    let saved = with_reporter(objects, Some((&rates, Price::default())), |it| {
        let rows = it.rows("shop/web");
        let own = kubernetes_in_zone(it.cluster, it.settings, "shop/web");
        let cost = rows[0].traffic.as_ref().unwrap().monthly_cost;
        let savings = Savings::of(rows.iter().map(|row| (row, own)));
        json!([
            cost.without_hints.unwrap() - cost.now.unwrap(),
            savings.monthly_saved_by_zonewise
        ])
    });
    assert_has(&saved, &json!([by_all_hints, by_zonewise]));
}

#[test]
fn hints_that_kubernetes_would_not_set_count_in_full() {
    assert_saved(
        &decided(web(&PODS, &[(HEURISTIC, "Overlap")])),
        105.12,
        105.12,
    );
    // Kubernetes' Auto needs two of four pods for each zone.
    let objects = decided(web(
        &["a1", "a2", "b1", "c1"],
        &[(MODE, "Auto"), (HEURISTIC, "Overlap")],
    ));
    let rows = super::report(&objects, &of_web(3.0, &[]))
        .totals
        .traffic
        .unwrap();
    let saved = rows.monthly_saved.unwrap();
    assert!(saved > 1.0);
    assert_saved(&objects, saved, saved);
}

#[test]
fn hints_that_kubernetes_would_set_too_count_for_nothing() {
    assert_saved(&decided(web(&PODS, &[(MODE, "Auto")])), 105.12, 0.0);
    // Both lend a pod of a to b and one to c, so a third of the traffic crosses zones.
    assert_saved(&decided(web(&LOPSIDED, &[(MODE, "Auto")])), 52.56, 0.0);
    let mut left_alone = decided(web(&PODS, &[(MODE, "Auto")]));
    left_alone.services[0]["metadata"]["annotations"] = json!({});
    left_alone.services[0]["spec"]["trafficDistribution"] = "PreferSameZone".into();
    assert_saved(&left_alone, 105.12, 0.0);
}

#[test]
fn hints_that_are_not_written_yet_count_for_nothing() {
    assert_saved(&web(&PODS, &[(MODE, "Auto")]), 0.0, 0.0);
}

#[test]
fn a_ceiling_costs_money_against_prefer_same_zone() {
    let mut objects = web(&LOPSIDED, &[(HEURISTIC, "Overlap")]);
    objects.services[0]["spec"]["trafficDistribution"] = "PreferSameZone".into();
    assert_saved(&decided(objects), 52.56, -52.56);
}
