//! Small situations that the loop must get right, with late samples and without noise. All loads
//! are in cores.

mod cores;
mod lasting_help;
mod resets;
mod timers;

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_load::{Stance, ZoneWatch};

use super::super::world::{Container, TICKS_IN_WINDOW, World};

const GUARANTEED: Container = app(Some(1.0), Some(1.0));
const BURSTABLE: Container = app(Some(0.5), Some(1.0));

const fn app(request: Option<f64>, limit: Option<f64>) -> Container {
    Container {
        request,
        limit,
        work: 1.0,
        ..Container::named("app")
    }
}

struct Case {
    world: World,
    ticks: usize,
}

/// What happened during some windows, in seconds.
#[derive(Debug, Default, PartialEq)]
struct Seen {
    full: usize,
    borrowing: usize,
}

const NOTHING: Seen = Seen {
    full: 0,
    borrowing: 0,
};

impl Case {
    fn opted_in(pods: &[usize], containers: &[Container]) -> Self {
        let mut world = World::new("a");
        world.scene.nodes.truncate(pods.len());
        world.pods.clear();
        world.connection_minutes = 0;
        world.workload.containers = containers.to_vec();
        let mut case = Self { world, ticks: 0 };
        case.scale(pods);
        case
    }

    fn net(pods: &[usize], containers: &[Container]) -> Self {
        let mut case = Self::opted_in(pods, containers);
        case.world.use_safety_net();
        case.world.publish();
        case
    }

    fn with_target(mut self) -> Self {
        self.world.set_target("80%");
        self.world.publish();
        self
    }

    /// Gives each zone so many ready pods, in one write.
    fn scale(&mut self, counts: &[usize]) {
        let world = &mut self.world;
        world.workload.replicas = counts.iter().sum();
        for (zone, &count) in ('a'..).zip(counts) {
            let own = world
                .pods
                .iter_mut()
                .filter(|it| it.zone == zone && it.is_ready);
            let mut own: Vec<_> = own.collect();
            own.iter_mut().skip(count).for_each(|pod| pod.terminate());
            for _ in own.len()..count {
                world.start_ready_pod(zone, zone.into());
            }
        }
        world.publish();
    }

    fn change_apps_in(&mut self, zone: char, change: fn(&mut Container)) {
        for pod in self.world.pods.iter_mut().filter(|pod| pod.zone == zone) {
            change(&mut pod.containers[0]);
        }
    }

    /// Pooled connections give the second pod 85 % of what it shares with the third.
    fn pool_connections(&mut self) {
        self.world.pods[1].containers[0].work = 1.7;
        self.world.pods[2].containers[0].work = 0.3;
    }

    fn send(&mut self, windows: usize, cores: &[f64]) -> Seen {
        self.send_for_ticks(windows * TICKS_IN_WINDOW, cores)
    }

    fn send_for_ticks(&mut self, ticks: usize, cores: &[f64]) -> Seen {
        self.world.demand = cores.to_vec();
        let mut seen = Seen::default();
        for _ in 0..ticks {
            self.ticks += 1;
            let ends_window = self.ticks.is_multiple_of(TICKS_IN_WINDOW);
            self.world.tick(ends_window, &ZoneWatch::default());
            if self.world.pods.iter().any(|it| it.is_ready && it.is_full()) {
                seen.full += 5;
            }
            if self.borrows() {
                seen.borrowing += 5;
            }
            // A test that fails shows this.
            let hints = self
                .world
                .pods
                .iter()
                .map(|it| String::from_iter(&it.hints));
            let stored = (self.world.stored(), self.world.stored_annotation(TUNING));
            println!(
                "{} {:?} {stored:?} {:?}",
                self.ticks,
                hints.collect::<Vec<_>>(),
                self.world.stance()
            );
        }
        seen
    }

    fn borrows(&self) -> bool {
        !self.world.has_kubernetes_hints()
    }
}

// === A pod's capacity ===

#[test]
fn pods_near_their_request_and_far_below_their_capacity_borrow_none() {
    for limit in [Some(0.5), Some(2.0), None] {
        let mut case = Case::net(&[2, 1, 1], &[app(Some(0.25), limit)]);
        assert_eq!(case.send(8, &[0.233; 3]), NOTHING, "{limit:?}");
    }
}

#[test]
fn a_target_is_a_share_of_the_request_and_so_lends_earlier() {
    let crowded = Container {
        most: 0.6,
        ..app(Some(0.5), None)
    };
    let mut case = Case::net(&[2, 2, 2], &[crowded]).with_target();
    case.send(4, &[0.7; 3]);
    case.scale(&[3, 2, 1]);
    assert_eq!(case.send(5, &[0.7; 3]).full, 0);
}

#[test]
fn a_container_without_resources_changes_the_size_of_no_other() {
    let proxy = |request| Container {
        request,
        work: 0.03,
        ..Container::named("proxy")
    };
    let pods = [
        ([app(Some(6.0), None), proxy(None)], 2.0),
        ([app(None, None), proxy(Some(0.1))], 0.11),
    ];
    for (containers, cores) in pods {
        let net = || Case::net(&[1, 2, 1], &containers);
        assert_eq!(net().send(6, &[cores; 3]), NOTHING);
        assert_eq!(net().with_target().send(6, &[cores; 3]), NOTHING);
    }
}

#[test]
fn pods_above_a_guessed_capacity_are_not_busy() {
    for request in [None, Some(2.5)] {
        let mut case = Case::net(&[2, 2, 2], &[app(request, None)]);
        assert_eq!(case.send(8, &[6.8, 5.6, 5.6]), NOTHING, "{request:?}");
    }
}

#[test]
fn a_full_thread_gets_help_although_it_hides_a_part_of_its_overload() {
    let one_thread = Container {
        most: 1.0,
        ..app(Some(2.0), None)
    };
    let mut case = Case::net(&[3, 3, 3], &[one_thread]);
    case.send(6, &[2.16; 3]);
    let seen = case.send(20, &[3.6, 2.16, 2.16]);
    assert!(seen.full <= 120, "{seen:?}");
}

// === Help only adds ===

#[test]
fn an_outdated_demand_takes_no_pod_from_its_zone() {
    let mut case = Case::net(&[3, 3, 3], &[GUARANTEED]);
    case.send(5, &[2.0; 3]);
    case.scale(&[5, 3, 1]);
    assert_eq!(case.send(4, &[3.33, 2.0, 0.67]).full, 0);

    let mut case = Case::net(&[3, 3, 0], &[GUARANTEED]);
    case.send(5, &[2.3, 2.3, 0.0]);
    case.scale(&[3, 3, 1]);
    assert_eq!(case.send(4, &[2.3, 2.3, 0.0]).full, 0);
}

#[test]
fn help_plans_no_full_pod_that_an_even_load_avoids() {
    let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
    case.send(4, &[1.5; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(3, &[1.5; 3]).full, 0);
}

#[test]
fn a_loss_that_would_fill_pods_gets_help_even_within_the_threshold() {
    let mut case = Case::net(&[4, 3, 1], &[GUARANTEED]);
    case.send(4, &[3.32, 2.04, 0.79]);
    case.scale(&[4, 2, 1]);
    assert_eq!(case.send(3, &[3.32, 2.04, 0.79]).full, 0);
}

#[test]
fn without_a_plan_all_pods_are_shared_and_that_ends_by_itself() {
    let mut case = Case::net(&[1, 1], &[GUARANTEED]);
    case.send(3, &[0.6; 2]);
    case.send(4, &[0.87, 0.4]);
    assert!(case.borrows() && case.world.has_hints());
    case.send(15, &[0.6; 2]);
    assert_eq!(case.send(5, &[0.6; 2]), NOTHING);
}

#[test]
fn a_new_need_never_meets_old_shares() {
    for ticks in 24..36 {
        let mut case = Case::net(&[2, 6, 2], &[GUARANTEED]);
        case.send_for_ticks(ticks, &[1.0, 0.1, 0.1]);
        assert_eq!(case.send(3, &[1.4, 4.2, 1.4]), NOTHING, "{ticks}");

        let mut case = Case::net(&[1, 1, 1], &[GUARANTEED]);
        case.send_for_ticks(ticks, &[0.5, 0.02, 0.5]);
        assert_eq!(case.send(3, &[0.64; 3]), NOTHING, "{ticks}");
    }
}

#[test]
fn a_spread_does_not_return_to_the_shares_that_caused_it() {
    let mut case = Case::net(&[4, 4, 4], &[GUARANTEED]);
    case.send(4, &[2.4; 3]);
    case.scale(&[4, 4, 1]);
    case.send(2, &[3.2, 3.2, 0.8]);
    assert_eq!(case.send(10, &[3.2, 3.2, 0.8]).full, 0);
    // Full pods have distorted the last shares, so the spread stays until those leave room.
    case.send(20, &[2.4, 2.4, 0.6]);
    assert!(!case.borrows());
}

#[test]
fn cpu_that_is_no_traffic_does_not_keep_a_borrowing() {
    let mut case = Case::net(
        &[1, 2, 6],
        &[Container {
            base: 0.3,
            ..GUARANTEED
        }],
    );
    case.send(4, &[0.45; 3]);
    case.scale(&[3, 3, 3]);
    case.send(10, &[0.45; 3]);
    assert_eq!(case.send(10, &[0.45; 3]), NOTHING);
}

#[test]
fn the_need_falls_during_a_scale_in() {
    let mut case = Case::net(&[4, 4, 4], &[GUARANTEED]);
    case.send(5, &[2.8; 3]);
    for pods in (4..12).rev() {
        case.send_for_ticks(2 * TICKS_IN_WINDOW - 1, &[0.5; 3]);
        case.scale(&[2, 1, 0].map(|extra| (pods + extra) / 3));
        case.send_for_ticks(1, &[0.5; 3]);
    }
    assert!(!case.borrows());
}

// === An idle zone ===

#[test]
fn the_need_of_the_other_zones_follows_their_load_beside_an_idle_one() {
    let mut case = Case::net(&[3, 3, 3], &[GUARANTEED]);
    case.send(8, &[0.6; 3]);
    case.send(3, &[0.9, 0.9, 0.0]);
    assert_eq!(case.send(5, &[2.1, 2.1, 0.0]), NOTHING);
    case.scale(&[2, 3, 3]);
    assert_eq!(case.send(3, &[2.1, 2.1, 0.0]).full, 0);
    case.send(8, &[0.9, 0.9, 0.0]);
    assert!(!case.borrows());
}

#[test]
fn broken_pods_are_not_lent_to_pods_that_are_only_beyond_the_mark() {
    for ticks in 96..108 {
        let mut case = Case::net(&[3, 3], &[GUARANTEED]);
        case.send_for_ticks(ticks, &[1.275; 2]);
        case.change_apps_in('b', |app| app.work = 0.0);
        assert_eq!(case.send(6, &[2.55, 0.0]), NOTHING, "{ticks}");
    }
}

// === Load that does not follow the hints ===

#[test]
fn a_pod_that_has_most_connections_counts_toward_its_zone() {
    for limit in [0.62, 1.0] {
        let net = || Case::net(&[1, 2, 1], &[app(Some(0.5), Some(limit))]);
        for mut case in [net(), net().with_target()] {
            case.send(3, &[0.35, 0.7, 0.35]);
            case.pool_connections();
            assert_eq!(case.send(10, &[0.35, 0.7, 0.35]), NOTHING, "{limit}");
        }
    }
}

#[test]
fn a_pause_ends_useless_help_but_not_that_for_a_lost_pod() {
    let mut case = Case::net(&[3, 3, 3], &[BURSTABLE]);
    case.change_apps_in('b', |app| app.work = 0.05);
    assert!(case.send(20, &[2.6, 0.9, 0.9]).borrowing > 0);
    assert_eq!(case.send(10, &[2.6, 0.9, 0.9]), NOTHING);
    assert!(matches!(case.world.stance(), Some(Stance::Paused { .. })));

    case.change_apps_in('b', |app| app.work = 1.0);
    assert_eq!(case.send(3, &[2.6, 0.9, 0.9]), NOTHING);
    case.scale(&[2, 3, 3]);
    assert_eq!(case.send(10, &[2.6, 0.9, 0.9]).full, 0);
}

#[test]
fn pods_that_broke_while_they_were_lent_are_not_lent_again() {
    let mut case = Case::net(&[2, 5, 1], &[GUARANTEED]);
    case.send(10, &[1.0, 1.2, 1.1]);
    assert!(case.borrows());
    case.change_apps_in('b', |app| app.work = 0.0);
    while !matches!(case.world.stance(), Some(Stance::Paused { .. })) {
        case.send(1, &[1.0, 0.0, 1.1]);
        assert!(case.ticks < 30 * TICKS_IN_WINDOW);
    }
    for _ in 0..5 {
        case.send(1, &[1.0, 0.0, 1.1]);
        assert!(case.world.received('b') < 0.001);
    }
    assert_eq!(case.send(5, &[1.0, 0.0, 1.1]).full, 0);
}

#[test]
fn help_ends_if_the_cpu_is_no_traffic() {
    let mut case = Case::net(
        &[2, 2, 2],
        &[Container {
            base: 0.45,
            ..GUARANTEED
        }],
    );
    case.send(3, &[0.03; 3]);
    case.change_apps_in('a', |app| app.base = 0.84);
    case.send(20, &[0.03; 3]);
    assert_eq!(case.send(10, &[0.03; 3]), NOTHING);
}

#[test]
fn a_pod_that_fills_a_core_by_itself_lets_the_need_fall_and_is_tried_again() {
    let mut case = Case::net(&[1, 1, 1], &[GUARANTEED]);
    case.change_apps_in('c', |app| app.base = 0.9);
    case.send(40, &[0.06; 3]);
    assert_eq!(case.send(20, &[0.3, 0.06, 0.06]), NOTHING);
    assert!(case.send(150, &[0.06; 3]).borrowing > 0);
}

#[test]
fn a_pod_with_work_of_its_own_keeps_no_spread() {
    let cases = [
        Case::opted_in(&[1, 1, 1], &[app(Some(0.2), None)]),
        Case::net(&[1, 1, 1], &[app(Some(0.2), None)]).with_target(),
        Case::net(&[1, 1, 1], &[app(Some(0.2), Some(0.28))]),
    ];
    for (number, mut case) in cases.into_iter().enumerate() {
        case.change_apps_in('c', |app| app.base = 0.25);
        case.send(24, &[0.06; 3]);
        assert_eq!(case.send(60, &[0.06; 3]).borrowing, 0, "{number}");
    }
}
