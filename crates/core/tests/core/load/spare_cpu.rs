//! Tests the threshold that spare CPU raises by default. A pod's limit is one core.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_load::TOLERANCE;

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
    for (pods, demand) in [
        (FOUR, QUIET),
        ("a a a b b b c c", QUIET),
        ("a a a a b b b b c c c", QUIET),
    ] {
        let mut world = starting(pods);
        assert_eq!(world.play(15, demand), 2, "{pods}");
        assert!(world.has_kubernetes_hints(), "{pods}");
        assert_eq!(world.play(200, demand), 0, "{pods}");
        assert_eq!(world.tracker.lasting_overload(), None, "{pods}");
    }
}

#[test]
fn a_pod_that_comes_changes_no_other_hint() {
    let mut world = settled(SIX, &[0.1; 3]);
    for pods in [7, 8, 9, 10, 11, 12] {
        world.scale_to(pods);
        assert!(world.has_kubernetes_hints(), "{pods}");
    }
}

#[test]
fn no_pod_is_planned_more_than_a_third_above_the_average() {
    // The workers of such pods can run out long before their CPU does.
    for (pods, demand) in [
        ("a a b b c", [0.185; 3]),
        ("a a a a a a a b c", [0.1; 3]),
        (SIX, uneven(0.15)),
        (SIX, [0.021, 0.0045, 0.0045]),
    ] {
        let mut world = settled(pods, &demand);
        assert!(world.overload() < 0.341, "{pods}: {}", world.overload());
        // The loop tolerates an error of its estimate.
        let most = fullest(&mut world, 120, &demand) / (demand.iter().sum::<f64>() / 3.0);
        assert!(most < 1.34 + TOLERANCE, "{pods}: {most}");
        assert_eq!(spare(&world), 34, "{pods}");
        assert!(world.in_zone() > 0.5, "{pods}: {}", world.in_zone());
    }
}

#[test]
fn a_job_or_a_lower_limit_that_takes_an_even_load_to_70_percent_fills_no_pod() {
    for (pods, shares) in [("a a b b c", [1.0; 3]), (SIX, uneven(1.0))] {
        let mut world = settled(pods, &shares.map(|it| 0.15 * it));
        world.is_sampled = false;
        world.glance(&shares.map(|it| 0.7 * it));
        assert!(world.pods.iter().all(|pod| !pod.is_full()), "{pods}");
    }
}

#[test]
fn pods_without_a_limit_count_with_the_usual_guess() {
    for (cores, is_raised) in [(0.06, true), (0.7, false)] {
        let mut world = starting(FOUR);
        (world.request, world.limit) = (Some(0.08), None);
        world.play(15, &[cores; 3]);
        assert_eq!(world.has_kubernetes_hints(), is_raised, "{cores}");
    }
}

#[test]
fn a_limit_above_one_core_counts_only_for_several_threads() {
    for (threads, is_raised) in [(None, false), (Some("several"), true)] {
        let mut world = starting(FOUR);
        world.limit = Some(4.0);
        annotations(&mut world.scene.services[0])["cpu.zonewise.dev/threads"] = threads.into();
        world.play(15, &[0.62; 3]);
        assert_eq!(world.has_kubernetes_hints(), is_raised, "{threads:?}");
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
    assert_eq!(world.spread(), 0);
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
fn the_threshold_rises_again_soon_after_a_peak_under_any_leader() {
    for has_new_leader in [false, true] {
        let mut world = settled(FOUR, QUIET);
        world.play(15, &[0.65; 3]);
        assert!(world.overload() < 0.201);
        if has_new_leader {
            world.change_leader();
        }
        world.play(15, QUIET);
        assert!(world.has_kubernetes_hints(), "{has_new_leader}");
    }
}

#[test]
fn it_ends_after_two_windows_without_samples_and_returns_with_them() {
    let mut world = settled(FOUR, QUIET);
    world.change_leader();
    assert_eq!(world.play(10, QUIET), 0);
    world.is_sampled = false;
    for expected in [34, 0] {
        world.play(1, QUIET);
        assert_eq!(spare(&world), expected);
    }
    world.is_sampled = true;
    world.play(15, QUIET);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn a_stored_threshold_above_the_limit_falls_and_fills_no_pod() {
    for (pods, demand) in [("a a b b c", QUIET), (SIX, &uneven(0.2))] {
        let mut world = World::new(pods);
        (world.idle, world.limit) = (0.0, Some(1.0));
        let stored = annotations(&mut world.scene.slices[0]);
        stored[WEIGHTS] = "2025-01-01T00:00:00Z".into();
        stored[TUNING] = "2025-01-01T00:00:00Z spread=0,need=1.7,spare=100".into();
        // Both releases must plan the same hints from one value.
        world.publish();
        assert!(world.has_kubernetes_hints());

        assert!(fullest(&mut world, 15, demand) < 0.5);
        assert_eq!(spare(&world), 34);
        assert!(world.overload() < 0.39, "{pods}: {}", world.overload());
    }
}

#[test]
fn a_need_alone_keeps_the_configured_threshold() {
    let mut world = World::new(FOUR);
    let stored = annotations(&mut world.scene.slices[0]);
    stored[WEIGHTS] = "2025-01-01T00:00:00Z".into();
    stored[TUNING] = "2025-01-01T00:00:00Z spread=0,need=1.5".into();
    world.demand = QUIET.to_vec();
    world.publish();
    assert!(world.overload() < 0.201);
}

#[test]
fn a_quiet_service_with_auto_and_slightly_uneven_clients_keeps_its_hints() {
    let mut world = World::new(SIX);
    (world.idle, world.limit) = (0.0, Some(1.0));
    let own = annotations(&mut world.scene.services[0]);
    own["service.kubernetes.io/topology-mode"] = "Auto".into();
    own["zonewise.dev/heuristic"] = "Overlap".into();
    for window in 0..30 {
        world.play(1, &[0.195, 0.13, 0.125]);
        assert!(world.has_kubernetes_hints(), "{window}");
    }
}

#[test]
fn a_raised_threshold_excuses_an_uneven_load_only_while_no_pod_is_busy() {
    for (cores, is_overloaded) in [(0.2, false), (0.72, true)] {
        let mut world = settled(FOUR, QUIET);
        // The leader's writes fail, so the threshold stays.
        let slices = world.scene.slices.clone();
        for _ in 0..8 {
            world.play(1, &[cores; 3]);
            world.scene.slices.clone_from(&slices);
        }
        assert_eq!(spare(&world), 34);
        assert_eq!(
            world.tracker.lasting_overload().is_some(),
            is_overloaded,
            "{cores}"
        );
    }
}
