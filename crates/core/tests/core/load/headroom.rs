//! Tests the threshold that follows the pods' spare CPU. Their CPU capacity is 5, so an even load is at 20 %.

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::settings::Settings;
use zonewise_load::ChangeCause;

use super::world::{NINE, SIX, World, annotations};

const TARGET: &str = "zonewise.dev/target-cpu-utilization";

/// Clients of 60/20/20 that use this percentage of the pods' request.
fn at(percent: f64) -> [f64; 3] {
    [1.8, 0.6, 0.6].map(|share| share * percent / 20.0)
}

fn with_target(pods: &str) -> World {
    let mut world = World::new(pods);
    world.idle = 0.0;
    world.request = Some(5.0);
    world.limit = Some(5.0);
    annotations(&mut world.scene.services[0])[TARGET] = "80%".into();
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "5".into();
    world
}

fn raised() -> World {
    let mut world = with_target(SIX);
    world.play(31, &at(20.0));
    assert_eq!(threshold(&world), 200);
    world
}

/// The threshold in percent that any replica plans with.
fn threshold(world: &World) -> u32 {
    let cluster = world.scene.cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let params = params_for(&snapshot, "shop/web", &Settings::default());
    params.unwrap().threshold.millionths() / 10_000
}

#[test]
fn after_three_windows_with_spare_cpu_all_traffic_stays_in_its_zone() {
    let mut world = with_target(SIX);
    world.play(20, &at(60.0));
    world.play(2, &at(22.0));
    assert!(threshold(&world) == 21 && world.in_zone() < 0.7);
    world.play(1, &at(22.0));
    assert!(threshold(&world) == 200 && world.in_zone() > 0.999);
    assert!(world.tracker.needs_glances());
    assert_eq!(world.play(60, &at(22.0)), 0);
    assert_eq!(world.tracker.lasting_overload(), None);
}

#[test]
fn it_rises_to_what_all_of_the_windows_allow() {
    let mut world = with_target(SIX);
    let mut play = |windows, percent: f64| {
        world.play(windows, &[percent / 20.0; 3]);
        threshold(&world)
    };
    assert_eq!([play(2, 20.0), play(1, 62.0), play(2, 20.0)], [20; 3]);
    // With its reserve, the need is that of 47.3 %.
    assert_eq!(play(2, 43.0), 69);
}

#[test]
fn a_mean_that_wavers_and_affects_no_hint_causes_no_write() {
    let mut world = with_target(SIX);
    world.play(10, &[1.8; 3]);
    assert_eq!(threshold(&world), 102);
    let mut waver = || world.play(5, &[2.05; 3]) + world.play(5, &[1.95; 3]);
    assert_eq!([waver(), waver(), waver()], [0; 3]);
}

#[test]
fn a_higher_need_that_changes_no_hint_is_bookkeeping() {
    let mut world = raised();
    let writes = world.writes;
    world.play(1, &at(25.0));
    assert_eq!(world.writes, writes + 1);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Measured));
}

#[test]
fn it_falls_in_the_write_that_loses_pods() {
    let mut world = with_target("a a a a b b b b c c c c");
    world.play(8, &[1.5; 3]);
    for pod in [1, 2, 3, 7, 11] {
        world.pods[pod].is_ready = false;
    }
    world.publish();
    let busiest = 30.0 * 12.0 / 7.0 * (1.0 + world.overload());
    assert!(busiest <= 80.0, "{busiest}");
}

#[test]
fn it_falls_at_once_and_with_the_weights_that_the_clients_need() {
    // The clients are even while the threshold rises, so nothing is learned before.
    let mut world = with_target(SIX);
    world.play(31, &[1.0; 3]);
    assert_eq!(world.play(10, &at(20.0)), 0);
    for (percent, expected) in [(30, 141), (37, 96), (50, 45), (57, 27), (63, 20)] {
        assert_eq!(world.glance(&at(percent.into())), 1, "{percent}");
        assert_eq!(
            (threshold(&world), world.spread()),
            (expected, 0),
            "{percent}"
        );
        let busiest = f64::from(percent) * (1.0 + world.overload());
        assert!(busiest <= 80.0, "{percent}: {busiest}");
    }
}

#[test]
fn a_sudden_step_ends_it_and_spreads_the_traffic() {
    let mut world = raised();
    assert_eq!(world.glance(&at(62.0)), 1);
    assert_eq!((threshold(&world), world.spread()), (20, 100));
}

#[test]
fn without_samples_it_ends_in_one_write_under_any_leader() {
    let mut world = raised();
    world.change_leader();
    assert_eq!(world.play(5, &at(20.0)), 0);
    world.is_sampled = false;
    for expected in [200, 20] {
        world.play(1, &at(20.0));
        assert_eq!(threshold(&world), expected);
    }
}

#[test]
fn it_ends_with_the_target_even_without_a_leader() {
    for value in [None, Some("none")] {
        let mut world = raised();
        annotations(&mut world.scene.services[0])[TARGET] = value.into();
        assert_eq!(threshold(&world), 20);
    }
}

#[test]
fn a_namespace_passes_its_target_on_unless_the_service_has_its_own() {
    for (own, expected) in [(None, 102), (Some("none"), 34), (Some("50%"), 152)] {
        let mut world = with_target(SIX);
        annotations(&mut world.scene.namespace)[TARGET] = "40%".into();
        annotations(&mut world.scene.services[0])[TARGET] = own.into();
        world.play(31, &at(18.0));
        assert_eq!(threshold(&world), expected, "{own:?}");
    }
}

#[test]
fn the_configured_threshold_applies_unless_the_loop_reads_cpu() {
    let changes: [fn(&mut World); 3] = [
        |it| it.is_cpu = false,
        |it| annotations(&mut it.scene.services[0])["zonewise.dev/heuristic"] = "Auto".into(),
        |it| {
            annotations(&mut it.scene.services[0])["zonewise.dev/weights-from"] = "capacity".into();
        },
    ];
    for change in changes {
        let mut world = with_target(SIX);
        change(&mut world);
        world.play(40, &at(20.0));
        assert_eq!(threshold(&world), 20);
    }

    let mut world = with_target(SIX);
    annotations(&mut world.scene.services[0])["zonewise.dev/overload-threshold"] = "120%".into();
    world.play(40, &at(35.0));
    assert_eq!((threshold(&world), world.changes), (120, 0));
}

#[test]
fn learned_weights_keep_the_floor_of_twice_the_average() {
    let mut world = with_target("a a a a a b b b c");
    // The weights are learned before the Service has a target.
    let target = annotations(&mut world.scene.services[0])[TARGET].take();
    world.play(20, &[2.4, 0.55, 0.05]);
    annotations(&mut world.scene.services[0])[TARGET] = target;
    world.play(3, &[2.4, 0.55, 0.05]);
    assert!(threshold(&world) == 200 && world.has_learned());
    world.is_sampled = false;
    world.glance(&[0.0, 0.0, 3.0]);
    assert!(world.overload() <= 5.0, "{}", world.overload());
}

#[test]
fn the_weights_of_callers_stay_as_they_are() {
    let mut world = with_target(NINE);
    world.scene.add("front", "a a a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    world.play(31, &at(20.0));
    assert_eq!(
        (threshold(&world), world.stored().unwrap()),
        (200, "a=3,b=1,c=1".into())
    );
    assert!(world.in_zone() > 0.999 && !world.has_learned());
}
