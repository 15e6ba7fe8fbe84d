//! Tests that no change of Overlap fills a pod that is slow or small. A pod's limit is one core.

use zonewise_load::{ChangeCause, SpreadWait, Stance};

use super::start::{starting, wait};
use super::unequal_pods::most_wanted;
use super::world::{NINE, SIX, World, annotations};

const TWELVE: &str = "a a a a b b b b c c c c";

/// Nine pods whose start has ended with all traffic in its zone.
fn local(demand: &[f64]) -> World {
    let mut world = starting(NINE);
    world.play(15, demand);
    assert!(world.has_kubernetes_hints());
    world.bias = vec![1.0; 9];
    world
}

/// Replaces these pods by ones that need so many times the CPU.
fn replace(world: &mut World, pods: &[usize], cost: f64) {
    for &pod in pods {
        world.pods[pod].name.push('x');
        world.bias[pod] = cost;
    }
    world.write_endpoints();
}

#[test]
fn a_zone_that_a_rollout_makes_slow_does_not_pass_for_demand() {
    let demand = [0.5; 3];
    for has_new_leader in [false, true] {
        let mut world = local(&demand);
        replace(&mut world, &[0, 1, 2, 4, 5], 1.0);
        replace(&mut world, &[3, 6, 7, 8], 1.6);
        if has_new_leader {
            world.change_leader();
        }
        assert_eq!(world.play(90, &demand), 0);
        assert!(world.has_kubernetes_hints());
    }
}

#[test]
fn an_upgrade_of_one_zone_after_the_other_fills_no_pod() {
    let demand = [0.46; 3];
    for cost in [1.3, 1.45, 1.6, 1.75] {
        for pause in [1, 3, 90] {
            let mut world = local(&demand);
            for pod in 0..9 {
                replace(&mut world, &[pod], cost);
                let most = most_wanted(&mut world, pause, &demand);
                assert!(most < 0.95, "{cost}, {pause}, {pod}: {most}");
            }
        }
    }
}

#[test]
fn an_overload_without_safe_weights_is_reported_and_gets_help_once_pods_are_busy() {
    let mut world = local(&[0.5; 3]);
    world.set_default_threshold();
    replace(&mut world, &[6, 7, 8], 1.6);
    world.play(20, &[0.5; 3]);
    assert_eq!(world.stance(), Some(Stance::NoSafeWeights));

    world.play(3, &[0.5, 0.5, 0.58]);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
}

#[test]
fn clients_that_come_to_the_same_pods_change_the_weights() {
    let mut world = local(&[0.5; 3]);
    world.set_default_threshold();
    world.play(20, &[0.5, 0.5, 0.8]);
    assert!(world.has_learned() && world.overload() < 0.25);
}

#[test]
fn the_costs_of_a_slow_zone_outlast_the_start() {
    let mut world = starting(NINE);
    world.bias = vec![1.6; 3];
    world.play(15, &[0.3; 3]);
    assert_eq!(world.play(90, &[0.3; 3]), 0);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn no_step_fills_a_smaller_pod_and_the_wait_names_it() {
    let mut world = starting(SIX);
    world.small_pods = 1;
    assert_eq!(world.play(45, &[0.77, 0.39, 0.13]), 0);
    assert_eq!(wait(&world), SpreadWait::WeakPod("p0".into()));
}

#[test]
fn pods_of_two_sizes_end_their_start_if_the_small_ones_have_headroom() {
    let demand = [0.5, 0.25, 0.09];
    let mut world = starting(SIX);
    world.small_pods = 2;
    for _ in 0..30 {
        world.play(1, &demand);
        assert!(world.pods.iter().all(|pod| !pod.is_full()));
    }
    assert_eq!(world.spread(), 0);
}

#[test]
fn no_first_step_makes_slow_pods_busy_and_so_undoes_itself() {
    for percent in 50..=60 {
        let mut world = starting(TWELVE);
        world.bias = vec![
            1.45, 1.0, 1.0, 1.45, 1.0, 1.45, 1.0, 1.0, 1.0, 1.0, 1.45, 1.45,
        ];
        for _ in 0..60 {
            world.play(1, &[f64::from(percent) / 100.0; 3]);
            assert_ne!(
                world.tracker.last_cause(),
                Some(ChangeCause::Busy),
                "{percent}"
            );
        }
    }
}

#[test]
fn the_forecast_of_recommend_is_what_the_loop_delivers() {
    // The limit, the cores of the average pod, and the cost of every third pod.
    for (limit, cores, cost) in [
        (2.0, 0.76, 1.0),
        (2.0, 0.87, 1.0),
        (1.0, 0.4, 1.45),
        (1.0, 0.58, 1.45),
    ] {
        let world = || {
            let mut world = starting(TWELVE);
            world.limit = Some(limit);
            world.bias = [cost, 1.0, 1.0].repeat(4);
            world
        };
        let mut asked = world();
        asked.play(3, &[cores; 3]);
        annotations(&mut asked.scene.slices[0]).take();
        let action = asked.recommendation();
        let forecast = action.in_zone.as_ref().unwrap().end;

        let mut played = world();
        played.play(60, &[cores; 3]);
        assert!(
            (forecast - played.in_zone()).abs() < 0.01,
            "{cores}: {}",
            action.message
        );
    }
}

#[test]
fn a_slow_pod_that_dips_for_some_samples_lets_no_step_through() {
    let demand = [0.5; 3];
    let mut world = starting(TWELVE);
    world.bias = vec![1.75];
    world.play(20, &demand);
    world.bias = vec![1.55];
    assert_eq!(world.play(3, &demand), 0);
}

#[test]
fn a_slow_pod_gets_help_if_its_zone_has_more_clients_than_the_weights_say() {
    let mut world = starting(TWELVE);
    world.bias = vec![1.8];
    world.play(15, &[0.4; 3]);
    assert!(world.has_kubernetes_hints());
    // Without hints, the slow pod is at 86 %.
    world.play(3, &[0.58, 0.43, 0.43]);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
}
