//! Tests the help for pods that fail their probes before any sample shows that they are full.

use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_load::ChangeCause;

use super::world::{EVEN, NAME, NINE, World};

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
