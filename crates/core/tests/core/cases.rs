//! Tests the `explain` report on the clusters in `tests/cases`, which are modeled on public issue reports.

use std::path::Path;

use zonewise_files::Objects;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::records::node::NodeRules;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::Settings;
use zonewise_report::{Filter, PortsReport, Report, ServiceReport};

use crate::decisions::annotate;
use crate::regions::TWICE;

struct Case {
    objects: Objects,
    settings: Settings,
    rules: StoreRules,
}

impl Case {
    fn read(name: &str) -> Self {
        let file = format!("tests/cases/{name}.yaml");
        Self {
            objects: Objects::read(&[file.into()]).expect("the case can be read"),
            settings: Settings::default(),
            rules: StoreRules::default(),
        }
    }

    fn with_own_ceilings(mut self) -> Self {
        self.settings.region_overload = TWICE;
        self
    }

    /// Annotates every Service with `heuristic`.
    fn with_heuristic(mut self, heuristic: Heuristic) -> Self {
        for service in &mut self.objects.services {
            annotate(
                service,
                "service.kubernetes.io/topology-mode",
                heuristic.annotation(),
            );
        }
        self
    }

    fn report(&self) -> Report {
        let cluster = self
            .objects
            .load(self.rules.clone(), crate::now())
            .cluster();
        Report::new(&cluster, &self.settings, &self.objects, &Filter::default())
    }

    /// The report for the only Service.
    fn service(&self) -> ServiceReport {
        let [service] =
            <[ServiceReport; 1]>::try_from(self.report().services).expect("one Service");
        service
    }
}

fn verdict(service: &ServiceReport) -> String {
    format!(
        "{} {}",
        service.row.decision.as_str(),
        service.row.reason.as_deref().unwrap_or_default()
    )
}

/// Converts a fraction to a rounded percentage.
fn rounded(part: Option<f64>) -> i64 {
    #[expect(clippy::cast_possible_truncation)]
    let percent = (part.expect("it is known") * 100.0).round() as i64;
    percent
}

#[test]
fn figures_are_per_port_if_ports_have_different_endpoints() {
    let case = Case::read("two-apps-overlap");
    let service = case.service();
    assert_eq!(verdict(&service), "Hints ");
    let figures = |ports: &PortsReport| {
        let figures = (rounded(ports.in_zone_share), rounded(ports.worst_overload));
        (ports.ports.clone(), ports.ready_endpoints, figures)
    };
    let figures: Vec<_> = service.ports.iter().map(figures).collect();
    let port = |name: &str| vec![name.to_owned()];
    assert_eq!(figures, [(port("a"), 3, (100, 0)), (port("b"), 2, (67, 0))]);
    assert_eq!(
        service.message,
        "Behind port a, 3 ready endpoints serve 3 zones in proportion to CPU; each serves its own zone; load is even. \
         Behind port b, 2 ready endpoints serve 3 zones in proportion to CPU; 2 serve several zones; load is even."
    );
    assert_eq!(
        (
            rounded(service.in_zone_share),
            rounded(service.worst_overload)
        ),
        (67, 0)
    );
    assert!(service.zones.is_empty(), "zone figures are per port");
    let modes: Vec<&str> = service.ports[1]
        .zones
        .iter()
        .map(|zone| &*zone.kube_proxy)
        .collect();
    assert_eq!(modes, ["PreferSameZone"; 3]);
}

#[test]
fn a_remedy_holds_behind_every_port() {
    let service = Case::read("two-apps-auto").service();
    assert_eq!(verdict(&service), "Strip InsufficientNumberOfEndpoints");
    assert_eq!(
        service.message,
        "2 ready endpoints behind port \"b\" for 3 zones, and each zone needs one of its own."
    );
    let behind = &service.remedies[0].behind;
    let [behind] = &behind[..] else {
        panic!("{behind:?}");
    };
    let zones: Vec<(&str, u32)> = behind
        .zones
        .iter()
        .map(|(zone, more)| (&**zone, *more))
        .collect();
    assert_eq!(
        (&behind.ports[..], &zones[..]),
        (&["b".to_owned()][..], &[("eu-1c", 1)][..])
    );
}

#[test]
fn the_remedy_for_a_missing_zone_fits_its_cause() {
    let mirrored = Case::read("mirrored-without-zone");
    for heuristic in Heuristic::ALL {
        let service = Case::read("mirrored-without-zone")
            .with_heuristic(heuristic)
            .service();
        let reason = if heuristic == Heuristic::Overlap {
            "Strip NoBetterThanNone"
        } else {
            "Strip NoZoneSpecified"
        };
        assert_eq!(verdict(&service), reason);
        assert!(service.message.contains("mirrored"), "{}", service.message);
        assert!(service.remedies.is_empty(), "{:?}", service.remedies);
    }
    assert_eq!(mirrored.objects.services.len(), 1);
    let mut unlabelled = Case::read("pod-on-unlabelled-node").with_heuristic(Heuristic::Auto);
    unlabelled.rules.nodes = NodeRules {
        selector: Selector::parse("topology.kubernetes.io/zone").ok(),
        ..NodeRules::default()
    };
    let service = unlabelled.service();
    assert_eq!(verdict(&service), "Strip NoZoneSpecified");
    assert!(
        service.message.contains("new-1")
            && service.message.contains("topology.kubernetes.io/zone"),
        "{}",
        service.message
    );
    let by_overlap = unlabelled.with_heuristic(Heuristic::Overlap).service();
    assert_eq!(verdict(&by_overlap), "Hints ");
}

#[test]
fn one_endpoint_without_a_zone_blocks_auto_but_not_overlap() {
    let auto = Case::read("one-endpoint-without-zone").service();
    assert_eq!(verdict(&auto), "Strip NoZoneSpecified");
    let manager = "endpointslice-mesh-controller.cilium.io";
    assert!(
        auto.message
            .contains(&format!("--ignored-slice-managers={manager}")),
        "{}",
        auto.message
    );
    assert!(auto.remedies.is_empty(), "{:?}", auto.remedies);
    let overlap = Case::read("one-endpoint-without-zone")
        .with_heuristic(Heuristic::Overlap)
        .service();
    assert_eq!(verdict(&overlap), "Hints ");
    let endpoints = || overlap.slices.iter().flat_map(|slice| &slice.endpoints);
    assert_eq!(
        (
            endpoints().count(),
            endpoints().filter(|e| e.hints.is_empty()).count()
        ),
        (13, 0)
    );
    assert!(
        overlap.notes[0].starts_with("Cilium ignores all hints"),
        "{:?}",
        overlap.notes
    );
    let mut ignoring = Case::read("one-endpoint-without-zone");
    ignoring.settings.ignored_slice_managers = vec![manager.to_owned()];
    let ignoring = ignoring.service();
    assert_eq!(
        (&*verdict(&ignoring), ignoring.row.ready_endpoints),
        ("Hints ", 12)
    );
    assert!(
        ignoring.notes[0]
            .starts_with("These figures are for data planes that do not read the 1 slice of"),
        "{:?}",
        ignoring.notes
    );
    assert_eq!(
        rounded(ignoring.row.now.in_zone_share),
        31,
        "kube-proxy reads all slices"
    );
}

#[test]
fn a_missing_service_name_label_is_reported() {
    let report = Case::read("slice-without-service-name").report();
    let orphan = &report.services[0];
    assert_eq!(verdict(orphan), "Untouched UnknownService");
    assert_eq!(
        orphan.message,
        "The slice has no label kubernetes.io/service-name, so it belongs to no Service."
    );
}

#[test]
fn cordoned_nodes_count_and_are_reported() {
    let report = Case::read("cordoned-zone").report();
    assert_eq!(
        report.capacity.notes,
        [
            "Cordoned nodes still count as capacity: n-a1, n-a2. To reserve no endpoints for eu-1a, annotate Services with \
          zonewise.dev/zone-weights: \"eu-1b=1,eu-1c=1\"."
        ]
    );
    let kept = report.services[0].zones.iter().map(|zone| zone.hinted);
    assert_eq!(kept.collect::<Vec<_>>(), [2, 2, 2]);
    let mut shifted = Case::read("cordoned-zone");
    annotate(
        &mut shifted.objects.services[0],
        "zonewise.dev/zone-weights",
        "eu-1b=1,eu-1c=1",
    );
    let shifted = shifted.service();
    let hinted: Vec<usize> = shifted.zones.iter().map(|zone| zone.hinted).collect();
    assert_eq!(
        (&*verdict(&shifted), &hinted[..]),
        ("Hints ", &[6, 3, 3][..])
    );
}

#[test]
fn an_endpoint_that_is_not_ready_keeps_a_hint() {
    let service = Case::read("unready-endpoint").service();
    let endpoints = || service.slices.iter().flat_map(|slice| &slice.endpoints);
    let named: Vec<&String> = endpoints()
        .filter(|e| e.ready)
        .flat_map(|e| &e.hints)
        .collect();
    let unready: Vec<_> = endpoints().filter(|e| !e.ready).collect();
    assert_eq!(unready.len(), 2);
    assert!(unready.iter().all(|endpoint| !endpoint.hints.is_empty()));
    let mut zones = unready.iter().flat_map(|endpoint| &endpoint.hints);
    assert!(zones.all(|zone| named.contains(&zone)));
}

#[test]
fn misspelt_annotations_and_zones_are_reported() {
    let mut case = Case::read("two-apps-overlap");
    let namespace = r#"{"kind": "Namespace", "metadata": {"name": "app",
        "annotations": {"zonewise.dev/zone-weight": "eu-1a=1"}}}"#;
    let added = case.objects.add_text(Path::new("test"), namespace);
    added.expect("it is a Namespace");
    annotate(&mut case.objects.services[0], "zonewise.dev/mod", "Off");
    for (slice, endpoint) in [(0, 0), (0, 1), (1, 0)] {
        let endpoint = &mut case.objects.slices[slice]["endpoints"][endpoint];
        endpoint["nodeName"].take();
        endpoint["zone"] = endpoint["zone"]
            .as_str()
            .expect("text")
            .replace("eu-1a", "EU1A")
            .into();
    }
    let [zone, misspelt, unknown] =
        <[String; 3]>::try_from(case.service().notes).expect("three notes");
    assert_eq!(
        zone,
        "The zone of endpoint 10.1.0.1 (and 1 more), \"EU1A\", differs from the Node zone eu-1a only in case or punctuation. \
         If they are the same zone, use the value of the Node label."
    );
    for value in ["Service lb1", "closest is zonewise.dev/mode"] {
        assert!(misspelt.contains(value), "{value} in {misspelt}");
    }
    assert_eq!(
        unknown,
        "Namespace app: unknown annotation zonewise.dev/zone-weight; the closest is zonewise.dev/zone-weights."
    );
}

#[test]
fn one_endpoint_per_zone_in_two_regions_serves_its_own_zone() {
    let service = Case::read("two-regions-small")
        .with_own_ceilings()
        .service();
    for endpoint in &service.slices[0].endpoints {
        assert_eq!(endpoint.hints, endpoint.zone.as_slice());
    }
    assert_eq!(rounded(service.in_zone_share), 100);
    assert_eq!(rounded(service.worst_overload), 0);
}

#[test]
fn a_zone_without_endpoints_is_served_from_its_own_region() {
    let service = Case::read("two-regions-large-cloud")
        .with_own_ceilings()
        .service();
    for endpoint in &service.slices[0].endpoints {
        match endpoint.zone.as_deref() {
            Some("eu-1a") => assert_eq!(endpoint.hints, ["eu-1a", "eu-1b"]),
            _ => assert_eq!(endpoint.hints, endpoint.zone.as_slice()),
        }
    }
    assert_eq!(rounded(service.in_zone_share), 56);
    assert_eq!(rounded(service.regional.map(|r| r.in_region_share)), 100);
}
