//! Overlap is recommended for every Service, so no other heuristic may do better.

use std::cell::Cell;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_report::{Category, Depth, Reporter, ServiceRow};

use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::for_all::{for_all, is_often};
use crate::now;

#[derive(Debug, Clone)]
struct Case {
    /// The CPUs and the pods of each zone.
    zones: Vec<(u32, usize)>,
    /// The first so many zones form a region of their own.
    first_region: usize,
    /// Whether the Service says `topology-mode: Auto`, so that its hints must name every zone.
    names_every_zone: bool,
}

fn cases() -> impl Strategy<Value = Case> {
    // Own-zone hints are even only if the zones with pods are alike, so most cases draw from few values.
    let cpus = select(vec![vec![4], vec![4, 4, 4, 5], vec![2, 4, 8]]);
    let pods = prop_oneof![
        20 => select(vec![vec![0, 1], vec![0, 0, 0, 1], vec![0, 2, 2], vec![0, 1, 2, 3], vec![3, 4], vec![0, 0, 9]]),
        1 => Just(vec![0, 150, 160, 170]),
    ];
    let zones =
        (cpus, pods).prop_flat_map(|(cpus, pods)| vec((select(cpus), select(pods)), 2..=16));
    let first_region = prop_oneof![3 => Just(0), 1 => 1..=3_usize];
    (zones, first_region, any::<bool>()).prop_map(|(zones, first_region, names_every_zone)| Case {
        zones,
        first_region,
        names_every_zone,
    })
}

/// The decision for slices that have no hints yet.
fn fresh_plan(case: &Case, heuristic: &str) -> ServiceRow {
    let mut objects = Objects::default();
    let mut endpoints = Vec::new();
    for (number, &(cpus, pods)) in case.zones.iter().enumerate() {
        let zone = format!("z{number:02}");
        let region = if number < case.first_region {
            "r1"
        } else {
            "r2"
        };
        let node = node(&zone, &zone, cpus).labelled("topology.kubernetes.io/region", region);
        objects.nodes.push(node);
        endpoints
            .extend((0..pods).map(|pod| endpoint(format!("10.0.{number}.{pod}")).in_zone(&zone)));
    }
    for (number, part) in endpoints.chunks(100).enumerate() {
        objects
            .slices
            .push(slice(format!("web-{number}"), "web", part.to_vec()));
    }
    let mut web = service("web").annotated("zonewise.dev/heuristic", heuristic);
    if case.names_every_zone {
        web = web.mode("Auto");
    }
    objects.services.push(web);

    let cluster = objects.load(StoreRules::default(), now()).cluster();
    let settings = Settings::default();
    let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
    reporter.rows("shop/web").remove(0)
}

#[test]
fn a_fresh_plan_of_overlap_keeps_as_much_in_zone_as_any_other_heuristic() {
    let only_own_zones: Cell<u32> = Cell::default();
    for_all(4000, cases(), |case| {
        let [overlap, auto, own] =
            ["Overlap", "Auto", "PreferZone"].map(|it| fresh_plan(&case, it));
        let in_zone = |row: &ServiceRow| row.after.in_zone_share.unwrap_or_default();
        for rival in [&auto, &own] {
            prop_assert!(
                in_zone(&overlap) > in_zone(rival) - 1e-9,
                "{:?} against {:?}",
                overlap,
                rival
            );
        }
        prop_assert!(overlap.after.worst_overload.unwrap_or_default() < 0.2 + 1e-9);
        prop_assert!(!overlap.why.contains("do not settle"), "{:?}", overlap);

        if case.zones.len() > 8
            && own.category == Category::Hinted
            && in_zone(&own) > in_zone(&auto) + 1e-9
        {
            only_own_zones.set(only_own_zones.get() + 1);
        }
        Ok(())
    });
    assert!(is_often(only_own_zones.get(), 200), "{only_own_zones:?}");
}
