//! Tests that the loop trusts a sample only after the load has followed the hints. A pod's limit is
//! one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_load::{ChangeCause, SpreadWait, Stance};

use super::start::{HALF_EVEN, HALF_IN_A, IDLE, fullest, starting, wait};
use super::world::{NINE, SIX, Variability, World, annotations};
use crate::dice::Dice;

pub const NEVER: usize = usize::MAX;

pub fn is_in_test(world: &World) -> bool {
    let tuning = world.stored_annotation(TUNING);
    tuning.is_some_and(|it| it.contains("hints=test"))
}

/// A Service that has taken its first step, and whose clients keep their connections.
pub fn waiting(pods: &str, demand: &[f64]) -> World {
    let mut world = starting(pods);
    world.demand = demand.to_vec();
    world.keep_connections(None, NEVER);
    world.play(6, demand);
    assert!(is_in_test(&world));
    world
}

pub fn restart_clients(world: &mut World) {
    for pod in &mut world.pods {
        pod.connections.clear();
    }
}

#[test]
fn the_first_step_gives_some_pods_more_traffic_under_every_demand() {
    let world = waiting(SIX, HALF_EVEN);
    let hints = world.pods.iter().map(|it| String::from_iter(&it.hints));
    assert_eq!(
        hints.collect::<Vec<_>>(),
        ["ab", "abc", "bc", "abc", "ac", "abc"]
    );

    for (pods, planned) in [
        ("a b c", 0.5),
        ("a a b c", 0.333),
        (SIX, 0.2),
        (NINE, 0.125),
    ] {
        let mut world = waiting(pods, &[0.3; 3]);
        for demand in [[1., 1., 1.], [1., 0., 0.], [0., 1., 0.], [0., 0., 1.]] {
            world.demand = demand.to_vec();
            assert!((world.overload() - planned).abs() < 0.001, "{pods}");
        }
    }
}

#[test]
fn kept_connections_teach_nothing_and_the_wait_has_no_end() {
    let mut world = waiting(SIX, HALF_IN_A);
    world.play(1, HALF_IN_A);
    assert_eq!(wait(&world), SpreadWait::Effect);
    assert_eq!(world.play(15, HALF_IN_A), 0);
    assert_eq!(wait(&world), SpreadWait::NoEffect);
    assert!(!world.last().measurement.as_ref().unwrap().reveals_demand);

    world.change_leader();
    assert_eq!(world.play(200, HALF_IN_A), 0);
    world.is_sampled = false;
    world.change_leader();
    assert_eq!(world.play(90, HALF_IN_A), 0);
    assert!(is_in_test(&world));
}

#[test]
fn each_rollout_of_the_clients_allows_a_step_and_fills_no_pod() {
    let mut world = waiting(SIX, HALF_IN_A);
    for _ in 0..4 {
        restart_clients(&mut world);
        assert!(fullest(&mut world, 30, HALF_IN_A) < 0.9);
    }
    assert!(world.spread() == 0 && world.in_zone() > 0.4);
}

#[test]
fn a_later_step_waits_for_its_own_effect() {
    let mut world = waiting(SIX, HALF_IN_A);
    world.set_default_threshold();
    restart_clients(&mut world);
    // The step to 65 % changes no hint here, so it has no effect to wait for.
    assert_eq!(world.play(60, HALF_IN_A), 2);
    assert_eq!((world.spread(), wait(&world)), (50, SpreadWait::NoEffect));
}

/// The points of traffic in zone that reports leave out.
fn unanswered(world: &World) -> u8 {
    let tuning = world.stored_annotation(TUNING).unwrap_or_default();
    let points = tuning
        .split(',')
        .find_map(|it| it.strip_prefix("unanswered="));
    points.map_or(0, |it| it.parse().unwrap())
}

#[test]
fn the_gain_of_a_step_is_unanswered_until_kept_connections_follow_it() {
    let mut world = waiting(SIX, HALF_IN_A);
    world.set_default_threshold();
    world.play(20, HALF_IN_A);
    for _ in 0..5 {
        // The new connections follow the present hints, and then stay.
        restart_clients(&mut world);
        let reached = world.in_zone();
        world.play(90, HALF_IN_A);
        let reported = world.in_zone() - f64::from(unanswered(&world)) / 100.0;
        assert!((reported - reached).abs() < 0.05, "{reported}, {reached}");
    }
    assert_eq!((world.spread(), unanswered(&world)), (0, 0));
}

/// Some steps move traffic between the zones, but hardly change any pod's load.
#[test]
fn a_step_that_no_load_can_show_is_unanswered_until_new_pods_end_the_connections() {
    for pods in ["a b c", "a a b c", SIX, NINE] {
        for demand in [&[0.1; 3], HALF_EVEN, &[0.5, 0.3, 0.3], HALF_IN_A] {
            let mut world = waiting(pods, demand);
            world.play(20, demand);
            for rollout in 0..8 {
                world.rename_pods(rollout);
                restart_clients(&mut world);
                world.play(120, demand);
                let reached = world.open_share(|pod, zone| pod.zone == zone);
                let reported = world.in_zone() - f64::from(unanswered(&world)) / 100.0;
                // The loop computes the gain from its estimate of the demand, which can be off.
                assert!(
                    is_in_test(&world) || reported < reached + 0.1,
                    "{pods}, {demand:?}, rollout {rollout}: {reported} for {reached}"
                );
            }
            assert_eq!(unanswered(&world), 0, "{pods}, {demand:?}");
        }
    }
}

#[test]
fn a_step_that_no_load_can_show_counts_once_most_pods_have_new_addresses() {
    let mut world = waiting("a b c", HALF_EVEN);
    world.play(20, HALF_EVEN);
    for _ in 0..2 {
        restart_clients(&mut world);
        world.play(120, HALF_EVEN);
    }
    assert_eq!((world.spread(), unanswered(&world)), (0, 50));

    for (pod, expected) in [(0, 50), (1, 0)] {
        world.pods[pod].number += 100;
        world.pods[pod].connections.clear();
        world.write_endpoints();
        world.play(2, HALF_EVEN);
        assert_eq!(unanswered(&world), expected);
    }
}

#[test]
fn a_step_is_unanswered_once_a_load_that_followed_at_once_stops_following() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.demand = HALF_IN_A.to_vec();
    world.keep_connections(None, NEVER);
    for _ in 0..30 {
        restart_clients(&mut world);
        world.play(1, HALF_IN_A);
        assert_eq!(unanswered(&world), 0);
        if world.spread() <= 50 {
            break;
        }
    }
    world.play(30, HALF_IN_A);
    assert!(unanswered(&world) > 0);
}

#[test]
fn help_removes_an_unanswered_gain() {
    for has_new_leader in [false, true] {
        let mut world = waiting(SIX, HALF_IN_A);
        world.set_default_threshold();
        world.play(20, HALF_IN_A);
        restart_clients(&mut world);
        world.play(90, HALF_IN_A);
        if has_new_leader {
            world.change_leader();
            world.play(2, HALF_IN_A);
        }
        assert!(unanswered(&world) > 0);

        restart_clients(&mut world);
        for _ in 0..3 {
            world.play(1, &[0.1, 0.1, 3.5]);
            assert_eq!((world.spread(), unanswered(&world)), (100, 0));
        }
    }
}

#[test]
fn a_new_leader_keeps_an_unanswered_gain_until_the_pods_have_gone() {
    let mut world = waiting(SIX, HALF_EVEN);
    world.play(20, HALF_EVEN);
    restart_clients(&mut world);
    world.play(120, HALF_EVEN);
    assert_eq!((world.spread(), unanswered(&world)), (0, 60));

    world.change_leader();
    world.play(3, HALF_EVEN);
    assert_eq!(unanswered(&world), 60);

    for _ in 0..8 {
        world.glance(&[0.65; 3]);
    }
    let tuning = world.stored_annotation(TUNING).unwrap();
    assert_eq!(tuning, "spread=0,need=5.37,unanswered=60");

    world.rename_pods(1);
    restart_clients(&mut world);
    world.play(2, HALF_EVEN);
    assert_eq!(unanswered(&world), 0);
}

#[test]
fn a_limit_on_the_age_of_connections_ends_the_wait() {
    let mut world = waiting(SIX, HALF_IN_A);
    world.play(20, HALF_IN_A);
    world.limit_connections(2);
    // The effect must last for twice as long as it took to appear.
    assert!(fullest(&mut world, 40 + 20, HALF_IN_A) < 0.9);
    assert!(world.spread() == 0 && world.in_zone() > 0.4);
}

#[test]
fn callers_end_the_wait_although_the_connections_stay() {
    let mut world = waiting(SIX, HALF_IN_A);
    world.play(20, HALF_IN_A);
    world.scene.add("front", "a a a a a a a a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    world.play(1, HALF_IN_A);
    assert_eq!(world.stored().unwrap(), "a=8,b=1,c=1");

    for _ in 0..3 {
        assert!(fullest(&mut world, 30, HALF_IN_A) < 0.9);
        restart_clients(&mut world);
    }
    assert!(world.spread() == 0 && world.in_zone() > 0.4);
}

#[test]
fn a_waiting_step_returns_to_equal_hints_once_the_load_has_outgrown_it() {
    let mut world = waiting("a b c", HALF_EVEN);
    assert_eq!(world.play(5, &[0.58; 3]), 0);
    world.play(1, &[0.65; 3]);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::NoSpareCpu));
    assert!(world.spread() == 100 && world.overload() < 0.001);

    assert_eq!(world.play(9, HALF_EVEN), 0);
    world.play(1, HALF_EVEN);
    assert!(is_in_test(&world));
}

#[test]
fn the_first_step_of_a_small_service_stays_gentle_when_it_grows() {
    let mut world = waiting("a b c", &[0.3; 3]);
    world.scale_to(12);
    assert!(world.overload() < 0.201, "{}", world.overload());
}

#[test]
fn a_first_step_that_a_loss_has_evened_is_taken_again_for_the_other_pods() {
    let mut world = waiting(SIX, &[0.3; 3]);
    world.remove_pod(0);
    world.publish();
    assert!(world.overload() < 0.001);
    world.play(4, &[0.3; 3]);
    assert!(is_in_test(&world) && world.overload() > 0.2);
}

#[test]
fn a_gap_that_the_pods_had_under_equal_hints_is_no_effect() {
    let mut world = starting(SIX);
    world.bias = vec![0.85, 1.15, 0.85, 1.15, 0.85, 1.15];
    world.demand = HALF_EVEN.to_vec();
    world.keep_connections(None, NEVER);
    assert_eq!(world.play(40, HALF_EVEN), 1);
    assert!(is_in_test(&world));
}

#[test]
fn recorded_noise_does_not_pass_the_first_step_in_six_hours() {
    let shapes = ["a b c", "a a b c", SIX, NINE];
    for (seed, pods) in crate::for_all::cases(24).zip(shapes.into_iter().cycle()) {
        let mut world = starting(pods);
        world.dice = Dice(seed.into());
        Variability::draw(&mut world.dice).apply(&mut world);
        for pod in &mut world.pods {
            pod.variation = world.dice.pick(&[-1.0, -0.5, 0.0, 0.5, 1.0]);
        }
        world.noise = 0.03;
        world.demand = vec![0.2; 3];
        world.keep_connections(None, NEVER);
        world.play(360, &[0.2; 3]);
        assert!(is_in_test(&world), "{seed}");
    }
}

#[test]
fn cpu_that_is_no_traffic_ends_no_start() {
    let mut world = starting(SIX);
    world.idle = 0.03;
    world.play(30, &[0.0; 3]);
    assert!(is_in_test(&world));
    // The effect is late, so it must last.
    assert!(fullest(&mut world, 50 + 20, HALF_IN_A) < 0.9);
    assert_eq!(world.spread(), 0);
}

#[test]
fn an_idle_service_keeps_its_hints_and_its_weights() {
    for idle_cores in [0.0, 0.03] {
        let mut world = starting(SIX);
        world.idle = idle_cores;
        world.play(20, HALF_IN_A);
        let weights = world.stored();
        assert_eq!(world.play(400, IDLE), 0);
        assert_eq!(world.stored(), weights);
        assert!(fullest(&mut world, 5, HALF_IN_A) < 0.9);
    }
}

#[test]
fn no_pause_replaces_tested_weights_while_the_pods_work() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.play(20, HALF_IN_A);
    // The pods that zone a borrows from zone b use much less CPU than its own.
    world.bias = vec![1.0, 1.0, 0.6, 0.6];
    world.play(10, HALF_IN_A);
    world.change_leader();
    world.play(30, HALF_IN_A);
    assert!(matches!(world.stance(), Some(Stance::Doubting { .. })));
    assert!(world.shares()[0] > 0.7);
}

#[test]
fn a_lone_pod_that_the_first_step_relieves_late_does_not_count_as_broken() {
    let demand = [0.72, 0.09, 0.09];
    let mut world = waiting("a a b c c c c", &demand);
    world.play(20, &demand);
    restart_clients(&mut world);
    for _ in 0..30 {
        world.play(1, &demand);
        assert!(!matches!(world.stance(), Some(Stance::Paused { .. })));
    }
}

#[test]
fn no_steady_load_begins_and_undoes_the_first_step_in_turns() {
    for permille in (715..760).step_by(5) {
        let demand = [f64::from(permille) / 1000.0; 3];
        let mut world = starting(SIX);
        world.demand = demand.to_vec();
        world.keep_connections(None, NEVER);
        assert!(world.play(20, &demand) <= 1, "{permille}");
    }
}

#[test]
fn more_pods_for_the_same_traffic_do_not_make_a_service_idle() {
    let mut world = waiting("a b c", &[0.22; 3]);
    world.scale_to(15);
    world.play(8, &[0.044; 3]);
    assert_eq!(wait(&world), SpreadWait::Effect);
}
