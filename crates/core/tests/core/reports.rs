//! Rows, totals and full records, from the cache alone and with the source objects.

use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_files::{Objects, expand};
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::settings::Settings;
use zonewise_report::{
    Category, Depth, Filter, ObjectFault, Report, Reporter, ServiceReport, ServiceRow, Sort, Totals,
};

use crate::builders::{self, Build as _, MANAGED_BY, endpoint, node, slice};
use crate::decisions::annotate;
use crate::now;

fn example() -> Objects {
    Objects::read(&["../../examples/cluster.yaml".into()]).unwrap()
}

fn load(objects: &Objects) -> Arc<Cluster> {
    objects.load(StoreRules::default(), now()).cluster()
}

fn service<'a>(objects: &'a mut Objects, name: &str) -> &'a mut Value {
    let mut services = objects.services.iter_mut();
    services
        .find(|service| service["metadata"]["name"] == name)
        .unwrap()
}

fn record(objects: &Objects, name: &str) -> ServiceReport {
    let (cluster, settings) = (load(objects), Settings::default());
    let reporter = Reporter::new(&cluster, &settings, Depth::Remedies);
    reporter.records(&format!("shop/{name}")).remove(0)
}

#[track_caller]
fn assert_near(one: f64, other: f64) {
    assert!((one - other).abs() < 1e-6, "{one} is not {other}");
}

/// The matrix must give the in-zone share, and the loads must give the busiest endpoint.
pub fn assert_routing_adds_up(service: &ServiceReport) {
    for routing in service
        .port_groups
        .iter()
        .flat_map(|group| [&group.now, &group.after])
    {
        let flows = routing.matrix.iter().enumerate();
        let in_zone = flows.map(|(zone, flow)| flow.share * flow.to[zone]).sum();
        assert_near(in_zone, routing.quality.in_zone_share.unwrap_or(0.0));
        for flow in &routing.matrix {
            assert_near(flow.to.iter().sum::<f64>() + flow.elsewhere, 1.0);
        }
        let busiest = routing
            .loads
            .iter()
            .map(|group| group.load - 1.0)
            .reduce(f64::max);
        assert_near(
            busiest.unwrap_or(0.0),
            routing.quality.worst_overload.unwrap_or(0.0),
        );
    }
}

#[test]
fn the_cache_alone_gives_the_same_records_and_after_becomes_now() {
    let without_additions = |record: &ServiceReport| {
        let mut json = json!(record);
        json["notes"].take();
        for slice in json["slices"].as_array_mut().unwrap() {
            slice["patch"].take();
            // The cache has no name for a zone without capacity.
            for endpoint in slice["endpoints"].as_array_mut().unwrap() {
                let mut zones = record.zones.iter();
                if !record.ports_differ && !zones.any(|zone| endpoint["zone"] == *zone.name) {
                    endpoint["zone"].take();
                    endpoint["hints"] = endpoint["hints"].as_array().unwrap().len().into();
                }
            }
        }
        json
    };
    let files = ["../../examples", "tests/cases"].map(|folder| expand(folder.as_ref()).unwrap());
    for file in files.concat() {
        let mut objects = Objects::read(std::slice::from_ref(&file)).unwrap();
        let (cluster, settings, all) = (load(&objects), Settings::default(), Filter::default());
        let mut complete = Report::new(&cluster, &settings, &objects, &all).services;
        complete.retain(|service| !service.row.name.is_empty());
        let reporter = Reporter::new(&cluster, &settings, Depth::Remedies);
        let cached = reporter.full(&all, Sort::Name).services;
        objects.slices = complete
            .iter()
            .flat_map(|service| service.stored.clone())
            .collect();
        let later = Report::new(&load(&objects), &settings, &objects, &all).services;
        assert_eq!([cached.len(), later.len()], [complete.len(); 2]);
        for ((cached, complete), later) in cached.iter().zip(&complete).zip(later) {
            assert_eq!(without_additions(cached), without_additions(complete));
            assert!(reporter.rows(&cached.row.key()).contains(&cached.row));
            assert_routing_adds_up(cached);
            assert_eq!(
                (later.row.now, later.row.drifted),
                (cached.row.after, false)
            );
        }
    }
}

#[test]
fn the_matrix_and_the_loads_follow_the_hints() {
    let cart = record(&example(), "cart");
    let group = &cart.port_groups[0];
    let rows: Vec<_> = group.now.matrix.iter().map(|flow| &flow.to).collect();
    assert_eq!(
        json!(rows),
        json!([[1.0, 0.0, 0.0], [0.0, 1.0, 0.0], [0.5, 0.5, 0.0]])
    );
    assert_eq!(
        json!(group.now.loads[1]),
        json!({"zone": "zone-b", "hints": ["zone-b"], "load": 0.75, "count": 1})
    );
    let web = record(&example(), "web");
    let counts = web.port_groups[0].now.loads.iter().map(|group| group.count);
    assert_eq!(counts.collect::<Vec<_>>(), [4, 4, 4]);
}

#[test]
fn totals_weigh_by_ready_endpoints_and_count_both_address_types_once() {
    let (cluster, settings) = (load(&example()), Settings::default());
    let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
    let rows = ["shop/web", "shop/checkout", "shop/database"].map(|name| reporter.rows(name));
    let totals = Totals::of(rows.iter().flatten());
    assert_eq!(
        (totals.services, totals.problems, totals.drifted),
        (3, 2, 1)
    );
    // web has 12 endpoints of each address type, and checkout has 5.
    let [now, after] = [totals.now, totals.after].map(|it| it.in_zone_share.unwrap());
    assert_near(now, (12.0 / 3.0 + 5.0 * 0.35) / 17.0);
    assert_near(after, (10.0 + 5.0 * 0.35) / 17.0);
}

#[test]
fn the_flaw_of_a_row_survives_its_json() {
    let mut objects = small(&json!({}), &[("a", "a"), ("b", "b")]);
    objects.slices[0]["ports"] = json!([]);
    let row = record(&objects, "web").row;
    assert_eq!(row.fault, Some(ObjectFault::NoPortNumber));
    assert!(row.why.contains(ObjectFault::NoPortNumber.brief()));
    assert_eq!(
        serde_json::from_value::<ServiceRow>(json!(row)).unwrap(),
        row
    );
}

#[test]
fn an_opt_in_changes_neither_the_figures_now_nor_the_ceiling() {
    for (key, value) in [
        ("zonewise.dev/zone-weights", "zone-a=1,zone-b=1,zone-c=8"),
        ("zonewise.dev/callers", "cart"),
        ("zonewise.dev/overload-threshold", "0.6"),
    ] {
        let mut objects = example();
        let checkout = service(&mut objects, "checkout");
        checkout["metadata"]["annotations"] = json!({key: value});
        let before = record(&objects, "checkout");
        annotate(
            service(&mut objects, "checkout"),
            "zonewise.dev/heuristic",
            "Overlap",
        );
        let after = record(&objects, "checkout");
        let [before, after] = [before, after].map(|it| {
            json!([
                it.row.now,
                it.threshold,
                it.weights.source,
                it.weights.callers
            ])
        });
        assert_eq!(before, after, "{key}");
    }
}

#[test]
fn an_excluded_slice_does_not_change() {
    let (cluster, settings) = (load(&example()), Settings::default());
    let reporter = Reporter {
        excludes: &|_, _| true,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    };
    let api = reporter.rows("shop/api").remove(0);
    assert_eq!(
        (api.category, api.problem, api.drifted, api.after),
        (Category::Excluded, true, false, api.now)
    );
}

#[test]
fn a_label_change_reaches_the_filter_but_keeps_the_service_state() {
    let mut objects = example();
    let mut writer = objects.load(StoreRules::default(), now());
    let cluster = writer.cluster();
    let before = cluster.service("shop/web").unwrap();
    let filter = Filter {
        selector: Selector::parse("team=a").ok(),
        text: Some("P/W".into()),
        ..Filter::default()
    };
    assert!(!filter.selects(&cluster, "shop/web"));
    for name in ["web", "api"] {
        service(&mut objects, name)["metadata"]["labels"] = json!({"team": "a"});
    }
    objects.apply(&mut writer, now());
    assert!(filter.selects(&cluster, "shop/web") && !filter.selects(&cluster, "shop/api"));
    assert!(Arc::ptr_eq(&before, &cluster.service("shop/web").unwrap()));
    writer.remove_service("shop/web");
    assert!(!filter.selects(&cluster, "shop/web"));
}

/// Lets a shell parse `command`, and applies its arguments as kubectl would.
pub fn pasted(command: &str, mut objects: Objects) -> Objects {
    let script = format!("kubectl() {{ printf '%s\\n' \"$@\"; }}; {command}");
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let arguments: Vec<&str> = output.lines().collect();
    assert_eq!(
        arguments[..5],
        [
            "annotate",
            "--overwrite",
            "--field-manager=zonewise",
            "-n",
            "shop"
        ]
    );
    let service = service(&mut objects, arguments[5].strip_prefix("svc/").unwrap());
    apply_arguments(service, arguments[6..].iter().copied());
    objects
}

/// Applies `key=value` and `key-`, as `kubectl annotate` does.
pub fn apply_arguments<'a>(service: &mut Value, changes: impl Iterator<Item = &'a str>) {
    for change in changes {
        if let Some((key, value)) = change.split_once('=') {
            annotate(service, key, value);
        } else {
            let annotations = service["metadata"]["annotations"].as_object_mut().unwrap();
            annotations.remove(change.strip_suffix('-').unwrap());
        }
    }
}

/// Zones a, b and c with 8, 4 and 3 CPUs, and the Service `web`. Each endpoint has a zone and one letter for each hint.
fn small(annotations: &Value, endpoints: &[(&str, &str)]) -> Objects {
    let node = |(zone, cpu)| node(zone, zone, cpu);
    let endpoints = endpoints.iter().zip(1..).map(|((zone, hints), number)| {
        let endpoint = endpoint(format!("10.0.0.{number}"));
        endpoint.in_zone(zone).hinted(hints.chars())
    });
    let web = builders::service("web").annotations(annotations);
    Objects {
        namespaces: Vec::new(),
        nodes: [("a", 8), ("b", 4), ("c", 3)].map(node).into(),
        services: vec![web.distribution("PreferSameZone")],
        slices: vec![slice("web-1", "web", endpoints).by_controller()],
    }
}

#[test]
fn in_mode_off_a_service_with_only_ignored_slices_is_ineligible() {
    let settings = Settings {
        ignored_slice_managers: vec!["mesh".to_owned()],
        ..Settings::default()
    };
    let category = |managers: &[&str]| {
        let mut objects = small(&json!({"zonewise.dev/mode": "Off"}), &[]);
        objects.slices.clear();
        for (number, manager) in managers.iter().enumerate() {
            let endpoints = [endpoint(format!("10.0.0.{number}")).in_zone("a")];
            let slice = slice(format!("web-{number}"), "web", endpoints);
            objects.slices.push(slice.labelled(MANAGED_BY, *manager));
        }
        let cluster = load(&objects);
        let row = &Reporter::new(&cluster, &settings, Depth::Decisions).rows("shop/web")[0];
        assert_eq!(json!(row)["reason"], "ModeOff");
        row.category
    };
    assert_eq!(category(&["mesh"]), Category::Ineligible);
    assert_eq!(category(&["mesh", "mesh"]), Category::Ineligible);
    assert_eq!(category(&["mesh", "other"]), Category::SwitchedOff);
    assert_eq!(category(&["other", "mesh"]), Category::SwitchedOff);
    assert_eq!(category(&[]), Category::SwitchedOff);
}

#[test]
fn kubernetes_also_hints_a_zone_without_capacity() {
    let mut objects = small(&json!({}), &[("a", "b"), ("d", "a")]);
    let mut report = Report::new(
        &load(&objects),
        &Settings::default(),
        &objects,
        &Filter::default(),
    );
    let web = report.services.remove(0);
    assert_near(web.in_zone_share.unwrap(), 8.0 / 15.0);
    objects.slices = web.stored;
    assert_eq!(record(&objects, "web").row.now, web.row.after);
}

#[test]
fn an_invalid_threshold_keeps_the_weights() {
    let annotations =
        json!({"zonewise.dev/zone-weights": "a=1,b=1,c=8", "zonewise.dev/overload-threshold": "x"});
    let web = record(&small(&annotations, &[("c", "c")]), "web");
    assert_near(web.row.now.in_zone_share.unwrap(), 0.8);
}

#[test]
fn a_new_zone_of_an_uncounted_node_is_a_change() {
    let mut objects = small(&json!({}), &[]);
    objects.nodes[0]["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = "".into();
    let mut writer = objects.load(StoreRules::default(), now());
    let cluster = writer.cluster();
    cluster.changes().subscribe(Subscriber::Status, || ());
    let changed = ["a", "b"].map(|zone| {
        objects.nodes[0]["metadata"]["labels"]["topology.kubernetes.io/zone"] = zone.into();
        objects.apply(&mut writer, now());
        cluster.changes().take(Subscriber::Status).capacity
    });
    assert_eq!(changed, [false, true]);
}
