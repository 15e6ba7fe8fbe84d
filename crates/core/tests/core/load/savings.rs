//! Tests when the gain of narrower hints begins to count as saved.

use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::start::{HALF_EVEN, HALF_IN_A};
use super::steps::{pooled, restart_clients};
use super::world::{NINE, SIX, World};

/// The points of traffic in zone that reports leave out.
fn unanswered(world: &World) -> u8 {
    let tuning = world.stored_annotation(TUNING).unwrap_or_default();
    let points = tuning
        .split(',')
        .find_map(|it| it.strip_prefix("unanswered="));
    points.map_or(0, |it| it.parse().unwrap())
}

/// All of its traffic is planned in zone, and none of its connections has followed.
fn local() -> World {
    let mut world = pooled(SIX, HALF_EVEN);
    world.play(20, HALF_EVEN);
    assert!(world.has_kubernetes_hints() && unanswered(&world) >= 67);
    world
}

/// A StatefulSet's new pod has the old name.
fn replace(world: &mut World, pod: usize) {
    world.pods[pod].number += 100;
    world.pods[pod].connections.clear();
    world.write_endpoints();
    world.play(2, HALF_EVEN);
}

#[test]
fn no_more_counts_than_the_open_connections_keep_in_zone() {
    for pods in ["a b c", "a a b c", SIX, NINE] {
        for demand in [&[0.1; 3], HALF_EVEN, &[0.5, 0.3, 0.3], HALF_IN_A] {
            let mut world = pooled(pods, demand);
            for rollout in 0..6 {
                world.play(60, demand);
                let reached = world.open_share(|pod, zone| pod.zone == zone);
                let counted = world.in_zone() - f64::from(unanswered(&world)) / 100.0;
                // The loop computes the gain from its estimate of the demand, which can be off.
                assert!(
                    counted < reached + 0.1,
                    "{pods}, {demand:?}, rollout {rollout}: {counted} for {reached}"
                );
                world.rename_pods(rollout);
                restart_clients(&mut world);
            }
            world.play(2, demand);
            assert_eq!(unanswered(&world), 0, "{pods}, {demand:?}");
        }
    }
}

#[test]
fn a_gain_counts_once_half_of_the_pods_have_been_replaced() {
    let mut world = local();
    restart_clients(&mut world);
    world.play(200, HALF_EVEN);
    for pod in 0..3 {
        assert!(unanswered(&world) >= 67, "{pod}");
        replace(&mut world, pod);
    }
    assert_eq!(unanswered(&world), 0);
}

#[test]
fn a_new_leader_counts_from_the_pods_that_it_first_sees() {
    let mut world = local();
    replace(&mut world, 0);
    replace(&mut world, 1);
    world.change_leader();
    world.play(1, HALF_EVEN);
    for pod in 2..5 {
        assert!(unanswered(&world) >= 67, "{pod}");
        replace(&mut world, pod);
    }
    assert_eq!(unanswered(&world), 0);
}

#[test]
fn a_write_between_two_windows_keeps_the_gain_uncounted() {
    let mut world = local();
    let writes = world.writes;
    for _ in 0..8 {
        world.glance(&[0.65; 3]);
    }
    assert!(world.writes > writes && unanswered(&world) >= 67);
}

#[test]
fn equal_hints_leave_no_gain_to_count() {
    let mut world = local();
    restart_clients(&mut world);
    world.play(1, &[0.1, 0.1, 2.0]);
    assert_eq!((world.spread(), unanswered(&world)), (100, 0));
}
