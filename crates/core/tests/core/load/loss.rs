//! Tests the need of a Service without a CPU target, and changes of mode.
//! A pod's limit is one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::world::{SIX, World};

fn measured(pods: &str, load: f64) -> World {
    let mut world = World::new(pods);
    world.idle = 0.0;
    world.limit = Some(1.0);
    world.play(6, &[load; 3]);
    world
}

fn lose(world: &mut World, pods: usize) {
    for _ in 0..pods {
        world.remove_pod(0);
    }
    world.publish();
}

#[test]
fn the_write_that_removes_a_pod_evens_the_load_of_pods_without_headroom() {
    for (pods, load, lost) in [(SIX, 0.77, 1), ("a a a a b b b b c c c c", 0.75, 2)] {
        let mut world = measured(pods, load);
        assert!(world.has_kubernetes_hints());
        lose(&mut world, lost);
        assert!(world.has_hints() && world.overload() < 0.051, "{pods}");
    }
}

#[test]
fn pods_with_headroom_store_no_need_under_a_set_threshold() {
    let mut world = World::new(SIX);
    (world.idle, world.limit) = (0.0, Some(1.0));
    world.set_default_threshold();
    world.play(6, &[0.45; 3]);
    assert_eq!(world.stored_annotation(TUNING), None);
    lose(&mut world, 1);
    assert!((0.1..0.201).contains(&world.overload()));
}

#[test]
fn a_need_that_prepares_for_a_loss_does_not_raise_the_threshold() {
    let mut world = measured(SIX, 0.55);
    assert!(world.stored_annotation(TUNING).unwrap().contains("need="));
    world.set_pods("a a b b c c a a a a");
    world.publish();
    assert!(world.overload() < 0.201, "{}", world.overload());
}

#[test]
fn the_traffic_returns_to_its_zone_and_the_need_falls_once_the_load_has_fallen() {
    let mut world = measured(SIX, 0.77);
    lose(&mut world, 1);
    world.play(5, &[0.92; 3]);
    let tight = world.in_zone();

    world.play(15, &[0.45; 3]);
    assert!(
        world
            .stored_annotation(TUNING)
            .unwrap()
            .contains("need=3.1,")
    );
    assert!(world.in_zone() > 0.7 && tight < 0.7, "{tight}");
}

#[test]
fn a_steady_load_stores_its_need_once() {
    let mut world = measured(SIX, 0.7);
    world.noise = 0.02;
    let writes = world.writes;
    world.play(200, &[0.7; 3]);
    assert_eq!(world.writes, writes);
}

#[test]
fn on_the_way_to_the_safety_net_the_hints_stay_until_it_has_a_sample() {
    let mut world = World::new("a a a b c c");
    world.idle = 0.0;
    world.limit = Some(1.0);
    world.play(8, &[0.65; 3]);
    let hints: Vec<_> = world.pods.iter().map(|pod| pod.hints.clone()).collect();

    world.use_safety_net();
    for (pod, hints) in world.pods.iter_mut().zip(hints) {
        pod.hints = hints;
    }
    world.write_endpoints();
    world.publish();
    for _ in 0..8 {
        world.glance(&[0.65; 3]);
        assert!(0.65 * (1.0 + world.overload()) < 0.9);
    }
}

#[test]
fn pods_that_may_have_one_thread_are_prepared_for_a_loss_whatever_their_limit() {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.limit = Some(2.0);
    world.play(6, &[0.77; 3]);
    lose(&mut world, 1);
    assert!(world.overload() < 0.051, "{}", world.overload());
}
