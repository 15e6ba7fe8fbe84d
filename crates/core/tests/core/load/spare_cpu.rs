//! Tests the threshold that spare CPU raises by default. A pod's limit is one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::effect::{is_in_test, restart_clients, waiting};
use super::start::{fullest, starting};
use super::world::{SIX, World, annotations};

const THRESHOLD: &str = "zonewise.dev/overload-threshold";
const FOUR: &str = "a a b c";
const QUIET: &[f64] = &[0.2; 3];

/// Clients of 60/20/20 that use so many cores in the average pod.
fn uneven(cores: f64) -> [f64; 3] {
    [1.8, 0.6, 0.6].map(|share| share * cores)
}

fn settled(pods: &str, demand: &[f64]) -> World {
    let mut world = starting(pods);
    world.play(15, demand);
    world
}

fn spare(world: &World) -> u8 {
    let tuning = world.stored_annotation(TUNING).unwrap_or_default();
    let percent = tuning.split(',').find_map(|it| it.strip_prefix("spare="));
    percent.map_or(0, |it| it.parse().unwrap())
}

#[test]
fn quiet_pods_keep_all_traffic_in_zone_with_one_step_after_the_first() {
    for (pods, demand) in [(FOUR, QUIET), (SIX, &uneven(0.15)), ("a a b b c", QUIET)] {
        let mut world = starting(pods);
        assert_eq!(world.play(15, demand), 2, "{pods}");
        assert!(world.has_kubernetes_hints(), "{pods}");
        assert_eq!(world.play(200, demand), 0, "{pods}");
        assert_eq!(world.tracker.lasting_overload(), None, "{pods}");
    }
}

#[test]
fn a_pod_that_comes_or_goes_changes_no_other_hint() {
    let mut world = settled(SIX, &[0.1; 3]);
    for pods in [5, 6, 7, 8, 7] {
        world.scale_to(pods);
        assert!(world.has_kubernetes_hints(), "{pods}");
    }
}

#[test]
fn no_pod_is_planned_above_twice_the_average() {
    let world = settled("a a a a a a a b c", &[0.1; 3]);
    assert_eq!(spare(&world), 100);
    assert!(
        (0.3..=1.0).contains(&world.overload()),
        "{}",
        world.overload()
    );
}

#[test]
fn a_move_of_all_clients_takes_no_pod_above_six_times_the_average() {
    let mut world = settled("a a a a a a a a a b b c", &[0.24, 0.05, 0.01]);
    assert_eq!(spare(&world), 100);
    world.is_sampled = false;
    world.glance(&[0.0, 0.0, 0.3]);
    assert!(world.overload() <= 5.001, "{}", world.overload());
}

#[test]
fn only_cpu_that_a_pod_is_sure_of_raises_the_threshold() {
    for (request, limit, is_raised) in [
        (None, Some(1.0), true),
        (Some(0.2), Some(1.0), true),
        (Some(1.0), None, true),
        // The guess for these pods is one core.
        (Some(0.25), None, false),
    ] {
        let mut world = starting(FOUR);
        (world.request, world.limit) = (request, limit);
        world.play(15, QUIET);
        assert_eq!(
            world.has_kubernetes_hints(),
            is_raised,
            "{request:?} {limit:?}"
        );
    }
}

#[test]
fn a_limit_above_one_core_counts_only_for_several_threads() {
    for (threads, is_raised) in [(None, false), (Some("several"), true)] {
        let mut world = starting(FOUR);
        world.limit = Some(4.0);
        annotations(&mut world.scene.services[0])["cpu.zonewise.dev/threads"] = threads.into();
        world.play(15, &[0.5; 3]);
        assert_eq!(spare(&world) > 0, is_raised, "{threads:?}");
    }
}

#[test]
fn a_threshold_that_somebody_has_set_is_a_ceiling_at_once() {
    let changes: [fn(&mut World); 3] = [
        |it| annotations(&mut it.scene.services[0])[THRESHOLD] = "20%".into(),
        |it| annotations(&mut it.scene.namespace)[THRESHOLD] = "20%".into(),
        World::set_default_threshold,
    ];
    for change in changes {
        let mut world = settled(FOUR, QUIET);
        assert!(world.has_kubernetes_hints());
        change(&mut world);
        world.publish();
        assert!(world.overload() < 0.201, "{}", world.overload());
        world.play(200, QUIET);
        assert!(world.overload() < 0.201 && spare(&world) == 0);
    }
}

#[test]
fn traffic_that_grows_evens_the_load_before_a_pod_is_busy() {
    let mut world = settled(SIX, &uneven(0.15));
    for percent in (15..=70).step_by(2) {
        let fullest = fullest(&mut world, 1, &uneven(f64::from(percent) / 100.0));
        assert!(fullest < 0.9, "{percent}: {fullest}");
    }
    assert_eq!((spare(&world), world.spread()), (0, 0));
}

#[test]
fn traffic_that_doubles_at_once_fills_no_pod_that_the_default_threshold_would_spare() {
    for percent in (10..=40).step_by(2) {
        let cores = f64::from(percent) / 100.0;
        let mut world = settled(SIX, &uneven(cores));
        world.is_sampled = false;
        world.glance(&uneven(2.0 * cores));
        assert!(world.pods.iter().all(|pod| !pod.is_full()), "{percent}");
    }
}

#[test]
fn a_target_does_not_keep_equal_hints_once_the_load_has_fallen() {
    let mut world = starting("a a b b c");
    world.request = Some(1.0);
    annotations(&mut world.scene.services[0])["zonewise.dev/target-cpu-utilization"] = "80%".into();
    world.play(15, &[0.3; 3]);
    for percent in (30..=86).step_by(2) {
        world.play(1, &[f64::from(percent) / 100.0; 3]);
    }
    world.play(60, &[0.4; 3]);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn the_write_that_removes_pods_fills_no_other() {
    for lost in 1..=2 {
        let mut world = settled("a a a b b b c c", &[0.33; 3]);
        assert!(world.has_kubernetes_hints());
        for _ in 0..lost {
            world.remove_pod(3);
        }
        world.publish();
        let mean = 0.33 * 8.0 / f64::from(8 - lost);
        assert!(mean * (1.0 + world.overload()) < 0.9, "{lost}");
    }
}

#[test]
fn a_quiet_hour_does_not_outweigh_the_peak_before_it() {
    let mut world = settled(FOUR, &[0.6; 3]);
    world.play(179, QUIET);
    assert_eq!(spare(&world), 0);
    world.play(180, QUIET);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn connections_that_stay_get_a_higher_threshold_only_after_a_day() {
    let mut world = waiting(SIX, &uneven(0.15));
    world.play(30, &uneven(0.15));
    for _ in 0..23 {
        restart_clients(&mut world);
        world.play(60, &uneven(0.15));
        assert_eq!(spare(&world), 0);
    }
    assert!(!is_in_test(&world));
    world.play(60, &uneven(0.15));
    assert_eq!(spare(&world), 100);
}

#[test]
fn it_ends_after_two_windows_without_samples() {
    let mut world = settled(FOUR, QUIET);
    world.is_sampled = false;
    for expected in [100, 0] {
        world.play(1, QUIET);
        assert_eq!(spare(&world), expected);
    }
}

#[test]
fn a_new_leader_keeps_the_threshold_and_raises_it_only_after_a_day() {
    let mut world = settled(FOUR, QUIET);
    world.change_leader();
    assert_eq!(world.play(200, QUIET), 0);

    let mut world = settled(FOUR, &[0.6; 3]);
    world.change_leader();
    world.play(24 * 60 - 1, QUIET);
    assert_eq!(spare(&world), 0);
    world.play(5, QUIET);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn hours_without_samples_do_not_count_toward_the_day_of_a_new_leader() {
    let mut world = settled(FOUR, &[0.6; 3]);
    world.change_leader();
    for _ in 0..12 {
        world.is_sampled = false;
        world.play(120, QUIET);
        world.is_sampled = true;
        world.play(10, QUIET);
    }
    assert_eq!((spare(&world), world.spread()), (0, 0));
}

#[test]
fn hints_that_a_replica_of_the_last_release_has_evened_stay_so_for_an_hour() {
    let mut world = settled(FOUR, QUIET);
    // That release writes the tuning anew, without the items that it does not know.
    let tuning = &mut annotations(&mut world.scene.slices[0])[TUNING];
    *tuning = tuning.as_str().unwrap().replace(",spare=100", "").into();
    for _ in 0..59 {
        world.publish();
        world.play(1, QUIET);
        assert!(world.overload() < 0.201, "{}", world.overload());
    }
    world.play(5, QUIET);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn a_quiet_service_with_auto_and_uneven_clients_keeps_its_hints() {
    let mut world = World::new(SIX);
    (world.idle, world.limit) = (0.0, Some(1.0));
    let own = annotations(&mut world.scene.services[0]);
    own["service.kubernetes.io/topology-mode"] = "Auto".into();
    own["zonewise.dev/heuristic"] = "Overlap".into();
    for window in 0..30 {
        world.play(1, &uneven(0.15));
        assert!(world.has_kubernetes_hints(), "{window}");
    }
}

#[test]
fn a_raised_threshold_excuses_an_uneven_load_only_while_no_pod_is_busy() {
    for (cores, is_overloaded) in [(0.2, false), (0.55, true)] {
        let mut world = settled(SIX, &uneven(0.2));
        // The leader's writes fail, so the threshold stays.
        let slices = world.scene.slices.clone();
        for _ in 0..8 {
            world.play(1, &uneven(cores));
            world.scene.slices.clone_from(&slices);
        }
        assert_eq!(spare(&world), 100);
        assert_eq!(
            world.tracker.lasting_overload().is_some(),
            is_overloaded,
            "{cores}"
        );
    }
}
