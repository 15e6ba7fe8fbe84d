//! The trade-off that `explain` shows for one Service.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::sample::select;
use zonewise_files::Objects;
use zonewise_hints::settings::Settings;
use zonewise_report::{Depth, Reporter, ServiceReport, TradeOffReport};

use super::cluster::{CLEAR_DUPS, small_worlds};
use super::remedies::settle;
use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::decisions::annotate;
use crate::for_all::{for_all, is_often};
use crate::now;

/// The reports for `shop/web`.
fn reports(objects: &Objects) -> Vec<ServiceReport> {
    let cluster = objects
        .load(super::remedies::without_doubts(), now())
        .cluster();
    Reporter::new(&cluster, &Settings::default(), Depth::TradeOffs).records("shop/web")
}

#[test]
fn a_large_service_tries_nearby_thresholds_first() {
    let mut objects = Objects::default();
    objects
        .services
        .push(service("web").mode("zonewise.dev/Overlap"));
    let mut endpoints = Vec::new();
    for (zone, count) in [
        ("a", 34),
        ("b", 24),
        ("c", 17),
        ("d", 13),
        ("e", 8),
        ("f", 5),
    ] {
        objects.nodes.push(node(zone, zone, 4));
        let network = format!("10.0.{}", endpoints.len());
        endpoints
            .extend((0..count).map(|host| endpoint(format!("{network}.{host}")).in_zone(zone)));
    }
    objects.slices.push(slice("web-1", "web", endpoints));
    let points = &reports(&objects)[0].trade_offs;
    let is_near = |point: &TradeOffReport| (0.201..0.31).contains(&point.threshold);
    assert!(points.iter().any(is_near), "{points:#?}");
}

#[test]
fn the_in_zone_share_grows_with_the_threshold_and_the_current_point_is_marked() {
    let modes = vec!["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
    let cases = (small_worlds(CLEAR_DUPS), select(modes), any::<bool>());
    let marked: Cell<u32> = Cell::default();
    for_all(1000, cases, |(world, mode, settled)| {
        let mut objects: Objects = world.objects();
        annotate(
            &mut objects.services[0],
            "service.kubernetes.io/topology-mode",
            mode,
        );
        let objects = if settled { settle(objects) } else { objects };
        for service in reports(&objects) {
            let points = &service.trade_offs;
            prop_assert!(points.len() <= 12, "{:?}", points);
            let others: Vec<_> = points.iter().filter(|point| !point.current).collect();
            for pair in others.windows(2) {
                prop_assert!(pair[0].threshold < pair[1].threshold, "{:?}", points);
                prop_assert!(
                    pair[0].in_zone_share < pair[1].in_zone_share,
                    "{:?}",
                    points
                );
            }
            for point in points {
                let within = point.worst_overload < point.threshold + 1e-9;
                prop_assert!(within, "{:?} of {:?}", point, points);
            }
            let current: Vec<_> = points.iter().filter(|point| point.current).collect();
            let is_hinted = service.row.reason.is_none() && service.row.ready_endpoints > 0;
            prop_assert_eq!(current.len(), usize::from(is_hinted));
            for point in current {
                marked.set(marked.get() + 1);
                prop_assert_eq!(Some(point.in_zone_share), service.in_zone_share);
                prop_assert_eq!(Some(point.worst_overload), service.worst_overload);
                prop_assert!(point.threshold <= service.threshold);
            }
        }
        Ok(())
    });
    assert!(is_often(marked.get(), 300), "{}", marked.get());
}
