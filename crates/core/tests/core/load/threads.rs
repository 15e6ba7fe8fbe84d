//! Tests the statement `cpu.zonewise.dev/threads`, and the end of a false one. All loads are in
//! cores.

use zonewise_hints::cluster::metadata::annotations::THREADS;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_load::SpreadWait;

use super::start::{fullest, starting, wait};
use super::world::{Container, SIX, World, annotations};

fn state(world: &mut World, value: &str) {
    annotations(&mut world.scene.services[0])[THREADS] = value.into();
}

/// A Service with Kubernetes' hints and the statement, whose pods have this `limit`.
fn stated(limit: f64) -> World {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.limit = Some(limit);
    state(&mut world, "several");
    world
}

#[test]
fn a_spread_narrows_by_the_statement_of_the_service_or_else_of_its_namespace() {
    for (own, inherited, narrows) in [
        (Some("several"), None, true),
        (Some(" Several\n"), Some("auto"), true),
        (None, Some("several"), true),
        (Some("auto"), Some("several"), false),
        (Some("many"), Some("several"), false),
        (None, Some("4"), false),
    ] {
        let mut world = starting(SIX);
        world.limit = Some(2.0);
        world.play(20, &[0.8; 3]);
        assert_eq!(wait(&world), SpreadWait::OneCore);

        if let Some(value) = own {
            state(&mut world, value);
        }
        if let Some(value) = inherited {
            annotations(&mut world.scene.namespace)[THREADS] = value.into();
        }
        world.play(5, &[0.8; 3]);
        let is_local = world.has_kubernetes_hints();
        assert_eq!(is_local, narrows, "{own:?}, {inherited:?}");
        if !narrows {
            assert_eq!(wait(&world), SpreadWait::OneCore);
        }
    }
}

#[test]
fn the_limit_of_each_container_and_the_capacity_still_hold_a_spread() {
    let proxy = Container {
        limit: Some(0.1),
        work: 0.1,
        ..Container::SIDECAR
    };
    for (limit, sidecar, capacity) in [
        (1.0, None, None),
        (4.0, Some(proxy), None),
        (4.0, None, Some("1")),
    ] {
        let mut world = starting(SIX);
        world.limit = Some(limit);
        world.sidecar = sidecar;
        state(&mut world, "several");
        if let Some(cores) = capacity {
            annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = cores.into();
        }
        world.play(20, &[0.8; 3]);
        assert_eq!(wait(&world), SpreadWait::NoRoom, "{limit}, {capacity:?}");
    }
}

#[test]
fn the_need_counts_the_whole_limit() {
    let mut world = stated(2.0);
    world.set_default_threshold();
    world.play(6, &[0.77; 3]);
    assert_eq!(world.stored_annotation(TUNING), None);

    state(&mut world, "auto");
    world.play(6, &[0.77; 3]);
    assert!(world.stored_annotation(TUNING).unwrap().contains("need="));
}

#[test]
fn pods_at_one_core_are_not_busy() {
    for (value, is_busy) in [("several", false), ("auto", true)] {
        let mut world = stated(4.0);
        state(&mut world, value);
        world.play(1, &[1.0, 0.3, 0.3]);
        let pressure = world.tracker.utilization().unwrap().pressure;
        assert_eq!(pressure.is_some(), is_busy, "{value}");
    }
}

#[test]
fn the_safety_net_ignores_the_statement() {
    let play = |value| {
        let mut world = stated(4.0);
        state(&mut world, value);
        world.use_safety_net();
        world.publish();
        world.play(8, &[1.0, 0.3, 0.3]);
        assert!(!world.has_kubernetes_hints(), "{value}");
        (world.stored(), world.stored_annotation(TUNING))
    };
    assert_eq!(play("several"), play("auto"));
}

#[test]
fn one_pod_that_stays_at_one_core_is_named_after_five_windows() {
    let mut world = stated(4.0);
    world.bias = vec![2.0];
    annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "100%".into();
    world.publish();
    world.play(10, &[0.3; 3]);
    world.play(4, &[0.5; 3]);
    assert_eq!(world.pinned_pods(), None);
    world.play(2, &[0.5; 3]);
    let message = world.pinned_pods().unwrap();
    assert!(message.contains("1 pod (p0)"), "{message}");

    world.play(2, &[0.3; 3]);
    assert_eq!(world.pinned_pods(), Some(message));
    world.play(1, &[0.7; 3]);
    assert_eq!(world.pinned_pods(), None);
}

/// The average pod uses 0.87 cores, so the first step takes some to one core.
const NEAR_ONE_CORE: &[f64] = &[1.8, 0.4, 0.4];

/// A start whose first step has kept pods at one core.
fn with_lifted_statement() -> World {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.limit = Some(4.0);
    state(&mut world, "several");
    let mut windows_full = 0;
    for _ in 0..20 {
        if fullest(&mut world, 1, NEAR_ONE_CORE) > 0.95 {
            windows_full += 1;
        }
    }
    assert!((1..=6).contains(&windows_full), "{windows_full}");
    world
}

#[test]
fn pods_that_stay_at_one_core_lift_the_statement_through_rollouts_and_gaps() {
    let mut world = with_lifted_statement();
    assert!(fullest(&mut world, 200, NEAR_ONE_CORE) < 0.9);
    world.is_sampled = false;
    world.play(10, NEAR_ONE_CORE);
    world.is_sampled = true;
    world.rename_pods(1);
    world.has_canary = true;
    assert!(fullest(&mut world, 60, NEAR_ONE_CORE) < 0.9);
    assert_eq!(wait(&world), SpreadWait::StayedAtOneCore);
}

#[test]
fn the_capacity_ends_the_wait_of_a_lifted_statement() {
    let mut world = with_lifted_statement();
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "4".into();
    world.play(40, NEAR_ONE_CORE);
    assert_eq!((world.spread(), world.pinned_pods()), (0, None));
}

#[test]
fn all_pods_at_one_core_are_named_until_the_statement_is_withdrawn() {
    let mut world = stated(4.0);
    world.play(8, &[1.0; 3]);
    let message = world.pinned_pods().unwrap();
    assert!(message.contains("6 pods"), "{message}");

    state(&mut world, "auto");
    world.play(1, &[1.0; 3]);
    assert_eq!(world.pinned_pods(), None);
}

#[test]
fn a_container_that_has_used_more_is_not_named_until_its_template_changes() {
    let mut world = stated(4.0);
    world.play(3, &[1.5; 3]);
    world.play(90, &[1.0; 3]);
    assert_eq!(world.pinned_pods(), None);

    world.has_canary = true;
    world.play(8, &[1.0; 3]);
    assert!(world.pinned_pods().unwrap().contains("1 pod (p0)"));
}

#[test]
fn the_threads_of_a_sidecar_do_not_hide_a_false_statement() {
    let mut world = stated(4.0);
    world.sidecar = Some(Container {
        limit: Some(4.0),
        work: 1.5,
        ..Container::SIDECAR
    });
    world.play(8, &[1.0; 3]);
    assert!(world.pinned_pods().is_some());
}

#[test]
fn a_container_at_its_limit_or_with_a_capacity_is_not_named() {
    let mut with_capacity = stated(4.0);
    annotations(&mut with_capacity.scene.services[0])["zonewise.dev/cpu-capacity"] = "2".into();
    for mut world in [stated(1.0), with_capacity] {
        world.play(8, &[1.0; 3]);
        assert_eq!(world.pinned_pods(), None);
    }
}
