//! The totals follow from the rows that a list shows.

use serde_json::Value;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::{Mode, Settings};
use zonewise_report::{Category, Depth, Filter, Reporter, Sort};

use super::placement::cluster;
use super::{figures, report, web};
use crate::properties::remedies::settle;

fn example() -> Objects {
    Objects::read(&["../../examples/cluster.yaml".into()]).unwrap()
}

#[test]
fn possible_is_now_plus_the_moves_and_the_other_decisions() {
    let all = report(&example());
    let rows = all.services.iter().map(|service| &service.row);
    let counted = rows.filter(|row| row.after.in_zone_share.is_some());
    let mut endpoints = 0.0;
    let mut rise = 0.0;
    let mut moved = Vec::new();
    for row in counted.filter(|row| row.address_type == "IPv4") {
        let ready = f64::from(u32::try_from(row.ready_endpoints).unwrap());
        endpoints += ready;
        if let Some(placement) = &row.placement {
            moved.push(&*row.name);
            rise += placement.score;
        } else {
            rise += ready * (row.after.in_zone_share.unwrap() - row.now.in_zone_share.unwrap());
        }
    }
    assert_eq!(moved, ["search", "web"]);
    let [now, possible] = [all.totals.now, all.totals.possible].map(|it| it.in_zone_share.unwrap());
    assert!((now + rise / endpoints - possible).abs() < 1e-9);
}

#[test]
fn the_baseline_stays_once_the_hints_are_stored() {
    let objects = cluster(&[8, 4, 4], &[2, 1, 1], "Auto");
    let (before, after) = (report(&objects).totals, report(&settle(objects)).totals);
    assert_eq!(
        [before.now, after.without_hints].map(figures),
        ["38% even"; 2]
    );
    assert_eq!(figures(after.now), "100% even");
}

#[test]
fn unknown_zones_and_ineligible_services_do_not_count() {
    let mut zoneless = cluster(&[4; 3], &[1, 1, 1], "Auto");
    for endpoint in zoneless.slices[0]["endpoints"].as_array_mut().unwrap() {
        endpoint["zone"] = Value::Null;
    }
    assert_eq!(web(&zoneless).row.now.in_zone_share, None);
    let mut system = cluster(&[4; 3], &[1, 1, 1], "");
    system.services[0]["metadata"] =
        serde_json::json!({"name": "kubernetes", "namespace": "default"});
    system.slices[0]["metadata"]["namespace"] = "default".into();
    system.slices[0]["metadata"]["labels"]["kubernetes.io/service-name"] = "kubernetes".into();
    assert_eq!(web(&system).row.category, Category::Ineligible);
    for objects in [zoneless, system] {
        let totals = report(&objects).totals;
        assert_eq!(
            [totals.now, totals.possible].map(|it| it.in_zone_share),
            [None; 2]
        );
    }
}

#[test]
fn in_mode_observe_hinted_and_stripped_services_are_previews() {
    let cluster = example()
        .load(StoreRules::default(), crate::now())
        .cluster();
    let previews = [Mode::Active, Mode::Observe].map(|mode| {
        let settings = Settings {
            mode,
            ..Settings::default()
        };
        let list = Reporter::new(&cluster, &settings, Depth::Decisions)
            .list(&Filter::default(), Sort::Name);
        Vec::from_iter(list.totals.previews)
    });
    assert_eq!(
        previews,
        [vec![], vec![(Category::Stripped, 4), (Category::Hinted, 3)]]
    );
}

#[test]
fn cordoned_and_not_ready_zones_are_named() {
    let mut objects = cluster(&[4; 4], &[1, 1, 0, 0], "Auto");
    objects.nodes[2]["spec"]["unschedulable"] = true.into();
    objects.nodes[3]["status"]["conditions"][0]["status"] = "False".into();
    let capacity = report(&objects).capacity;
    assert_eq!(
        [capacity.cordoned_zones, capacity.not_ready_zones].map(|it| it.join(",")),
        ["c", "d"]
    );
}
