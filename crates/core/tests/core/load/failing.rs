//! Tests the hold for a zone that fails as a whole.

use zonewise_load::{Hold, ZoneWatch};

use super::world::{EVEN, NINE, SIX, World, annotations};
use crate::builders::node;

const LEFT: &[f64] = &[1.5, 1.5, 0.];

struct Cluster {
    services: Vec<World>,
    zones: ZoneWatch,
}

impl Cluster {
    /// Each Service has pods of its own.
    fn of(services: usize, pods: &str) -> Self {
        let services = (0..services).map(|number| World::with_own_pods(pods, number));
        Self {
            services: services.collect(),
            zones: ZoneWatch::default(),
        }
    }

    /// The first Services get `demand`, and the others an even one. Returns how often weights changed.
    fn play(&mut self, windows: usize, first: usize, demand: &[f64]) -> usize {
        let mut changes = 0;
        for _ in 0..windows {
            for (number, service) in self.services.iter_mut().enumerate() {
                changes += service.window(if number < first { demand } else { EVEN }, &self.zones);
            }
            let trackers = self.services.iter().map(|it| &it.tracker);
            self.zones.observe(trackers, self.services[0].now);
        }
        changes
    }

    fn set_dead(&mut self, zone: Option<char>) {
        self.services.iter_mut().for_each(|it| it.dead = zone);
    }

    fn failing(&self) -> Vec<&str> {
        self.zones.failing().iter().map(|it| &*it.zone).collect()
    }
}

#[test]
fn a_dead_zone_without_clients_gets_no_traffic_until_its_load_returns() {
    let mut cluster = Cluster::of(3, SIX);
    cluster.play(5, 3, EVEN);
    cluster.set_dead(Some('c'));
    assert_eq!(cluster.play(15, 3, LEFT), 0);
    assert_eq!(cluster.failing(), ["c"]);
    let hold = &cluster.services[0].last().hold;
    assert!(matches!(hold, Some(Hold::ZoneCollapsed { zone, .. }) if &**zone == "c"));

    cluster.set_dead(None);
    assert_eq!(cluster.play(10, 3, EVEN), 0);
    assert!(cluster.failing().is_empty() && cluster.services[0].last().hold.is_none());
}

#[test]
fn a_zone_fails_also_after_the_nodes_have_changed_under_confirmed_weights() {
    let mut cluster = Cluster::of(3, SIX);
    cluster.play(6, 3, EVEN);
    for service in &mut cluster.services {
        service.scene.nodes.push(node("large", "a", 8));
    }
    cluster.set_dead(Some('c'));
    cluster.play(2, 3, LEFT);
    assert_eq!(cluster.failing(), ["c"]);
}

#[test]
fn learned_weights_give_back_the_pods_of_a_failing_zone_at_once() {
    let mut cluster = Cluster::of(3, SIX);
    cluster.play(20, 3, &[2., 0.5, 0.5]);
    cluster.set_dead(Some('c'));
    cluster.play(2, 3, &[2.25, 0.75, 0.]);
    assert_eq!(cluster.failing(), ["c"]);
    assert!(cluster.services[0].received('c') < 1e-9);
}

#[test]
fn a_dead_zone_whose_clients_stay_keeps_the_pods_that_it_borrowed() {
    let mut cluster = Cluster::of(4, SIX);
    let demand = [0.5, 0.5, 2.];
    cluster.play(20, 1, &demand);
    let before = cluster.services[0].received('c');
    cluster.set_dead(Some('c'));
    cluster.play(15, 1, &demand);
    assert_eq!(cluster.failing(), ["c"]);
    assert!(cluster.services[0].received('c') <= before);
}

#[test]
fn a_zone_that_never_had_clients_does_not_fail_and_lends_its_pods() {
    let mut cluster = Cluster::of(3, SIX);
    for _ in 0..10 {
        cluster.play(1, 3, LEFT);
        assert_eq!(cluster.failing(), [] as [&str; 0]);
    }
    assert!(cluster.services[0].overload() <= 0.3);
}

#[test]
fn clients_that_move_in_all_services_at_once_blame_no_zone_and_are_followed() {
    for minutes in [1, 2, 1000] {
        let mut cluster = Cluster::of(3, SIX);
        for service in &mut cluster.services {
            service.idle = 0.0;
            service.connection_minutes = minutes;
        }
        for demand in [[30., 10., 10.], [10., 10., 30.], [45., 8., 8.]] {
            for _ in 0..12 {
                cluster.play(1, 3, &demand);
                assert!(cluster.failing().is_empty(), "{minutes}, {demand:?}");
            }
            let is_followed = cluster.services[0].overload() <= 0.35;
            assert_eq!(is_followed, minutes < 1000, "{minutes}, {demand:?}");
        }
    }
}

#[test]
fn clients_that_left_for_good_are_followed_after_three_hours() {
    let mut cluster = Cluster::of(3, SIX);
    cluster.play(5, 3, EVEN);
    assert_eq!(cluster.play(180, 3, LEFT), 0);
    cluster.play(20, 3, LEFT);
    assert!(cluster.failing().is_empty() && cluster.services[0].overload() <= 0.3);
}

#[test]
fn a_zone_fails_in_three_services_and_half_of_all() {
    for (services, quiet, fails) in [(2, 2, false), (7, 3, false), (6, 3, true)] {
        let mut cluster = Cluster::of(services, SIX);
        cluster.play(5, quiet, EVEN);
        cluster.play(2, quiet, LEFT);
        assert_eq!(
            cluster.failing().len(),
            usize::from(fails),
            "{quiet} of {services}"
        );
    }
    let mut cluster = Cluster::of(0, SIX);
    cluster.services.extend([SIX; 3].map(World::new));
    cluster.play(5, 3, EVEN);
    cluster.play(2, 3, LEFT);
    assert!(cluster.failing().is_empty(), "the same pods count once");
}

#[test]
fn neither_a_surge_in_all_services_nor_its_end_blames_a_zone() {
    for (pods, surge) in [(SIX, &[5., 1., 1.][..]), ("a a a b b b", &[5., 1.])] {
        let mut cluster = Cluster::of(3, pods);
        for service in &mut cluster.services {
            service.scene.nodes.truncate(surge.len());
        }
        let even = &EVEN[..surge.len()];
        for demand in [&[even; 5][..], &[surge; 10], &[even; 15]].concat() {
            cluster.play(1, 3, demand);
            assert!(cluster.failing().is_empty(), "{pods}");
        }
        assert!(cluster.services[0].overload() <= 0.3, "{pods}");
    }
}

/// One Service whose pods use a third of their limit, and all of it beyond a demand of 3.
fn with_room() -> World {
    let mut world = World::new(NINE);
    world.idle = 0.05;
    world.limit = Some(3.0);
    world.play(8, EVEN);
    world
}

#[test]
fn an_idle_zone_of_one_service_is_not_lent_for_three_hours_while_the_others_have_room() {
    let mut world = with_room();
    world.set_default_threshold();
    assert_eq!(world.play(180, LEFT), 0);
    let hold = &world.last().hold;
    assert!(matches!(hold, Some(Hold::ZoneCollapsed { zone, .. }) if &**zone == "c"));

    world.play(10, LEFT);
    assert!(world.has_learned() && world.last().hold.is_none());
}

#[test]
fn the_hold_of_an_idle_zone_ends_with_its_load() {
    let mut world = with_room();
    world.set_default_threshold();
    world.play(10, LEFT);
    assert_eq!(world.play(1, EVEN), 0);
    assert_eq!(world.last().hold, None);
}

#[test]
fn busy_pods_get_help_beside_an_idle_zone() {
    let mut world = with_room();
    world.play(10, LEFT);
    world.play(1, &[3.2, 1.5, 0.]);
    assert_eq!(world.spread(), 100);
}

/// Their plan gives the pod in zone a a third of the average.
const LONE_POD: &str = "a b c b c";

/// Three Services with room, whose `pods` have just become those of [`LONE_POD`].
fn scaled_from(pods: &str) -> Cluster {
    let mut cluster = Cluster::of(3, pods);
    for service in &mut cluster.services {
        service.idle = 0.02;
        service.limit = Some(3.0);
    }
    cluster.play(8, 3, EVEN);
    for (number, service) in cluster.services.iter_mut().enumerate() {
        service.set_default_threshold();
        service.set_pods(LONE_POD);
        service.rename_pods(number);
    }
    cluster
}

#[test]
fn a_lone_pod_that_the_hints_relieve_is_no_failure_even_if_all_traffic_falls() {
    // The first level keeps the total traffic as it was.
    for (pods, level) in [("a b c", 0.6), ("a b c b c a", 1.2)] {
        let mut cluster = scaled_from(pods);
        for level in [[level; 8], [level / 4.0; 8]].concat() {
            cluster.play(1, 3, &[level; 3]);
            assert!(cluster.failing().is_empty(), "{pods} at {level}");
            assert_eq!(cluster.services[0].last().hold, None, "{pods} at {level}");
        }
        assert!(cluster.services[0].received('a') < 0.07);
    }
}

#[test]
fn clients_that_move_after_a_scale_out_are_followed() {
    let mut cluster = scaled_from("a b c");
    cluster.play(8, 3, &[0.6; 3]);
    cluster.play(10, 1, &[0.45, 1.08, 0.27]);
    assert!(cluster.services[0].overload() <= 0.35);
}

#[test]
fn a_zone_that_dies_during_a_scale_out_fails() {
    for zone in ['a', 'b'] {
        for level in [0.6, 1.0] {
            let mut cluster = scaled_from("a b c");
            cluster.set_dead(Some(zone));
            cluster.play(5, 3, &[level; 3]);
            assert_eq!(cluster.failing(), [zone.to_string()], "{level}");
        }
    }
}

#[test]
fn an_idle_zone_stays_held_when_the_other_zones_grow_quiet() {
    let mut world = with_room();
    world.play(10, LEFT);
    assert_eq!(world.play(20, &[0.08, 0.08, 0.]), 0);
    assert!(matches!(
        world.last().hold,
        Some(Hold::ZoneCollapsed { .. })
    ));
}

#[test]
fn a_dead_zone_stays_held_under_hints_that_relieve_it_until_its_pod_works() {
    let mut world = World::new("a b c");
    world.idle = 0.15;
    // With only a limit, one thread would be full at this load.
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "3".into();
    world.play(8, EVEN);
    world.dead = Some('a');
    world.play(3, EVEN);
    world.set_pods(LONE_POD);
    world.play(10, EVEN);
    assert!(matches!(
        world.last().hold,
        Some(Hold::ZoneCollapsed { .. })
    ));

    world.dead = None;
    world.play(1, EVEN);
    assert_eq!(world.last().hold, None);
}
