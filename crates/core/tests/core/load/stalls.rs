//! Tests that no step waits for ever, also under a new leader. A pod's limit is one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::start::{HALF_EVEN, HALF_IN_A, IDLE, fullest, starting};
use super::steps::is_at_first_step;
use super::world::{NINE, SIX, World};
use crate::dice::Dice;

#[test]
fn slight_noise_keeps_no_start_from_ending() {
    for seed in crate::for_all::cases(300) {
        let mut world = starting(NINE);
        world.dice = Dice(seed.into());
        world.noise = 0.04;
        let has_ended = (0..120).any(|_| {
            world.play(1, &[0.81, 0.405, 0.135]);
            world.spread() == 0
        });
        assert!(has_ended, "{seed}: {:?}", world.tracker.spread());
    }
}

fn stored_need(world: &World) -> f64 {
    let tuning = world.stored_annotation(TUNING).unwrap_or_default();
    let need = tuning.split(',').find_map(|it| it.strip_prefix("need="));
    need.map_or(0.0, |pods| pods.parse().unwrap())
}

#[test]
fn the_need_of_a_peak_does_not_keep_a_smaller_service_spread() {
    let mut world = starting("a a a a b b b b c c c c");
    world.play(10, &[0.44, 0.88, 0.88]);
    assert!(stored_need(&world) > 10.0);

    world.set_pods("a b c");
    world.play(30, &[0.3, 0.55, 0.55]);
    assert!(stored_need(&world) < 3.0, "{}", stored_need(&world));
    assert!(world.spread() == 0 && world.in_zone() > 0.5);
}

#[test]
fn slow_pods_do_not_keep_a_new_leader_at_the_first_step() {
    for slow in 0..64 {
        let mut world = starting(SIX);
        let cost = |pod: usize| if slow >> pod & 1 == 1 { 1.3 } else { 1.0 };
        world.bias = (0..6).map(cost).collect();
        world.play(6, &[0.42; 3]);
        assert!(is_at_first_step(&world));
        world.change_leader();
        world.play(45, &[0.42; 3]);
        assert_eq!(world.spread(), 0, "{:?}", world.bias);
    }
}

#[test]
fn a_new_leader_finishes_a_start_at_any_step() {
    for windows in 1..10 {
        let mut world = starting(SIX);
        world.set_default_threshold();
        world.play(windows, HALF_IN_A);
        world.change_leader();
        assert!(fullest(&mut world, 15, HALF_IN_A) < 0.9, "{windows}");
        assert!(world.spread() == 0 && world.in_zone() > 0.4, "{windows}");
    }
}

/// Also returns the weights that were stored before the traffic ended.
fn idle_under_a_new_leader() -> (World, Option<String>) {
    let mut world = starting(SIX);
    world.idle = 0.03;
    world.play(20, HALF_IN_A);
    let weights = world.stored();
    world.play(10, IDLE);
    world.change_leader();
    (world, weights)
}

#[test]
fn a_new_leader_keeps_the_weights_of_an_idle_service() {
    let (mut world, weights) = idle_under_a_new_leader();
    assert_eq!(world.play(400, IDLE), 0);
    assert_eq!(world.stored(), weights);
    assert!(fullest(&mut world, 5, HALF_IN_A) < 0.9);

    // The traffic ends the idleness, so the weights follow it again.
    world.play(30, HALF_EVEN);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn only_a_lasting_overload_ends_the_idleness_under_a_new_leader() {
    let trickle_in_c = [0.0, 0.0, 0.06];
    let (mut world, weights) = idle_under_a_new_leader();
    for _ in 0..10 {
        world.play(10, IDLE);
        world.play(2, &trickle_in_c);
    }
    assert_eq!(world.stored(), weights);

    world.play(20, &trickle_in_c);
    assert_ne!(world.stored(), weights);
}

#[test]
fn a_new_leader_follows_the_clients_of_a_quiet_service() {
    let mostly_in_a = [0.036, 0.012, 0.012];
    let mostly_in_b = [0.012, 0.036, 0.012];
    let mostly_in_c = [0.012, 0.012, 0.036];
    let mut changes = 0;
    for moved in [mostly_in_b, mostly_in_c] {
        let mut world = starting(SIX);
        world.set_default_threshold();
        world.idle = 0.002;
        world.play(20, &mostly_in_a);
        assert!(world.has_learned());

        world.change_leader();
        changes += world.play(30, &moved);
        assert!(world.overload() < 0.35, "{}", world.overload());
    }
    // One of the two zones has few pods, so there is something to correct.
    assert!(changes > 0);
}
