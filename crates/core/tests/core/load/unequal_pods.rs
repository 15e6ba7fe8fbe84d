//! Tests Overlap with pods that differ in their speed, and with noisy ones. A pod's limit is one
//! core.

use zonewise_load::{ChangeCause, SpreadWait};

use super::start::{HALF_EVEN, HALF_IN_A, starting, wait};
use super::steps::{NEVER, is_at_first_step, pooled, restart_clients};
use super::world::{EVEN, NINE, SIX, World};
use crate::dice::Dice;

/// The samples of pods with about twenty connections each swing by so much.
const NOISE: f64 = 0.2;

const MOST_IN_A: &[f64] = &[0.96, 0.12, 0.12];

/// Plays so many `windows`, and returns the most cores that a pod has wanted.
pub fn most_wanted(world: &mut World, windows: usize, demand: &[f64]) -> f64 {
    let mut most: f64 = 0.0;
    for _ in 0..windows {
        world.play(1, demand);
        for pod in &world.pods {
            most = most.max(pod.usages.last().unwrap().wanted);
        }
    }
    most
}

fn noisy(seed: u32) -> World {
    let mut world = starting(SIX);
    world.dice = Dice(seed.into());
    world.noise = NOISE;
    world
}

#[test]
fn no_step_fills_one_slow_pod() {
    // Without hints, that pod is at 88, 93 or 96 %.
    for cost in [1.42, 1.5, 1.55] {
        let mut world = starting("a a a a b b b b c c c c");
        world.bias = vec![1.0; 11];
        world.bias.push(cost);
        assert!(most_wanted(&mut world, 30, &[0.62; 3]) < 0.97, "{cost}");
    }
}

#[test]
fn a_start_ends_in_zone_wherever_the_slow_pods_are() {
    for slow in 0..64 {
        let mut world = starting(SIX);
        let cost = |pod: usize| if slow >> pod & 1 == 1 { 1.3 } else { 1.0 };
        world.bias = (0..6).map(cost).collect();
        world.play(9, &[0.42; 3]);
        assert!(world.has_kubernetes_hints(), "{:?}", world.bias);
    }
}

#[test]
fn slow_pods_hide_no_zones_demand_from_the_steps() {
    for slow in 0..64 {
        let mut world = starting(SIX);
        let cost = |pod: usize| if slow >> pod & 1 == 1 { 1.4 } else { 1.0 };
        world.bias = (0..6).map(cost).collect();
        let most = most_wanted(&mut world, 15, HALF_IN_A);
        assert!(most < 0.95, "{:?}: {most}", world.bias);
    }
}

#[test]
fn new_pods_and_a_new_leader_take_the_second_step_without_costs() {
    type Change = fn(&mut World);
    let changes: [Change; 2] = [World::change_leader, |world| world.rename_pods(1)];
    for change in changes {
        let mut world = pooled(SIX, HALF_EVEN);
        change(&mut world);
        world.limit_connections(1);
        world.play(15, HALF_EVEN);
        assert!(world.has_kubernetes_hints());
    }
}

#[test]
fn the_connections_of_earlier_hints_do_not_pass_for_slow_pods() {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.limit = Some(1.0);
    world.demand = vec![0.9, 0.3, 0.3];
    world.keep_connections(None, NEVER);
    world.play(2, &[1.0, 0.3, 0.3]);
    assert_eq!(world.spread(), 100);

    // The traffic falls, and the connections stay as uneven as they were.
    let demand = [0.7, 0.21, 0.21];
    world.play(8, &demand);
    for _ in 0..4 {
        restart_clients(&mut world);
        assert!(most_wanted(&mut world, 20, &demand) < 0.75);
    }
    assert_eq!(world.spread(), 0);
}

#[test]
fn a_slow_pod_that_the_hints_burden_gets_equal_hints_before_it_is_full() {
    // The pods of zone c have a third more traffic than the others.
    let mut world = starting("a a a a b b b b c c c");
    world.set_default_threshold();
    world.play(20, &[0.3; 3]);
    assert!(world.overload() > 0.1);
    world.bias = vec![1.0; 11];
    let burdened = world.pods.iter().enumerate();
    let burdened = burdened.max_by(|(_, a), (_, b)| a.all_traffic().total_cmp(&b.all_traffic()));
    let (slow, _) = burdened.unwrap();
    world.bias[slow] = 1.6;
    world.change_leader();

    for percent in 40..=55 {
        let demand = [f64::from(percent) / 100.0; 3];
        assert!(most_wanted(&mut world, 3, &demand) < 1.0, "{percent}");
    }
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
    assert_eq!(world.play(60, &[0.55; 3]), 0);
    assert_eq!(wait(&world), SpreadWait::WeakPod(format!("p{slow}").into()));
}

#[test]
fn a_busy_leader_with_the_average_traffic_causes_no_spread() {
    for cost in [1.45, 2.5] {
        let mut world = starting(NINE);
        world.play(20, &[0.3; 3]);
        world.bias = vec![cost];
        assert_eq!(world.play(60, &[1.0 / cost; 3]), 0, "{cost}");
        assert!(world.has_kubernetes_hints());
    }
}

#[test]
fn a_busy_leader_that_equal_hints_would_burden_causes_no_spread() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.play(30, MOST_IN_A);
    let traffic = |pod: usize| world.pods[pod].all_traffic();
    let quietest = (0..6)
        .min_by(|a, b| traffic(*a).total_cmp(&traffic(*b)))
        .unwrap();
    let cost = 1.0 / traffic(quietest);
    world.bias = vec![1.0; 6];
    world.bias[quietest] = cost;
    world.play(2, MOST_IN_A);
    assert_eq!(world.spread(), 0);
}

/// Makes one of nine pods use nearly twice the CPU of each other.
fn lead(world: &mut World, pod: usize) {
    world.bias = vec![1.0; 9];
    world.bias[pod] = 1.9;
}

#[test]
fn a_leader_that_moves_under_equal_hints_makes_no_step_look_safe() {
    // The leader is at 89 % without hints.
    let demand = [0.47; 3];
    let mut world = starting(NINE);
    for pod in 0..9 {
        lead(&mut world, pod);
        world.play(12, &demand);
        assert_eq!(wait(&world), SpreadWait::WeakPod(format!("p{pod}").into()));
        assert_eq!(world.spread(), 100, "{pod}");
    }
}

#[test]
fn one_even_sample_does_not_erase_the_cost_of_a_leader() {
    let demand = [0.47; 3];
    let mut world = starting(NINE);
    lead(&mut world, 0);
    world.play(12, &demand);
    // The other pods do the leader's work, so the average stays the same.
    world.bias = vec![1.1; 9];
    world.play(1, &demand);
    lead(&mut world, 0);
    for window in 0..12 {
        assert_eq!(world.spread(), 100, "{window}");
        world.play(1, &demand);
    }
}

#[test]
fn a_leader_that_moves_to_another_pod_during_the_first_step_teaches_no_weights() {
    let demand = [0.4; 3];
    let mut held = 0;
    for (from, to) in (0..9).flat_map(|from| (0..9).map(move |to| (from, to))) {
        let mut world = starting(NINE);
        lead(&mut world, from);
        world.play(6, &demand);
        assert!(is_at_first_step(&world), "{from} to {to}");
        lead(&mut world, to);
        let changes = world.play(40, &demand);
        let is_local = changes <= 4 && world.has_kubernetes_hints();
        // A leader at 76 % can also lack the headroom for the next step.
        let wait = world.tracker.spread().map(|it| it.wait);
        let is_held = changes <= 2 && matches!(wait, Some(SpreadWait::WeakPod(_)));
        assert!(is_local || is_held, "{from} to {to}: {changes}");
        held += usize::from(is_held);
    }
    assert_eq!(held, 6);
}

#[test]
fn pods_that_keep_changing_stop_no_start_of_noisy_pods() {
    let mut world = noisy(2);
    for round in 0..30 {
        world.play(12, &[0.3; 3]);
        if world.spread() == 0 {
            return;
        }
        world.scale_to(6 + 3 * (round % 2));
    }
    panic!("{:?}", world.tracker.spread());
}

#[test]
fn noise_changes_the_weights_at_most_three_times_in_an_hour() {
    for seed in 0..8 {
        let mut world = noisy(seed);
        world.play(150, MOST_IN_A);
        let changes = world.play(120, MOST_IN_A);
        assert!(changes <= 6, "{seed}: {changes}");
        assert!(world.in_zone() > 0.4, "{seed}");
    }
}

#[test]
fn the_slight_noise_of_calm_pods_does_not_prolong_the_overload_after_a_burst() {
    for seed in 0..20 {
        let mut world = World::new(NINE);
        world.dice = Dice(seed);
        world.idle = 0.25;
        world.noise = 0.03;
        world.play(6, EVEN);
        world.play(8, &[4., 1., 1.]);
        assert!(world.has_learned(), "{seed}");
        world.play(8, EVEN);
        assert!(world.overload() <= 0.3, "{seed}: {}", world.overload());
    }
}

/// Recorded pods have up to 8.5 % of noise, and still count as calm.
#[test]
fn the_noise_of_calm_pods_changes_the_weights_at_most_three_times_in_an_hour() {
    for pods in [SIX, NINE] {
        for seed in 0..8 {
            let mut world = World::new(pods);
            world.dice = Dice(seed);
            world.noise = 0.085;
            world.play(40, &[3., 1., 1.]);
            let changes = world.play(120, &[3., 1., 1.]);
            assert!(changes <= 6, "{pods}, {seed}: {changes}");
        }
    }
}

#[test]
fn noise_does_not_delay_the_help_for_busy_pods() {
    let mut world = noisy(1);
    world.play(150, &[0.4; 3]);
    world.play(2, &[1.5, 0.0, 0.0]);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
}

/// HotROD's busiest tier has such pods on real nodes.
#[test]
fn noise_delays_no_start_of_quiet_pods_beyond_fifteen_windows() {
    // In its own zone, a pod of the second Service is two points within the threshold. Noise
    // can hide that.
    let uneven = [0.0097, 0.0205, 0.0238];
    for (pods, demand, least_local) in [(SIX, [0.011; 3], 20), ("a b c", uneven, 15)] {
        let mut local = 0;
        for seed in 0..20 {
            let mut world = starting(pods);
            world.dice = Dice(seed);
            world.noise = 0.25;
            world.probed_port = Some(8080);
            (world.request, world.limit) = (Some(0.1), None);
            world.play(15, &demand);
            assert_eq!(world.spread(), 0, "{pods}, {seed}");
            local += usize::from(world.has_kubernetes_hints());
        }
        assert!(local >= least_local, "{pods}: {local}");
    }
}
