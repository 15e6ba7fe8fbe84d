//! Tests the help for pods that fail their probes before any sample shows that they are full.

use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_load::{ChangeCause, SpreadWait};

use super::start::{starting, wait};
use super::world::{EVEN, NAME, NINE, SIX, World};

/// Nine pods at this share of their limit, of which `lose` makes some unready. Returns the world after the next glance.
fn after(share: f64, lose: impl Fn(&mut World)) -> World {
    let mut world = World::new(NINE);
    world.limit = Some(1.0 / share);
    for pod in &mut world.pods {
        pod.node = Some(pod.zone.to_string());
    }
    world.play(2, EVEN);
    lose(&mut world);
    world.write_endpoints();
    let cluster = world.scene.cluster();
    let is_due = world.tracker.watch_pods(&cluster, NAME, world.now);
    // The samples do not show the cause.
    world.is_sampled = false;
    assert_eq!(world.glance(EVEN), usize::from(is_due));
    world
}

fn fail(world: &mut World, pods: &[usize]) {
    for pod in pods {
        world.pods[*pod].is_ready = false;
    }
}

#[test]
fn two_pods_of_one_zone_that_lose_readiness_get_help_at_once() {
    let mut world = after(0.5, |it| fail(it, &[0, 1]));
    assert_eq!(world.spread(), 100);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Unready));

    world.is_sampled = true;
    world.glance(&[0.1; 3]);
    let utilization = world.tracker.utilization().unwrap();
    assert_eq!(utilization.pressure, Some(Pressure::Busy));
    world.play(3, &[0.1; 3]);
    assert!(world.tracker.needs_glances());
}

#[test]
fn one_pod_in_each_zone_a_rollout_a_dead_node_or_a_quiet_service_is_no_such_sign() {
    let worlds = [
        after(0.5, |it| fail(it, &[0, 3, 6])),
        after(0.2, |it| fail(it, &[0, 1])),
        after(0.5, |it| {
            fail(it, &[0, 1]);
            it.pods[0].ends_in = Some(9);
        }),
        after(0.5, |it| {
            fail(it, &[0, 1]);
            it.scene.nodes[0]["status"]["conditions"][0]["status"] = "Unknown".into();
        }),
    ];
    assert_eq!(worlds.map(|world| world.spread()), [0; 4]);
}

/// The pods' workers limit them, so their CPU shows next to nothing.
const TRICKLE: &[f64] = &[0.02; 3];

fn quiet(has_net: bool) -> World {
    let mut world = starting(SIX);
    if has_net {
        world = World::new(SIX);
        (world.idle, world.limit) = (0.0, Some(1.0));
        world.use_safety_net();
    }
    world.play(15, TRICKLE);
    assert!(world.has_kubernetes_hints());
    world
}

/// The `pods` fail and recover between two windows. Returns whether that calls for a glance.
fn flap(world: &mut World, pods: &[usize]) -> bool {
    let mut is_due = false;
    for is_ready in [false, true] {
        for pod in pods {
            world.pods[*pod].is_ready = is_ready;
        }
        world.publish();
        is_due |= world.watch_pods();
    }
    is_due
}

#[test]
fn a_zone_whose_pods_keep_losing_readiness_gets_the_spread_at_any_load() {
    for has_net in [false, true] {
        let mut world = quiet(has_net);
        assert!(!flap(&mut world, &[0, 1]));
        world.play(2, TRICKLE);
        assert!(flap(&mut world, &[0, 1]), "{has_net}");
        world.glance(TRICKLE);
        assert_eq!((world.spread(), wait(&world)), (100, SpreadWait::Flapping));
        assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Flapping));

        world.play(10, TRICKLE);
        assert_eq!(world.spread(), 100);
        assert_eq!(world.flapping_zone().as_deref(), Some("a"));
        world.play(20, TRICKLE);
        assert!(world.has_kubernetes_hints(), "{has_net}");
        assert_eq!(world.flapping_zone(), None);
    }
}

#[test]
fn one_pod_of_two_several_zones_or_rare_losses_are_no_flapping() {
    for (pods, pause) in [(&[0][..], 1), (&[0, 1, 2, 3], 1), (&[0, 1], 12)] {
        let mut world = quiet(true);
        for _ in 0..4 {
            flap(&mut world, pods);
            world.play(pause, TRICKLE);
            assert_eq!((world.spread(), world.flapping_zone()), (0, None));
        }
    }
}

#[test]
fn hints_are_not_blamed_for_pods_that_flap_while_their_zone_uses_all_pods() {
    let mut world = starting(SIX);
    for _ in 0..4 {
        world.play(1, TRICKLE);
        flap(&mut world, &[0, 1]);
    }
    world.play(1, TRICKLE);
    assert_eq!(world.flapping_zone(), None);
}
