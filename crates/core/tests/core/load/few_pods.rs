//! Tests the spread for an overload that no weights can end.

use super::world::{World, annotations};

const UNEVEN: &[f64] = &[1.44, 0.56];

/// Two zones with one pod each, at a quarter of its limit.
fn two_pods() -> World {
    let mut world = World::new("a b");
    world.scene.nodes.truncate(2);
    world.idle = 0.0;
    world.request = Some(4.0);
    world.limit = Some(4.0);
    // Under an even load, no sample shows a new leader that the pods can use more than one core.
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "4".into();
    world.play(2, &[1.0, 1.0]);
    world
}

#[test]
fn the_traffic_is_spread_and_stays_so_for_five_hours_under_any_leader() {
    let mut world = two_pods();
    world.set_default_threshold();
    assert_eq!(world.play(9, UNEVEN), 1);
    assert!(world.overload() < 0.001);
    assert_eq!(world.play(20, UNEVEN), 0);
    world.change_leader();
    assert_eq!(world.play(300, UNEVEN), 0);

    world.play(40, &[1.0, 1.0]);
    assert!(world.spread() == 0 && world.in_zone() > 0.999);
}

#[test]
fn more_pods_end_the_spread() {
    let mut world = two_pods();
    world.set_default_threshold();
    world.play(20, UNEVEN);
    world.set_pods("a a a b b b");
    world.play(8, UNEVEN);
    assert!(world.spread() == 0 && world.overload() < 0.25);
}

#[test]
fn within_a_cpu_target_the_traffic_stays_in_its_zone() {
    let mut world = two_pods();
    annotations(&mut world.scene.services[0])["zonewise.dev/target-cpu-utilization"] = "80%".into();
    for _ in 0..20 {
        world.play(1, UNEVEN);
        assert!(world.in_zone() > 0.999);
    }
}
