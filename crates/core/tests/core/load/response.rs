//! Tests the loop where the load follows the hints late, or not at all.

use zonewise_load::Stance;

use super::world::{EVEN, NINE, SIX, World};

const SKEWED: &[f64] = &[3., 1., 1.];

fn with_pools(minutes: usize) -> World {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.connection_minutes = minutes;
    world
}

fn is_paused(world: &World) -> bool {
    matches!(world.stance(), Some(Stance::Paused { .. }))
}

#[test]
fn the_weights_converge_with_pools_and_then_stay() {
    for minutes in [1, 2, 5] {
        let mut world = with_pools(minutes);
        for demand in [[30., 10., 10.], [10., 10., 30.], [45., 8., 8.]] {
            let overloads = (0..40).map(|_| {
                world.play(1, &demand);
                world.overload()
            });
            let overloads: Vec<f64> = overloads.collect();
            let settled = &overloads[5 + 3 * minutes..];
            assert!(
                settled.iter().all(|it| *it <= 0.35),
                "{minutes}, {demand:?}: {overloads:.2?}"
            );
        }
    }
}

#[test]
fn connections_that_never_close_end_with_the_hints_by_cpu_and_their_true_overload() {
    let mut world = with_pools(1000);
    for _ in 0..60 {
        world.play(1, SKEWED);
        let fit = world.last().measurement.as_ref().unwrap();
        assert!((fit.worst_overload - 0.8).abs() < 0.01, "{fit:?}");
    }
    assert!(is_paused(&world) && world.in_zone() > 0.999);
    assert_eq!(world.stored(), Some(String::new()));
    assert!(world.tracker.lasting_overload() > Some(0.79));
}

#[test]
fn cpu_that_is_not_traffic_soon_gets_its_starting_weights_back() {
    // The zones differ too little for pods with the same hints to contradict each other.
    let mut world = World::new(NINE);
    world.idle = 0.9;
    world.bias = vec![1.42; 3];
    assert_eq!(world.play(20, EVEN), 2);
    assert!(is_paused(&world) && world.overload() < 1e-9);
}

#[test]
fn dead_pods_are_lent_for_five_windows_in_two_hours() {
    let mut world = World::new(NINE);
    world.idle = 0.2;
    world.dead = Some('c');
    let mut lent = 0;
    for _ in 0..130 {
        world.play(1, EVEN);
        lent += usize::from(world.received('c') > 0.34);
    }
    assert_eq!(lent, 5);
    world.dead = None;
    world.play(15, SKEWED);
    assert!(world.has_learned(), "the pause ends");
}

#[test]
fn pods_that_die_under_learned_weights_end_them_under_any_leader() {
    let mut world = World::new(NINE);
    world.play(20, SKEWED);
    world.dead = Some('c');
    world.play(3, SKEWED);
    world.change_leader();
    world.play(7, SKEWED);
    assert!(is_paused(&world) && !world.has_learned());
}

#[test]
fn new_hints_for_a_zone_without_pods_or_clients_cause_no_pause() {
    let mut world = World::new("b c");
    world.idle = 0.12;
    for _ in 0..30 {
        world.play(1, &[0., 0.75, 2.25]);
        assert!(!is_paused(&world));
    }
    assert!(world.overload() <= 0.35, "{}", world.overload());
}

#[test]
fn clients_that_move_right_after_the_first_weights_cause_no_pause() {
    let in_another_zone = [1., 1., 3.];
    let twice_as_many = [4., 1., 1.];
    for pods in [SIX, NINE, "a a a a b b b b c c c c"] {
        for moved in [in_another_zone, twice_as_many] {
            for delay in 0..3 {
                let mut world = World::new(pods);
                world.idle = 0.25;
                assert_eq!(world.play(5 + delay, &[2., 1., 1.]), 1);
                world.play(20, &moved);
                let scene = format!("{pods}, {moved:?}, {delay}");
                assert!(!is_paused(&world), "{scene}");
                assert!(world.overload() <= 0.35, "{scene}: {}", world.overload());
            }
        }
    }
}
