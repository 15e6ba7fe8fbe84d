//! Tests the weights by capacity that the load has confirmed.

use zonewise_load::ChangeCause;

use super::world::{EVEN, NINE, SIX, World, annotations};
use crate::builders::node;

fn confirmed() -> World {
    let mut world = World::new(SIX);
    world.play(5, EVEN);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Confirmed));
    assert_eq!(world.stored().unwrap(), "a=0.04,b=0.04,c=0.04");
    world
}

fn add_large_node(world: &mut World) {
    world.scene.nodes.push(node("large", "a", 16));
}

#[test]
fn a_large_node_changes_no_hint_and_causes_no_further_write() {
    let mut world = confirmed();
    add_large_node(&mut world);
    for _ in 0..300 {
        world.play(1, EVEN);
        assert!(world.in_zone() > 0.999 && world.last().writes.is_empty());
    }
    assert!(!world.has_learned());
}

#[test]
fn they_are_left_as_late_as_the_starting_weights() {
    let mut world = confirmed();
    assert_eq!(world.play(30, &[1.3, 0.85, 0.85]), 0);
    assert_eq!(world.play(4, &[3., 1., 1.]), 0);
    assert_eq!(world.play(1, &[3., 1., 1.]), 1);
}

#[test]
fn without_samples_they_stay_for_three_hours_and_then_get_a_spread() {
    let mut world = confirmed();
    world.is_sampled = false;
    add_large_node(&mut world);
    world.play(180, EVEN);
    assert!(world.in_zone() > 0.999);
    assert_eq!(world.play(100, EVEN), 1);
    assert_eq!(world.spread(), 100);
}

#[test]
fn a_service_that_never_had_samples_follows_the_nodes_and_gets_no_spread() {
    let mut world = World::new(SIX);
    world.is_sampled = false;
    add_large_node(&mut world);
    assert_eq!(world.play(300, EVEN), 0);
    assert!(world.shares()[0] > 0.7, "{:?}", world.shares());
}

#[test]
fn they_yield_at_once_to_a_new_zone_and_to_other_annotations() {
    let changes: [fn(&mut World); 3] = [
        |it| it.scene.nodes.push(node("d", "d", 4)),
        |it| annotations(&mut it.scene.services[0])["zonewise.dev/heuristic"] = "Auto".into(),
        |it| {
            annotations(&mut it.scene.namespace)["zonewise.dev/zone-weights"] =
                "a=4,b=1,c=1".into();
        },
    ];
    for change in changes {
        let mut world = confirmed();
        add_large_node(&mut world);
        change(&mut world);
        world.play(1, EVEN);
        assert!(world.shares()[0] > 0.6, "{:?}", world.shares());
    }
}

#[test]
fn starting_weights_give_way_to_a_demand_that_keeps_more_in_zone() {
    for (pods, cores) in [(SIX, [5, 4, 3]), (NINE, [2, 3, 2])] {
        for idle in [0.0, 0.15, 0.35] {
            let mut world = World::new(pods);
            let zones = ["a", "b", "c"].into_iter().zip(cores);
            world.scene.nodes = zones.map(|(zone, cores)| node(zone, zone, cores)).collect();
            world.idle = idle;
            // The pods use one core each, and would otherwise count as full.
            annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "4".into();
            world.write_kubernetes_hints();
            world.play(1, EVEN);
            assert!(world.in_zone() < 0.8, "{cores:?}: {}", world.in_zone());
            assert_eq!(world.play(120, EVEN), 1, "{cores:?}, {idle}");
            assert!(world.in_zone() > 0.999, "{cores:?}, {idle}");
        }
    }
}

#[test]
fn weights_from_the_samples_stay_although_the_estimate_is_near_the_start() {
    let mut world = World::new(SIX);
    world.scene.nodes = vec![node("a", "a", 5), node("b", "b", 4), node("c", "c", 3)];
    world.idle = 0.0;
    assert_eq!(world.play(120, &[1.14, 1.005, 0.855]), 1);
}
