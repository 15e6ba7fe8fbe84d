//! Each piece of placement advice is applied, and gives its figure.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_report::{Category, ServiceReport};

use super::scene::Scene;
use super::{KEY, MODE, figures, web};
use crate::builders::{self, Build as _, node, service, slice};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::properties::remedies::settle;

pub const ZONES: [&str; 4] = ["a", "b", "c", "d"];

fn endpoint(zone: &str, number: usize) -> Value {
    builders::endpoint(format!("10.0.0.{number}")).in_zone(zone)
}

/// One node for each zone, and the Service `shop/web` with this topology mode.
pub fn cluster(cpus: &[u32], pods: &[u32], mode: &str) -> Objects {
    let node = |(zone, cpu)| node(zone, zone, cpu);
    let zones = ZONES.iter().zip(pods);
    let zones = zones.flat_map(|(zone, pods)| std::iter::repeat_n(zone, *pods as usize));
    let endpoints = zones.zip(1..).map(|(zone, n)| endpoint(zone, n));
    let mut service = service("web");
    if !mode.is_empty() {
        annotate(&mut service, MODE, mode);
    }
    Objects {
        namespaces: Vec::new(),
        nodes: ZONES.iter().zip(cpus).map(node).collect(),
        services: vec![service],
        slices: vec![slice("web-1", "web", endpoints).by_controller()],
    }
}

fn targets(service: &ServiceReport) -> Option<Vec<u32>> {
    let zones = &service.row.placement.as_ref()?.zones;
    Some(zones.iter().map(|zone| zone.target).collect())
}

fn steps(service: &ServiceReport) -> Vec<String> {
    let steps = service.placement_steps.iter();
    steps
        .map(|it| format!("{} {}", it.kind, figures(it.result)))
        .collect()
}

/// Replaces pods as the advice says. The other pods keep their hints.
fn moved(mut objects: Objects, service: &ServiceReport) -> Objects {
    let placement = service.row.placement.as_ref().unwrap();
    let endpoints = objects.slices[0]["endpoints"].as_array_mut().unwrap();
    let mut numbers = 100..;
    for zone in &placement.zones {
        for _ in zone.target..zone.pods {
            let first = endpoints.iter().position(|it| it["zone"] == *zone.name);
            endpoints.remove(first.unwrap());
        }
        let new = (zone.pods..zone.target).zip(&mut numbers);
        endpoints.extend(new.map(|(_, number)| endpoint(&zone.name, number)));
    }
    objects
}

#[test]
fn uneven_pods_keep_all_traffic_in_its_zone_once_moved() {
    for mode in ["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"] {
        let objects = settle(cluster(&[4; 3], &[4, 1, 1], mode));
        let before = web(&objects);
        assert_eq!(targets(&before).unwrap(), [2, 2, 2], "{mode}");
        assert_eq!(steps(&before), ["Move 100% even", "Spread 100% even"]);
        let after = web(&moved(objects, &before));
        assert_eq!(figures(after.row.after), "100% even");
        assert!(after.row.placement.is_none());
    }
}

#[test]
fn prefer_same_zone_needs_no_opt_in_to_even_out_its_load() {
    let mut scene = Scene::new(&[4; 3], &[4, 1, 1], "PreferSameZone");
    let before = scene.record();
    assert_eq!(figures(before.row.now), "100% +100%");
    assert!(before.row.problem && before.row.placement.is_none());
    assert_eq!(steps(&before), ["Move 100% even", "Spread 100% even"]);
    scene.change_pods(&before.placement_steps[0].message);
    let after = scene.decided().record().row;
    assert_eq!(after.category, Category::LeftToKubernetes);
    assert_eq!(figures(after.now), "100% -");
    assert!(!after.problem);
}

#[test]
fn a_spread_constraint_promises_only_what_an_even_spread_gives() {
    let overlap = |pods| web(&cluster(&[8, 4, 4], pods, "zonewise.dev/Overlap"));
    let even = overlap(&[4, 4, 4]);
    assert_eq!(steps(&even), ["Move 100% even"]);
    let spread = format!("Spread {}", figures(even.row.after));
    assert_eq!(steps(&overlap(&[0, 6, 6]))[1], spread);
}

#[test]
fn random_placements_give_their_figures() {
    let (mut dice, mut advised, mut spreads) = (Dice(7), 0, 0);
    for _ in 0..300 {
        let zones = 2 + dice.below(3);
        let mut numbers = |from: usize, count: usize| -> Vec<u32> {
            let number = |_| u32::try_from(from + dice.below(count)).unwrap();
            (0..zones).map(number).collect()
        };
        let (cpus, pods) = (numbers(3, 3), numbers(0, 8));
        let mode = ["Auto", "zonewise.dev/Overlap"][dice.below(2)];
        let objects = settle(cluster(&cpus, &pods, mode));
        let before = web(&objects);
        let Some(placement) = &before.row.placement else {
            continue;
        };
        advised += 1;
        let case = format!("{cpus:?} {pods:?} {mode}");
        let mut objects = moved(objects, &before);
        // The planner keeps stored hints within --keep-in-zone of a fresh plan.
        let kept = web(&objects).row.after.in_zone_share.unwrap();
        assert!(
            kept > placement.result.in_zone_share.unwrap() - 0.05 - 1e-9,
            "{case}"
        );
        for endpoint in objects.slices[0]["endpoints"].as_array_mut().unwrap() {
            endpoint["hints"].take();
        }
        assert_eq!(
            figures(web(&objects).row.after),
            figures(placement.result),
            "{case}"
        );
        if let Some(spread) = before.placement_steps.get(1) {
            spreads += 1;
            let mut even = vec![0; zones];
            let first = dice.below(zones);
            for pod in 0..before.row.ready_endpoints {
                even[(first + pod) % zones] += 1;
            }
            objects.slices = cluster(&cpus, &even, mode).slices;
            let result = web(&objects).row.after.in_zone_share.unwrap();
            assert!(
                result > spread.result.in_zone_share.unwrap() - 1e-9,
                "{case}"
            );
        }
    }
    assert!(advised > 100 && spreads > 50, "{advised} {spreads}");
}

#[test]
fn no_advice_moves_pods_that_can_not_move_or_would_not_gain() {
    let changes: [fn(&mut Objects); 6] = [
        |it| annotate(&mut it.services[0], MODE, "Disabled"),
        |it| annotate(&mut it.services[0], "zonewise.dev/zone-weights", "a=4,b=1"),
        |it| annotate(&mut it.services[0], "zonewise.dev/callers", "web"),
        |it| it.nodes[2]["spec"] = json!({"unschedulable": true}),
        |it| it.slices[0]["endpoints"][0]["zone"] = Value::Null,
        |it| {
            it.slices[0]["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] =
                "other".into();
        },
    ];
    let mut objects = cluster(&[4; 3], &[4, 1, 0], "Auto");
    annotate(&mut objects.services[0], KEY, "Overlap");
    assert!(targets(&web(&objects)).is_some());
    for (index, change) in changes.into_iter().enumerate() {
        let mut objects = objects.clone();
        change(&mut objects);
        assert_eq!(targets(&web(&objects)), None, "{index}");
    }
}

#[test]
fn added_pods_go_to_the_best_zones() {
    let stripped = web(&cluster(&[8, 4, 4], &[2, 2, 1], "Auto"));
    let remedy = &stripped.remedies[0];
    assert_eq!(json!(remedy.zones), json!({"a": 1, "c": 1}));
    let grown = web(&cluster(&[8, 4, 4], &[3, 2, 2], "Auto"));
    assert_eq!(
        [remedy.result, grown.row.after].map(figures),
        ["100% +17%"; 2]
    );
}

#[test]
fn a_placement_lists_zones_without_pods() {
    let service = web(&settle(cluster(
        &[4, 4, 4],
        &[0, 0, 2],
        "zonewise.dev/Overlap",
    )));
    let zones = &service.row.placement.as_ref().unwrap().zones;
    assert!(zones.iter().map(|zone| zone.pods).eq([0, 0, 2]));
}

#[test]
fn pods_in_one_zone_gain_from_a_move_only_once_they_are_opted_in() {
    assert_eq!(targets(&Scene::new(&[12; 2], &[4, 0], "").record()), None);
    let mut scene = Scene::new(&[12; 2], &[4, 0], "Overlap");
    let before = scene.record();
    assert_eq!(targets(&before).unwrap(), [2, 2]);
    assert_eq!(steps(&before), ["Move 100% even", "Spread 100% even"]);

    scene.change_pods(&before.placement_steps[0].message);
    let loads = scene.decided().loads(&[1, 1]);
    assert!(loads.in_zone() > 0.999 && loads.worst_overload() < 0.001);
}
