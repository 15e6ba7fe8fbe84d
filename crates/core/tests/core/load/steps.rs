//! Tests the steps of a start for clients that keep their connections, and for idle pods. A pod's
//! limit is one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_load::{Hold, SpreadWait, Stance};

use super::start::{HALF_EVEN, HALF_IN_A, IDLE, fullest, starting, wait};
use super::unequal_pods::most_wanted;
use super::world::{Container, NINE, SIX, World, annotations};

pub const NEVER: usize = usize::MAX;

pub fn is_at_first_step(world: &World) -> bool {
    let tuning = world.stored_annotation(TUNING);
    tuning.is_some_and(|it| it.contains("hints=test"))
}

/// An HTTP Service that has taken its first step, and whose clients keep their pools.
pub fn pooled(pods: &str, demand: &[f64]) -> World {
    let mut world = starting(pods);
    world.demand = demand.to_vec();
    world.probed_port = Some(8080);
    world.keep_pools(NEVER);
    world.play(6, demand);
    assert!(is_at_first_step(&world));
    world
}

pub fn restart_clients(world: &mut World) {
    for pod in &mut world.pods {
        pod.connections.clear();
    }
}

#[test]
fn the_first_step_gives_some_pods_more_traffic_under_every_demand() {
    let world = pooled(SIX, HALF_EVEN);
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
        let mut world = pooled(pods, &[0.3; 3]);
        for demand in [[1., 1., 1.], [1., 0., 0.], [0., 1., 0.], [0., 0., 1.]] {
            world.demand = demand.to_vec();
            assert!((world.overload() - planned).abs() < 0.001, "{pods}");
        }
    }
}

#[test]
fn even_pools_are_in_zone_after_one_rollout_of_the_clients() {
    for pods in ["a b c", "a a b c", SIX, NINE] {
        for demand in [&[0.02; 3], &[0.48; 3]] {
            let mut world = pooled(pods, demand);
            world.play(9, demand);
            restart_clients(&mut world);
            assert!(most_wanted(&mut world, 60, demand) < 0.9, "{pods}");
            let in_zone = world.open_share(|pod, zone| pod.zone == zone);
            assert!(in_zone > 0.99, "{pods}, {demand:?}: {in_zone}");
        }
    }
}

#[test]
fn a_pod_that_a_rollout_of_uneven_pools_fills_is_relieved_without_another_rollout() {
    for demand in [&[0.864, 0.288, 0.288], HALF_IN_A] {
        let mut world = pooled(SIX, demand);
        world.play(60, demand);
        for rollout in 0..6 {
            restart_clients(&mut world);
            // In this world, pools move only once in a window.
            world.play(3, demand);
            let most = most_wanted(&mut world, 60, demand);
            assert!(most < 1.0, "{demand:?}, {rollout}: {most}");
        }
    }
}

#[test]
fn the_first_step_of_a_small_service_stays_gentle_when_it_grows() {
    let mut world = pooled("a b c", &[0.3; 3]);
    world.scale_to(12);
    assert!(world.overload() < 0.201, "{}", world.overload());
}

#[test]
fn a_first_step_that_a_loss_has_evened_is_taken_again_for_the_other_pods() {
    let mut world = pooled(SIX, &[0.3; 3]);
    world.remove_pod(0);
    world.publish();
    assert!(world.overload() < 0.001);
    world.play(4, &[0.3; 3]);
    assert!(is_at_first_step(&world) && world.overload() > 0.2);
}

#[test]
fn after_an_idle_time_a_step_waits_for_ten_windows_with_traffic() {
    let mut world = starting(SIX);
    for _ in 0..5 {
        world.play(5, IDLE);
        assert_eq!(world.play(9, HALF_EVEN), 0);
    }
    assert_eq!(world.play(1, HALF_EVEN), 1);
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
fn more_pods_for_the_same_traffic_do_not_make_a_service_idle() {
    let mut world = pooled("a b c", &[0.22; 3]);
    world.scale_to(15);
    world.play(10, &[0.044; 3]);
    assert!(world.has_kubernetes_hints());
}

/// A starting Service whose pods in zone c have no connection.
fn without_connections_in_c(probed_port: Option<u16>) -> World {
    let mut world = starting(SIX);
    world.probed_port = probed_port;
    world.bias = vec![1.0, 1.0, 1.0, 1.0, 0.0, 0.0];
    world
}

#[test]
fn a_pod_without_a_connection_is_no_spare_if_it_has_a_probe_on_the_target_port() {
    let mut world = without_connections_in_c(Some(8080));
    world.play(15, &[0.1; 3]);
    assert!(world.has_kubernetes_hints());
    assert_eq!(world.stance(), Some(Stance::Content));

    let mut world = without_connections_in_c(Some(8081));
    assert_eq!(world.play(60, &[0.1; 3]), 0);
    assert_eq!(wait(&world), SpreadWait::Standby);
}

#[test]
fn the_owner_can_say_that_idle_pods_are_no_spares() {
    let mut world = starting(SIX);
    world.bias = vec![12.0];
    assert_eq!(world.play(30, &[0.035; 3]), 0);
    annotations(&mut world.scene.services[0])["recommend.zonewise.dev/follows-hints"] =
        "true".into();
    world.play(15, &[0.035; 3]);
    assert!(world.in_zone() > 0.6, "{}", world.in_zone());
}

#[test]
fn a_sidecar_hides_no_spare_replica() {
    let mut world = starting("a b c");
    world.bias = vec![1.0, 0.025, 0.025];
    world.sidecar = Some(Container {
        base: 0.025,
        ..Container::named("agent")
    });
    assert_eq!(world.play(40, &[0.12; 3]), 0);
    assert_eq!(wait(&world), SpreadWait::Standby);
}

#[test]
fn a_zone_whose_working_pods_fall_idle_is_held_although_they_listen() {
    let mut world = starting(SIX);
    world.probed_port = Some(8080);
    world.play(20, &[0.3; 3]);
    world.dead = Some('c');
    assert_eq!(world.play(30, &[0.3; 3]), 0);
    assert!(matches!(
        world.last().hold,
        Some(Hold::ZoneCollapsed { .. })
    ));
}

#[test]
fn a_first_step_that_has_not_reached_the_hints_is_stored_once() {
    // Above half of the limit, noise moves the need.
    for (millicores, noise) in [(300.0, 0.0), (600.0, 15.0)] {
        let mut world = pooled(SIX, &[millicores / 1000.0; 3]);
        for pod in &mut world.pods {
            pod.hints = vec!['a', 'b', 'c'];
        }
        world.write_endpoints();
        for minute in 1..=10 {
            let now = world.now + minute * super::MINUTE;
            let samples = super::samples(&[millicores + noise * f64::from(minute % 3); 6], now);
            let observation = world.observe_without_write(&samples, now);
            assert_eq!(observation.writes, [], "{millicores}m, minute {minute}");
        }
    }
}
